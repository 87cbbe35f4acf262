/* locate.h -- finds the block of an offset: through the manifest, a page and the object's index.
 * What is not in the cache is requested. A locator is valid until its caller returns to the shard.
 *
 * Within a leader epoch, the record at an offset never changes. So a cached manifest serves the
 * offsets that it covers, also after later commits. If one of its objects cannot be read, the
 * committed manifest replaces it.
 */
#ifndef BROKER_PARTITION_REMOTE_LOCATE_H
#define BROKER_PARTITION_REMOTE_LOCATE_H

#include "broker/partition/remote/cache.h"
#include "broker/partition/remote/remote.h"

#define LOCATE_ANY_TIME INT64_MIN

enum locate_mode {
    LOCATE_NEEDED, /* A reader waits. Only this mode reports errors; the others wait for ever. */
    LOCATE_AHEAD,
    LOCATE_CACHED, /* Requests nothing. */
};

struct locator {
    struct partition *partition;
    enum locate_mode mode;
    /* The results, as far as they are known; else NULL. */
    struct item *manifest;
    const struct manifest *list; /* The manifest or the page that has `entry`. */
    const struct object_entry *entry;
    const struct object_index *index;
    const struct object_block *block;
    bool is_lost; /* After REMOTE_FAILED: the bucket lacks the records, or they are corrupt. */
};

/* Finds the first block from *offset on that may have a record of this time or later, and raises
 * *offset to its start. Returns REMOTE_END if it is not below the local start. */
enum remote_result locate_block(struct locator *l, int64_t *offset, int64_t timestamp_ms);

/* Finds the chunk with l->block. A new one has at most `size` bytes, or one block. *out may be set
 * after REMOTE_WAIT, too. */
enum remote_result locate_chunk(struct locator *l, uint64_t size, struct item **out);

/* Searches the records of l->block from `offset` on. timestamp_ms may be ITEM_NEWEST. */
enum remote_result locate_search(struct locator *l, int64_t offset, int64_t timestamp_ms,
                                 struct time_search *out);

/* Sets l->manifest to one that covers the offset, or else to the committed one. */
enum remote_result locate_manifest(struct locator *l, int64_t offset);

/* Returns whether a reader has found damage that is neither repaired nor trimmed since. */
bool remote_has_damage(const struct partition *p);

#endif
