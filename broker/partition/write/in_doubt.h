/* in_doubt.h -- open transactions whose marker may never come (DESIGN 6.17). Runs on the shard that
 * owns the partition. transactions/resolver.c asks the coordinators for their outcomes.
 *
 * A transaction is in doubt if it began before the topic was restored, before an unclean election
 * or before a hole in the log, or if its producer has a later one.
 *
 *   1. The leader ends it only with the outcome that a coordinator has recorded. If there is none,
 *      it hangs until an operator ends it, or until all its records are deleted.
 *   2. A batch or marker that may be of a later transaction is refused meanwhile. The open records
 *      would otherwise get the outcome of that one.
 *
 * In transaction version 1, the next transaction may have the same epoch. After a restore or an
 * election, that epoch is therefore refused, too, until a coordinator confirms that the open
 * records are of its current transaction. Each new leader asks again, so a doubt need not be
 * stored.
 */
#ifndef BROKER_PARTITION_WRITE_IN_DOUBT_H
#define BROKER_PARTITION_WRITE_IN_DOUBT_H

#include "broker/partition/state/types.h"

/* The partition has changed. Drops the doubts of a former leadership, and adds the new ones. */
void in_doubt_on_changed(struct partition *p);

/* Rule 2, for a batch with this producer epoch. */
bool in_doubt_blocks(struct partition *p, int64_t producer_id, int16_t epoch);
bool in_doubt_blocks_marker(struct partition *p, const struct marker_request *request);

/* Returns the next doubt to resolve, or NULL. The caller frees it. */
struct doubt *in_doubt_next(struct partition_host *host);
void in_doubt_free(struct doubt *d);

/* False: its transaction or its leadership has ended. */
bool in_doubt_is_open(const struct doubt *d);

/* These take an open doubt. */
bool in_doubt_has_records(const struct doubt *d);
void in_doubt_set_hanging(struct doubt *d); /* No coordinator has its outcome. */

/* Returns the offset below which records were appended before this leader epoch. */
int64_t in_doubt_offset_of_epoch(const struct partition *p, int32_t leader_epoch);

#endif
