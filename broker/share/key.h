/* key.h -- names a share-partition, and finds the broker that stores its state. Pure; any thread
 * may call it. */
#ifndef BROKER_SHARE_KEY_H
#define BROKER_SHARE_KEY_H

#include "proto/meta/meta.h"
#include "proto/meta/topic_names.h"

struct share_key {
    struct slice group;
    struct uuid topic_id;
    int32_t partition;
};

/* The states of a record, as Kafka numbers them. ACQUIRED is never stored. */
enum share_record_state {
    SHARE_AVAILABLE = 0,
    SHARE_ACQUIRED = 1,
    SHARE_ACKNOWLEDGED = 2,
    SHARE_ARCHIVING = 3, /* Its dead letter is not committed yet. */
    SHARE_ARCHIVED = 4,
};

/* Returns the key's partition of the state topic. As in Kafka, it hashes "group:topic
 * ID:partition". */
int32_t share_key_partition(const struct share_key *key, uint32_t partition_count);

/* Returns the share coordinator of the key. META_NOBODY: there is no state topic, or no leader. */
int32_t share_key_coordinator(const struct share_key *key, const struct meta_image *image);

/* Parses "group:topic ID:partition". The key points into the text. */
MUST_USE bool share_key_parse(struct slice text, struct share_key *out);

#endif
