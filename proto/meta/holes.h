/* holes.h -- the offsets that a log lacks (DESIGN 6.11). Pure.
 *
 * A hole is a range of offsets whose records were written, and are replaced by empty batches. A log
 * states its holes in a file (journal/format/statement.h), and the metadata repeat them
 * (meta_holes.h).
 *
 *   (1) The ranges are not empty, ascend, and do not touch.
 *   (2) If there are too many, the two closest are joined. So a set may name offsets that the log
 *       has, but never omits one that it lacks. */
#ifndef PROTO_META_HOLES_H
#define PROTO_META_HOLES_H

#include <stdbool.h>
#include <stdint.h>

#define HOLES_MAX 8

struct hole {
    int64_t from;
    int64_t end;
};

/* Zeroed is empty. */
struct holes {
    uint32_t count;
    struct hole items[HOLES_MAX];
};

/* Returns the offset at which a log with the holes `own` gains from truncating and copying a log
 * with the holes `other`, and loses nothing; or -1. Of two different sets, exactly one gets an
 * offset: the one with the highest offset that is not in both. So logs that take turns to copy each
 * other end with only their common holes. */
int64_t holes_refetch_offset(const struct holes *own, const struct holes *other);

static inline bool holes_are_worse(const struct holes *own, const struct holes *other)
{
    return holes_refetch_offset(own, other) >= 0;
}

/* An empty range changes nothing. */
void holes_add(struct holes *h, int64_t from, int64_t end);
void holes_add_all(struct holes *h, const struct holes *more);

struct holes holes_between(const struct holes *h, int64_t from, int64_t end);
struct holes holes_common(const struct holes *a, const struct holes *b);
struct holes holes_without(const struct holes *h, const struct holes *away);

bool holes_cover(const struct holes *h, int64_t from, int64_t end);
bool holes_within(const struct holes *part, const struct holes *whole);
bool holes_equal(const struct holes *a, const struct holes *b);
bool holes_are_valid(const struct holes *h);

#endif
