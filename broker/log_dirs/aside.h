/* aside.h -- decides whether a log that is not needed as a replica may be deleted, and sets it
 * aside otherwise (DESIGN 6.18).
 *
 * A log is set aside by one rename (dirs.h has the name), and is then a *copy*. Its age is the time
 * for which brokers have run since then, so no wall clock can end it. A file in the directory has
 * the age; without it, the age is 0. Functions that take a struct fs block and run in jobs.
 * maintenance/aside_copies.h keeps the copies of a shard.
 */
#ifndef BROKER_LOG_DIRS_ASIDE_H
#define BROKER_LOG_DIRS_ASIDE_H

#include "broker/log_dirs/duplicates.h"
#include "proto/meta/meta.h"

#define ASIDE_AGE_FILE ".jackdaw-age"
#define ASIDE_AGE_MAX_MS (1ll << 48)

/* Returns whether an operator has chosen this log as the partition's (elect_leaders_api.c). */
static inline bool aside_is_chosen(const struct meta_partition *p, int32_t last_epoch, int64_t end)
{
    return p->copy_end > 0 && p->copy_end == end && p->copy_epoch == last_epoch;
}

/* Sets a log aside, or takes it back, durably. */
MUST_USE int aside_rename(struct fs *fs, const char *from, const char *to);

uint64_t aside_read_age(struct fs *fs, const char *path);
MUST_USE int aside_store_age(struct fs *fs, const char *path, uint64_t age_ms);

/* Removes a copy. Files with truncated records stay, in a stray (journal/format/kept.h). */
MUST_USE int aside_remove(struct fs *fs, const char *path, bool has_kept);

#endif
