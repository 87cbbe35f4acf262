#include "tests/sim/oracles/expiry.h"

#include <inttypes.h>

#include "broker/partition/state/types.h"
#include "common/base/check.h"
#include "tests/sim/cluster/compressed.h"
#include "tests/sim/mirror/deleted_keys.h"
#include "tests/sim/oracles/exceptions.h"
#include "tests/sim/oracles/true_time.h"

/* One replica is being read. */
struct scan {
    struct oracles *o;
    uint32_t part;
    const char *who;
    int64_t start;
    int64_t end;                /* Its high watermark. */
    int64_t last[HISTORY_KEYS]; /* By key: the offset of its last committed record; -1: none. */
    uint32_t aborted_count;
    struct {
        int64_t offset;
        int64_t marker_offset;
    } aborted[HISTORY_KEYS]; /* Batches whose markers have not been read yet. */
};

static void note_aborted(struct scan *s, const struct committed_batch *b)
{
    const struct part_info *log = &s->o->history->parts[s->part];
    const struct committed_batch *marker = b, *end = log->batches + log->batch_count;
    while (marker < end && !(marker->is_marker && marker->producer_id == b->producer_id)) marker++;
    if (marker == end || marker->base_offset >= s->end) return;

    for (uint32_t i = 0; i < s->aborted_count; i++) {
        if (s->aborted[i].marker_offset == marker->base_offset) return;
    }
    if (s->aborted_count == HISTORY_KEYS) return; /* The first ones are reported. */
    s->aborted[s->aborted_count].offset = b->base_offset;
    s->aborted[s->aborted_count++].marker_offset = marker->base_offset;
}

static void note_marker(struct scan *s, int64_t offset)
{
    for (uint32_t i = 0; i < s->aborted_count; i++) {
        if (s->aborted[i].marker_offset == offset) s->aborted[i] = s->aborted[--s->aborted_count];
    }
}

static bool visit_batch(void *scan, struct slice batch, const struct record_batch_header *header)
{
    struct scan *s = scan;
    const struct committed_batch *b = history_find(s->o->history, s->part, header->base_offset);
    /* After a rewind, a deleted batch in the files may be shorter than the source's there. */
    if (b == NULL || batch_last_offset(header) < s->start || header->record_count == 0) return true;
    if (b->is_marker) {
        note_marker(s, b->base_offset);
        return true;
    }
    enum txn_outcome outcome = txn_history_outcome(&s->o->txns, s->part, b);
    if (outcome == OUTCOME_ABORTED) note_aborted(s, b);
    if (outcome != OUTCOME_COMMITTED || txn_history_is_hidden(&s->o->txns, s->part, b)) return true;

    struct record_cursor cursor = compressed_records(batch);
    struct record record;
    while (kafka_record_next(&cursor, &record)) {
        CHECK(record.key.size == 1 && record.key.data[0] < HISTORY_KEYS);
        if (record.offset >= s->start) s->last[record.key.data[0]] = record.offset;
    }
    return true;
}

/* A mirror reports a copy that may have missed tombstones, and then compares or replaces it. */
static bool is_doubted(const struct scan *s, int64_t offset)
{
    const struct history *h = s->o->history;
    const struct meta_topic *t =
        meta_topic_by_id(&s->o->committed_image, h->topics[h->parts[s->part].topic].id);
    if (t->mirror == NULL) return false;

    if (t->mirror->state == MIRROR_REWINDING)
        return exception_use(EXCEPTION_rewinding, excused_part(h, s->part, offset, offset + 1));
    return deleted_keys_excuse(s->o->mirror, s->part, offset);
}

static void check_key(const struct scan *s, uint8_t key, int64_t newest)
{
    const struct history *h = s->o->history;
    const struct committed_batch *b = history_find(h, s->part, newest);
    if (b == NULL || b->is_marker || newest < s->start || newest >= s->end) return;
    uint64_t id = b->first_id + (uint64_t)(newest - b->base_offset);
    if (txn_history_outcome(&s->o->txns, s->part, b) != OUTCOME_COMMITTED) return; /* 0: none. */
    if (s->last[key] == newest || history_key(id) != key || !history_is_tombstone(h, id)) return;
    if (h->records[id].was_replaced) return; /* The key's last record is not yet copied. */

    const struct committed_batch *kept = history_find(h, s->part, s->last[key]);
    if (kept != NULL &&
        !history_is_tombstone(h, kept->first_id + (uint64_t)(s->last[key] - kept->base_offset)) &&
        !txn_history_excuses(&s->o->txns, s->part, b) && !is_doubted(s, s->last[key])) {
        sim_violation(h->sim,
                      "[revived] %s has key %u at %" PRId64 " of %s, but not its tombstone at "
                      "%" PRId64,
                      s->who, key, s->last[key], history_part_name(h, s->part), newest);
    }
    /* A new replica does not copy what a leader has deleted. */
    if (newest < h->parts[s->part].delete_before || h->parts[s->part].copy.end > newest) return;
    int64_t left_ms =
        true_time_period_left_ms(h->cluster, b->since_us, h->cluster->options.delete_retention_ms);
    struct excused what = excused_part(h, s->part, newest, newest + 1);
    if (left_ms <= 0 || true_time_excuses(PERIOD_GUARDED, b->since_us, left_ms, what)) return;
    if (is_doubted(s, newest)) return;
    sim_violation(
        h->sim, "[early] %s lacks the tombstone at %" PRId64 " of %s after %" PRIu64 " ms", s->who,
        newest, history_part_name(h, s->part), (sim_now_us(h->sim) - b->since_us) / 1000);
}

