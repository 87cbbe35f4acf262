/* later_settings.h -- the limits of retention and compaction in metadata that a recovery of the
 * quorum or a takeover gives up (DESIGN 6.18). A setting that they had replaced is no request to
 * delete. So each topic gets the limits that keep more (api/raise_limits.h).
 *
 *   (1) Only limits are raised. cleanup.policy stays, because producers and uploads depend on it.
 *   (2) The topics do not change once they are read, so all shards may use them.
 */
#ifndef BROKER_LOG_DIRS_LATER_SETTINGS_H
#define BROKER_LOG_DIRS_LATER_SETTINGS_H

#include "common/base/count.h"
#include "proto/meta/meta.h"

enum topic_limit {
    LIMIT_MS,
    LIMIT_BYTES,
    LIMIT_LOCAL_MS,
    LIMIT_LOCAL_BYTES,
    LIMIT_COMPACTION_LAG,
    LIMIT_TOMBSTONES,
    LIMIT_COUNT,
};

struct later_topic {
    struct uuid id;
    int64_t limits[LIMIT_COUNT]; /* A higher one keeps more. INT64_MAX: it deletes nothing. */
    bool is_tiered;
};

/* Zeroed, it has no topics. */
struct later_settings {
    struct later_topic *topics; /* By ID. */
    uint32_t count;
    struct count done_index; /* From this decision on, the metadata alone count. */

    /* Only shard 1 uses these. */
    uint64_t checked_index;
    uint64_t retry_due_ms;
    uint64_t log_due_ms;
};

struct limit_change {
    const char *key;
    char value[24];
};

#define LIMIT_CHANGES_MAX (LIMIT_COUNT + 1)

/* Returns the number of settings that the topic needs to keep as much as under `later`. */
uint32_t later_settings_changes(const struct meta_image *image, const char *topic,
                                const struct later_topic *later,
                                struct limit_change out[LIMIT_CHANGES_MAX]);

/* Returns NULL if the topic is unknown, or the image is one from `done_index` on. */
const struct later_topic *later_settings_find(const struct later_settings *s,
                                              const struct meta_image *image, struct uuid id);

/* Returns whether the topic is tiered in those settings, whatever `done_index` is. */
bool later_settings_have_tiered(const struct later_settings *s, struct uuid id);

/* Sets `done_index` if no topic of the image needs a change. Returns whether it is set. */
bool later_settings_check(struct later_settings *s, const struct meta_image *image);

static inline bool later_settings_are_pending(const struct later_settings *s)
{
    return count_get(&s->done_index) == UINT64_MAX;
}

/* Both replace the contents. */
struct saved_cluster;
void later_settings_read_image(struct later_settings *s, const struct meta_image *image);
void later_settings_read_backup(struct later_settings *s, const struct saved_cluster *backup);
void later_settings_close(struct later_settings *s);

#endif
