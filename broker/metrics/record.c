#include "broker/metrics/record.h"

#include <stdlib.h>

#include "common/base/check.h"

struct metrics *metrics_open(void)
{
    struct metrics *m = calloc(1, sizeof *m + metrics_api_rows() * sizeof m->apis[0]);
    CHECK(m != NULL);
    m->first_api = kafka_api_at(0);
    m->errors = writer_with(ITEMS_MAX_BYTES);
    m->seconds = writer_with(ACTIVITY_SECONDS * sizeof m->second);
    shard_gauges_init(&m->gauges);
    return m;
}

void metrics_close(struct metrics *m)
{
    for (uint32_t i = 0; i < metrics_api_rows(); i++) free(m->apis[i]);
    writer_close(&m->errors);
    writer_close(&m->seconds);
    activity_history_close(&m->history);
    shard_gauges_close(&m->gauges);
    free(m);
}

void metrics_flush_second(struct shard *s)
{
    struct metrics *m = s->metrics;
    struct host_produce *produced = &s->host.produce;
    m->second.bytes_in = produced->second_bytes;
    m->second.records_in = produced->second_records;
    produced->second_bytes = produced->second_records = 0;
    if (!activity_is_empty(&m->second)) {
        write_bytes(&m->seconds, &m->second, sizeof m->second);
        m->second = (struct activity_second){0};
    }
    m->second.number = env_now_ms(s->env) / 1000;
    m->second_end_ms = (m->second.number + 1) * 1000;
}

/* ---- Requests ---- */

static enum request_phase deferred_phase(int16_t api_key)
{
    switch (api_key) {
    case KAFKA_API_LIST_OFFSETS: return PHASE_DISK;
    case KAFKA_API_ADD_OFFSETS_TO_TXN:
    case KAFKA_API_ADD_PARTITIONS_TO_TXN:
    case KAFKA_API_DELETE_GROUPS:
    case KAFKA_API_DELETE_RECORDS:
    case KAFKA_API_END_TXN:
    case KAFKA_API_OFFSET_COMMIT:
    case KAFKA_API_OFFSET_DELETE:
    case KAFKA_API_SHARE_ACKNOWLEDGE:
    case KAFKA_API_TXN_OFFSET_COMMIT:
    case KAFKA_API_WRITE_TXN_MARKERS: return PHASE_REPLICATION;
    default: return PHASE_WAIT;
    }
}

static __attribute__((noinline)) void add_api(struct metrics *m, size_t row, int16_t api_key)
{
    CHECK(row < metrics_api_rows());

    struct api_metrics *api = calloc(1, sizeof *api);
    CHECK(api != NULL);
    api->row = (uint32_t)row;
    api->deferred_phase = (uint8_t)deferred_phase(api_key);
    m->apis[row] = api;
}

void metrics_on_request(struct shard *s, struct request *r, uint64_t arrived_us)
{
    struct metrics *m = s->metrics;
    bool is_follower = r->api->key == KAFKA_API_FETCH && r->conn->replica_id >= 0;
    size_t row = is_follower ? kafka_api_count : (size_t)(r->api - m->first_api);
    r->arrived_us = arrived_us;
    r->admitted_us = s->host.turn_us;
    s->changes += !is_follower;
    if (m->apis[row] == NULL) add_api(m, row, r->api->key);
    r->metrics = m->apis[row];
    r->metrics->requests++;
    r->metrics->is_changed = true;
}

static uint64_t between(uint64_t from_us, uint64_t to_us)
{
    return to_us > from_us ? to_us - from_us : 0;
}

/* Returns the time of both phases, as the last shard has measured them. Its turn may have begun
 * before the request arrived. */
static uint64_t add_op_phases(struct api_metrics *api, const struct request *r,
                              uint64_t duration_us)
{
    const struct op_group *g = r->groups[0];
    bool is_produce = g->kind == OP_PRODUCE;
    for (uint32_t i = 1; i < r->group_count; i++) {
        if (r->groups[i]->finished_us > g->finished_us) g = r->groups[i];
    }
    uint64_t all_us = g->began_us == 0 ? 0 : between(g->began_us, g->finished_us);
    if (all_us > duration_us) all_us = duration_us;
    uint64_t first_us = g->ready_us == 0 ? all_us : between(g->began_us, g->ready_us);
    if (first_us > all_us) first_us = all_us;
    histogram_add(&api->phases[is_produce ? PHASE_DISK : PHASE_WAIT], first_us);
    histogram_add(&api->phases[is_produce ? PHASE_REPLICATION : PHASE_DISK], all_us - first_us);
    return all_us;
}

