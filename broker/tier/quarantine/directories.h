/* directories.h -- the directories of topics and partitions in the bucket, and the names of the
 * entries of its quarantine. Functions with a store_call run in jobs, the others on a shard.
 *
 *      directories_list_topics --> directories_choose --> directories_list_partitions ...
 */
#ifndef BROKER_TIER_QUARANTINE_DIRECTORIES_H
#define BROKER_TIER_QUARANTINE_DIRECTORIES_H

#include "broker/partition/state/types.h"
#include "journal/remote/kept.h"

#define WHOLE_TOPIC (-1)

struct directory {
    struct uuid topic_id;
    uint64_t created_index;
    int32_t partition; /* Or WHOLE_TOPIC. */
};

/* A zeroed struct is empty. */
struct directory_list {
    struct directory *items;
    uint32_t count;
    uint32_t capacity;
};

/* Zeroed memory with `cluster` is ready for use. An entry also counts as its directory. */
struct directories {
    struct remote_dir cluster;
    struct kept_names names;
    struct directory_list topics;
    struct directory_list unlisted; /* The chosen topics whose partitions are not listed yet. */
    struct directory_list partitions;
    struct directory_list unfinished; /* The partition of each unfinished upload. */
};

MUST_USE int directories_list_topics(struct store_call *c, struct directories *d);

/* Chooses the topics that the image lacks and that are not deleted; on request also its own. */
void directories_choose(struct directories *d, const struct meta_image *image, bool chooses_all);

/* Adds the partitions of the chosen topics that have an unfinished upload. A listing of objects
 * may not show them. Call it before the partitions are listed. */
void directories_add_unfinished(struct directories *d);

/* Lists some of d->unlisted. After an error, another call continues. */
MUST_USE int directories_list_partitions(struct store_call *c, struct directories *d);

void directories_close(struct directories *d);

/* Appends the partitions that have a directory in that of the topic. */
MUST_USE int directory_list_partitions(struct store_call *c, const struct remote_dir *cluster,
                                       struct directory topic, struct directory_list *out);

struct remote_dir bucket_directory_path(const struct remote_dir *cluster, struct directory dir);

static inline struct directory directory_of(const struct kept_name *name)
{
    return (struct directory){name->topic_id, name->created_index, name->partition};
}

/* Returns the entries of a partition, or all of a topic. The result points into d->names. */
struct kept_names directory_entries(const struct directories *d, struct directory dir);

/* Returns the label of the deletion of the directory's topic, or NULL. */
const struct kept_name *directory_deletion(const struct directories *d, struct directory dir);

/* Returns whether the image has the topic, or a partition whose leader sweeps the directory. A
 * topic that can still be undeleted counts. */
bool directory_is_claimed(const struct meta_image *image, struct directory dir);

/* ---- Expiry ---- */

struct entry_clock {
    int64_t earliest_ms; /* Judges the age of an entry. */
    int64_t latest_ms;   /* Stamps a new one. */
    int64_t lifetime_ms;
    int64_t deleted_lifetime_ms;
};

struct entry_clock entry_clock_of(const struct partition_host *host);

/* Returns 0 if the entry has expired, and -1 if it never does. Pure. */
int64_t entry_expires_in_ms(const struct entry_clock *clock, const struct kept_entry *entry);

#endif
