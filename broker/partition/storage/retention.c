#include "broker/partition/storage/retention.h"

#include "broker/partition/producers/producers.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/partition/steps/waiters.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/storage/holes.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/partition/storage/source_start.h"
#include "common/base/check.h"
#include "common/base/min_max.h"
#include "common/log_bursts.h"
#include "common/wall_clock.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/trim.h"

/* For the check of the bucket, with a full disk or a corrupt batch. */
#define URGENT_WAIT_MS 5000
/* For that before a reset, unless the store is down. The time in a moving queue does not count. */
#define RESET_WAIT_MS 30000

/* KIP-101: logs with the same leader epoch at an offset are equal up to there. */
static bool contradicts_bucket(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    if (t->end == t->start || t->end_epoch < 0 || t->end > journal_assigned(p->journal))
        return false;

    int32_t epoch = epochs_of(journal_epochs(p->journal), t->end - 1);
    return epoch >= 0 && epoch != t->end_epoch;
}

/* Returns whether an unclean election lies between this log and the leader's. */
static bool may_be_of_other_history(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    /* Such an election is to come. After a quorum recovery, the log may be of a lost history. */
    if (state != NULL && state->isr.count == 0 && state->elr.count == 0) return true;
    return state != NULL && partition_match(p, state).common_end != HISTORY_SAME;
}

static int64_t own_trim(const struct partition *p, const struct meta_partition *state)
{
    const struct histories log =
        meta_log_histories(state, recorded_history_of(p), partition_last_epoch(p));
    return trim_of(state, &log);
}

/* A trim of another history has raised the start of the objects, which cannot decrease. Nobody has
 * asked to delete this log's records below it. */
static bool has_untrimmed_records(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    const struct meta_tier *t = p->tier.committed;
    if (state == NULL || state->earlier_trim.offset != t->start || state->trim >= t->start)
        return false;

    int64_t end = lower(t->start, journal_assigned(p->journal));
    /* The retention of this history may have reached the same offset. */
    if (end < journal_assigned(p->journal) &&
        epochs_of(journal_epochs(p->journal), end) == t->start_epoch)
        return false;
    return journal_start(p->journal) < end && own_trim(p, state) < end;
}

bool retention_is_newer_than_start(const struct partition *p)
{
    /* A mirror's epochs are the source's, and a rewind may lower them. */
    if (!partition_is_tiered(p) || p->mirror.state != 0) return false;
    if (has_untrimmed_records(p)) return true;

    const struct meta_tier *t = p->tier.committed;
    int64_t end = lower(t->start, journal_assigned(p->journal));
    int32_t deleted_max = t->start_epoch >= 0 ? t->start_epoch : t->end_epoch;
    if (end <= journal_start(p->journal) || deleted_max < 0) return false;

    return epochs_of(journal_epochs(p->journal), end - 1) > deleted_max &&
           may_be_of_other_history(p);
}

int64_t retention_reach(const struct partition *p, int64_t start)
{
    if (start <= journal_start(p->journal) || partition_doubt(p) == NULL) return start;

    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    return lower(start, verdict_common_end(state, recorded_history_of(p), partition_last_epoch(p)));
}

/* The first batch may begin below the log start offset, and a leader's start cannot move back. */
static bool maybe_reset_for_download(struct partition *p)
{
    int64_t end = journal_assigned(p->journal);
    if (partition_leads(p) || end == 0 || journal_start(p->journal) < end) return false;

    if (!p->mover.is_swapping)
        executor_apply(p, verdict_start_again(REASON_DOWNLOAD, 0, proof_of_all(PROOF_REQUESTED)));
    return true;
}

/* Until a search has ended, the start may be that of an adopted manifest. Another cluster or a lost
 * history may have deleted other records at those offsets, and nothing is left to compare. */
static bool may_have_adopted_start(const struct partition *p)
{
    if (p->tier.takeover != 0 || partition_unreconciled_from(p) < journal_assigned(p->journal))
        return true;
    /* Only a recovery of the quorum loses a history of this cluster. */
    return p->tier.committed->check_epoch != 0 && meta_last_recovery(p->host->image) != NULL;
}

/* A reset keeps all records that are not deleted, because the bucket may have other ones or have
 * lost them. */
static struct proof deleted_part(const struct partition *p)
{
    if (may_have_adopted_start(p) || retention_is_newer_than_start(p) || has_untrimmed_records(p))
        return NO_PROOF;

    int64_t start = retention_reach(p, p->tier.committed->start);
    return proof_below(PROOF_REQUESTED, journal_assigned(p->journal) <= start ? INT64_MAX : start);
}

