#include "broker/tier/plan.h"

#include "broker/partition/replica/verdict.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/partition/storage/source_start.h"
#include "broker/tier/bucket.h"
#include "broker/tier/recovery/verify.h"
#include "broker/tier/times.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "proto/meta/meta_history.h"
#include "proto/records/txn_records.h"

#define COPY_GROWTH_MAX 2u     /* A copy is replaced at this multiple of the local size. */
#define SMALL_OBJECT_SHARE 128 /* An object is small below this part of object_bytes. */

enum tier_mode plan_mode(const struct partition *p)
{
    const struct partition_config *c = &p->config;
    /* A tiered topic that becomes compacted stays tiered: some records are only in the bucket. */
    if (c->tier.is_enabled && (!c->is_compacted || partition_is_tiered(p))) return TIER_TIERED;
    if (!c->is_compacted || c->tier.is_copy_disabled) return TIER_OFF;

    /* A restored cluster has no open transactions. */
    return p->is_internal && strcmp(p->topic, TRANSACTIONS_TOPIC) == 0 ? TIER_OFF : TIER_COPY;
}

bool plan_uploads(const struct partition *p)
{
    if (p->config.tier.is_copy_disabled || partition_needs_download(p)) return false;
    return plan_mode(p) == (partition_is_tiered(p) ? TIER_TIERED : TIER_COPY);
}

int64_t plan_upload_start(const struct partition *p)
{
    int64_t local = journal_start(p->journal);
    const struct meta_tier *t = p->tier.committed;
    return t != NULL && t->end > local ? t->end : local;
}

int64_t plan_upload_limit(const struct partition *p)
{
    if (CANARY(tier_uploads_unstable)) return journal_written(p->journal);

    int64_t stable = partition_last_stable(p),
            hole = partition_readable_end(p, plan_upload_start(p));
    return hole < stable ? hole : stable;
}

/* ---- When an upload is due ---- */

static bool has_no_lag(const struct tier_config *c)
{
    return c->copy_lag_ms == 0 || c->copy_lag_bytes == 0;
}

/* Returns how much longer remote.copy.lag.* delays a closed segment (KIP-1241); -1: until the log
 * grows. */
static int64_t delay_ms(const struct partition *p, const struct journal_segment *s)
{
    const struct tier_config *c = &p->config.tier;
    if (has_no_lag(c)) return 0;
    /* Readers wait at a hole until the bucket replaces its segment. */
    if (partition_readable_end(p, s->base) < s->end_offset) return 0;
    if (c->copy_lag_bytes > 0 &&
        journal_bytes_from(p->journal, s->end_offset) >= (uint64_t)c->copy_lag_bytes)
        return 0;
    if (c->copy_lag_ms < 0) return -1;

    int64_t newest_ms = s->max_timestamp_ms >= 0 ? s->max_timestamp_ms : s->written_ms;
    int64_t age_ms = env_wall_ms(p->host->env) - newest_ms;
    return age_ms < 0 || age_ms >= c->copy_lag_ms ? 0 : c->copy_lag_ms - age_ms;
}

bool plan_is_due(const struct tier_upload *u, int64_t offset)
{
    const struct partition *p = u->partition;
    const struct tier_config *c = &p->config.tier;
    int64_t limit = plan_upload_limit(p);
    if (offset >= limit || !plan_uploads(p)) return false;

    struct journal_segment s = journal_segment_at(p->journal, offset);
    if (!s.is_active && s.end_offset <= limit && delay_ms(p, &s) == 0) return true;
    if (c->upload_interval_ms < 0) return false;
    if (offset < u->due_end) return true;

    if (limit > s.end_offset) limit = s.end_offset;
    return has_no_lag(c) &&
           journal_bytes_between(p->journal, offset, limit) >= p->host->options->tier.object_bytes;
}

