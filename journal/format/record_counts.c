#include "journal/format/record_counts.h"

#include <string.h>

#include "common/base/grow.h"
#include "common/base/min_max.h"
#include "journal/format/aborted_lookup.h"
#include "journal/format/batch_times.h"

void record_counts_close(struct record_counts *c)
{
    free(c->items);
    *c = (struct record_counts){0};
}

/* ---- Counting one range ---- */

/* Returns how many offsets of the batch are in the range and may have a record. */
static int64_t overlap_of(const struct record_counter *k, const struct record_batch_header *h)
{
    if (batch_is_control(h) || h->record_count <= 0) return 0;

    int64_t first = higher(h->base_offset, k->range.first);
    return higher(0, lower(batch_last_offset(h) + 1, k->range.end) - first);
}

static bool is_cut_with_gaps(const struct record_counter *k, const struct record_batch_header *h)
{
    return overlap_of(k, h) <= h->last_offset_delta && h->record_count <= h->last_offset_delta;
}

bool record_counter_needs_records(const struct record_counter *k,
                                  const struct record_batch_header *h)
{
    if (overlap_of(k, h) == 0) return false;

    bool is_aborted = aborted_lookup_has(k->aborted, k->aborted_count, h);
    return is_cut_with_gaps(k, h) || (k->wants_time && k->range.records[is_aborted] == 0);
}

bool record_counter_add(struct record_counter *k, const struct record_batch_header *h,
                        struct slice batch)
{
    struct counted_range *r = &k->range;
    int64_t count = lower(overlap_of(k, h), h->record_count), first_ms = FIRST_TIME_UNKNOWN;
    if (count <= 0) return true;

    if (record_counter_needs_records(k, h)) {
        struct time_search search = time_search_of(r->first, r->end, k->plain_max_bytes);
        int64_t decoded = batch_times_count(&search, h, batch);
        if (decoded < 0 && is_cut_with_gaps(k, h)) return false;
        if (is_cut_with_gaps(k, h)) count = lower(count, decoded);
        first_ms = higher(decoded > 0 ? search.timestamp_ms : h->max_timestamp, NO_TIMESTAMP);
    }
    bool is_aborted = aborted_lookup_has(k->aborted, k->aborted_count, h);
    for (int with_aborted = is_aborted; with_aborted < 2; with_aborted++) {
        if (r->records[with_aborted] == 0) r->first_ms[with_aborted] = first_ms;
        r->records[with_aborted] += count;
    }
    return true;
}

/* ---- Changes ---- */

static bool is_old(uint64_t since_ms, uint64_t now_ms)
{
    return since_ms + RECORD_COUNTS_KEEP_MS < now_ms;
}

void record_counts_forget(struct record_counts *c, int64_t from, int64_t to)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        if (c->items[i].end <= from || c->items[i].first >= to) c->items[kept++] = c->items[i];
    }
    c->count = kept;
}

static void insert(struct record_counts *c, struct counted_range r, uint64_t now_ms)
{
    CHECK(r.first < r.end);

    uint32_t at = c->count;
    while (at > 0 && c->items[at - 1].first > r.first) at--;
    CHECK(at == 0 || c->items[at - 1].end <= r.first);
    c->items = grow_to(c->items, &c->capacity, c->count + 1, sizeof r);
    memmove(&c->items[at + 1], &c->items[at], (c->count++ - at) * sizeof r);
    r.split_ms = r.used_ms = now_ms;
    c->items[at] = r;
}

/* Removes a part at either end of `whole`. Returns false if it is no such part, or if the two
 * counts contradict each other, as after a corruption. */
static bool subtract(struct counted_range *whole, const struct counted_range *part)
{
    bool is_front = whole->first == part->first && whole->end > part->end;
    if (!is_front && (whole->end != part->end || whole->first >= part->first)) return false;

    if (is_front) whole->first = part->end;
    if (!is_front) whole->end = part->first;
    for (int i = 0; i < 2; i++) {
        whole->records[i] -= part->records[i];
        if (whole->records[i] < 0 || whole->records[i] > whole->end - whole->first) return false;
        if (is_front && part->records[i] > 0) whole->first_ms[i] = FIRST_TIME_UNKNOWN;
    }
    return true;
}