/* The empty log of a mirror begins with the source's batch that has the log start offset. */
static bool awaits_first_batch(const struct partition *p, const struct meta_partition *state)
{
    const struct meta_tier *t = p->tier.committed;
    if (p->mirror.state != MIRROR_COPYING || state->leader_epoch != p->replica.leader_epoch)
        return false;
    if (t->start != t->end || journal_start(p->journal) < journal_assigned(p->journal))
        return false;
    if (p->mirror.skip_offset <= t->start) return p->mirror.skip_offset == t->start;

    /* The source starts later in that batch. A leader resigns to go back to the batch's beginning.
     * Otherwise a tiered one has committed that beginning as the start, and is reset to it. */
    return t->is_copy || !partition_leads(p);
}

/* New records below the trim would be hidden. A mirror's records have the source's offsets. */
static bool maybe_reset_to_trim(struct partition *p, const struct meta_partition *state)
{
    if (journal_written(p->journal) >= state->trim || partition_is_mirrored(p)) return false;
    if (p->mover.is_swapping) return true;

    struct proof proof = proof_below(PROOF_REQUESTED, state->trim);
    executor_apply(p, verdict_start_again(REASON_BEHIND_TRIM, state->trim, proof));
    return true;
}

/* The adopted manifest may have other records with the same offsets and leader epochs. */
static bool maybe_reset_for_adoption(struct partition *p, const struct meta_partition *state)
{
    if (!recorded_history_lacks_adoption(p, state)) return false;

    const struct meta_tier *t = state->tier;
    int64_t offset = t->is_copy && t->object_count > 0 ? 0 : t->end;
    if (journal_start(p->journal) == offset && journal_assigned(p->journal) == offset) return false;

    if (!p->mover.is_swapping)
        executor_apply(p, verdict_start_again(REASON_ADOPTION, offset, NO_PROOF));
    return true;
}

bool retention_maybe_reset_leader(struct partition *p, const struct meta_partition *state)
{
    CHECK(p->state == PARTITION_READY);

    const struct meta_tier *t = p->tier.committed;
    if (state->leader != p->host->options->id) return false;
    if (t == NULL) return maybe_reset_to_trim(p, state); /* Otherwise t->start includes the trim. */
    if (CANARY(tier_keeps_diverged)) return false;
    if (maybe_reset_for_adoption(p, state)) return true;
    if (partition_needs_download(p)) return maybe_reset_for_download(p);
    if (awaits_first_batch(p, state)) return false;

    /* Within an epoch, followers could not detect that the leader has replaced records. */
    bool is_new = !partition_leads(p) || state->leader_epoch != p->replica.leader_epoch;
    int64_t end = journal_assigned(p->journal), offset = t->is_copy ? t->start : t->end;
    bool differs =
        is_new && !t->is_copy && (contradicts_bucket(p) || retention_is_newer_than_start(p));
    if (end >= offset && !differs) return false;
    if (p->mover.is_swapping) return true;

    executor_apply(p, verdict_start_again(REASON_DIFFERS_FROM_BUCKET, offset, deleted_part(p)));
    return true;
}

/* ---- Local retention ---- */

static struct journal_retention local_retention(const struct partition *p, int64_t limit)
{
    const struct tier_config *c = &p->config.tier;
    return (struct journal_retention){
        .wall_ms = wall_earliest_ms(p->host->env),
        .retention_ms = c->local_retention_ms,
        .retention_bytes =
            c->local_retention_bytes >= 0 ? (uint64_t)c->local_retention_bytes : UINT64_MAX,
        .limit = lower(limit, p->replica.high_watermark),
    };
}

/* A log that ends before the bucket cannot be compared with it. After an unclean election, only
 * the leader can tell whether the bucket has these records or others. */
static bool may_differ_from_bucket(const struct partition *p)
{
    if (p->tier.committed->end <= journal_assigned(p->journal)) return contradicts_bucket(p);
    return may_be_of_other_history(p);
}

static bool has_local_retention(const struct partition *p)
{
    return partition_is_tiered(p) && p->config.tier.is_enabled && !p->config.is_compacted &&
           !p->mover.is_swapping && !may_differ_from_bucket(p);
}

