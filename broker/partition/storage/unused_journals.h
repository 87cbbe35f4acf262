/* unused_journals.h -- keeps the journals that a move has left (mover.h) until their jobs have
 * completed. On the partition's shard. */
#ifndef BROKER_PARTITION_STORAGE_UNUSED_JOURNALS_H
#define BROKER_PARTITION_STORAGE_UNUSED_JOURNALS_H

#include "broker/partition/state/types.h"

/* Takes over the journal, and its producers unless they are NULL. */
void unused_journals_add(struct partition *p, struct journal *journal, uint32_t dir,
                         struct producers *producers);
/* Closes those that have ended. */
void unused_journals_close(struct partition *p);
/* Closes all, when the world is gone. */
void unused_journals_abandon(struct partition *p);

/* Returns the size of those that are being removed from that directory. */
uint64_t unused_journals_bytes(const struct partition *p, uint32_t dir);

#endif
