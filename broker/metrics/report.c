#include "broker/metrics/report.h"

#include "broker/telemetry/clients.h"
#include "proto/kafka/kafka_apis.h"

#define KEPT_MAX_BYTES (32u * 1024)

/* clang-format off */
#define WRITERS(X) \
    X(samples) X(listed) X(apis) X(errors) X(topics) X(topic_names) X(deleted) X(seconds) \
    X(pushes)
/* clang-format on */

uint32_t metrics_api_rows(void)
{
    return (uint32_t)kafka_api_count + 1;
}

const char *metrics_api_name(uint32_t row)
{
    return row == kafka_api_count ? "FetchFollower" : kafka_api_at(row)->name;
}

void error_metrics_add(struct writer *errors, struct error_metrics e)
{
    struct error_metrics *items = ITEMS(errors, struct error_metrics);
    size_t count = ITEM_COUNT(errors, e), i = 0;
    while (i < count && (items[i].row != e.row ? items[i].row < e.row : items[i].error < e.error))
        i++;
    if (i < count && items[i].row == e.row && items[i].error == e.error)
        items[i].count += e.count;
    else
        writer_insert(errors, i * sizeof e, &e, sizeof e);
}

void follower_metrics_add(struct writer *followers, struct follower_metrics f)
{
    struct follower_metrics *items = ITEMS(followers, struct follower_metrics);
    size_t count = ITEM_COUNT(followers, f), low = 0, high = count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (items[middle].id < f.id)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == count || items[low].id != f.id) {
        writer_insert(followers, low * sizeof f, &f, sizeof f);
        return;
    }
    items[low].lag_records += f.lag_records;
    if (f.lag_ms > items[low].lag_ms) items[low].lag_ms = f.lag_ms;
}

void shard_gauges_init(struct shard_gauges *g)
{
    *g = (struct shard_gauges){.followers = writer_with(ITEMS_MAX_BYTES),
                               .dirs = writer_with(ITEMS_MAX_BYTES),
                               .mirrors = writer_with(ITEMS_MAX_BYTES)};
}

void shard_gauges_close(struct shard_gauges *g)
{
    writer_close(&g->followers);
    writer_close(&g->dirs);
    writer_close(&g->mirrors);
    for (enum lag_kind kind = 0; kind < LAG_KIND_COUNT; kind++) lag_report_unref(g->lags[kind]);
    *g = (struct shard_gauges){0};
}

void metrics_report_init(struct metrics_report *r)
{
    *r = (struct metrics_report){0};
#define X(name) r->name = writer_with(ITEMS_MAX_BYTES);
    WRITERS(X)
#undef X
    shard_gauges_init(&r->gauges);
}

static void clear_writer(struct writer *w)
{
    if (w->capacity > KEPT_MAX_BYTES && w->size < w->capacity / 4) {
        writer_close(w);
        *w = writer_with(ITEMS_MAX_BYTES);
    }
    writer_reset(w);
}

static void release_clients(struct metrics_report *r)
{
    client_pushes_clear(&r->pushes);
    client_list_unref(r->clients);
    r->clients = NULL;
}

void metrics_report_clear(struct metrics_report *r)
{
    release_clients(r);
#define X(name) clear_writer(&r->name);
    WRITERS(X)
#undef X
}

void metrics_report_close(struct metrics_report *r)
{
    release_clients(r);
#define X(name) writer_close(&r->name);
    WRITERS(X)
#undef X
    shard_gauges_close(&r->gauges);
}
