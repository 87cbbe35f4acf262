/* meta_recovery.h -- what brokers must know about a recovery of the quorum. */
#ifndef PROTO_META_META_RECOVERY_H
#define PROTO_META_META_RECOVERY_H

/* A recovery raises each leader epoch by this much. It exceeds the number of elections that one
 * partition can have had in the lost part of the log, and allows thousands of recoveries. */
#define RECOVERY_LEADER_EPOCH_GAP (1 << 16)

#endif
