/* chosen.h -- finds the entry that an operator has chosen as a partition's log (DESIGN 6.18).
 *
 * The metadata name it by the hash in its ID, its last epoch and its end offset. The hash is 0 for
 * a log that was not yet an entry, or with a controller or a command of an earlier release. The
 * shard that owns the partition asks for the list (quarantine.h) until that choice is over.
 */
#ifndef BROKER_QUARANTINE_CHOSEN_H
#define BROKER_QUARANTINE_CHOSEN_H

#include "broker/quarantine/quarantine.h"

static inline bool chosen_matches(const struct meta_partition *p, int64_t last_epoch, int64_t end)
{
    return p->copy_end > 0 && p->copy_end == end && p->copy_epoch == last_epoch;
}

/* An operator has chosen a copy for a partition that has a replica here. */
void chosen_want(struct shard *s, struct partition_key key);

/* Returns NULL unless that copy is known to be here. */
const struct quarantine_entry *chosen_find(const struct shard *s, struct partition_key key);
/* Returns whether a log that ends like the copy may be reported as the copy: it was taken back, or
 * no entry is to replace it. The log then stays, because it may be elected at any time. */
bool chosen_is_settled(const struct shard *s, struct partition_key key);
/* A new partition renames it. */
void chosen_take(struct shard *s, struct partition_key key);

/* Calls `on_found` for each partition whose copy is in the list. */
void chosen_on_back(struct shard *s, void (*on_found)(struct shard *, struct uuid, int32_t));
uint64_t chosen_turn(struct shard *s); /* Returns the time of its next call. */
void chosen_close(struct shard *s);

#endif
