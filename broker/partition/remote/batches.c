/* Finds a batch of a producer. It reads the span with the producer's last batch, and the offsets
 * below that only if the span may have a later batch than the wanted one. */
#include "broker/partition/producers/producers_table.h"
#include "broker/partition/remote/locate.h"
#include "broker/partition/steps/tier.h"
#include "common/base/check.h"

#define ABANDONED_MS 10000 /* Another search may then replace it. */
#define BUSY_RETRY_MS 100

/* Returns NULL if too many searches run. */
static struct batch_search *find_or_begin(struct partition *p, const struct record_batch_header *h,
                                          const struct span *span)
{
    struct batch_search *all = remote_reads_of(p)->searches, *oldest = all;
    for (struct batch_search *s = all; s < all + REMOTE_BATCH_SEARCHES_MAX; s++) {
        if (s->used_ms != 0 && s->producer_id == h->producer_id &&
            s->producer_epoch == h->producer_epoch && s->sequence == h->base_sequence &&
            s->leader_epoch == p->replica.leader_epoch)
            return s;
        if (s->used_ms < oldest->used_ms) oldest = s;
    }
    if (oldest->used_ms != 0 && env_now_ms(p->host->env) - oldest->used_ms < ABANDONED_MS)
        return NULL;

    *oldest = (struct batch_search){.producer_id = h->producer_id,
                                    .producer_epoch = h->producer_epoch,
                                    .sequence = h->base_sequence,
                                    .leader_epoch = p->replica.leader_epoch,
                                    .offset = span->first_offset,
                                    .span_offset = span->first_offset};
    return oldest;
}

static bool find_in_block(const struct partition *p, struct batch_search *s, struct slice rest,
                          const struct record_batch_header *wanted, struct record_batch_header *out)
{
    struct slice batch;
    while (kafka_batch_next(&rest, &batch, out)) {
        if (out->producer_id != wanted->producer_id || batch_is_control(out)) continue;
        /* A producer of a mirror's source had the same ID. */
        if (p->producers.promoted_epoch > 0 &&
            out->partition_leader_epoch < p->producers.promoted_epoch)
            continue;
        if (out->producer_epoch != wanted->producer_epoch) {
            s->may_be_below |= out->producer_epoch > wanted->producer_epoch;
        } else if (out->base_sequence != wanted->base_sequence) {
            s->may_be_below |=
                sequence_distance(wanted->base_sequence, out->base_sequence) <= SEQUENCES_PAST;
        } else if (out->last_offset_delta == wanted->last_offset_delta) {
            return true;
        }
    }
    return false;
}

/* Reads the blocks from s->offset to `last_offset`. */
static enum remote_result find_in_range(struct partition *p, struct batch_search *s,
                                        int64_t last_offset, int64_t timestamp_ms,
                                        const struct record_batch_header *wanted,
                                        struct record_batch_header *out)
{
    struct locator l = {.partition = p, .mode = LOCATE_NEEDED};
    if (s->offset < partition_log_start(p)) s->offset = partition_log_start(p);
    while (s->offset <= last_offset) {
        int64_t before = s->offset;
        enum remote_result result = locate_block(&l, &s->offset, timestamp_ms);
        s->may_be_below |= s->offset > before; /* A later batch can have older timestamps. */
        if (s->offset > last_offset) break;

        struct item *chunk = NULL;
        if (result == REMOTE_OK)
            result = locate_chunk(&l, p->host->options->tier.read_bytes, &chunk);
        if (result != REMOTE_OK) return result;
        const uint8_t *data = chunk->records->data + (l.block->at - chunk->blocks[0].at);
        if (find_in_block(p, s, slice_of(data, l.block->size), wanted, out)) return REMOTE_OK;
        if (l.block->at == chunk->blocks[chunk->slot_count - 1].at) remote_cache_spend(chunk);
        s->offset = l.block->end_offset;
    }
    return REMOTE_END;
}

enum remote_result remote_find_batch(struct partition *p, const struct record_batch_header *wanted,
                                     const struct span *span, int64_t timestamp_ms,
                                     struct record_batch_header *out)
{
    CHECK(partition_is_remote(p, partition_log_start(p)));
    CHECK(wanted->base_sequence >= 0);
    if (partition_remote_max_timestamp(p) < timestamp_ms) return REMOTE_END;
    if (p->host->tier.cache == NULL) return REMOTE_FAILED;

    uint64_t now_ms = env_now_ms(p->host->env);
    struct batch_search *s = find_or_begin(p, wanted, span);
    if (s == NULL) {
        remote_reads_wake_at(p, now_ms + BUSY_RETRY_MS);
        return REMOTE_WAIT;
    }
    enum remote_result result = REMOTE_END;
    if (!s->is_below_span)
        result = find_in_range(p, s, span->last_offset, timestamp_ms, wanted, out);
    if (result == REMOTE_END && !s->is_below_span && s->may_be_below) {
        s->is_below_span = true;
        s->offset = 0;
    }
    if (s->is_below_span)
        result = find_in_range(p, s, s->span_offset - 1, timestamp_ms, wanted, out);
    s->used_ms = result == REMOTE_OK || result == REMOTE_END ? 0 : now_ms;
    return result;
}
