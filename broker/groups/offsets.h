/* offsets.h -- the committed offsets of one group.
 *
 * The table owns copies of the topic names and offset metadata. The coordinator calls it on its
 * shard. Pure except for memory allocation.
 *
 * An offset commit takes effect when its record is committed. Until then it is *pending*: it is not
 * visible to OffsetFetch, and its entry does not expire.
 */
#ifndef BROKER_GROUPS_OFFSETS_H
#define BROKER_GROUPS_OFFSETS_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "common/bytes.h"

struct offset_value {
    int64_t offset;
    int32_t leader_epoch;  /* -1: unknown. */
    struct slice metadata; /* Never absent in the table. */
    int64_t commit_wall_ms;
    int64_t expire_wall_ms; /* -1: offsets.retention.minutes decides. */
    struct uuid topic_id;   /* Zero: not known; an old record. */
};

struct offset_entry {
    int32_t partition;
    bool has_value;   /* value is committed. */
    uint32_t pending; /* Writes in the log that are not committed. */
    struct offset_value value;
    UT_hash_handle hh;
};

struct offset_topic {
    struct slice name;
    struct offset_entry *partitions; /* uthash, by number. */
    UT_hash_handle hh;
};

/* Zeroed is empty. */
struct offsets {
    struct offset_topic *topics; /* uthash, by name. */
    uint32_t count;              /* Entries with a committed value. */
    uint32_t pending;            /* Over all entries. */
};

/* Returns NULL if nothing is committed or pending. */
struct offset_entry *offsets_find(const struct offsets *o, struct slice topic, int32_t partition);
struct offset_topic *offsets_find_topic(const struct offsets *o, struct slice topic);

/* A write was appended: a commit, or a deletion. */
void offsets_begin(struct offsets *o, struct slice topic, int32_t partition);

/* Applies a committed write: copies `value`, or deletes if it is NULL. is_begun is false for loaded
 * records, which had no offsets_begin(). */
void offsets_apply(struct offsets *o, struct slice topic, int32_t partition,
                   const struct offset_value *value, bool is_begun);

/* Cancels a write that has failed. */
void offsets_cancel(struct offsets *o, struct slice topic, int32_t partition);

void offsets_close(struct offsets *o);

#endif
