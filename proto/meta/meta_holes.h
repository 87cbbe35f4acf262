/* meta_holes.h -- what the metadata hold about the holes in a partition's logs (DESIGN 6.11). Pure.
 * Level 8.
 *
 *   (1) A replica's entry is what it has last reported. A replica without one has each offset, or
 *       has not reached it.
 *   (2) The entry of META_HOLES_LOST has the offsets that all replicas lacked. They are a known
 *       loss (known_loss.h), and no longer count as holes. The replicas remove them from their
 *       statements, and meta_apply() removes them when no replica states them.
 *   (3) The entry of META_HOLES_GIVEN_UP has the offsets for which an election has ended the wait.
 *       They remain holes, because a replica that returns may have them. It is removed likewise. */
#ifndef PROTO_META_META_HOLES_H
#define PROTO_META_META_HOLES_H

#include "proto/meta/meta.h"

#define META_HOLES_LOST META_NOBODY
#define META_HOLES_GIVEN_UP (META_NOBODY - 1)

struct meta_holes {
    uint32_t count;
    struct meta_holes_entry {
        int32_t broker;
        struct holes holes;         /* Never empty. */
    } items[META_REPLICAS_MAX + 2]; /* By descending ID, so the replicas are first. */
};

/* Returns the offsets that the replica lacks and that are no known loss. */
struct holes meta_holes_of(const struct meta_partition *p, int32_t broker);

/* Returns those that all of these replicas lack. */
struct holes meta_holes_common(const struct meta_partition *p, const struct id_set *brokers);

/* Returns whether a replica gains from copying the log of another one (holes.h). */
bool meta_holes_are_worse(const struct meta_partition *p, int32_t broker, int32_t other);

/* Returns the part of `holes` that is neither lost nor given up. Readers wait for it. */
struct holes meta_holes_unreported(const struct meta_partition *p, const struct holes *holes);

/* Returns whether all replicas are known to have lacked these offsets. */
bool meta_holes_are_lost(const struct meta_partition *p, const struct holes *holes);

/* Returns the end of the last hole that is a known loss, or that a replica has; 0: none. */
int64_t meta_holes_last_end(const struct meta_partition *p, int32_t broker);

/* Returns an entry as it is, or an empty set. */
const struct holes *meta_holes_entry(const struct meta_partition *p, int32_t broker);

/* Replaces an entry. The broker is a replica, META_HOLES_LOST or META_HOLES_GIVEN_UP. */
void meta_holes_set(struct meta_holes *m, int32_t broker, const struct holes *holes);

/* For meta_apply(): removes what is outdated, and frees p->holes if nothing remains. */
void meta_holes_prune(struct meta_partition *p);

static inline bool meta_holes_are_enabled(const struct meta_image *image)
{
    return meta_feature_level(image, META_FEATURE_METADATA) >= META_LEVEL_HISTORY;
}

#endif
