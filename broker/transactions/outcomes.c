#include "broker/transactions/outcomes.h"

#include <string.h>

#include "broker/coordinator/confirmation.h"
#include "broker/coordinator/requests.h"
#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/zeroed.h"

/* A partition that a transaction had not marked when its topic was deleted. */
struct unmarked {
    struct uuid topic_id;
    int32_t partition;
    /* The leader epochs that the deletion has ended. */
    int64_t first_leader_epoch, last_leader_epoch;
    int16_t epoch;        /* Of the transaction's batches, ... */
    int16_t marker_epoch; /* ... and of its markers. */
    enum txn_answer answer;
};

struct unmarked_producer {
    int64_t id;
    struct unmarked *items;
    uint32_t count;
    uint32_t capacity;
    UT_hash_handle hh;
};

static bool bumps_epoch(const struct txn_metadata *m)
{
    return m->version >= TXN_VERSION_EPOCH_BUMP;
}

static enum txn_answer answer_of(const struct txn_metadata *m)
{
    if (m->state == TXN_PREPARE_COMMIT || m->state == TXN_COMPLETE_COMMIT)
        return TXN_ANSWER_COMMITTED;
    return m->state == TXN_ONGOING ? TXN_ANSWER_ONGOING : TXN_ANSWER_ABORTED;
}

/* ---- Deleted topics ---- */

static struct unmarked_producer *find_producer(const struct transactions *ts, int64_t id)
{
    struct unmarked_producer *found = NULL;
    HASH_FIND(hh, ts->unmarked, &id, sizeof id, found);
    return found;
}

static void remove_producer(struct transactions *ts, struct unmarked_producer *u)
{
    HASH_DEL(ts->unmarked, u);
    free(u->items);
    free(u);
}

static void add_unmarked(struct transactions *ts, const struct txn_metadata *m,
                         struct meta_kept before, struct meta_kept after, int32_t number)
{
    struct unmarked_producer *u = find_producer(ts, m->producer_id);
    if (u == NULL) {
        u = zeroed(sizeof *u);
        u->id = m->producer_id;
        HASH_ADD(hh, ts->unmarked, id, sizeof u->id, u);
    }
    u->items = grow_to(u->items, &u->capacity, u->count + 1, sizeof *u->items);
    u->items[u->count++] = (struct unmarked){
        .topic_id = after.topic->id,
        .partition = number,
        .first_leader_epoch = meta_kept_deleted_epochs(before, (uint32_t)number),
        .last_leader_epoch = meta_kept_deleted_epochs(after, (uint32_t)number) - 1,
        .epoch = txn_batch_epoch(m),
        .marker_epoch = m->epoch,
        .answer = answer_of(m),
    };
}

static void note_topic(const struct txn_entry *e, struct meta_kept before, struct meta_kept after)
{
    const struct meta_topic *topic = after.topic;
    for (const struct txn_partition *p = e->core.partitions.all; p != NULL; p = p->hh.next) {
        if (p->is_new || (uint32_t)p->number >= topic->partition_count) continue;
        if (slice_equal(txn_partition_topic(p), slice_of_text(topic->name)))
            add_unmarked(e->coordinator->host, &e->core.current, before, after, p->number);
    }
}

/* Records have only the names of topics. A transaction that began after the deletion means a newer
 * topic. That test depends on two clocks, so the image must not have such a topic either. */
static bool means_topic(const struct txn_entry *e, const struct meta_deleted *deleted)
{
    const struct meta_image *image = e->coordinator->host->image;
    struct slice name = slice_of_text(deleted->topic->name);
    if (!txn_partitions_has_topic(&e->core.partitions, name)) return false;
    if (e->core.current.start_wall_ms >= deleted->wall_ms) return false;

    for (const struct meta_deleted *x = image->deleted; x != NULL; x = x->hh.next) {
        if (x->index > deleted->index && slice_equal(slice_of_text(x->topic->name), name))
            return false;
    }
    return meta_topic_by_name(image, name) == NULL;
}

void outcomes_on_entry_loaded(const struct txn_entry *e)
{
    if (e->core.partitions.all == NULL) return;

    const struct meta_deleted *x = e->coordinator->host->image->deleted;
    for (; x != NULL; x = x->hh.next) {
        if (means_topic(e, x))
            note_topic(e, (struct meta_kept){x->topic, false}, (struct meta_kept){x->topic, true});
    }
}