static void check_replica(struct oracles *o, uint32_t part, struct cluster_node *n)
{
    const struct part_info *log = &o->history->parts[part];
    const struct partition *p = cluster_replica(n, o->history->topics[log->topic].id, log->number);
    if (p == NULL || p->replica.leader_epoch != oracles_partition(o, part)->leader_epoch) return;

    struct scan s = {.o = o,
                     .part = part,
                     .who = sim_node_name(n->node),
                     .start = p->replica.log_start,
                     .end = p->replica.high_watermark};
    if (s.start < log->delete_before) s.start = log->delete_before;
    for (uint32_t key = 0; key < HISTORY_KEYS; key++) s.last[key] = -1;
    char dir[512];
    struct disk_log files = {.repair = cluster_repair, .repair_arg = n};
    cluster_directory(n, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    if (!disk_log_read(&files, sim_node_fs(n->node), dir, s.end, visit_batch, &s)) return;

    for (uint32_t i = 0; i < s.aborted_count; i++) {
        const struct committed_batch *b = history_find(o->history, part, s.aborted[i].offset);
        if (txn_history_excuses(&o->txns, part, b) || is_doubted(&s, b->base_offset)) continue;
        sim_violation(o->cluster->sim,
                      "[revived] %s has the aborted batch at %" PRId64 " of %s, but not its marker "
                      "at %" PRId64,
                      s.who, s.aborted[i].offset, history_part_name(o->history, part),
                      s.aborted[i].marker_offset);
    }
    const struct txn_part *keys = txn_history_update(&o->txns, part);
    for (uint8_t key = 0; key < HISTORY_KEYS; key++) check_key(&s, key, keys->newest[key]);
}

/* A deletion that is new may be from right after the last check. */
static uint64_t first_seen_us(const struct expiry *e, struct uuid id)
{
    for (uint32_t i = 0; i < e->deleted_count; i++) {
        if (uuid_equal(e->deleted[i].id, id)) return e->deleted[i].since_us;
    }
    return e->checked_us;
}

static void check_deleted(struct expiry *e, const struct oracles *o)
{
    const struct meta_image *image = &o->committed_image;
    for (uint32_t i = 0; i < e->deleted_count; i++) {
        struct uuid id = e->deleted[i].id;
        bool is_gone = meta_topic_by_id(image, id) == NULL && meta_deleted_find(image, id) == NULL;
        int64_t left_ms = true_time_left_ms(o->cluster, e->deleted[i].due_ms);
        if (!is_gone || left_ms <= 0) continue;
        struct excused what = {o->cluster, "a deletion", -1, .from = (int64_t)image->index};
        if (true_time_excuses(PERIOD_GUARDED, e->deleted[i].since_us, left_ms, what)) continue;
        sim_violation(o->cluster->sim,
                      "[early] the deletion of a topic is final, but was due only at %" PRId64
                      " ms",
                      true_time_of(o->cluster, e->deleted[i].due_ms) - SIM_WALL_START_MS);
    }
    struct expiry before = *e;
    e->checked_us = sim_now_us(o->cluster->sim);
    e->deleted_count = 0;
    const struct meta_deleted *d = image->deleted;
    for (; d != NULL && e->deleted_count < EXPIRY_DELETED_MAX; d = d->hh.next) {
        e->deleted[e->deleted_count].id = d->id;
        e->deleted[e->deleted_count].since_us = first_seen_us(&before, d->id);
        e->deleted[e->deleted_count++].due_ms = d->due_ms;
    }
}

void expiry_check(struct expiry *e, struct oracles *o)
{
    if (o->cluster->is_past_guarantees) return;

    check_deleted(e, o);
    for (uint32_t part = 0; part < o->history->part_count; part++) {
        const struct part_info *log = &o->history->parts[part];
        const struct meta_partition *state = oracles_partition(o, part);
        if (!log->is_compacted || state == NULL) continue;
        for (uint32_t i = 0; i < state->isr.count; i++)
            check_replica(o, part, &o->cluster->brokers[state->isr.ids[i] - 1]);
    }
}
