/* copied_tail.h -- compares a follower's records above its high watermark with the leader's, if
 * they are copies from a mirror's source (DESIGN 17.9). A later leader may have copied those
 * offsets again. They then have the same epochs, but the source may have compacted them in between.
 * For follow.c.
 *
 *   fetch at the log end --refused--> fetch from the high watermark on --equal--> the log end again
 *        |                                 |
 *        +--accepted: nothing is due       +--different: truncate there
 *
 *   (1) Until then, each fetch has `uncompared_end`. One below that offset counts for nothing.
 *   (2) The leader decides whether a comparison is due (read/fetch.c). A follower in the ISR or the
 *       ELR must keep its records, and its own metadata may be too old to tell.
 *   (3) Nothing is stored. Each leader epoch and each start begins again at the high watermark. If
 *       this leader has committed that offset, the tail is its own and is not compared.
 *   (4) This cluster's compaction and deletions are differences, too. They only cost a new copy.
 *       If a gap is below the truncation, the log end and the high watermark fall to its start.
 *   (5) Its damage is no difference, because the tail may be the last copy. A follower keeps a tail
 *       that fills a hole. A corrupt leader that is alone in the ISR demands no comparison.
 */
#ifndef BROKER_PARTITION_WRITE_COPIED_TAIL_H
#define BROKER_PARTITION_WRITE_COPIED_TAIL_H

#include "broker/partition/state/types.h"

enum copied_tail {
    COPIED_TAIL_EQUAL,   /* In at least one more batch. */
    COPIED_TAIL_DIFFERS, /* From copied_tail_offset() on. */
    COPIED_TAIL_UNREAD,  /* Our next batch is not at hand now. */
    COPIED_TAIL_INVALID, /* The leader's log may be corrupt. */
};

/* Returns the log end offset if the log has such records that no leader of this epoch has accepted,
 * and that are not compared. Otherwise it returns 0. */
int64_t copied_tail_end(const struct partition *p);
/* The leader has refused the fetch at that offset. */
void copied_tail_begin(struct partition *p);
/* The next fetch is at the log end again, so the leader can withdraw its demand. */
void copied_tail_pause(struct partition *p);
/* Returns whether this leader has accepted the log before a restart, and has sent all the rest.
 * `epoch_start` is its log end offset when it was elected. */
bool copied_tail_is_from_leader(const struct partition *p, int64_t epoch_start);
/* Returns whether the leader has a hole in the part that is not compared. */
bool copied_tail_fills_hole(const struct partition *p);
/* Returns the offset that the follower must fetch for the comparison; -1: none. */
int64_t copied_tail_offset(const struct partition *p);
/* `records` are the response to that fetch. */
enum copied_tail copied_tail_compare(struct partition *p, struct slice records);

/* The leader has accepted the log. */
void copied_tail_accept(struct partition *p);
/* The leader epoch ends, or the log is closed. */
void copied_tail_reset(struct partition *p);

#endif
