/* restore_backup.h -- decisions that add the contents of a backup to the cluster. Pure.
 *
 *   (1) Nothing that the cluster has is changed.
 *   (2) A restored topic has a new ID. Its last bytes are the first ones of the old ID, so a
 *       repeated request recognizes it.
 *   (3) Its leader epochs are above the old ones. Its partitions refer to the source's manifests
 *       from the decision that creates them.
 *   (4) No producer gets an ID that the source has assigned.
 *   (5) If the source is a topic of this cluster and has committed a later manifest, the restore
 *       takes that one, because the objects of the other may be deleted at any moment. A result
 *       without an error has a message if records were deleted in between. If that manifest ends
 *       earlier, the topic is refused, because the command reports the end that it has read. A
 *       later leader epoch does not mean more records: the other manifest may be uncommitted.
 */
#ifndef CONTROLLER_DECIDE_RESTORE_BACKUP_H
#define CONTROLLER_DECIDE_RESTORE_BACKUP_H

#include "controller/decide/configs.h"
#include "proto/msg/admin/restore_backup.h"

/* The source may have assigned this many more after its last backup. */
#define RESTORE_LEADER_EPOCH_GAP 1000
#define RESTORE_PRODUCER_IDS_GAP 1000000

/* `ids` has a random ID for each topic of the request. Returns 0, or -ERR_LIMIT if the arena is too
 * small. */
MUST_USE int decide_restore_backup(const struct meta_image *image,
                                   const struct config_context *context,
                                   const struct restore_backup_request *request,
                                   const struct uuid *ids, struct decision *d,
                                   struct restore_backup_response *reply);

#endif
