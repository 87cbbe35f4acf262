/* removal.h -- what becomes of the directory of a partition that is deleted.
 *
 *   its topic can be restored      it is renamed (maintenance/deleted_replicas.h)
 *   its topic is gone              it is removed
 *   its records are elsewhere      it is removed
 *   they are not durable there yet it is leaving (maintenance/surplus_replicas.h)
 *   its partition is tiered        it is leaving, too
 *   that is in doubt               it goes to the quarantine
 *
 * The partition calls this module on the thread of its shard.
 */
#ifndef BROKER_PARTITION_STORAGE_REMOVAL_H
#define BROKER_PARTITION_STORAGE_REMOVAL_H

#include "broker/partition/replica/verdict.h"
#include "broker/partition/state/types.h"

/* Both set `keeps_files` and `sets_aside` of p->deletion. The first is for a partition that is
 * READY, the second for one that has failed. */
void removal_decide(struct partition *p);
void removal_decide_failed(struct partition *p);

/* Returns whether the other replicas may have left records to the bucket. A log is then removed
 * only after a check. */
bool removal_relies_on_bucket(const struct partition_host *host,
                              const struct meta_partition *state);

/* Returns why a log that is neither kept nor set aside may be deleted. */
enum proof_kind removal_proof(const struct partition *p);

/* The image has changed by a decision that may be old, and the partition has not followed it yet.
 * If that removes the replica, the others may have died since. */
void removal_on_late_metadata(struct partition *p);

/* A failed log is to be truncated at a corrupt batch, as another broker leads. Returns true if that
 * leader may lack its records. It is then set aside instead, and the replica begins again. */
bool removal_replaces_truncation(struct partition *p);

#endif
