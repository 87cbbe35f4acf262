/* space.h -- tracks the free space of a disk, and whether only the broker's reserve
 * (log.reserve.bytes) is left.
 *
 * The disk is probed periodically. In between, appended bytes are subtracted. Runs on the thread of
 * the shard; each shard tracks every disk for itself. The shards report their appends to each other
 * in steps, so that small batches do not contend for the counter.
 */
#ifndef BROKER_PARTITION_STORAGE_SPACE_H
#define BROKER_PARTITION_STORAGE_SPACE_H

#include "broker/partition/state/types.h"

/* Returns log.reserve.bytes, or less on a small disk. */
uint64_t space_reserve(const struct broker_options *options, const struct fs_space *space);

/* Subtracts appended bytes: producers may fill the disk before the next probe. */
void space_consume(struct partition_host *host, uint32_t dir, uint64_t size_bytes);

/* The files of a replica were removed. */
static inline void space_release(struct partition_host *host, uint32_t dir, uint64_t size_bytes)
{
    host->dirs[dir].released_bytes += size_bytes;
}

/* Returns the removed bytes that the last probe may still show as used. */
static inline uint64_t space_unprobed_release(const struct partition_host *host, uint32_t dir)
{
    return host->dirs[dir].released_bytes - host->dirs[dir].probed_release;
}

/* Returns the total bytes that all shards have appended, as far as this one knows. */
uint64_t space_appended(const struct partition_host *host, uint32_t dir);

/* Returns the space that replicas moving here from other disks may use. It excludes what the
 * replicas on this disk need. A move that is about to start or to continue must leave some more
 * space, so that it does not stop again immediately. Returns UINT64_MAX if the disk was not probed
 * yet. */
uint64_t space_for_moves(const struct partition_host *host, uint32_t dir, bool is_under_way);

/* Returns the space that compaction must leave free, which is more than the limit at which
 * producers are refused. If they are refused already, compaction may free space and may use half of
 * the reserve. Returns 0 if there is no limit. */
uint64_t space_compaction_floor(const struct partition_host *host, uint32_t dir);
/* Returns the free space beyond space_compaction_floor(). */
uint64_t space_for_compaction(const struct partition_host *host, uint32_t dir);

/* Returns whether the disk is too full for further records of the partition. The broker's own
 * topics use the reserve until a write fails, and again when an eighth of it is free. */
bool space_is_lacking(const struct partition *p);

/* Returns whether the disk is full or nearly so. Without a reserve it never counts as full. */
bool space_is_short(const struct partition_host *host, uint32_t dir);

/* On such a disk, frees at once what a trim or retention has deleted. Called every second. */
void space_reclaim(struct partition *p);

/* Returns the directory for a new replica; DIR_NONE: all are offline. Among those that are at most
 * percentage_max full, it is the one with the fewest replicas, as in Kafka. If there is none, it is
 * the one with the most free space. Full directories come after that, and cordoned ones last. */
uint32_t space_choose_dir(const struct partition_host *host, uint64_t percentage_max);

/* The free space was probed or changed. Updates is_full, and logs a change of it. */
void space_update(struct partition_host *host, uint32_t dir);

#endif
