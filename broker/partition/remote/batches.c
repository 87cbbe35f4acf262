/* Searches the bucket for the batches of one producer, from the oldest to the newest. */
#include "broker/partition/remote/locate.h"
#include "broker/partition/steps/tier.h"
#include "common/base/check.h"

#define ABANDONED_MS 10000 /* Another search may then replace it. */
#define BUSY_RETRY_MS 100

/* Returns NULL if too many searches run. */
static struct batch_search *find_or_begin(struct partition *p, const struct batch_search *first)
{
    struct batch_search *all = remote_reads_of(p)->searches, *oldest = all;
    for (struct batch_search *s = all; s < all + REMOTE_BATCH_SEARCHES_MAX; s++) {
        if (s->used_ms != 0 && s->producer_id == first->producer_id &&
            s->producer_epoch == first->producer_epoch && s->sequence == first->sequence &&
            s->last_offset_delta == first->last_offset_delta &&
            s->leader_epoch == p->replica.leader_epoch)
            return s;
        if (s->used_ms < oldest->used_ms) oldest = s;
    }
    if (oldest->used_ms != 0 && env_now_ms(p->host->env) - oldest->used_ms < ABANDONED_MS)
        return NULL;

    if (oldest->used_ms != 0) producers_end_search(&p->producers, oldest->producer_id);
    *oldest = *first;
    oldest->leader_epoch = p->replica.leader_epoch;
    return oldest;
}

static void note_last(struct last_batches *last, const struct record_batch_header *h,
                      struct slice batch)
{
    if (!batch_is_control(h)) {
        *last = (struct last_batches){.has_data = true, .data = *h};
        return;
    }
    struct txn_marker marker;
    last->has_marker = true;
    last->marker = *h;
    last->coordinator_epoch = txn_marker_read(batch, &marker) ? marker.coordinator_epoch : -1;
}

static bool is_wanted(const struct partition *p, const struct batch_search *s,
                      const struct record_batch_header *h)
{
    /* A producer of a mirror's source had the same ID. */
    if (p->producers.promoted_epoch > 0 && h->partition_leader_epoch < p->producers.promoted_epoch)
        return false;
    return !batch_is_control(h) && h->producer_epoch == s->producer_epoch &&
           h->base_sequence == s->sequence && h->last_offset_delta == s->last_offset_delta;
}

static bool find_in_block(const struct partition *p, struct batch_search *s, struct slice rest,
                          int64_t last_offset)
{
    struct slice batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h) && batch_last_offset(&h) <= last_offset) {
        if (h.producer_id != s->producer_id || !producers_is_tracked(&h)) continue;
        note_last(&s->last, &h, batch);
        if (is_wanted(p, s, &h)) return true;
    }
    return false;
}

/* Reads the blocks from s->offset to `last_offset`. */
static enum remote_result find_in_range(struct partition *p, struct batch_search *s,
                                        int64_t last_offset, int64_t timestamp_ms)
{
    struct locator l = {.partition = p, .mode = LOCATE_NEEDED};
    if (s->offset < partition_log_start(p)) s->offset = partition_log_start(p);
    while (s->offset <= last_offset) {
        enum remote_result result = locate_block(&l, &s->offset, timestamp_ms);
        if (s->offset > last_offset) break;

        struct item *chunk = NULL;
        if (result == REMOTE_OK)
            result = locate_chunk(&l, p->host->options->tier.read_bytes, &chunk);
        if (result != REMOTE_OK) return result;
        const uint8_t *data = chunk->records->data + (l.block->at - chunk->blocks[0].at);
        if (find_in_block(p, s, slice_of(data, l.block->size), last_offset)) return REMOTE_OK;
        if (l.block->at == chunk->blocks[chunk->slot_count - 1].at) remote_cache_spend(chunk);
        s->offset = l.block->end_offset;
    }
    return REMOTE_END;
}

/* Continues the search that began as `first`, or begins it. */
static enum remote_result search(struct partition *p, const struct batch_search *first,
                                 int64_t last_offset, int64_t timestamp_ms,
                                 struct last_batches *out)
{
    CHECK(partition_is_remote(p, partition_log_start(p)));
    if (p->host->tier.cache == NULL) return REMOTE_FAILED;

    uint64_t now_ms = env_now_ms(p->host->env);
    struct batch_search *s = find_or_begin(p, first);
    if (s == NULL) {
        remote_reads_wake_at(p, now_ms + BUSY_RETRY_MS);
        return REMOTE_WAIT;
    }
    enum remote_result result = find_in_range(p, s, last_offset, timestamp_ms);
    if (result == REMOTE_OK || result == REMOTE_END) {
        s->used_ms = 0;
        producers_end_search(&p->producers, s->producer_id);
    } else {
        s->used_ms = now_ms;
        producers_begin_search(&p->producers, s->producer_id);
    }
    *out = s->last;
    return result;
}

enum remote_result remote_find_last_batches(struct partition *p, const struct span *span,
                                            struct last_batches *out)
{
    CHECK(span->first_id == span->last_id);

    struct batch_search first = {.producer_id = span->first_id,
                                 .producer_epoch = -1,
                                 .sequence = -1,
                                 .offset = span->first_offset};
    enum remote_result result = search(p, &first, span->last_offset, LOCATE_ANY_TIME, out);
    CHECK(result != REMOTE_OK); /* No batch has that epoch. */
    return result == REMOTE_END ? REMOTE_OK : result;
}

enum remote_result remote_find_batch(struct partition *p, const struct record_batch_header *wanted,
                                     int64_t last_offset, int64_t timestamp_ms,
                                     struct record_batch_header *out)
{
    CHECK(wanted->base_sequence >= 0);
    if (partition_remote_max_timestamp(p) < timestamp_ms) return REMOTE_END;

    struct batch_search first = {.producer_id = wanted->producer_id,
                                 .producer_epoch = wanted->producer_epoch,
                                 .sequence = wanted->base_sequence,
                                 .last_offset_delta = wanted->last_offset_delta};
    struct last_batches last;
    enum remote_result result = search(p, &first, last_offset, timestamp_ms, &last);
    if (result == REMOTE_OK) *out = last.data;
    return result;
}