void metrics_on_response(struct shard *s, const struct request *r)
{
    struct api_metrics *api = r->metrics;
    int16_t key = r->api->key;
    bool has_ops = key == KAFKA_API_PRODUCE || key == KAFKA_API_FETCH;
    bool has_waited = has_ops && r->admitted_us != s->host.turn_us;
    uint64_t end_us = has_waited ? s->host.turn_us : host_clock_us(&s->host);
    uint64_t duration_us = end_us - r->arrived_us, waited_us;
    if (key == KAFKA_API_PRODUCE) activity_add_produce(&s->metrics->second, duration_us);
    if (has_ops) {
        waited_us = r->group_count > 0 ? add_op_phases(api, r, duration_us) : 0;
    } else {
        waited_us = r->done_us - r->admitted_us;
        histogram_add(&api->phases[api->deferred_phase], waited_us);
    }
    histogram_add(&api->phases[PHASE_QUEUE], between(waited_us, duration_us));
    histogram_add(&api->duration, duration_us);
    api->is_changed = true;
}

void metrics_on_consumed(struct shard *s, const struct uuid *topic_id, uint64_t record_count,
                         uint64_t size_bytes)
{
    uint64_t *counts = traffic_of(&s->host.traffic, topic_id);
    counts[TRAFFIC_RECORDS_OUT] += record_count;
    counts[TRAFFIC_BYTES_OUT] += size_bytes;
    s->metrics->second.bytes_out += size_bytes;
}

void metrics_on_fetched(struct shard *s, const struct op *op)
{
    const struct journal_range *range = &op->fetch.range;
    if (op->group->replica_id >= 0) {
        s->numbers.replication_bytes += range->size;
        return;
    }
    if (op->fetch.is_from_follower) s->numbers.follower_read_bytes += range->size;
    int64_t first = op->fetch.offset > range->first_offset ? op->fetch.offset : range->first_offset;
    uint64_t count = range->end_offset > first ? (uint64_t)(range->end_offset - first) : 0;
    metrics_on_consumed(s, &op->topic_id, count, range->size);
}

/* ---- Errors ---- */

void metrics_on_error(struct shard *s, const struct request *r, int16_t error)
{
    if (r->metrics == NULL) return;

    error_metrics_add(&s->metrics->errors, (struct error_metrics){r->metrics->row, error, 1});
    /* The activity is that of clients. */
    if (r->conn != NULL && r->conn->replica_id < 0) s->metrics->second.errors++;
}

static void count_errors(struct shard *s, const struct request *r, const struct schema *schema,
                         const uint8_t *items, int32_t count);

static void count_field(struct shard *s, const struct request *r, const struct field *f,
                        const uint8_t *at)
{
    if (f->kind == FIELD_I16) {
        int16_t value = *(const int16_t *)(const void *)at;
        if (value != 0 && strcmp(f->name, "error_code") == 0) metrics_on_error(s, r, value);
    } else if (f->kind == FIELD_ARRAY) {
        const struct array *array = (const void *)at;
        if (array->count > 0) count_errors(s, r, f->item, array->items, array->count);
    } else {
        count_errors(s, r, f->item, at, 1);
    }
}

/* Goes field by field, so that the other fields of a long array cost nothing. */
static void count_errors(struct shard *s, const struct request *r, const struct schema *schema,
                         const uint8_t *items, int32_t count)
{
    for (const struct field *f = schema->fields; f < schema->fields + schema->field_count; f++) {
        if (f->kind != FIELD_I16 && f->kind != FIELD_ARRAY && f->kind != FIELD_STRUCT) continue;
        if (r->version.number < f->since || r->version.number > f->until) continue;
        for (int32_t i = 0; i < count; i++)
            count_field(s, r, f, items + (size_t)i * schema->size + f->offset);
    }
}

void metrics_on_answer(struct shard *s, const struct request *r, const void *message)
{
    if (r->metrics != NULL && !r->has_counted_errors)
        count_errors(s, r, r->api->response, message, 1);
}

void metrics_on_answer_body(struct shard *s, const struct request *r, struct slice body)
{
    size_t zeros = 0;
    while (zeros < body.size && body.data[zeros] == 0) zeros++;
    if (r->metrics == NULL || zeros == body.size) return; /* Such as that of a heartbeat. */

    struct arena arena = s->scratch; /* Only its unused part is written. */
    void *message = arena_take(&arena, 1, r->api->response->size);
    if (message != NULL && kafka_decode(r->api->response, r->version, body, &arena, message) == 0)
        metrics_on_answer(s, r, message);
}
