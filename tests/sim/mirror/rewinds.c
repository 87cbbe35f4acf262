#include "tests/sim/mirror/rewinds.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "broker/mirror/fetch/types.h"
#include "broker/partition/state/types.h"
#include "common/base/check.h"
#include "common/base/min_max.h"
#include "common/base/zeroed.h"
#include "common/text/text.h"
#include "journal/format/quarantine.h"
#include "proto/meta/meta_history.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/oracles/compaction_check.h"

/* A leader without the space for a copy of its tail saves its whole log, and copies it again. */
static bool may_lack_space(const struct cluster_options *o)
{
    return (o->disk_pause_ms > 0 && o->weights[FAULT_fill_broker] > 0) ||
           o->weights[FAULT_fill_target] > 0;
}

/* ---- The rewind offset. ---- */

/* Returns whether both logs may have no record below `offset`. The first leader epoch of a replica
 * that was copied from a compacted log begins at its first batch, not at its log start offset. */
static bool may_be_empty_below(struct mirror_history *m, const struct part_info *log,
                               int64_t offset)
{
    uint32_t part = log->copy.source_part;
    const struct part_info *source = &m->source->history->parts[part];
    if (!source->is_compacted || log->delete_before < offset) return false;

    for (int64_t at = source->delete_before; at < offset; at++) {
        if (!compaction_may_lack(&m->source->txns, part, at)) return false;
    }
    return true;
}

static bool has_offset(const struct sim_object *o, int64_t offset)
{
    struct slice rest = buf_slice(o->bytes), batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h)) {
        if (batch_last_offset(&h) >= offset) return h.base_offset <= offset;
    }
    return false;
}

/* Returns the next object of this kind, from index *at on, that a read of `offset` may need; or
 * NULL. Each manifest and page counts. */
static const struct sim_object *next_object(const struct mirror_history *m, uint32_t part,
                                            enum object_kind kind, int64_t offset, uint32_t *at)
{
    if (part >= m->own->tiers.part_count || m->own->tiers.parts[part].dir.text[0] == '\0')
        return NULL;

    const struct sim_bucket *b = &m->own->cluster->s3.bucket;
    struct remote_key dir = layout_objects(m->own->tiers.parts[part].dir.text, kind);
    while (*at < b->count) {
        const struct sim_object *o = b->objects[(*at)++];
        if (strncmp(o->key, dir.text, strlen(dir.text)) != 0) continue;
        if (kind != OBJECT_DATA || (o->bytes != NULL && has_offset(o, offset))) return o;
    }
    return NULL;
}

/* The broker's cache may have an error from before the rewind, so the time does not matter. */
static bool has_seen_damage(const struct mirror_history *m, uint32_t part, enum object_kind kind,
                            int64_t offset)
{
    const struct sim_object *o;
    for (uint32_t at = 0; (o = next_object(m, part, kind, offset, &at)) != NULL;) {
        if (o->damage_read_us > 0) return true;
    }
    return false;
}

/* Returns whether a flipped bit has hit `offset` on that broker, or with META_NOBODY on any. */
static bool was_flipped(const struct part_info *log, int32_t broker_id, int64_t offset)
{
    for (uint32_t i = 0; i < log->flip_count; i++) {
        const struct flipped_range *x = &log->flips[i];
        if (broker_id != META_NOBODY && x->broker_id != broker_id) continue;
        if (x->from <= offset && offset < x->end) return true;
    }
    return false;
}

/* Returns the partition's side in the committed metadata. That of a deleted topic has no IDs. */
static struct history_side committed_side(const struct oracles *o, uint32_t part)
{
    const struct part_info *log = &o->history->parts[part];
    const struct meta_topic *t =
        meta_topic_by_id(&o->committed_image, o->history->topics[log->topic].id);
    if (t == NULL || (uint32_t)log->number >= t->partition_count) return (struct history_side){0};
    return meta_history_side(&o->committed_image, t, log->number);
}

void rewinds_note_lost_batch(struct mirror_history *m, uint32_t part, const struct partition *p)
{
    struct part_copy *copy = &m->own->history->parts[part].copy;
    int64_t end = p->mirror.fetch != NULL ? p->mirror.fetch->lost_end : 0;
    if (end == 0 || end < copy->lost_end || !copy->is_mirrored || copy->is_cut) return;

    if (has_seen_damage(m, part, OBJECT_DATA, end - 1) ||
        has_seen_damage(m, part, OBJECT_PAGE, end - 1) ||
        has_seen_damage(m, part, OBJECT_MANIFEST, end - 1) ||
        was_flipped(&m->own->history->parts[part], p->host->options->id, end - 1) ||
        was_flipped(&m->source->history->parts[copy->source_part], META_NOBODY, end - 1))
        copy->lost_end = end;

    /* Now, because the cut itself is a fork. */
    struct history_side own = committed_side(m->own, part);
    struct history_side source = committed_side(m->source, copy->source_part);
    copy->agreed_end = history_agreed_end(&own, &source);
}

