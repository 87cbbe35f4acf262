/* object_check.h -- looks in the bucket for the objects of a range of a committed manifest. It
 * needs no open partition. The owner begins and closes it on a shard, and runs it in a request.
 *
 *   (1) An object counts as missing only if the cluster's sentinel exists.
 *   (2) A lost manifest is a gap over the whole range.
 */
#ifndef BROKER_TIER_RECOVERY_OBJECT_CHECK_H
#define BROKER_TIER_RECOVERY_OBJECT_CHECK_H

#include "broker/partition/state/types.h"
#include "journal/remote/inventory.h"

/* After this many checks of replaced manifests, a gap counts. Before, its objects may have become
 * garbage. */
#define OBJECT_CHECK_OUTDATED_MAX 2u

struct object_check {
    struct meta_tier committed;
    struct remote_dir cluster_dir;
    struct remote_dir dir;
    struct manifest manifest;
    bool has_manifest;
    bool is_manifest_lost;
    char why[STORE_CAUSE_SIZE]; /* Of that loss. */
    struct inventory inventory; /* The owner may change its range and `lists` before the run. */
};

/* Prepares a listing of all objects. The image must have the topic and a bucket ID. */
void object_check_begin(struct object_check *c, const struct partition_host *host,
                        struct partition_key key, const struct meta_tier *committed);

/* In a job. Returns 0, also if there are gaps, or an error of the store. It may be called again. */
MUST_USE int object_check_run(struct object_check *c, struct store_call *call);

void object_check_close(struct object_check *c);

#endif