int64_t retention_replaceable_end(const struct partition *p)
{
    if (!partition_is_tiered(p) || !p->config.tier.is_enabled || p->config.is_compacted) return 0;

    const struct tier_removal *r = &p->tier.removal;
    int64_t end = p->tier.committed->end;
    /* Such a log is reset before it leads. */
    if (contradicts_bucket(p)) return partition_leads(p) ? 0 : end;
    /* The leader uploads the rest of the segment that has the tier end. */
    if (!r->has_missing && !p->config.tier.is_copy_disabled) return end;

    if (r->has_missing) end = lower(end, r->missing_from);
    if (end <= journal_start(p->journal) || end >= journal_assigned(p->journal)) return end;
    return journal_segment_at(p->journal, end).base;
}

static int64_t replaced_hole_end(const struct partition *p)
{
    return p->holes != NULL ? holes_expired_below(p, retention_replaceable_end(p)) : 0;
}

static int64_t local_limit(const struct partition *p)
{
    int64_t end = CANARY(tier_deletes_before_commit) ? INT64_MAX : p->tier.committed->end;
    return lower(end, p->replica.high_watermark);
}

/* Returns the offset below which records may be removed now, and asks for a check up to `wanted`.
 * An urgent removal does not wait long for the store. */
static int64_t verified_limit(struct partition *p, int64_t wanted, bool is_urgent)
{
    struct tier_removal *r = &p->tier.removal;
    uint64_t now_ms = env_now_ms(p->host->env);
    int64_t local = journal_start(p->journal), done = r->verified_end;
    if (p->host->tier.uploads == NULL || CANARY(tier_trusts_manifest) ||
        CANARY(tier_deletes_before_commit))
        return wanted;

    if (done < local) done = local;
    if (wanted > done && r->wanted_end <= done) {
        r->wanted_ms = now_ms;
        partition_mark_changed(p);
    }
    r->wanted_end = wanted > r->reset_end ? wanted : r->reset_end;
    if (is_urgent && now_ms >= r->wanted_ms + URGENT_WAIT_MS) done = wanted;
    return lower(wanted, r->has_missing ? lower(done, r->missing_from) : done);
}

static bool may_delay_reset(const struct partition *p)
{
    /* The leader accepts the position of such a log, so the replica may be joining the ISR. */
    if (journal_assigned(p->journal) >= p->tier.committed->end &&
        journal_corruption(p->journal) == NULL)
        return false;

    uint64_t wait_ms = p->host->tier.is_store_down ? URGENT_WAIT_MS : RESET_WAIT_MS;
    return env_now_ms(p->host->env) < p->tier.removal.reset_ms + wait_ms;
}

bool retention_delays_reset(const struct partition *p)
{
    const struct tier_removal *r = &p->tier.removal;
    if (!partition_is_tiered(p) || r->has_missing || r->wanted_end < r->reset_end) return false;

    return r->reset_end > r->verified_end && r->reset_end > journal_start(p->journal) &&
           may_delay_reset(p);
}

static void log_saved(const struct partition *p, int64_t from)
{
    const char *cause = "the store has not confirmed their objects in time";
    if (journal_assigned(p->journal) >= p->tier.committed->end)
        cause = "this replica may be in sync, and cannot wait for a check of their objects";
    if (p->tier.removal.has_missing) cause = "the bucket lacks an object";
    log_burst(p->host->env, LOG_WARN, "%s-%d: saving the segments from offset %lld on: %s",
              p->topic, p->key.partition, (long long)from, cause);
}

bool retention_check_reset(struct partition *p, int64_t offset, struct proof *proof)
{
    CHECK(partition_is_tiered(p));
    CHECK(!partition_leads(p));

    struct tier_removal *r = &p->tier.removal;
    const struct meta_tier *t = p->tier.committed;
    int64_t keep_from = proof_keep_from(*proof, journal_start(p->journal));
    int64_t end = lower(lower(offset, keep_from), lower(t->end, journal_assigned(p->journal)));
    if (end <= journal_start(p->journal) || end <= t->start) return true;

    if (r->reset_end == 0) r->reset_ms = env_now_ms(p->host->env);
    r->reset_end = end;
    int64_t found_end = verified_limit(p, end, false);
    if (found_end < end && !r->has_missing && may_delay_reset(p)) return false;

    r->reset_end = 0;
    /* As in rule 4. */
    bool is_urgent = p->host->dirs[p->dir].is_full || journal_corruption(p->journal) != NULL;
    if (found_end < end && (r->has_missing || !is_urgent)) {
        proof->below = found_end;
        log_saved(p, found_end);
    }
    return true;
}

