/* storage.h -- reads the state of a share-partition from its share coordinator, and writes it. The
 * results change only the share-partition, and wake it. */
#ifndef BROKER_SHARE_LEADER_STORAGE_H
#define BROKER_SHARE_LEADER_STORAGE_H

#include "broker/share/leader/types.h"

void storage_open(struct share_partition *sp);
void storage_close(struct share_partition *sp); /* In any state. */

/* Returns the version that includes all changes so far. */
uint64_t storage_version(struct share_partition *sp);

/* Starts a write if there are changes and no call is in flight, and new dead letters. */
void storage_maybe_write(struct share_partition *sp);

/* Holds back deliveries until a write has shown that the state epoch is current. An administrator
 * can change the offsets while the group is empty, and does not tell the leaders. */
void storage_check(struct share_partition *sp);

/* A call that waits for its next attempt may have a new coordinator. */
void storage_on_image(struct share_partition *sp);

/* Returns why the state or the dead letters cannot be written, or NULL. */
const char *storage_fault(const struct share_partition *sp);

#endif
