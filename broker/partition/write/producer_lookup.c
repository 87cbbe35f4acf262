#include "broker/partition/write/producer_lookup.h"

#include "broker/partition/remote/remote.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/waiters.h"
#include "common/base/check.h"
#include "journal/jobs/search.h"
#include "proto/kafka/kafka_errors.h"

#define FAILURE_LOGGED_MS 10000
#define RETRIED_MS                                                                \
    (10 * 60 * 1000) /* Longer than producers try to have one batch acknowledged. \
                      */

/* Returns false if the op has no producer. Of a marker's header, only the ID and type are set. */
static bool read_header(const struct op *op, struct record_batch_header *out)
{
    if (op->produce.marker == NULL)
        return kafka_batch_peek(op->produce.records, out) == BATCH_OK && producers_is_tracked(out);

    *out = (struct record_batch_header){.producer_id = op->produce.marker->marker.producer_id,
                                        .attributes = BATCH_CONTROL};
    return true;
}

static int64_t producer_of(const struct op *op)
{
    struct record_batch_header header;
    CHECK(read_header(op, &header));
    return header.producer_id;
}

static void move_op(struct op *op, struct op_list *out)
{
    waiters_remove(op);
    op->produce.held_in = NULL;
    TAILQ_INSERT_TAIL(out, op, wait);
}

void producer_lookup_take_remote(struct partition *p, struct op_list *out)
{
    struct op *op, *next;
    OP_LIST_EACH_SAFE(op, &p->waiters.producer_lookups, next)
    {
        if (!producers_is_loading(&p->producers, producer_of(op))) move_op(op, out);
    }
}

int16_t producer_lookup_finish(struct partition *p, struct op_list *out)
{
    CHECK(p->state == PARTITION_READY);

    struct search_result r = journal_searched(p->journal);
    for (uint32_t i = 0; i < r.count; i++)
        producers_load(&p->producers, &r.batches[i].header, r.batches[i].coordinator_epoch);
    producers_end_load(&p->producers, r.producer_id, r.from);

    struct op *op, *next;
    OP_LIST_EACH_SAFE(op, &p->waiters.producer_lookups, next)
    {
        if (producer_of(op) == r.producer_id) move_op(op, out);
    }
    if (r.rc == 0) return KAFKA_NONE;

    uint64_t now_ms = env_now_ms(p->host->env);
    if (now_ms >= p->host->produce.lookup_quiet_until_ms) {
        p->host->produce.lookup_quiet_until_ms = now_ms + FAILURE_LOGGED_MS;
        log_error(p->host->env, "%s-%d: cannot read the state of producer %lld from the log: %s",
                  p->topic, p->key.partition, (long long)r.producer_id, err_text(r.rc));
    }
    return KAFKA_KAFKA_STORAGE_ERROR;
}

/* Returns a time that is not above the largest timestamp of the batch's original. */
static int64_t earliest_original_ms(const struct partition *p, const struct op *op,
                                    const struct record_batch_header *h)
{
    if (op->produce.is_rebuilt) return INT64_MIN;

    int64_t time_ms = h->base_timestamp;
    if (h->max_timestamp > 0 && h->max_timestamp < time_ms) time_ms = h->max_timestamp;
    if (!p->config.is_log_append_time) return time_ms;

    /* The original has a broker's time, and the producer's clock may be ahead of that. */
    int64_t now_ms = env_wall_ms(p->host->env);
    if (now_ms < time_ms) time_ms = now_ms;
    return time_ms > RETRIED_MS ? time_ms - RETRIED_MS : INT64_MIN;
}