static bool is_forgotten(struct history_link link, const struct histories *other)
{
    for (uint32_t i = 0; i < other->count; i++) {
        if (other->list[i].id == link.id) return false;
    }
    return link.id != 0 && link.id != HISTORY_UNNAMED && other->count == HISTORIES_MAX;
}

bool rewinds_has_forgotten_link(const struct mirror_history *m, uint32_t part, bool is_rewind)
{
    const struct part_info *log = &m->own->history->parts[part];
    if (!log->copy.is_mirrored) return false;

    struct history_side own = committed_side(m->own, part);
    struct history_side source = committed_side(m->source, log->copy.source_part);
    return is_forgotten(own.copied, &source.list) ||
           (is_rewind && is_forgotten(source.copied, &own.list));
}

/* Without its last common batch, a leader cuts at the agreed end. An old source has none. Fork
 * offsets are lower bounds: that of a promotion is 0 if no leader has reported its end. */
static bool has_lost_proof(const struct mirror_history *m, uint32_t part, int64_t offset,
                           int64_t diverged)
{
    const struct part_info *log = &m->own->history->parts[part];
    bool may_lack_ids = m->source->cluster->options.mirror.old_source != OLD_SOURCE_NEVER;
    bool may_cut_whole = may_lack_ids || log->copy.agreed_end <= log->delete_before;
    return log->copy.lost_end >= diverged && (may_cut_whole || offset > log->delete_before);
}

/* Returns the last stable offset of the log if it ended at `end`. */
static int64_t stable_below(struct mirror_history *m, uint32_t part, int64_t end)
{
    const struct txn_part *txns = txn_history_update(&m->own->txns, part);
    const struct part_info *log = &m->own->history->parts[part];
    uint32_t count = txns->batch_count;
    while (count > 0 && log->batches[count - 1].last_offset >= end) count--;
    return count > 0 ? txns->batches[count - 1].stable_offset : end;
}

/* The bucket loses whole objects: from the first transaction that spans the divergence on, and
 * before that those with a transaction that is aborted later, or whose index is lost. */
static bool may_cut_bucket(struct mirror_history *m, uint32_t part, int64_t end, int64_t diverged)
{
    int64_t first = stable_below(m, part, stable_below(m, part, diverged));
    if (end >= first) return true;

    uint64_t rewind_us = m->own->history->parts[part].copy.rewind_us;
    const struct sim_object *o;
    for (uint32_t at = 0; (o = next_object(m, part, OBJECT_DATA, end, &at)) != NULL;) {
        if (has_offset(o, first) || o->damage_read_us >= rewind_us) return true;
    }
    return false;
}

/* A leader cuts the bucket before it commits its offset. If the log of the next one begins later,
 * it proposes the bucket's end. Without objects, it searches with what its log has. */
static bool lacks_cut_objects(struct mirror_history *m, uint32_t part, int64_t offset,
                              int64_t diverged)
{
    const struct meta_tier *tier = oracles_partition(m->own, part)->tier;
    if (tier == NULL || tier->end >= m->own->history->parts[part].tier_end) return false;

    int64_t local_start = tier_history_part(&m->own->tiers, part)->local_start_max;
    bool is_lacking = tier->end == tier->start ? local_start >= diverged
                                               : local_start > tier->end && offset == tier->end;
    return is_lacking && may_cut_bucket(m, part, tier->end, diverged);
}

/* Deleted, compacted and damaged records leave the leader less to compare. */
static void check_offset(struct mirror_history *m, uint32_t part, int64_t offset, int64_t diverged)
{
    const struct history *h = m->own->history;
    const struct part_info *log = &h->parts[part];
    const struct part_info *source = &m->source->history->parts[log->copy.source_part];
    int64_t deleted =
        log->delete_before > source->delete_before ? log->delete_before : source->delete_before;
    if (offset == diverged || (offset > diverged && offset <= source->delete_before)) return;

    bool is_uncompared = offset > diverged ? may_be_empty_below(m, log, offset)
                                           : diverged <= deleted || log->is_compacted ||
                                                 has_lost_proof(m, part, offset, diverged) ||
                                                 lacks_cut_objects(m, part, offset, diverged);
    struct excused what = offset > diverged ? excused_part(h, part, diverged, offset)
                                            : excused_part(h, part, offset, diverged);
    if (is_uncompared && exception_use(EXCEPTION_uncompared_tail, what)) return;

    sim_violation(h->sim, "[tail] %s rewinds to %" PRId64 ", but the logs diverge at %" PRId64,
                  history_part_name(h, part), offset, diverged);
}

