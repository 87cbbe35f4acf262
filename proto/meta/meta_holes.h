/* meta_holes.h -- what the metadata hold about the holes in a partition's logs (DESIGN 6.11). Pure.
 * Level 8.
 *
 *   (1) A replica's entry is what it has last reported. A replica without one has each offset, or
 *       has not reached it. A hole stays in the entry while the log has it, also after it was
 *       reported as a loss. So logs can always be compared by what they lack.
 *   (2) The entry of META_HOLES_LOST has the offsets that all replicas lacked. They are a known
 *       loss (known_loss.h), so nobody waits for them, and they are not reported again.
 *   (3) The entry of META_HOLES_GIVEN_UP has the offsets for which an election has ended the wait.
 *   (4) A lost offset is *final* if it is uploaded, or in the entry of META_HOLES_DELETED: an
 *       in-sync log starts above it. That log states no hole there, but has no records either.
 *   (5) Any other offset leaves (2) and (3) when a leader does not lack it. These three entries end
 *       when no replica states them.
 *   (6) A new leader that does not lack an offset may start above it. So the offset is in the entry
 *       of META_HOLES_UNCHECKED until a leader has reported its log start. A record for
 *       META_HOLES_FILLED then names the offsets that it has, and ends their losses. */
#ifndef PROTO_META_META_HOLES_H
#define PROTO_META_META_HOLES_H

#include "proto/meta/meta.h"

#define META_HOLES_LOST META_NOBODY
#define META_HOLES_GIVEN_UP (META_NOBODY - 1)
#define META_HOLES_DELETED (META_NOBODY - 2)
#define META_HOLES_UNCHECKED (META_NOBODY - 3)
#define META_HOLES_FILLED (META_NOBODY - 4) /* Only in records. */

struct meta_holes {
    uint32_t count;
    struct meta_holes_entry {
        int32_t broker;
        struct holes holes;         /* Never empty. */
    } items[META_REPLICAS_MAX + 4]; /* By descending ID, so the replicas are first. */
};

/* Returns the offsets that the replica lacks, except the final ones. */
struct holes meta_holes_of(const struct meta_partition *p, int32_t broker);
/* The same for a statement. */
struct holes meta_holes_fillable(const struct meta_partition *p, const struct holes *stated);

/* Returns those that all of these replicas lack. */
struct holes meta_holes_common(const struct meta_partition *p, const struct id_set *brokers);

/* Returns those that all replicas lack, and that are not yet a known loss. */
struct holes meta_holes_of_all(const struct meta_partition *p);

/* Returns whether a log of [start, end) that is no replica may have offsets that the ISR lacks. */
bool meta_holes_may_fill(const struct meta_partition *p, const struct holes *stated, int64_t start,
                         int64_t end);
#define META_HOLES_DOUBT "it may have offsets that the replicas lack"

/* Returns whether a replica gains from copying the log of another one (holes.h). */
bool meta_holes_are_worse(const struct meta_partition *p, int32_t broker, int32_t other);

/* Returns the part of `holes` that is no known loss. */
struct holes meta_holes_not_lost(const struct meta_partition *p, const struct holes *holes);

/* Returns the part of `holes` that is neither lost nor given up. Readers wait for it. */
struct holes meta_holes_unreported(const struct meta_partition *p, const struct holes *holes);

/* Returns whether all replicas are known to have lacked these offsets. */
bool meta_holes_are_lost(const struct meta_partition *p, const struct holes *holes);

/* Returns the end of the last hole that is a known loss, or that a replica has; 0: none. */
int64_t meta_holes_last_end(const struct meta_partition *p, int32_t broker);

/* Returns an entry as it is, or an empty set. */
const struct holes *meta_holes_entry(const struct meta_partition *p, int32_t broker);

/* Replaces an entry. The broker is a replica, or one of META_HOLES_*. */
void meta_holes_set(struct meta_holes *m, int32_t broker, const struct holes *holes);

/* Applies (5). The leader has a new entry. */
void meta_holes_follow_leader(struct meta_partition *p);

/* Applies (5) and (6). `p` is the result of `r`, a META_PARTITION, and has the holes of `old`. */
void meta_holes_follow_partition(const struct meta_partition *old, const struct meta_record *r,
                                 struct meta_partition *p);

/* Applies a record for META_HOLES_FILLED. */
void meta_holes_end_losses(struct meta_partition *p, const struct holes *filled);

/* For meta_apply(): removes what is outdated, and frees p->holes if nothing remains. */
void meta_holes_prune(struct meta_partition *p);

static inline bool meta_holes_are_enabled(const struct meta_image *image)
{
    return meta_feature_level(image, META_FEATURE_METADATA) >= META_LEVEL_HISTORY;
}

#endif
