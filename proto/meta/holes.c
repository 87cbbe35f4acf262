#include "proto/meta/holes.h"

#include <string.h>

#include "common/base/check.h"

bool holes_are_valid(const struct holes *h)
{
    int64_t before = -1;
    if (h->count > HOLES_MAX) return false;
    for (uint32_t i = 0; i < h->count; i++) {
        if (h->items[i].from <= before || h->items[i].end <= h->items[i].from) return false;
        before = h->items[i].end;
    }
    return true;
}

/* Joins the two ranges with the fewest offsets between them. */
static void join_closest(struct hole *items, uint32_t count)
{
    uint32_t at = 0;
    for (uint32_t i = 1; i + 1 < count; i++) {
        if (items[i + 1].from - items[i].end < items[at + 1].from - items[at].end) at = i;
    }
    items[at + 1].from = items[at].from;
    memmove(items + at, items + at + 1, (count - at - 1) * sizeof *items);
}

void holes_add(struct holes *h, int64_t from, int64_t end)
{
    if (end <= from) return;
    CHECK(from >= 0);

    struct hole items[HOLES_MAX + 1];
    uint32_t count = 0, i = 0;
    while (i < h->count && h->items[i].end < from) items[count++] = h->items[i++];
    for (; i < h->count && h->items[i].from <= end; i++) {
        if (h->items[i].from < from) from = h->items[i].from;
        if (h->items[i].end > end) end = h->items[i].end;
    }
    items[count++] = (struct hole){from, end};
    while (i < h->count) items[count++] = h->items[i++];
    if (count > HOLES_MAX) join_closest(items, count--);
    memcpy(h->items, items, count * sizeof *items);
    h->count = count;
    CHECK(holes_are_valid(h));
}

void holes_add_all(struct holes *h, const struct holes *more)
{
    for (uint32_t i = 0; i < more->count; i++)
        holes_add(h, more->items[i].from, more->items[i].end);
}

struct holes holes_between(const struct holes *h, int64_t from, int64_t end)
{
    struct holes result = {0};
    for (uint32_t i = 0; i < h->count; i++) {
        const struct hole *x = &h->items[i];
        holes_add(&result, x->from > from ? x->from : from, x->end < end ? x->end : end);
    }
    return result;
}

struct holes holes_common(const struct holes *a, const struct holes *b)
{
    struct holes result = {0};
    for (uint32_t i = 0; i < b->count; i++) {
        struct holes part = holes_between(a, b->items[i].from, b->items[i].end);
        holes_add_all(&result, &part);
    }
    return result;
}

struct holes holes_without(const struct holes *h, const struct holes *away)
{
    struct holes result = {0};
    for (uint32_t i = 0; i <= away->count; i++) {
        struct holes part = holes_between(h, i > 0 ? away->items[i - 1].end : 0,
                                          i < away->count ? away->items[i].from : INT64_MAX);
        holes_add_all(&result, &part);
    }
    return result;
}

bool holes_cover(const struct holes *h, int64_t from, int64_t end)
{
    for (uint32_t i = 0; i < h->count; i++) {
        if (h->items[i].from <= from && h->items[i].end >= end) return true;
    }
    return false;
}

bool holes_within(const struct holes *part, const struct holes *whole)
{
    for (uint32_t i = 0; i < part->count; i++) {
        if (!holes_cover(whole, part->items[i].from, part->items[i].end)) return false;
    }
    return true;
}

bool holes_equal(const struct holes *a, const struct holes *b)
{
    return holes_within(a, b) && holes_within(b, a);
}

int64_t holes_refetch_offset(const struct holes *own, const struct holes *other)
{
    for (uint32_t i = 0; i < own->count; i++) {
        const struct hole *x = &own->items[i];
        struct holes above = holes_between(other, x->from, INT64_MAX);
        if (holes_within(&above, own) && !holes_cover(other, x->from, x->end)) return x->from;
    }
    return -1;
}