static void note_tail(struct part_info *log, int64_t diverged)
{
    struct part_copy *copy = &log->copy;
    copy->tail_bases = zeroed((log->batch_count + 1) * sizeof copy->tail_bases[0]);
    for (uint32_t i = 0; i < log->batch_count; i++) {
        const struct committed_batch *b = &log->batches[i];
        if (b->base_offset < diverged || b->base_offset < log->delete_before) continue;
        copy->tail_bases[copy->tail_count++] = b->base_offset;
    }
}

/* The other cluster has ended the transactions that are open again now. */
static void reopen_transactions(struct txn_history *t, uint32_t part)
{
    txn_history_reset(t, part);
    const struct txn_part *p = txn_history_update(t, part);
    for (uint32_t i = p->first_open; i < p->span_count; i++) {
        if (p->spans[i].outcome != OUTCOME_OPEN) continue;
        uint32_t txn = txn_history_begin(t, 0);
        txn_history_find(t, txn)->is_copy = true;
        p->spans[i].txn = txn;
        /* The next rewind derives the spans from the records again. */
        for (uint32_t k = 0; k < p->batch_count; k++) {
            const struct committed_batch *b = &t->history->parts[part].batches[k];
            for (uint32_t r = 0; r < b->count && p->batches[k].span == i + 1; r++)
                t->history->records[b->first_id + r].txn = txn;
        }
    }
}

/* What compaction has removed stays absent, even if the tail held the newer record. */
static void forget_records(struct mirror_history *m, uint32_t part, int64_t offset)
{
    struct history *h = m->own->history;
    struct part_info *log = &h->parts[part];
    for (uint32_t i = 0; i < log->batch_count; i++) {
        const struct committed_batch *b = &log->batches[i];
        for (uint32_t k = 0; k < b->count && !b->is_marker; k++) {
            h->records[b->first_id + k].was_compacted =
                compaction_may_lack(&m->own->txns, part, b->base_offset + k);
        }
    }
    for (uint64_t id = 0; id < h->record_count; id++) {
        struct record_info *r = &h->records[id];
        if (r->part == part && r->outcome == OUTCOME_ACKED &&
            (r->offset < 0 || r->offset >= offset))
            r->outcome = OUTCOME_ABANDONED;
    }
}

static void shorten(struct mirror_history *m, uint32_t part, int64_t end)
{
    struct part_info *log = &m->own->history->parts[part];
    forget_records(m, part, end);
    while (log->batch_count > 0 && log->batches[log->batch_count - 1].last_offset >= end)
        log->batch_count--;
    log->committed_end =
        log->batch_count == 0 ? 0 : log->batches[log->batch_count - 1].last_offset + 1;
    log->copy.end = log->committed_end;
    reopen_transactions(&m->own->txns, part);
}

/* The states of share groups go back with the log, when their leaders read them next. */
static void forget_share_states(struct share_history *s, uint32_t part)
{
    for (uint32_t g = 0; s->history != NULL && g < s->history->cluster->options.share_group_count;
         g++) {
        struct share_part *p = share_history_part(s, g, part);
        if (p->offset_requested < p->start_offset) p->offset_requested = p->start_offset;
        p->exists = p->is_written = false;
        p->start_offset = -1;
        p->done_end = 0;
        p->record_count = 0;
    }
}

/* The bucket has lost the tail by now. Its start cannot decrease. */
static void lower_bounds(struct mirror_history *m, uint32_t part, int64_t offset)
{
    struct part_info *log = &m->own->history->parts[part];
    const struct meta_tier *tier = oracles_partition(m->own, part)->tier;
    if (log->delete_before > offset) log->delete_before = offset;
    /* A DeleteRecords request that has had no effect by now has none on the copy. */
    if (log->delete_before > log->copy.seen_start) log->delete_before = log->copy.seen_start;
    log->copy.source_end = m->source->history->parts[log->copy.source_part].committed_end;
    log->copy.objects_start = tier != NULL ? tier->start : 0;
    if (tier == NULL) return;

    if (log->delete_before < tier->start) log->delete_before = tier->start;
    /* The end of tiering lowers the tier end to the leader's start. A follower may start later. */
    int64_t untiered = lower(tier_history_untiered_start(&m->own->tiers, part), offset);
    log->tier_end = lower(log->tier_end, higher(tier->end, untiered));
}

