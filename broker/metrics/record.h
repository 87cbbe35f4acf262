/* record.h -- counts the requests of a shard, on its thread. Calls of a shard to its own broker do
 * not count.
 *
 * The phases of a request add up to its duration. Disk, replication and wait are measured between
 * the starts of turns. The queue is the rest. A Produce or Fetch request that takes several turns
 * ends at the start of its last one. That saves a read of the clock. */
#ifndef BROKER_METRICS_RECORD_H
#define BROKER_METRICS_RECORD_H

#include "broker/metrics/activity.h"
#include "broker/metrics/report.h"
#include "broker/state/state.h"

/* What a shard has counted since its last report, and the state of gauges.h. */
struct metrics {
    const struct kafka_api *first_api;
    struct writer errors; /* struct error_metrics */
    uint64_t second_end_ms;
    struct activity_second second;
    struct writer seconds; /* Earlier ones. */
    struct activity_history history;
    struct shard_gauges gauges;
    uint64_t partitions_counted_ms;
    uint64_t partitions_changes; /* At that time. */
    uint64_t memory_due_ms;
    uint64_t memory_counted_ms;
    uint64_t memory_changes;    /* At that time. */
    struct api_metrics *apis[]; /* By row; NULL: never used. */
};

struct metrics *metrics_open(void);
void metrics_close(struct metrics *m);

/* Moves the counts of the current second to `seconds`. */
void metrics_flush_second(struct shard *s);

/* First in each turn. */
static inline void metrics_begin_turn(struct shard *s)
{
    s->host.turn_us = s->env->now_us != 0 ? s->env->now_us : host_clock_us(&s->host);
    if (env_now_ms(s->env) >= s->metrics->second_end_ms) metrics_flush_second(s);
}

/* A request of a connection was admitted. */
void metrics_on_request(struct shard *s, struct request *r, uint64_t arrived_us);

/* Its response is passed to the socket, or it needs none. */
void metrics_on_response(struct shard *s, const struct request *r);

/* These count error codes: one, those in a response struct, and those in an encoded response. */
void metrics_on_error(struct shard *s, const struct request *r, int16_t error);
void metrics_on_answer(struct shard *s, const struct request *r, const void *message);
void metrics_on_answer_body(struct shard *s, const struct request *r, struct slice body);

/* The op of a fetch has records that will be sent. */
void metrics_on_fetched(struct shard *s, const struct op *op);
void metrics_on_consumed(struct shard *s, const struct uuid *topic_id, uint64_t record_count,
                         uint64_t size_bytes);

#endif
