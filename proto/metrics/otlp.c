#include "proto/metrics/otlp.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "proto/meta/pb.h"
#include "proto/otlp.pb-c.h"

#define TEMPORALITY_DELTA 1
#define NUMBER_SIZE 32

/* The parser never frees, so this also bounds its time. */
#define ARENA_BYTES(size) ((size)*24 + (size_t)64 * 1024)
#define ARENA_MAX_BYTES ((size_t)64 * 1024 * 1024)

struct walk {
    otlp_visitor *visit;
    void *context;
    struct otlp_point point;
    char numbers[OTLP_ATTRIBUTES_MAX][NUMBER_SIZE];
};

static struct slice slice_of_bytes(ProtobufCBinaryData bytes)
{
    return slice_or_empty(slice_of(bytes.data, bytes.len));
}

static struct slice text_of(const Otlp__AnyValue *v, char number[NUMBER_SIZE])
{
    if (v == NULL) return slice_of_text("");
    if (v->has_bool_value) return slice_of_text(v->bool_value ? "true" : "false");
    if (v->has_int_value)
        (void)snprintf(number, NUMBER_SIZE, "%" PRId64, v->int_value);
    else if (v->has_double_value)
        (void)snprintf(number, NUMBER_SIZE, "%.15g", v->double_value);
    else
        return slice_of_bytes(v->string_value);
    return slice_of_text(number);
}

static void set_attributes(struct walk *w, Otlp__KeyValue *const *pairs, size_t count)
{
    struct otlp_point *p = &w->point;
    p->has_more_attributes = count > OTLP_ATTRIBUTES_MAX;
    p->attribute_count = p->has_more_attributes ? OTLP_ATTRIBUTES_MAX : (uint32_t)count;
    for (uint32_t i = 0; i < p->attribute_count; i++) {
        p->attributes[i].key = slice_of_bytes(pairs[i]->key);
        p->attributes[i].value = text_of(pairs[i]->value, w->numbers[i]);
    }
}

static void visit_value(struct walk *w, const char *part, double value)
{
    w->point.part = part;
    w->point.value = value;
    w->visit(w->context, &w->point);
}

static void walk_numbers(struct walk *w, const Otlp__Numbers *numbers, enum otlp_kind kind)
{
    w->point.kind = kind;
    for (size_t i = 0; i < numbers->n_data_points; i++) {
        const Otlp__NumberPoint *p = numbers->data_points[i];
        if (!p->has_as_double && !p->has_as_int) continue;
        set_attributes(w, p->attributes, p->n_attributes);
        visit_value(w, "", p->has_as_double ? p->as_double : (double)p->as_int);
    }
}

static void walk_histogram(struct walk *w, const Otlp__Histogram *h)
{
    w->point.kind = h->aggregation_temporality == TEMPORALITY_DELTA ? OTLP_DELTA : OTLP_COUNTER;
    for (size_t i = 0; i < h->n_data_points; i++) {
        const Otlp__HistogramPoint *p = h->data_points[i];
        set_attributes(w, p->attributes, p->n_attributes);
        visit_value(w, "count", (double)p->count);
        if (p->has_sum) visit_value(w, "sum", p->sum);
    }
}

static void walk_metric(struct walk *w, const Otlp__Metric *m)
{
    w->point.name = slice_of_bytes(m->name);
    if (m->gauge != NULL)
        walk_numbers(w, m->gauge, OTLP_GAUGE);
    else if (m->sum != NULL && m->sum->aggregation_temporality == TEMPORALITY_DELTA)
        walk_numbers(w, m->sum, OTLP_DELTA);
    else if (m->sum != NULL)
        walk_numbers(w, m->sum, m->sum->is_monotonic ? OTLP_COUNTER : OTLP_GAUGE);
    else if (m->histogram != NULL)
        walk_histogram(w, m->histogram);
}

int otlp_read(struct slice message, otlp_visitor *visit, void *context)
{
    struct arena arena = {.size = ARENA_BYTES(message.size)};
    if (arena.size > ARENA_MAX_BYTES) arena.size = ARENA_MAX_BYTES;
    arena.base = malloc(arena.size);
    CHECK(arena.base != NULL);

    ProtobufCMessage *parsed;
    int rc = pb_parse(&otlp__metrics_data__descriptor, message, &arena, &parsed);
    const Otlp__MetricsData *data = (const void *)parsed;
    struct walk w = {.visit = visit, .context = context};
    for (size_t i = 0; rc == 0 && i < data->n_resource_metrics; i++) {
        const Otlp__ResourceMetrics *resource = data->resource_metrics[i];
        for (size_t j = 0; j < resource->n_scope_metrics; j++) {
            const Otlp__ScopeMetrics *scope = resource->scope_metrics[j];
            for (size_t k = 0; k < scope->n_metrics; k++) walk_metric(&w, scope->metrics[k]);
        }
    }
    free(arena.base);
    return rc;
}