static void apply_local(struct partition *p)
{
    if (!has_local_retention(p)) return;

    struct journal_retention retention = local_retention(p, local_limit(p));
    const struct journal_corruption *corruption = journal_corruption(p->journal);
    if (p->host->dirs[p->dir].is_full) retention.expired_below = journal_active_base(p->journal);
    if (corruption != NULL && corruption->offset < retention.limit) {
        if (corruption->offset >= retention.expired_below)
            retention.expired_below = corruption->offset + 1;
    }
    bool is_urgent = retention.expired_below > 0;
    int64_t hole_end = replaced_hole_end(p);
    if (hole_end > retention.expired_below) retention.expired_below = hole_end;
    /* The segment must end before the bucket can have all of it. */
    if (retention.expired_below > journal_active_base(p->journal)) journal_maybe_roll(p->journal);
    int64_t start = journal_apply_retention(p->journal, &retention);
    retention.limit = verified_limit(p, start, is_urgent);
    if (retention.limit < start) start = journal_apply_retention(p->journal, &retention);
    if (start > journal_start(p->journal)) partition_build_snapshot(p, start, true);
}

/* Notes the timestamps of the segments below `offset`, if they surely equal the bucket's. */
static void note_times(struct partition *p, int64_t offset)
{
    struct tier_times *known = &p->tier.times;
    int64_t local_start = journal_start(p->journal);
    if (known->end < local_start && partition_log_start(p) >= local_start)
        *known = (struct tier_times){local_start, -1};
    if (known->end < local_start || p->tier.committed->end > journal_assigned(p->journal) ||
        journal_corruption(p->journal) != NULL) {
        partition_reset_times(p);
        return;
    }
    while (known->end < offset) {
        struct journal_segment s = journal_segment_at(p->journal, known->end);
        CHECK(s.end_offset > known->end);
        if (s.max_timestamp_ms > known->max_timestamp_ms)
            known->max_timestamp_ms = s.max_timestamp_ms;
        known->end = lower(s.end_offset, offset);
    }
}

void retention_on_snapshot(struct partition *p, const struct built_snapshot *built)
{
    if (!built->is_stored || built->rc == -ERR_AGAIN || p->state != PARTITION_READY) return;
    if (!has_local_retention(p) || built->offset > local_limit(p)) return;
    if (built->offset <= journal_start(p->journal)) return;
    if (built->rc == -ERR_FULL) return; /* Only these segments have the producers. */

    const struct journal_corruption *corruption = journal_corruption(p->journal);
    const char *cause = p->host->dirs[p->dir].is_full ? "full disk" : "local retention";
    if (replaced_hole_end(p) > 0) cause = "hole";
    if (corruption != NULL && corruption->offset < built->offset) cause = "corrupt batch";
    log_burst(p->host->env, LOG_INFO, "%s-%d: %s: records below offset %lld are only in the bucket",
              p->topic, p->key.partition, cause, (long long)built->offset);
    note_times(p, built->offset);
    executor_raise_start(p, built->offset, PROOF_DURABLE_ELSEWHERE);
}

void retention_after_snapshot(struct partition *p, const struct built_snapshot *built)
{
    if (!built->is_stored || built->rc != -ERR_FULL) {
        retention_on_tier(p);
        return;
    }
    if (p->state != PARTITION_READY || built->offset <= journal_start(p->journal)) return;

    /* An earlier segment may have its snapshot. Removing those before it frees space. */
    int64_t earlier = journal_segment_at(p->journal, built->offset - 1).base;
    if (earlier > journal_start(p->journal)) partition_build_snapshot(p, earlier, true);
}

/* ---- The log start offset ---- */

static int32_t epoch_at(const struct partition *p, int64_t offset)
{
    return offset >= journal_start(p->journal) ? epochs_of(journal_epochs(p->journal), offset) : -1;
}

void retention_delete_below(struct partition *p, int64_t offset)
{
    CHECK(partition_leads(p));
    CHECK(offset <= p->replica.high_watermark);

    if (!partition_is_tiered(p)) {
        waiters_on_log_start(p); /* First: idle sessions get only one notice. */
        executor_raise_start(p, offset, PROOF_REQUESTED);
    } else if (offset > partition_log_start(p) && partition_is_mirrored(p)) {
        tier_commit_source_start(p, offset, epoch_at(p, offset), source_start_keep_from(p));
    } else if (offset > partition_log_start(p)) {
        tier_commit_start(p, offset, epoch_at(p, offset));
    }
}

int64_t retention_trim(struct partition *p, int64_t offset)
{
    if (meta_feature_level(p->host->image, META_FEATURE_METADATA) < META_LEVEL_HISTORY ||
        CANARY(trim_uncommitted)) {
        retention_delete_below(p, offset);
        return 0;
    }
    /* Also below the log start offset: a replica that is down may still have those records. */
    tier_commit_trim(p, offset, epoch_at(p, offset));
    return offset;
}

