/* position.h -- validates the positions of clients after a leader change (KIP-320), for
 * OffsetForLeaderEpoch and for fetches that name the last fetched epoch.
 *
 * Runs on the thread of the shard that owns the partition. Followers use epochs_end_of() instead:
 * they must learn that no records of an epoch are left.
 */
#ifndef BROKER_PARTITION_READ_POSITION_H
#define BROKER_PARTITION_READ_POSITION_H

#include "broker/partition/remote/remote.h"

/* Finds the end offset of the epoch in this replica's log (epochs_reported()). An epoch below the
 * local start may need the manifest. Does not return REMOTE_END.
 *
 * may_be_local: the client's position may be in the local log, so it must not depend on the store.
 * If the manifest is late or unreadable, such an epoch ends at the local start, like one whose
 * records are deleted. */
enum remote_result partition_reported_end(struct partition *p, int32_t epoch, bool may_be_local,
                                          struct epoch_end *out);

#endif
