/* cleaned.h -- the offset up to which all replicas of a partition have compacted their logs.
 *
 * Compaction removes tombstones and transaction markers only below it. Otherwise a replica that was
 * away could keep a deleted value without ever fetching its tombstone, or aborted records without
 * their marker, which the producer's next commit would expose. It is not enough that all replicas
 * have the tombstone: a new replica could copy the value from one leader, and the rest of the log
 * from another. Below this offset no replica has such records, so none can copy them either.
 *
 * Followers report their own offset with each fetch. When the leader has a report of every replica,
 * in sync or not, the round ends, and its responses carry the minimum. It is not stored: a new
 * leader epoch begins at 0. Pure; the partition owns the struct.
 *
 * `removed_below` is the highest such offset that a compaction has seen, here or on a leader. It
 * is in the checkpoint before it is used. If the checkpoint has no record of a log, it is that
 * log's end. A log that ends below it may have missed a tombstone or a marker (follow.h).
 */
#ifndef BROKER_PARTITION_REPLICA_CLEANED_H
#define BROKER_PARTITION_REPLICA_CLEANED_H

#include <stdint.h>

#include "proto/meta/meta.h"

/* A zeroed struct knows of no compaction. */
struct cleaned {
    int32_t leader_epoch;   /* In which the next three fields are valid. */
    struct id_set reported; /* In this round. */
    int64_t round_min;
    int64_t by_all;
    int64_t removed_below;
};

int64_t cleaned_by_all(const struct cleaned *c, int32_t leader_epoch);

/* On the leader: replica `id`, which may be the leader, has compacted its log up to `offset`. */
void cleaned_on_report(struct cleaned *c, int32_t leader_epoch, const struct id_set *replicas,
                       int32_t id, int64_t offset);

/* On a follower: the leader's result. */
void cleaned_on_response(struct cleaned *c, int32_t leader_epoch, int64_t by_all);

/* Tombstones and markers below `offset` may be removed. */
void cleaned_on_removal(struct cleaned *c, int64_t offset);

#endif
