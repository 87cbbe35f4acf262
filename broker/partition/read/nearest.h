/* nearest.h -- lets consumers read from a follower in their own rack (KIP-392), if
 * replica.selector.class names the rack-aware selector. Runs on the shard that owns the partition.
 *
 *   (1) A follower *offers* a partition by sending its high watermark in its fetches (KIP-1166).
 *       The leader responds as soon as it has a higher one. A follower without the selector
 *       sends none.
 *   (2) The leader redirects a consumer only to an offering follower that would serve it. Otherwise
 *       the two would send the consumer back and forth.
 *   (3) A follower serves up to its own high watermark, which is at most the leader's.
 */
#ifndef BROKER_PARTITION_READ_NEAREST_H
#define BROKER_PARTITION_READ_NEAREST_H

#include "broker/partition/state/types.h"

/* ---- The leader. ---- */

/* Returns the follower from which this consumer should read. META_NOBODY: the leader serves it. */
int32_t nearest_select(const struct partition *p, const struct op *op);

/* ---- A follower. ---- */

/* Returns whether this replica is a follower that serves consumers now. */
bool nearest_serves(const struct partition *p);

/* Returns the high watermark for the next fetch, or FETCH_NO_WATERMARK. */
int64_t nearest_offer(const struct partition *p);

/* Returns whether consumers have recently read from this follower. */
bool nearest_has_readers(const struct partition *p);

/* Ends the waiting fetches of consumers if the follower no longer serves them. */
void nearest_maybe_release(struct partition *p);

#endif