/* A coordinator ends only after all metadata of the turn are applied. Its successor may have had
 * later transactions by the time of the deletion, and a note would decide them. */
static bool is_replaced(const struct txn_coordinator *c)
{
    const struct meta_partition *state =
        meta_partition_find(c->host->image, c->base.key.topic_id, c->base.key.partition);
    return state == NULL || state->leader_epoch != c->base.leader_epoch;
}

void outcomes_on_topic_soft_deleted(struct transactions *ts, struct meta_kept before,
                                    struct meta_kept after)
{
    const struct txn_coordinator *c = (const void *)ts->base.table;
    for (; c != NULL; c = c->base.hh.next) {
        if (c->base.state != COORDINATOR_ACTIVE || is_replaced(c)) continue;
        for (const struct txn_entry *e = c->entries; e != NULL; e = e->hh.next)
            note_topic(e, before, after);
    }
}

void outcomes_on_topic_deleted(struct transactions *ts, struct uuid topic_id)
{
    struct unmarked_producer *u, *next;
    HASH_ITER(hh, ts->unmarked, u, next)
    {
        uint32_t kept = 0;
        for (uint32_t i = 0; i < u->count; i++) {
            if (!uuid_equal(u->items[i].topic_id, topic_id)) u->items[kept++] = u->items[i];
        }
        u->count = kept;
        if (kept == 0) remove_producer(ts, u);
    }
    const struct txn_coordinator *c = (const void *)ts->base.table;
    for (; c != NULL; c = c->base.hh.next) {
        for (struct txn_entry *e = c->entries; e != NULL; e = e->hh.next)
            last_markers_on_topic_deleted(&e->last_markers, topic_id);
    }
}

void outcomes_close(struct transactions *ts)
{
    while (ts->unmarked != NULL) remove_producer(ts, ts->unmarked);
}

static void end_unmarked(const struct txn_entry *e, enum txn_answer answer, int16_t marker_epoch)
{
    struct unmarked_producer *u = find_producer(e->coordinator->host, e->core.current.producer_id);
    for (uint32_t i = 0; u != NULL && i < u->count; i++) {
        if (u->items[i].answer != TXN_ANSWER_ONGOING) continue;
        u->items[i].answer = answer;
        u->items[i].marker_epoch = marker_epoch;
    }
}

void outcomes_on_entry_removed(const struct txn_entry *e)
{
    end_unmarked(e, TXN_ANSWER_NONE, -1);
}

static const struct unmarked *find_unmarked(const struct transactions *ts, int64_t producer_id,
                                            const struct list_transactions_request *q)
{
    const struct unmarked_producer *u = find_producer(ts, producer_id);
    for (uint32_t i = 0; u != NULL && i < u->count; i++) {
        const struct unmarked *x = &u->items[i];
        if (!uuid_equal(x->topic_id, q->open_topic_id) || x->partition != q->open_partition)
            continue;
        if (x->epoch != q->open_epoch || x->answer == TXN_ANSWER_NONE) continue;
        if (x->first_leader_epoch <= q->open_leader_epoch &&
            q->open_leader_epoch <= x->last_leader_epoch)
            return x;
    }
    return NULL;
}

/* ---- Epochs ---- */

static void add_epoch(struct txn_entry *e, int64_t producer_id, int16_t epoch, bool is_commit)
{
    struct txn_epochs *last = &e->ended[0];
    if (e->ended_count > 0 && last->producer_id == producer_id && last->is_commit == is_commit &&
        (epoch == last->last || epoch == last->last + 1)) {
        last->last = epoch;
        return;
    }
    if (e->ended_count < TXN_ENDED_MAX) e->ended_count++;
    memmove(&e->ended[1], &e->ended[0], (e->ended_count - 1) * sizeof *last);
    *last = (struct txn_epochs){producer_id, epoch, epoch, is_commit};
}

void outcomes_on_record(struct txn_entry *e, const struct txn_metadata *before,
                        const struct txn_metadata *m)
{
    if (m->state == TXN_EMPTY || m->state == TXN_ONGOING || m->state == TXN_DEAD) return;

    if (before->state == TXN_ONGOING) end_unmarked(e, answer_of(m), m->epoch);
    if (!bumps_epoch(m) || m->epoch == 0) return;
    /* A fence also raises the epoch of an older producer, which may have committed in that one. */
    bool is_commit = answer_of(m) == TXN_ANSWER_COMMITTED;
    if (is_commit || (before->state == TXN_ONGOING && bumps_epoch(before)))
        add_epoch(e, m->producer_id, (int16_t)(m->epoch - 1), is_commit);
}

