/* records.h -- turns the changes of a share group into records of __consumer_offsets, and back.
 * Pure except for memory allocation. It knows neither the log nor the coordinator. */
#ifndef BROKER_GROUPS_SHARE_RECORDS_H
#define BROKER_GROUPS_SHARE_RECORDS_H

#include "broker/groups/share/group.h"
#include "proto/msg/groups/share_records.h"
#include "proto/records/group_records.h"

/* Kafka's record types. */
enum share_group_record_type {
    SHARE_GROUP_RECORD_MEMBER = 10,
    SHARE_GROUP_RECORD_EPOCH = 11,
    SHARE_GROUP_RECORD_TARGET_EPOCH = 12,
    SHARE_GROUP_RECORD_TARGET = 13,
    SHARE_GROUP_RECORD_CURRENT = 14,
    SHARE_GROUP_RECORD_TOPICS = 15,
};

struct share_group_record {
    enum share_group_record_type type;
    bool is_tombstone;
    struct consumer_member_key key; /* The key of a group's own record is its first field. */
    union {
        struct share_group_member_value member;
        struct share_group_epoch_value epoch;
        struct consumer_target_epoch_value target_epoch;
        struct consumer_target_value target;
        struct share_group_current_value current;
        struct share_group_topics_value topics;
    } value;
};

/* Receives records. A NULL value is a tombstone. */
struct share_group_sink {
    void (*add)(void *context, const struct group_record_format *format, const void *key,
                const void *value);
    void *context;
};

/* Passes the marked records to the sink. Returns the number of this store. */
uint64_t share_group_store(struct share_group *g, const struct share_group_sink *sink);

/* The same with a tombstone for each record of an empty group. The group does not change. */
uint64_t share_group_store_deletion(struct share_group *g, const struct share_group_sink *sink);

/* After a failure, the records of all pending stores are marked again. */
void share_group_on_stored(struct share_group *g, uint64_t store, bool is_committed);

/* Returns 0 or -ERR_X, as group_record_decode(). */
MUST_USE int share_group_record_decode(int16_t type, struct slice key, struct slice value,
                                       struct arena *arena, struct share_group_record *out);

/* Applies a record. Compaction may have removed any record that a later one replaces, so no record
 * depends on another. Call share_group_end_replay() after the last. */
void share_group_replay(struct share_group *g, const struct share_group_record *r);
void share_group_end_replay(struct share_group *g);

#endif