static void cut(struct mirror_history *m, uint32_t part, int64_t offset)
{
    struct part_info *log = &m->own->history->parts[part];
    struct part_copy *copy = &log->copy;
    int64_t end = log->committed_end;
    if (copy->is_first_rewind) {
        bool was_promoted = copy->own_epoch > 0;
        end = was_promoted ? copy->end : m->source->history->parts[copy->source_part].copy.end;
        check_offset(m, part, offset, end);
        note_tail(log, end);
        m->counts->rewinds++;
        copy->recopied_end = 0;
        copy->common_end = end;
        copy->ended_below = stable_below(m, part, end);
    } else {
        if (copy->recopied_end < end) copy->recopied_end = end;
        if (!copy->is_cut) copy->ended_below = offset;
        m->counts->recopies++;
    }
    if (end > offset) end = offset;
    if (log->is_compacted) end = 0; /* The leader may copy the whole log again. */
    /* The objects stay if the leader saves its whole log. No replica reads them again. */
    const struct meta_tier *tier = oracles_partition(m->own, part)->tier;
    if (may_lack_space(&m->own->cluster->options)) end = lower(end, tier != NULL ? tier->end : 0);
    /* The bucket is cut before a transaction that the tail has ended, and the log may follow. */
    if (tier != NULL && tier->end < log->tier_end && tier->end < end) end = tier->end;

    shorten(m, part, end);
    lower_bounds(m, part, offset);
    forget_share_states(&m->own->share, part);
    copy->lost_offset = copy->lost_end = 0;
    copy->assigned_end = copy->retained_end = 0;
    copy->start = copy->seen_start = log->delete_before;
    copy->is_cut = true;
    copy->cut_offset = offset;
    copy->unchecked = UINT32_MAX;
    copy->tail_us = sim_now_us(m->own->cluster->sim);
    for (uint32_t i = 0; i < CLUSTER_BROKERS_MAX; i++) {
        struct node_view *node = &m->own->brokers[i];
        if (part < node->view_count) node->views[part] = (struct replica_view){.leader_epoch = -1};
    }
}

/* ---- The saved tail. ---- */

struct search {
    struct fs *fs;
    char dir[FS_PATH_MAX];
    const struct part_copy *copy;
    bool *is_saved; /* By batch of the tail. */
};

static void read_kept(struct search *s, struct slice bytes)
{
    struct slice batch;
    struct record_batch_header header;
    while (kafka_batch_next(&bytes, &batch, &header)) {
        for (uint32_t i = 0; i < s->copy->tail_count; i++)
            s->is_saved[i] |= s->copy->tail_bases[i] == header.base_offset;
    }
}

