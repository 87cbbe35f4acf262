/* quorum_recovery.h -- invalidates the metadata that may be out of date after a lossy recovery.
 * Pure.
 *
 *   Used by:  quorum_recovery.c, when an operator lets one controller continue without the
 *             majority.
 *
 * The end of the metadata log is lost, and its length is unknown. The lost decisions may have
 * changed leaders, ISRs and replicas, and may have assigned epochs and producer ids. Assigning
 * those again, or trusting the old ISRs, would silently lose committed records. Therefore:
 *   - No partition has a leader, and no replica is known to have all committed records. All
 *     replicas report their log end offsets, and the one with the most up-to-date log becomes
 *     leader (DESIGN 6.10, decide_unclean_recovery()).
 *   - Leader epochs skip all values that may have been assigned. This fences requests of old
 *     leaders, their followers and their clients (KIP-320). A log with records of a lost epoch
 *     differs from the new leader's log by that epoch (KIP-101). Partition epochs need not skip
 *     values: proposals also name the leader epoch, and a broker that may know later partition
 *     epochs starts over (broker/image.c).
 *   - Producer ids skip values too. If a producer got the id of another one, its records would be
 *     taken for duplicates.
 *   - Deleted topics that are restored (deleted_topics.h) are handled in the same way: no broker is
 *     known to have kept complete logs until now.
 *   - Mirrored topics stop: they may have been promoted. In a cluster with mirrors, leader epochs
 *     also skip those of a lost rewind.
 *   - All brokers are fenced. A broker epoch is the index of a registration, so it may be assigned
 *     a second time, to another process. Wherever a broker epoch is compared, the incarnation or
 *     the leader epoch is compared too.
 */
#ifndef CONTROLLER_DECIDE_QUORUM_RECOVERY_H
#define CONTROLLER_DECIDE_QUORUM_RECOVERY_H

#include "controller/decide/decision.h"
#include "proto/meta/meta_recovery.h"

/* Adds the records for partitions that have not changed since the decision `since`, as many as fit
 * into one decision. True: the records are complete. False: call it again for the rest. */
bool decide_quorum_recovery(const struct meta_image *image, uint64_t since, struct decision *d);

/* Returns the number of leader epochs that it skips. */
int32_t quorum_recovery_epoch_gap(const struct meta_image *image);

#endif
