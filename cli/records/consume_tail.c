#include "cli/records/consume_tail.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/base/pool.h"
#include "cli/base/wait_notice.h"
#include "cli/records/consume_output.h"
#include "common/base/check.h"

#define POLL_MS 100
#define SILENCE_MAX_MS 10000
#define WINDOW_GROWTH 8
#define WINDOW_SPARE 16 /* With it, one window is enough after short transactions. */

struct tail {
    const struct tail_query *partition;
    int64_t low, high; /* The window. The records from `high` on have been counted. */
    int64_t missing;   /* The records that are still to be found. */
    int64_t seen;      /* The records in the window. */
    struct {
        int64_t *items;
        size_t count;
    } offsets; /* A ring with those of the last `missing` ones. */
    bool is_reading, is_over;
};

struct search {
    struct fetcher *fetcher;
    size_t latest; /* The item of the last message. */
    struct tail *items;
    size_t count;
    struct pool pool; /* Of the current windows. */
};

static void set_reading(struct search *s, struct tail *t, bool is_reading)
{
    rd_kafka_t *rk = s->fetcher->rk;
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, t->partition->topic, t->partition->index)->offset =
        t->low;
    if (!is_reading) client_fetch_stop(rk, list);
    t->is_reading = is_reading && client_fetch_start(rk, list) == RD_KAFKA_RESP_ERR_NO_ERROR;
    t->is_over |= is_reading && !t->is_reading;
    rd_kafka_topic_partition_list_destroy(list);
}

/* Takes the result of a window that has been read, or moves on to the one before it. */
static void end_window(struct tail *t)
{
    CHECK(t->missing > 0);
    t->is_over = t->seen >= t->missing || t->low == t->partition->start;
    if (t->seen >= t->missing)
        *t->partition->next = t->offsets.items[t->seen % t->missing];
    else if (t->is_over)
        *t->partition->next = RD_KAFKA_OFFSET_BEGINNING;

    int64_t size = t->high - t->low, left = t->low - t->partition->start;
    t->high = t->low;
    t->low -= size < left / WINDOW_GROWTH ? size * WINDOW_GROWTH : left;
    t->missing -= t->seen;
    t->seen = 0;
    t->offsets.items = NULL;
    t->offsets.count = 0;
}

/* NULL: no window of the message's partition is being read. */
static struct tail *find_reading(struct search *s, const rd_kafka_message_t *m)
{
    for (size_t i = 0; m->rkt != NULL && i < s->count; i++) {
        size_t at = (s->latest + i) % s->count;
        const struct tail_query *p = s->items[at].partition;
        if (p->index != m->partition || strcmp(p->topic, rd_kafka_topic_name(m->rkt)) != 0)
            continue;
        s->latest = at;
        return s->items[at].is_reading ? &s->items[at] : NULL;
    }
    return NULL;
}

/* Returns whether it has ended the reading of a window. */
static bool on_message(struct search *s, const rd_kafka_message_t *m)
{
    struct tail *t = find_reading(s, m);
    if (t == NULL) return false;

    bool is_record = m->err == RD_KAFKA_RESP_ERR_NO_ERROR;
    if (is_record && m->offset < t->high) {
        if (t->seen < t->missing) (void)POOL_ADD(&s->pool, t->offsets);
        t->offsets.items[t->seen++ % t->missing] = m->offset;
        if (m->offset + 1 < t->high) return false;
    }
    set_reading(s, t, false);
    if (is_record || m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF)
        end_window(t);
    else
        t->is_over = true; /* The command's own fetch reports the error. */
    return true;
}

/* Reads one window of each partition that needs one. False: there was none. */
static bool read_windows(struct search *s)
{
    size_t left = 0;
    EACH (t, *s) {
        if (!t->is_over) set_reading(s, t, true);
        left += t->is_reading;
    }
    if (left == 0) return false;

    uint64_t heard_ms = clock_ms();
    while (left > 0 && !consume_is_interrupted() && clock_ms() - heard_ms < SILENCE_MAX_MS) {
        rd_kafka_message_t *m = fetcher_next(s->fetcher, POLL_MS);
        if (m == NULL) {
            wait_notice(heard_ms, "the last records: a partition has not been read to its end");
            continue;
        }
        if (m->rkt != NULL) heard_ms = clock_ms();
        left -= on_message(s, m);
        rd_kafka_message_destroy(m);
    }
    EACH (t, *s) {
        t->is_over |= t->is_reading;
        if (t->is_reading) set_reading(s, t, false);
    }
    pool_close(&s->pool);
    return true;
}

void consume_tail_find(struct fetcher *fetcher, const struct consume_options *o,
                       const char *bootstrap, const struct tail_query *queries, size_t count)
{
    struct consume_options alone = *o;
    alone.group = NULL;
    if (fetcher->rk == NULL && !fetcher_open(fetcher, &alone, bootstrap, NULL, NULL)) return;

    int64_t wanted = o->range.start.value;
    struct search s = {.fetcher = fetcher, .items = get_memory(count * sizeof *s.items)};
    CHECK(wanted > 0);
    for (const struct tail_query *q = queries; q < queries + count; q++) {
        if (q->end - q->start <= wanted) {
            *q->next = RD_KAFKA_OFFSET_BEGINNING;
            continue;
        }
        int64_t low = q->end - wanted - WINDOW_SPARE;
        s.items[s.count++] = (struct tail){.partition = q,
                                           .low = low > q->start ? low : q->start,
                                           .high = q->end,
                                           .missing = wanted};
    }
    while (read_windows(&s)) continue;
    free(s.items);
}