static void visit_file(void *search, const struct fs_entry *entry)
{
    struct search *s = search;
    if (!text_ends_with(entry->name, ".log")) return;

    char path[2 * FS_PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", s->dir, entry->name);
    struct file *file = NULL;
    size_t got = 0;
    uint8_t *bytes = zeroed(entry->size_bytes + 1);
    CHECK(s->fs->ops->open(s->fs, path, FS_READ, &file) == 0);
    CHECK(s->fs->ops->pread(s->fs, file, bytes, entry->size_bytes, 0, &got) == 0);
    s->fs->ops->close(s->fs, file);
    read_kept(s, slice_of(bytes, got));
    free(bytes);
}

static bool is_any_name(const char *name)
{
    return name[0] != '\0';
}

static void read_entries(struct search *s, const char *log_dir, const char *prefix)
{
    struct path folder = files_named(log_dir, QUARANTINE_DIR);
    struct file_list found = {0};
    if (files_list(s->fs, folder.text, true, is_any_name, &found) != 0) return;

    for (uint32_t i = 0; i < found.count; i++) {
        if (strncmp(found.items[i].name, prefix, strlen(prefix)) != 0) continue;
        (void)snprintf(s->dir, sizeof s->dir, "%.500s/%.256s", folder.text, found.items[i].name);
        (void)!s->fs->ops->list(s->fs, s->dir, visit_file, s);
    }
    file_list_close(&found);
}

static void read_bucket(struct search *s, const struct tier_history *t, uint32_t part)
{
    const struct sim_bucket *b = &t->history->cluster->s3.bucket;
    const char *dir = t->parts[part].dir.text;
    for (uint32_t i = 0; i < b->count; i++) {
        const struct sim_object *o = b->objects[i];
        bool is_kept =
            strncmp(o->key, dir, strlen(dir)) == 0 && o->label != NULL && o->label->bytes != NULL;
        if (is_kept && o->bytes != NULL) read_kept(s, buf_slice(o->bytes));
    }
}

static bool excuse_unsaved(const struct history *h, uint32_t part, int64_t offset)
{
    const struct part_info *log = &h->parts[part];
    const struct topic_info *t = &h->topics[log->topic];
    const struct cluster_options *o = &h->cluster->options;
    bool has_cause = log->is_compacted || o->power != POWER_STAYS || o->disk_pause_ms > 0 ||
                     o->weights[FAULT_fill_target] > 0;
    return has_cause &&
           ledger_accounts_for(ledger_log(h->cluster, t->id, t->name, log->number), offset) &&
           exception_use(EXCEPTION_unsaved_tail, excused_part(h, part, offset, offset + 1));
}

static void check_saved(struct mirror_history *m, uint32_t part)
{
    const struct cluster *c = m->own->cluster;
    const struct history *h = m->own->history;
    const struct part_info *log = &h->parts[part];
    if (log->copy.tail_count == 0) return;

    const struct topic_info *topic = &h->topics[log->topic];
    char prefix[META_NAME_MAX + 16];
    (void)snprintf(prefix, sizeof prefix, "%s-%d.", topic->name, log->number);
    struct search s = {.copy = &log->copy, .is_saved = zeroed(log->copy.tail_count)};
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        s.fs = sim_node_fs(c->brokers[i].node);
        for (uint32_t k = 0; k < cluster_dir_count(&c->brokers[i]); k++)
            read_entries(&s, cluster_dir(&c->brokers[i], k), prefix);
    }
    if (part < m->own->tiers.part_count) read_bucket(&s, &m->own->tiers, part);
    for (uint32_t i = 0; i < log->copy.tail_count; i++) {
        if (s.is_saved[i] || excuse_unsaved(h, part, log->copy.tail_bases[i])) continue;
        sim_violation(h->sim, "[tail] no broker has saved offset %" PRId64 " of %s",
                      log->copy.tail_bases[i], history_part_name(h, part));
    }
    m->counts->tails_saved++;
    free(s.is_saved);
}

void rewinds_follow(struct mirror_history *m, uint32_t part, int64_t offset)
{
    struct history *h = m->own->history;
    struct part_copy *copy = &h->parts[part].copy;
    if (offset == copy->rewind_offset) return;

    bool was_unknown = copy->rewind_offset == MIRROR_REWIND_UNKNOWN;
    copy->rewind_offset = offset;
    if (offset == MIRROR_REWIND_UNKNOWN) return;
    if (offset >= 0 || was_unknown) {
        cut(m, part, offset >= 0 ? offset : h->parts[part].committed_end);
        copy->is_first_rewind = false;
    }
    if (offset >= 0) return;

    check_saved(m, part);
    copy->is_cut = false;
}

static void follow_reset(struct mirror_history *m, uint32_t part, const struct partition *p)
{
    struct part_info *log = &m->own->history->parts[part];
    const struct cluster_options *o = &m->own->cluster->options;
    if ((o->disk_pause_ms == 0 && !may_lack_space(o)) || p->state != PARTITION_READY) return;
    if (p->replica.role != REPLICA_LEADER || p->replica.written > p->replica.log_start) return;
    if (p->replica.written >= log->committed_end) return;
    if (p->replica.leader_epoch != oracles_partition(m->own, part)->leader_epoch) return;

    shorten(m, part, p->replica.written);
}

/* A failover may end the rewind before the followers have truncated. */
static bool has_promoted_log(const struct part_copy *copy, const struct partition *p)
{
    if (copy->is_mirrored) return false;
    return p->replica.role == REPLICA_LEADER ||
           epochs_last(journal_epochs(p->journal)) >= copy->own_epoch;
}

bool rewinds_may_have_tail(struct mirror_history *m, uint32_t part, const struct partition *p,
                           uint32_t broker)
{
    struct part_copy *copy = &m->own->history->parts[part].copy;
    if ((copy->unchecked & 1u << broker) == 0) return false;

    const struct meta_partition *state = oracles_partition(m->own, part);
    if (copy->is_cut && state != NULL) follow_reset(m, part, p);
    if (state == NULL || p->state != PARTITION_READY) return true;
    if (copy->is_cut && !has_promoted_log(copy, p)) return true;
    if (!id_set_has(&state->isr, (int32_t)broker + 1)) return true;
    if (p->replica.leader_epoch != state->leader_epoch) return true;

    copy->unchecked &= ~(1u << broker);
    return false;
}