/* Reads the last batch of an evicted producer. Returns REMOTE_OK if nothing more is needed. */
static enum remote_result load_remote(struct partition *p, const struct record_batch_header *h)
{
    int64_t id = h->producer_id;
    struct span span;
    while (!producers_has_batches(&p->producers, id) &&
           producers_must_load(&p->producers, h, partition_log_start(p), &span)) {
        if (producers_is_loading(&p->producers, id)) return REMOTE_WAIT;

        struct last_batches last;
        enum remote_result result = remote_find_last_batches(p, &span, &last);
        if (result != REMOTE_OK) return result;
        producers_begin_load(&p->producers, id);
        if (last.has_marker) producers_load(&p->producers, &last.marker, last.coordinator_epoch);
        if (last.has_data) producers_load(&p->producers, &last.data, -1);
        int64_t read_from = last.has_data ? last.data.base_offset : span.first_offset;
        producers_end_load(&p->producers, id, read_from);
    }
    return REMOTE_OK;
}

/* Returns REMOTE_END if the producer's state decides about the batch. */
static enum remote_result find_original(struct partition *p, const struct op *op,
                                        const struct record_batch_header *h,
                                        struct record_batch_header *original)
{
    int64_t start = partition_log_start(p);
    if (batch_is_control(h) || h->base_sequence < 0 || !partition_is_remote(p, start))
        return REMOTE_END;
    if (spans_find(&p->producers.evicted, h->producer_id) == NULL) return REMOTE_END;

    /* A first batch follows no other. If it is also newer than the bucket, it repeats none. */
    int64_t time_ms = earliest_original_ms(p, op, h);
    if (h->base_sequence == 0 && partition_remote_max_timestamp(p) < time_ms) return REMOTE_END;
    enum remote_result result = load_remote(p, h);
    if (result != REMOTE_OK) return result;

    struct span span;
    struct producer_batch found;
    if (producers_check(&p->producers, h, &found) != PRODUCERS_OUT_OF_ORDER) return REMOTE_END;
    if (!producers_must_load(&p->producers, h, start, &span)) return REMOTE_END;
    return remote_find_batch(p, h, span.last_offset, time_ms, original);
}

/* Records in the bucket are committed. */
static void finish_duplicate(struct partition *p, struct op *op,
                             const struct record_batch_header *original)
{
    op->produce.log_start = partition_log_start(p);
    op->produce.base_offset = original->base_offset;
    op->produce.end_offset = batch_last_offset(original) + 1;
    if (p->config.is_log_append_time) op->produce.log_append_ms = original->max_timestamp;
    p->host->produce.duplicates++;
    producers_note_stored(&p->producers, original, op->produce.end_offset);
    op_finish(p->host, op, KAFKA_NONE);
}

static bool has_waiting_op(const struct partition *p, int64_t producer_id)
{
    const struct op *op;
    TAILQ_FOREACH(op, &p->waiters.producer_lookups, wait)
    {
        if (producer_of(op) == producer_id) return true;
    }
    return false;
}

static bool hold(struct partition *p, struct op *op)
{
    op->produce.held_in = &p->waiters.producer_lookups;
    waiters_add(p, op);
    return true;
}

bool producer_lookup_takes(struct partition *p, struct op *op, bool is_first)
{
    CHECK(p->state == PARTITION_READY);

    struct record_batch_header header, original;
    if (!read_header(op, &header)) return false;

    int64_t id = header.producer_id;
    struct span span;
    if (producers_must_load(&p->producers, &header, journal_start(p->journal), &span)) {
        if (producers_is_loading(&p->producers, id)) return hold(p, op);
        producers_begin_load(&p->producers, id);
        journal_search(p->journal, id, span.first_offset, span.last_offset);
        p->host->produce.lookups++;
        return hold(p, op);
    }
    if (is_first) return false;
    if (has_waiting_op(p, id)) return hold(p, op);

    switch (find_original(p, op, &header, &original)) {
    case REMOTE_END: return false;
    case REMOTE_WAIT: return hold(p, op);
    case REMOTE_OK: finish_duplicate(p, op, &original); return true;
    case REMOTE_FAILED:
        op->produce.why = "the bucket cannot be read, and may have earlier batches of the producer";
        waiters_note_refusal(p, op);
        op_refuse(p->host, op, KAFKA_KAFKA_STORAGE_ERROR);
        return true;
    }
    UNREACHABLE();
}
