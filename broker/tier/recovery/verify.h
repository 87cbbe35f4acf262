/* verify.h -- checks that the bucket has the objects that the committed manifest lists
 * (journal/remote/inventory.h). Runs on the thread of a shard. Without a store it does nothing.
 *
 * Each replica checks the range that its local retention is about to remove (p->tier.removal). The
 * leader checks all objects after each sweep, and on request. While something is missing, the check
 * is repeated every log.retention.check.interval.ms, and the leader uploads what its log has.
 *
 *   (1) An object counts as missing only if the cluster's sentinel exists.
 *   (2) It is not reported while the bucket may have a later manifest than the metadata, whose
 *       writer has deleted what it replaces. Local retention keeps the records all the same.
 *   (3) A check of all objects is pending until it has a result, or the partition does not lead.
 *       After an error of the store, it is repeated at that interval, or on the next request.
 */
#ifndef BROKER_TIER_RECOVERY_VERIFY_H
#define BROKER_TIER_RECOVERY_VERIFY_H

#include "broker/partition/state/types.h"
#include "journal/remote/inventory.h"

/* What a check has not found. */
struct tier_missing {
    int64_t offset_count; /* 0: nothing. */
    int64_t from;         /* The first of these offsets. */
    int64_t end;          /* One past the last. */
    char cause[STORE_CAUSE_SIZE];
};

/* Returns NULL if nothing is known to be missing. Valid until the turn ends. */
const struct tier_missing *tier_verify_missing(const struct partition *p);

/* Starts a check of all objects, if the partition leads. */
void tier_verify_all(struct partition *p);

/* Returns the number of those checks that are pending. */
uint32_t tier_verify_pending_count(const struct partition_host *host);

/* Returns whether the leader must upload its log again from a missing object on (repair.h). */
bool tier_verify_needs_repair(const struct partition *p);

/* Returns that object, for one round. Without one, the result is zeroed. */
struct inventory_gap tier_verify_take_repair(struct partition *p);

/* ---- For the shard ---- */

void tier_verify_on_moved(struct partition *p);
uint64_t tier_verify_turn(struct partition_host *host); /* Returns the time of the next call. */
void tier_verify_close(struct partition_host *host);

#endif