uint64_t plan_due_ms(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    uint64_t now_ms = env_now_ms(p->host->env), since_ms = upload_lag_since_ms(&u->lag);
    if (since_ms == ENV_NEVER) return ENV_NEVER;

    uint64_t due_ms = tier_after_ms(since_ms, p->config.tier.upload_interval_ms);
    struct journal_segment s = journal_segment_at(p->journal, plan_upload_start(p));
    uint64_t closed_ms = s.is_active ? ENV_NEVER : tier_after_ms(now_ms, delay_ms(p, &s));
    if (closed_ms > now_ms && closed_ms < due_ms) due_ms = closed_ms;
    return due_ms > now_ms ? due_ms : ENV_NEVER;
}

/* Returns the first leader epoch whose records are later than the last cut of a mirror. 0: there
 * was no cut. INT32_MAX: the topic is still mirrored, so only the source has such records. */
static int32_t epoch_after_cut(const struct partition *p)
{
    const struct meta_topic *t = meta_topic_by_id(p->host->image, p->key.topic_id);
    uint32_t number = (uint32_t)p->key.partition;
    if (t == NULL || t->mirror == NULL) return 0;
    if (partition_is_rewinding(p)) return INT32_MAX;
    if (number >= t->mirror->cut_count || t->mirror->cut_offsets[number] < 0) return 0;
    if (meta_topic_is_mirrored(t)) return INT32_MAX;

    int32_t epoch = t->mirror->logs[number].cut_epoch;
    return epoch != 0 ? epoch : t->partitions[number].promoted_epoch;
}

bool plan_is_rewound(const struct partition *p)
{
    return epoch_after_cut(p) == INT32_MAX;
}

bool plan_may_undo_cut(const struct partition *p, struct object_id manifest)
{
    const struct meta_tier *t = p->tier.committed;
    int32_t epoch = epoch_after_cut(p);
    /* Another cluster may have reached any leader epoch before this one has compared. */
    return manifest.leader_epoch < epoch ||
           (t != NULL && t->check_epoch != 0 && t->check_epoch < epoch);
}

void plan_revision(const struct partition *p, struct revision *out)
{
    out->dir = tier_partition_dir(p);
    if (p->tier.committed != NULL) out->base = *p->tier.committed;
    out->local_start = journal_start(p->journal);
    out->local_end = journal_assigned(p->journal);
}

/* ---- Retention ---- */

static void add_retention(const struct partition *p, int64_t end, struct revision_limits *limits)
{
    const struct partition_config *c = &p->config;
    if (c->retention_ms >= 0) limits->expired_ms = tier_earliest_ms(p->host) - c->retention_ms;
    if (c->retention_bytes < 0) return;

    /* A record that is in both tiers counts once (KAFKA-20732). The segment that has `end` is left
     * out, because the size of its rest is not known exactly. */
    uint64_t local = journal_bytes_from(p->journal, end), most = (uint64_t)c->retention_bytes;
    limits->retention_bytes = most > local ? most - local : 0;
}

struct revision_limits plan_own_retention(const struct partition *p, int64_t end)
{
    struct revision_limits limits = {.expired_ms = INT64_MIN, .retention_bytes = UINT64_MAX};
    if (p->config.has_retention) add_retention(p, end, &limits);
    return limits;
}

struct revision_limits plan_limits(const struct partition *p, int64_t end)
{
    const struct meta_tier *t = p->tier.committed;
    struct revision_limits limits = {
        .start = t != NULL ? t->start : 0, .expired_ms = INT64_MIN, .retention_bytes = UINT64_MAX};
    if (plan_mode(p) != TIER_TIERED || (t != NULL && t->is_copy)) {
        if (journal_start(p->journal) > limits.start) limits.start = journal_start(p->journal);
        return limits;
    }
    /* Without objects, clients have seen the local start. A manifest that the last leader has not
     * committed may begin below it, and its adoption must not bring those records back. */
    if (t != NULL && p->tier.takeover == 0) limits.start = partition_log_start(p);
    if (own_retention_applies(p)) add_retention(p, end, &limits);
    return limits;
}

