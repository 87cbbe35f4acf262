#include "broker/metrics/totals.h"

#include <stdlib.h>

#include "common/base/check.h"

#define CHECKING_SHARD 1 /* Every shard has all topics. */

struct metrics_totals *totals_open(uint32_t shard_count, uint32_t topics_max, uint64_t now_ms,
                                   int64_t wall_ms)
{
    struct metrics_totals *t = calloc(1, sizeof *t + (shard_count + 1) * sizeof t->shards[0]);
    CHECK(t != NULL);
    t->apis = calloc(metrics_api_rows(), sizeof *t->apis);
    CHECK(t->apis != NULL);
    t->opened_ms = now_ms;
    t->opened_wall_ms = wall_ms;
    t->errors = writer_with(ITEMS_MAX_BYTES);
    t->topics.count_max = topics_max;
    t->shard_count = shard_count;
    for (uint32_t n = 1; n <= shard_count; n++) {
        metrics_report_init(&t->shards[n].report);
        shard_gauges_init(&t->shards[n].gauges);
        t->shards[n].samples = writer_with(ACTIVITY_SECONDS * sizeof(struct activity_entry));
    }
    return t;
}

static void free_scrapes(struct metrics_totals *t)
{
    writer_close(&t->scrapes[false].text);
    writer_close(&t->scrapes[true].text);
}

void totals_close(struct metrics_totals *t)
{
    if (t == NULL) return;

    for (uint32_t n = 1; n <= t->shard_count; n++) {
        metrics_report_close(&t->shards[n].report);
        shard_gauges_close(&t->shards[n].gauges);
        writer_close(&t->shards[n].samples);
    }
    for (uint32_t row = 0; row < metrics_api_rows(); row++) free(t->apis[row]);
    free(t->apis);
    free_scrapes(t);
    writer_close(&t->errors);
    topic_series_close(&t->topics);
    client_list_unref(t->clients);
    free(t);
}

struct metrics_report *totals_begin_report(struct metrics_totals *t, uint32_t shard)
{
    CHECK(shard >= 1 && shard <= t->shard_count);

    struct shard_totals *s = &t->shards[shard];
    free_scrapes(t);
    metrics_report_clear(&s->report);
    s->report.is_scraped = s->is_scraped;
    s->is_scraped = false;
    s->report.clients = client_list_ref(t->clients);
    write_slice(&s->report.samples, writer_slice(&s->samples));
    writer_reset(&s->samples);
    if (shard == CHECKING_SHARD && (t->topics.needs_check || t->checked_index != s->image_index)) {
        t->topics.needs_check = false;
        t->checked_index = s->image_index;
        for (const struct topic_series *x = t->topics.by_use; x != NULL; x = x->next)
            write_bytes(&s->report.listed, x->name, x->hh.keylen + 1);
    }
    return &s->report;
}

static void add_api(struct metrics_totals *t, const struct api_metrics *api)
{
    CHECK(api->row < metrics_api_rows());

    if (t->apis[api->row] == NULL) t->apis[api->row] = calloc(1, sizeof *api);
    struct api_metrics *sum = t->apis[api->row];
    CHECK(sum != NULL);
    sum->requests += api->requests;
    histogram_merge(&sum->duration, &api->duration);
    for (uint32_t i = 0; i < PHASE_COUNT; i++) histogram_merge(&sum->phases[i], &api->phases[i]);
}

static void add_topics(struct metrics_totals *t, const struct metrics_report *r, uint64_t now_ms)
{
    for (size_t at = 0; at < r->deleted.size;) {
        const char *name = (const char *)r->deleted.base + at;
        topic_series_remove(&t->topics, name, r->image_index);
        at += strlen(name) + 1;
    }
    for (size_t i = 0; i < ITEM_COUNT(&r->topics, struct topic_metrics); i++) {
        const struct topic_metrics *topic = &ITEMS(&r->topics, struct topic_metrics)[i];
        topic_series_add(&t->topics, (const char *)r->topic_names.base + topic->name_at,
                         topic->counts, r->image_index, now_ms);
    }
}

/* A second is complete when every shard has reported after its end. */
static void add_seconds(struct metrics_totals *t, const struct metrics_report *r,
                        int64_t wall_offset_ms)
{
    struct writer samples = writer_with(ITEMS_MAX_BYTES);
    for (size_t i = 0; i < ITEM_COUNT(&r->seconds, struct activity_second); i++) {
        activity_merge(&t->activity, &ITEMS(&r->seconds, struct activity_second)[i], wall_offset_ms,
                       &samples);
    }
    uint64_t reported_ms = UINT64_MAX;
    for (uint32_t n = 1; n <= t->shard_count; n++) {
        if (t->shards[n].reported_ms < reported_ms) reported_ms = t->shards[n].reported_ms;
    }
    activity_complete_before(&t->activity, reported_ms / 1000, wall_offset_ms, &samples);
    for (uint32_t n = 1; n <= t->shard_count; n++)
        write_slice(&t->shards[n].samples, writer_slice(&samples));
    writer_close(&samples);
}

void totals_end_report(struct metrics_totals *t, uint32_t shard, uint64_t now_ms, int64_t wall_ms)
{
    CHECK(shard >= 1 && shard <= t->shard_count);

    struct shard_totals *s = &t->shards[shard];
    struct metrics_report *r = &s->report;
    s->reported_ms = r->now_ms;
    s->image_index = r->image_index;
    for (size_t i = 0; i < ITEM_COUNT(&r->apis, struct api_metrics); i++)
        add_api(t, &ITEMS(&r->apis, struct api_metrics)[i]);
    for (size_t i = 0; i < ITEM_COUNT(&r->errors, struct error_metrics); i++)
        error_metrics_add(&t->errors, ITEMS(&r->errors, struct error_metrics)[i]);
    add_topics(t, r, now_ms);
    add_seconds(t, r, wall_ms - (int64_t)now_ms);
    t->dropped_push_count += r->dropped_push_count;
    t->dropped_series_count +=
        client_list_update(&t->clients, ITEMS(&r->pushes, struct client_values *),
                           ITEM_COUNT(&r->pushes, void *), t->client_limits, now_ms);

    struct shard_gauges old = s->gauges;
    s->gauges = r->gauges;
    r->gauges = old;
}