void record_counts_add(struct record_counts *c, struct counted_range range, uint64_t now_ms)
{
    struct counted_range rest = {0};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        struct counted_range r = c->items[i];
        if (r.end <= range.first || r.first >= range.end) {
            if (!is_old(r.used_ms, now_ms)) c->items[kept++] = r;
        } else if (subtract(&r, &range)) {
            rest = r;
        }
    }
    c->count = kept;
    insert(c, range, now_ms);
    if (rest.first < rest.end) insert(c, rest, now_ms);
}

static void join(struct counted_range *a, const struct counted_range *b)
{
    CHECK(a->end == b->first);

    a->end = b->end;
    if (a->used_ms < b->used_ms) a->used_ms = b->used_ms;
    for (int i = 0; i < 2; i++) {
        if (a->records[i] == 0) a->first_ms[i] = b->first_ms[i];
        a->records[i] += b->records[i];
    }
}

/* Renews the splits that the query uses, and undoes those that nobody has used. */
static void join_unused(struct record_counts *c, const struct count_query *q,
                        const struct count_limits *limits)
{
    bool is_full = c->count >= RECORD_COUNTS_MAX;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        struct counted_range *r = &c->items[i], *last = kept > 0 ? &c->items[kept - 1] : NULL;
        bool is_used = r->first == q->from || r->first == q->to;
        if (is_used) r->split_ms = limits->now_ms;
        if (!is_used && (is_full || is_old(r->split_ms, limits->now_ms)) && last != NULL &&
            last->end == r->first && r->end - last->first <= limits->range_max) {
            join(last, r);
        } else {
            c->items[kept++] = *r;
        }
    }
    c->count = kept < RECORD_COUNTS_MAX ? kept : 0;
}

/* ---- Sums ---- */

struct summing {
    const struct count_query *q;
    int64_t step;
    struct count_sum *sum;
};

static void name_next(const struct summing *x, int64_t first, int64_t end)
{
    if (x->sum->next_end != 0 || x->step == 0) return;

    x->sum->next_first = first;
    x->sum->next_end = end;
}

/* Adds at most `records` records. A count of [first, end) brings the result closer. */
static void add_bound(const struct summing *x, int64_t records, int64_t first, int64_t end)
{
    x->sum->records += records;
    x->sum->is_upper_bound |= !x->q->is_dense;
    if (!x->q->is_dense || x->sum->seeks_time) name_next(x, first, end);
    x->sum->seeks_time = false;
}

static void add_uncounted(const struct summing *x, int64_t from, int64_t to)
{
    if (from >= to) return;

    add_bound(x, to - from, from, from + lower(to - from, x->q->is_dense ? 1 : x->step));
}

static void add_counted(const struct summing *x, const struct counted_range *r)
{
    int64_t from = higher(r->first, x->q->from), to = lower(r->end, x->q->to);
    int64_t records = r->records[x->q->with_aborted], first_ms = r->first_ms[x->q->with_aborted];
    if (records == 0) return;

    if (from > r->first || to < r->end) {
        int64_t cut = from > r->first ? from : to, bound = lower(records, to - from);
        if (cut - r->first <= r->end - cut) {
            add_bound(x, bound, r->first, lower(cut, r->first + x->step));
        } else {
            add_bound(x, bound, higher(cut, r->end - x->step), r->end);
        }
        return;
    }
    x->sum->records += records;
    if (!x->sum->seeks_time) return;

    x->sum->seeks_time = false;
    if (first_ms != FIRST_TIME_UNKNOWN) {
        x->sum->first_ms = first_ms;
    } else { /* Only offsets without a record can precede the first one. */
        name_next(x, from, from + lower(x->step, to - from - records + 1));
    }
}

void record_counts_sum(struct record_counts *c, const struct count_query *q,
                       const struct count_limits *limits, struct count_sum *sum)
{
    CHECK(q->from >= 0);
    CHECK(q->from < q->to);
    join_unused(c, q, limits);

    const struct summing x = {q, limits->step, sum};
    int64_t at = q->from;
    for (uint32_t i = 0; i < c->count && c->items[i].first < q->to; i++) {
        struct counted_range *r = &c->items[i];
        if (r->end <= at) continue;
        add_uncounted(&x, at, r->first);
        add_counted(&x, r);
        r->used_ms = limits->now_ms;
        at = r->end;
    }
    add_uncounted(&x, at, q->to);
}