/* Returns the offset of the waiting DeleteRecords that need no commit. Below META_LEVEL_HISTORY,
 * tiering may have ended before their offset was committed. */
static int64_t local_deletion(const struct partition *p)
{
    int64_t offset = 0;
    const struct op *op;
    TAILQ_FOREACH(op, &p->waiters.deletes, wait)
    {
        if (op->delete_records.trim == 0 && op->delete_records.log_start > offset)
            offset = op->delete_records.log_start;
    }
    return lower(offset, p->replica.high_watermark);
}

/* An adopted manifest may have other records than this log, and the log start offset of another
 * history. The leader keeps its segments when it resets its log. If it fails before that, the next
 * leader must still have them. */
static bool awaits_reset(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    if (state != NULL && recorded_history_lacks_adoption(p, state)) return true;

    return partition_is_tiered(p) && journal_assigned(p->journal) < p->tier.committed->end &&
           may_have_adopted_start(p);
}

/* Returns the offset below which this log's records are to be deleted now, whatever its role is. */
static int64_t decided_start(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    if (state == NULL) return 0;

    bool leads = partition_leads(p) && p->replica.leader_epoch == state->leader_epoch;
    int64_t start = leads ? state->trim : own_trim(p, state), local = local_deletion(p);
    if (local > start) start = local;
    const struct meta_tier *t = p->tier.committed;
    if (t != NULL && !has_untrimmed_records(p)) start = higher(start, retention_reach(p, t->start));
    /* Another replica's records above its high watermark may still be truncated. */
    return lower(start, leads ? p->replica.written : p->replica.high_watermark);
}

void retention_on_tier(struct partition *p)
{
    if (p->state != PARTITION_READY) return;
    if (loss_is_detected(&p->loss)) return; /* Its checkpoint must not change. */

    if (!TAILQ_EMPTY(&p->waiters.deletes)) waiters_on_log_start(p);
    if (!awaits_reset(p) && !retention_is_newer_than_start(p)) {
        executor_raise_start(p, decided_start(p), PROOF_REQUESTED);
        apply_local(p);
    }
    waiters_on_follower(p);
}

static void apply_total(struct partition *p)
{
    const struct partition_config *c = &p->config;
    bool applies = own_retention_applies(p), by_size = applies && c->retention_bytes >= 0;
    struct journal_retention retention = {
        .wall_ms = wall_earliest_ms(p->host->env),
        .retention_ms = applies ? c->retention_ms : -1,
        .retention_bytes = by_size ? (uint64_t)c->retention_bytes : UINT64_MAX,
        .limit = p->replica.high_watermark,
    };
    int64_t before = journal_start(p->journal);
    int64_t start = journal_apply_retention(p->journal, &retention);
    if (start <= before) return;
    log_burst(p->host->env, LOG_INFO,
              "%s-%d: retention: log start offset advanced to %lld from %lld", p->topic,
              p->key.partition, (long long)start, (long long)before);
    executor_raise_start(p, start, PROOF_REQUESTED);
    /* Without the records that a reversal has kept, the log follows its source's start again. */
    if (partition_is_mirrored(p)) partition_mark_changed(p);
}

/* The source may never send the marker, and a mirror can append none. The transaction would then
 * hold back the last stable offset for ever. Its records must not return after a crash.
 * A promotion appends no marker if the leader has ended it, and another replica may still have it,
 * or find it again in a recovery. */
static void maybe_end_deleted_transactions(struct partition *p)
{
    if (p->mirror.state != MIRROR_COPYING && p->producers.promoted_epoch == 0) return;

    int64_t start = lower(partition_log_start(p), p->checkpoint.stored.log_start);
    if (producers_end_deleted(&p->producers, start)) waiters_on_watermark(p);
}

void retention_apply(struct partition *p)
{
    if (p->state != PARTITION_READY || p->mover.is_swapping) return;

    retention_on_tier(p);
    maybe_end_deleted_transactions(p);
    journal_roll_if_expired(p->journal);
    if (!partition_leads(p) || partition_needs_download(p)) return;

    if (!partition_is_tiered(p)) {
        apply_total(p);
    } else if (has_local_retention(p) && !p->config.tier.is_copy_disabled) {
        /* Rolls an active segment that is past the local retention, so that it is uploaded. */
        struct journal_retention retention = local_retention(p, INT64_MAX);
        (void)journal_apply_retention(p->journal, &retention);
    }
}