/* Returns whether the manifest must change although nothing is uploaded. */
static bool is_outdated(const struct tier_upload *u)
{
    const struct meta_tier *t = u->partition->tier.committed;
    if (t == NULL) return false;
    if (u->needs_manifest || t->origin[0] != '\0') return true;
    /* Also an empty one says how far the partition has come. */
    if (t->object_count == 0)
        return t->manifest_start < t->start && !t->is_copy && plan_uploads(u->partition);
    if (t->manifest_start < t->start) return true;
    if (t->is_copy) return t->start < journal_start(u->partition->journal);
    if (!u->checks_retention) return false;

    struct revision_limits limits = plan_limits(u->partition, t->end);
    return revision_expires(&limits, t->bytes, t->first_bytes, t->first_age_ms);
}

/* ---- Copies ---- */

/* After an unclean election or a download, the copy may have records that the log has not. */
static bool has_diverged(const struct partition *p, const struct meta_tier *t)
{
    if (journal_assigned(p->journal) < t->end) return true;
    if (t->end <= journal_start(p->journal) || t->end_epoch < 0) return false;

    int32_t epoch = epochs_of(journal_epochs(p->journal), t->end - 1);
    return epoch >= 0 && epoch != t->end_epoch;
}

bool plan_copy_has_more(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    if (t == NULL || !t->is_copy || t->object_count == 0 || plan_mode(p) == TIER_OFF) return false;
    if (journal_assigned(p->journal) < t->end) return true;
    if (u->has_downloaded || !has_diverged(p, t)) return false;

    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    int32_t epoch = t->manifest.leader_epoch;
    if (state == NULL || epoch > state->leader_epoch) return true;

    /* A later leader may have listed the same records again, so their own epoch counts, too. */
    return epoch < meta_unclean_epoch(state) || t->end_epoch < meta_unclean_epoch(state);
}

static bool is_wasteful(const struct partition *p, const struct meta_tier *t)
{
    const struct tier_options *o = &p->host->options->tier;
    if (t->bytes > COPY_GROWTH_MAX * journal_size_bytes(p->journal)) return true;

    /* Many small objects make a restore slow. */
    if (t->bytes / t->object_count >= o->object_bytes / SMALL_OBJECT_SHARE) return false;
    return t->object_count > o->page_entries &&
           t->object_count - o->page_entries >
               COPY_GROWTH_MAX * (uint64_t)journal_memory(p->journal).segment_count;
}

bool plan_has_old_values(const struct partition *p, const struct manifest *m)
{
    const struct meta_tier *t = p->tier.committed;
    const struct object_entries *first = m->pages.count > 0 ? &m->pages : &m->objects;
    if (t == NULL || !t->is_copy || first->count == 0) return false;

    /* A name is about the time of the upload. */
    int64_t age_ms = tier_wall_ms(p->host) - (int64_t)(first->items[0].id.sequence / 1000);
    uint64_t newer = journal_bytes_between(p->journal, t->end, journal_assigned(p->journal));
    return age_ms > p->config.compaction_lag_max_ms &&
           t->bytes + newer > journal_size_bytes(p->journal);
}

/* ---- The decision ---- */

static bool may_copy_inherited(const struct tier_upload *u)
{
    const struct meta_tier *t = u->partition->tier.committed;
    return t != NULL && t->inherited_bytes > 0 && u->inherit_from < t->end;
}

static enum tier_work plan_objects(const struct tier_upload *u, bool is_due)
{
    if (is_outdated(u) || tier_verify_needs_repair(u->partition)) return WORK_APPEND;
    if (may_copy_inherited(u) && (u->inherits_next || !is_due)) return WORK_INHERIT;
    return is_due ? WORK_APPEND : WORK_NONE;
}

