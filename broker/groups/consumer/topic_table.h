/* topic_table.h -- the names, IDs and partition counts of all topics, for the consumer protocol's
 * core.
 *
 * The coordinators of a shard share one table, which owns copies of the names. Its version
 * increases with every change. Pure except for memory allocation.
 */
#ifndef BROKER_GROUPS_CONSUMER_TOPIC_TABLE_H
#define BROKER_GROUPS_CONSUMER_TOPIC_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"

struct known_topic {
    struct slice name; /* Owned by the table. */
    struct uuid id;
    uint32_t partition_count;
};

/* Zeroed is empty. */
struct topic_table {
    uint64_t version;
    uint32_t count;
    uint32_t capacity;
    struct known_topic *topics; /* In order of their names. */
    uint32_t *by_id;            /* Indexes into `topics`, sorted by ID. */
};

/* Rebuild the table: begin empties it, add takes any order, end enables lookups. */
void topic_table_begin(struct topic_table *t);
void topic_table_add(struct topic_table *t, struct slice name, struct uuid id,
                     uint32_t partition_count);
void topic_table_end(struct topic_table *t, uint64_t version);

const struct known_topic *topic_table_by_name(const struct topic_table *t, struct slice name);
const struct known_topic *topic_table_by_id(const struct topic_table *t, struct uuid id);

/* Adds a topic to the hash of a group's subscriptions, which begins with 0. */
uint64_t known_topic_hash(uint64_t hash, const struct known_topic *topic);

/* Replaces owned names with sorted, unique copies of `from`. Returns whether they have changed. */
bool topic_names_set(struct slice **names, uint32_t *count, const struct slice *from,
                     uint32_t from_count);
void topic_names_free(struct slice **names, uint32_t *count);

void topic_table_close(struct topic_table *t);

#endif
