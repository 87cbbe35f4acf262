#include "broker/telemetry/clients.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"

#define MISSED_PUSHES_MAX 3 /* As in Kafka. */

struct merge {
    struct client_list *to; /* Its totals include the old clients that are still to come. */
    struct series_limits limits;
    uint64_t now_ms;
    uint64_t dropped_count;
};

struct client_list *client_list_ref(struct client_list *list)
{
    if (list != NULL) count_up(&list->refs);
    return list;
}

void client_list_unref(struct client_list *list)
{
    if (list == NULL || !count_down(&list->refs)) return;

    for (uint32_t i = 0; i < list->count; i++) client_values_unref(list->items[i]);
    free(list);
}

void client_pushes_clear(struct writer *pushes)
{
    struct client_values *const *items = (const void *)pushes->base;
    for (size_t i = 0; i < pushes->size / sizeof(void *); i++) client_values_unref(items[i]);
    writer_reset(pushes);
}

/* ---- Merging ---- */

static uint64_t expiry_of(const struct client_values *v)
{
    const struct pusher *p = &v->pusher;
    uint64_t kept_ms = p->is_terminating ? 0 : (uint64_t)p->interval_ms * MISSED_PUSHES_MAX;
    return p->pushed_ms + (kept_ms > CLIENT_KEPT_MIN_MS ? kept_ms : CLIENT_KEPT_MIN_MS);
}

static int compare_ids(const struct client_values *a, const struct client_values *b)
{
    return memcmp(a->pusher.id.bytes, b->pusher.id.bytes, sizeof a->pusher.id.bytes);
}

/* Of two pushes in one millisecond, either may count as the later one. */
static int compare_pushes(const void *left, const void *right)
{
    const struct client_values *a = *(struct client_values *const *)left;
    const struct client_values *b = *(struct client_values *const *)right;
    int order = compare_ids(a, b);
    if (order != 0) return order;
    if (a->pusher.pushed_ms != b->pusher.pushed_ms)
        return a->pusher.pushed_ms < b->pusher.pushed_ms ? -1 : 1;
    return a->pusher.is_terminating - b->pusher.is_terminating;
}

static void count_client(struct client_list *list, const struct client_values *v)
{
    list->series_count += v->count + 1;
    list->size_bytes += v->size_bytes;
}

/* Returns the values of the client after the push; `old` and the result may be NULL. */
static struct client_values *apply_push(struct merge *m, struct client_values *old,
                                        struct client_values *v)
{
    struct client_list *to = m->to;
    if (old != NULL) {
        if (v->pusher.pushed_ms < old->pusher.pushed_ms) return old; /* From a slower shard. */
        /* A client chooses its ID, so it could otherwise replace the values of another user. */
        if (!slice_equal(v->pusher.texts[PUSHER_PRINCIPAL], old->pusher.texts[PUSHER_PRINCIPAL])) {
            m->dropped_count += v->count;
            return old;
        }
        to->series_count -= old->count + 1;
        to->size_bytes -= old->size_bytes;
    }
    m->dropped_count += v->omitted_count;
    if (to->series_count + v->count + 1 > m->limits.count_max ||
        to->size_bytes + v->size_bytes > m->limits.size_max_bytes) {
        m->dropped_count += v->count;
        if (expiry_of(v) > to->full_until_ms) to->full_until_ms = expiry_of(v);
        return NULL;
    }
    count_client(to, v);
    return v;
}

static void merge(struct merge *m, const struct client_list *old, struct client_values **pushes,
                  size_t count)
{
    struct client_list *to = m->to;
    for (size_t i = 0, j = 0; i < old->count || j < count;) {
        bool is_old = j == count || (i < old->count && compare_ids(old->items[i], pushes[j]) <= 0);
        struct client_values *first = is_old ? old->items[i++] : pushes[j];
        struct client_values *v = is_old && expiry_of(first) > m->now_ms ? first : NULL;
        for (; j < count && compare_ids(first, pushes[j]) == 0; j++)
            v = apply_push(m, v, pushes[j]);
        if (v == NULL) continue;

        to->items[to->count++] = client_values_ref(v);
        if (expiry_of(v) < to->expires_ms) to->expires_ms = expiry_of(v);
    }
}

uint64_t client_list_update(struct client_list **list, struct client_values **pushes, size_t count,
                            struct series_limits limits, uint64_t now_ms)
{
    static const struct client_list empty = {.expires_ms = UINT64_MAX};
    const struct client_list *old = *list != NULL ? *list : &empty;
    if (count == 0 && now_ms < old->expires_ms) return 0;

    struct client_list *to = zeroed(sizeof *to + (old->count + count) * sizeof(void *));
    count_init(&to->refs, 1);
    to->expires_ms = UINT64_MAX;
    to->full_until_ms = old->full_until_ms > now_ms ? old->full_until_ms : 0;
    for (uint32_t i = 0; i < old->count; i++) {
        if (expiry_of(old->items[i]) > now_ms) count_client(to, old->items[i]);
    }
    if (count > 0) qsort(pushes, count, sizeof(void *), compare_pushes);
    struct merge m = {.to = to, .limits = limits, .now_ms = now_ms};
    merge(&m, old, pushes, count);
    if (to->full_until_ms != 0 && to->full_until_ms < to->expires_ms)
        to->expires_ms = to->full_until_ms;
    CHECK(to->series_count <= limits.count_max);
    CHECK(to->size_bytes <= limits.size_max_bytes);

    client_list_unref(*list);
    *list = to;
    if (to->count == 0 && to->full_until_ms == 0) {
        client_list_unref(to);
        *list = NULL;
    }
    return m.dropped_count;
}

/* ---- The text ---- */

/* The adjacent values of one client that have the same name. */
struct run {
    const struct client_value *first;
    uint32_t count;
    uint32_t client;
};

static int compare_runs(const void *left, const void *right)
{
    const struct run *a = left, *b = right;
    int order = slice_compare(a->first->series, b->first->series);
    return order != 0 ? order : (a->client > b->client) - (a->client < b->client);
}

/* The name decides the type, because clients may disagree about it. */
static void write_head(struct writer *out, struct slice series)
{
    size_t size = strlen(CLIENT_COUNTER_SUFFIX);
    bool is_counter = memcmp(series.data + series.size - size, CLIENT_COUNTER_SUFFIX, size) == 0;
    write_slice(out, slice_of_text("# HELP "));
    write_slice(out, series);
    write_slice(out, slice_of_text(" Pushed by clients.\n# TYPE "));
    write_slice(out, series);
    write_slice(out, slice_of_text(is_counter ? " counter\n" : " gauge\n"));
}

/* The format wants the lines of a metric together. */
void client_list_write(const struct client_list *list, struct writer *out)
{
    if (list == NULL) return;

    struct run *runs = zeroed((list->series_count + 1) * sizeof *runs);
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct client_values *v = list->items[i];
        for (uint32_t j = 0; j < v->count; j++) {
            if (j == 0 || !slice_equal(v->items[j].series, v->items[j - 1].series))
                runs[count++] = (struct run){.first = &v->items[j], .client = i};
            runs[count - 1].count++;
        }
    }
    CHECK(count <= list->series_count);
    qsort(runs, count, sizeof *runs, compare_runs);
    for (uint32_t i = 0; i < count; i++) {
        struct slice series = runs[i].first->series;
        if (i == 0 || !slice_equal(series, runs[i - 1].first->series)) write_head(out, series);
        for (uint32_t j = 0; j < runs[i].count; j++) write_slice(out, runs[i].first[j].line);
    }
    free(runs);
}
