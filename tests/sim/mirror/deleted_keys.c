#include "tests/sim/mirror/deleted_keys.h"

#include <inttypes.h>

#include "broker/partition/state/types.h"
#include "tests/sim/cluster/compressed.h"
#include "tests/sim/oracles/exceptions.h"

/* By key: the offset of the last record that a replica shows and the source has committed. */
struct last_records {
    const struct txn_history *own;
    uint32_t part;
    struct txn_history *source;
    uint32_t source_part;
    int64_t offsets[HISTORY_KEYS];
};

static bool visit_batch(void *last, struct slice batch, const struct record_batch_header *header)
{
    struct last_records *l = last;
    const struct committed_batch *b =
        history_find(l->source->history, l->source_part, header->base_offset);
    if (b == NULL || b->is_marker) return true;
    if (txn_history_outcome(l->source, l->source_part, b) != OUTCOME_COMMITTED) return true;
    if (txn_history_is_hidden(l->own, l->part, b)) return true;

    struct record_cursor cursor = compressed_records(batch);
    struct record record;
    while (kafka_record_next(&cursor, &record))
        l->offsets[history_key(b->first_id + (uint64_t)record.offset_delta)] = record.offset;
    return true;
}

static uint64_t id_at(const struct history *h, uint32_t part, int64_t offset)
{
    const struct committed_batch *b = history_find(h, part, offset);
    return b->first_id + (uint64_t)(offset - b->base_offset);
}

/* A failover aborts the open transactions, also one that the source goes on to commit. */
static bool is_aborted_by_failover(struct mirror_history *m, uint32_t part, int64_t offset)
{
    if (m->own->history->parts[part].copy.is_mirrored) return false;

    const struct committed_batch *b = history_find(m->own->history, part, offset);
    return b != NULL && txn_history_outcome(&m->own->txns, part, b) == OUTCOME_ABORTED;
}

/* Compaction removes a tombstone at once if the promoted log has a later record of its key. */
static bool is_written_again(struct mirror_history *m, uint32_t part, struct cluster_node *n,
                             const char *dir, uint32_t key)
{
    const struct part_info *own = &m->own->history->parts[part];
    if (own->copy.is_mirrored) return false;

    struct last_records l = {
        .own = &m->own->txns, .part = part, .source = &m->own->txns, .source_part = part};
    l.offsets[key] = -1;
    struct disk_log log = {.is_compacted = true, .repair = cluster_repair, .repair_arg = n};
    (void)disk_log_read(&log, sim_node_fs(n->node), dir, own->committed_end, visit_batch, &l);
    return l.offsets[key] >= own->copy.end;
}

bool deleted_keys_excuse(struct mirror_history *m, uint32_t part, int64_t offset)
{
    const struct history *h = m->own->history;
    const struct part_info *log = &h->parts[part];
    const struct meta_topic *t =
        meta_topic_by_id(&m->own->committed_image, h->topics[log->topic].id);
    const struct part_copy *source = &m->source->history->parts[log->copy.source_part].copy;
    bool is_unproved = log->copy.is_mirrored ? meta_mirror_log_of(t, log->number)->is_unproved
                                             : log->copy.was_unproved;
    /* After such a failover, the source itself may have deleted keys. */
    is_unproved |= source->was_unproved && offset < source->end;
    return is_unproved && offset < log->copy.end &&
           exception_use(EXCEPTION_unproved_copy, excused_part(h, part, offset, offset + 1));
}

static void check_replica(struct mirror_history *m, uint32_t part, struct cluster_node *n,
                          const struct partition *p)
{
    const struct history *from = m->source->history;
    struct last_records l = {.own = &m->own->txns,
                             .part = part,
                             .source = &m->source->txns,
                             .source_part = m->own->history->parts[part].copy.source_part};
    for (uint32_t key = 0; key < HISTORY_KEYS; key++) l.offsets[key] = -1;
    char dir[FS_PATH_MAX];
    struct disk_log log = {.is_compacted = true, .repair = cluster_repair, .repair_arg = n};
    cluster_directory(n, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    int64_t limit = m->own->history->parts[part].copy.end;
    if (limit > p->replica.high_watermark) limit = p->replica.high_watermark;
    (void)disk_log_read(&log, sim_node_fs(n->node), dir, limit, visit_batch, &l);

    const int64_t *newest = txn_history_update(l.source, l.source_part)->newest;
    for (uint32_t key = 0; key < HISTORY_KEYS; key++) {
        int64_t value = l.offsets[key];
        if (value < from->parts[l.source_part].delete_before || value < p->replica.log_start)
            continue;
        if (newest[key] <= value || newest[key] >= log.next) continue;
        uint64_t id = id_at(from, l.source_part, newest[key]);
        if (!history_is_tombstone(from, id)) continue;
        if (from->records[id].was_replaced) continue; /* The source may never have had it. */
        if (history_is_tombstone(from, id_at(from, l.source_part, value))) continue;
        if (is_aborted_by_failover(m, part, newest[key])) continue;
        if (is_written_again(m, part, n, dir, key)) continue;
        if (deleted_keys_excuse(m, part, value)) continue;
        sim_violation(from->sim,
                      "[proved] %s has key %u at %" PRId64 " of %s, but not its tombstone at "
                      "%" PRId64 ", and the partition is not unproved",
                      sim_node_name(n->node), key, value, history_part_name(m->own->history, part),
                      newest[key]);
    }
}

static void check_partition(struct mirror_history *m, const struct meta_topic *t, uint32_t number)
{
    struct history *h = m->own->history;
    uint32_t part = history_part(h, t->id, t->name, (int32_t)number);
    const struct part_info *log = &h->parts[part];
    if (!log->is_compacted || log->copy.end == 0) return;

    const struct meta_partition *state = &t->partitions[number];
    for (uint32_t i = 0; i < state->isr.count; i++) {
        struct cluster_node *n = &h->cluster->brokers[state->isr.ids[i] - 1];
        const struct partition *p = cluster_replica(n, t->id, (int32_t)number);
        if (p != NULL && p->replica.leader_epoch == state->leader_epoch)
            check_replica(m, part, n, p);
    }
}

void deleted_keys_check(struct mirror_history *m)
{
    const struct meta_topic *t = m->own->committed_image.topics_by_name;
    for (; t != NULL; t = t->by_name.next) {
        if (t->mirror == NULL || t->mirror->state == MIRROR_REWINDING) continue;
        for (uint32_t i = 0; i < t->partition_count; i++) check_partition(m, t, i);
    }
}