/* ---- Answers ---- */

/* After a loss, an offset may be used again in a later leader epoch. */
static bool begins_before(const struct list_transactions_request *q,
                          const struct txn_last_marker *marker)
{
    if (q->open_leader_epoch >= 0 && q->open_leader_epoch != marker->leader_epoch)
        return q->open_leader_epoch < marker->leader_epoch;
    return q->open_offset < marker->end_offset;
}

/* The current transaction has the epoch and the partition of the open one. */
static enum txn_answer answer_of_current(const struct txn_entry *e,
                                         const struct list_transactions_request *q)
{
    const struct txn_metadata *m = &e->core.current;
    if (m->state == TXN_ONGOING && bumps_epoch(m)) return TXN_ANSWER_ONGOING;

    const struct txn_last_marker *last =
        last_markers_find(&e->last_markers, q->open_topic_id, q->open_partition);
    /* A deleted topic has got no markers. */
    if (last == NULL || q->open_offset < 0)
        return m->state == TXN_ONGOING ? TXN_ANSWER_LATER : TXN_ANSWER_PREPARED;
    return begins_before(q, last) ? TXN_ANSWER_UNKNOWN : answer_of(m);
}

static enum txn_answer answer_of_entry(const struct txn_entry *e, int64_t producer_id,
                                       const struct list_transactions_request *q,
                                       int16_t *marker_epoch)
{
    *marker_epoch = (int16_t)(q->open_epoch + 1);
    bool is_known = false;
    for (uint32_t i = 0; i < e->ended_count; i++) {
        const struct txn_epochs *x = &e->ended[i];
        is_known |= x->producer_id == producer_id;
        if (x->producer_id == producer_id && x->first <= q->open_epoch && q->open_epoch <= x->last)
            return x->is_commit ? TXN_ANSWER_COMMITTED : TXN_ANSWER_ABORTED;
    }
    const struct txn_metadata *m = &e->core.current;
    if (m->producer_id != producer_id) return is_known ? TXN_ANSWER_UNKNOWN : TXN_ANSWER_NONE;

    const struct meta_topic *topic =
        meta_topic_by_id(e->coordinator->host->image, q->open_topic_id);
    if (topic == NULL) return TXN_ANSWER_LATER; /* This image is older than the leader's. */
    if (txn_batch_epoch(m) != q->open_epoch ||
        !txn_partitions_has(&e->core.partitions, slice_of_text(topic->name), q->open_partition))
        return TXN_ANSWER_UNKNOWN;
    *marker_epoch = m->epoch;
    return answer_of_current(e, q);
}

bool outcomes_find(const struct transactions *ts, struct coordinator_request *req,
                   const struct list_transactions_request *q,
                   struct list_transactions_response_state *out)
{
    CHECK(q->producer_id_filters.count == 1);

    int64_t id = q->producer_id_filters.items[0];
    *out = (struct list_transactions_response_state){.transactional_id = slice_of_text(""),
                                                     .producer_id = id,
                                                     .transaction_state = slice_of_text("")};
    const struct unmarked *x = find_unmarked(ts, id, q);
    if (x != NULL) {
        /* Without the topic, this coordinator may still give up the marker. */
        bool is_late =
            x->answer == TXN_ANSWER_ONGOING && meta_topic_by_id(ts->image, x->topic_id) == NULL;
        out->answer = (int8_t)(is_late ? TXN_ANSWER_LATER : x->answer);
        out->marker_epoch = x->marker_epoch;
        return true;
    }
    const struct txn_coordinator *c = (const void *)ts->base.table;
    for (; c != NULL; c = c->base.hh.next) {
        if (c->base.state != COORDINATOR_ACTIVE) continue;
        for (const struct txn_entry *e = c->entries; e != NULL; e = e->hh.next) {
            out->answer = (int8_t)answer_of_entry(e, id, q, &out->marker_epoch);
            if (out->answer == TXN_ANSWER_NONE) continue;
            out->transactional_id = e->id;
            /* A successor may have a later transaction. */
            if (coordinator_holds_lease(&c->base)) {
                coordinator_note_read(req, &c->base);
            } else {
                out->answer = TXN_ANSWER_LATER;
            }
            return true;
        }
    }
    return false;
}