static enum tier_work plan_copy(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    /* An earlier leader may have compacted records that are not stable here yet. */
    if (p->replica.high_watermark < p->replica.epoch_start) return WORK_NONE;

    bool is_due = plan_is_due(u, plan_upload_start(p));
    /* A directory without a state would have no sweeps. */
    if (t == NULL) return is_due ? WORK_START : WORK_NONE;
    if (t->object_count == 0) return is_due ? WORK_REPLACE : plan_objects(u, false);
    if (has_diverged(p, t) || u->has_old_values) return WORK_REPLACE;
    if ((is_due || u->checks_retention) && is_wasteful(p, t)) return WORK_REPLACE;
    return plan_objects(u, is_due);
}

static enum tier_work plan_tiered(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    bool has_gap = journal_start(p->journal) > (t != NULL ? t->end : 0);
    if (has_gap && !u->has_searched) return WORK_SEARCH;
    if (t == NULL || (has_gap && t->start == t->end)) return WORK_START;
    if (journal_assigned(p->journal) < t->end) return WORK_NONE; /* The log is reset first. */

    return plan_objects(u, plan_is_due(u, plan_upload_start(p)));
}

static enum tier_work choose_work(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    enum tier_mode mode = plan_mode(p);
    /* The result of a takeover's comparison needs a record. */
    if (t == NULL && p->tier.takeover != 0 && mode != TIER_OFF) return WORK_START;
    if (partition_has_tail_in_bucket(p)) {
        if (tier_verify_needs_repair(p)) return WORK_APPEND; /* A lost page stops a rewind. */
        return t->is_copy ? WORK_CLEAR : WORK_REWIND;
    }
    if (partition_is_rewinding(p)) return WORK_NONE; /* The log may still have its tail. */

    if (partition_is_tiered(p)) return mode == TIER_TIERED ? plan_tiered(u) : WORK_TO_COPY;
    if (mode == TIER_COPY) return plan_copy(u);
    if (t == NULL) return mode == TIER_TIERED ? plan_tiered(u) : WORK_NONE;
    /* Tiering begins with an empty list: a copy may differ from the log. */
    if (t->object_count > 0 || t->origin[0] != '\0' || u->needs_manifest) return WORK_CLEAR;
    return mode == TIER_TIERED ? WORK_TO_TIERED : WORK_NONE;
}

/* Returns whether the work gives objects of the committed manifest an entry as a last copy. */
static bool sets_aside(const struct tier_upload *u, enum tier_work work)
{
    if (work == WORK_REWIND) return plan_mode(u->partition) == TIER_TIERED;
    return (work == WORK_REPLACE || work == WORK_CLEAR) && plan_copy_has_more(u);
}

enum tier_work plan_work(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    CHECK(p->state == PARTITION_READY);
    if (tier_commit_result(p) == TIER_COMMIT_PENDING || partition_needs_download(p))
        return WORK_NONE;

    enum tier_work work = choose_work(u);
    if (work != WORK_NONE && work < WORK_SEARCH) return work;
    if (u->needs_search) return WORK_SEARCH;
    /* An entry does not keep objects in the directory of a restore's source. */
    if (may_copy_inherited(u) && sets_aside(u, work)) work = WORK_INHERIT;
    if (u->needs_manifest && u->uploads_in_vain && (work == WORK_APPEND || work == WORK_REPLACE))
        work = WORK_MANIFEST;
    if (u->knows_bucket) return work;

    /* Lost metadata may have had manifests, and restored controllers do not know it. A manifest of
     * this leader has a higher name, so no search or sweep would judge them afterwards. */
    if (work != WORK_NONE) return WORK_SEARCH;

    /* After a recovery of the quorum, an empty log should find them before a client writes. */
    bool has_manifest = t != NULL && t->manifest_size > 0;
    return !has_manifest && meta_last_recovery(p->host->image) != NULL ? WORK_SEARCH : WORK_NONE;
}
