/* group.h -- the core of one share group (KIP-932).
 *
 * The group owns its members, their assignments, and the list of its share-partitions. The
 * coordinator calls it on its shard. It is pure except for memory allocation. It does not know the
 * records of a share-partition: the partition's leader hands them out.
 *
 * Several members may have the same partition, so nothing is revoked: a member gets its target with
 * its next heartbeat. A partition is assigned only after the share coordinator has its state:
 *
 *          subscribed, or             share_group_              that record
 *          share_group_add()          set_initialized()         is committed
 *   NONE -------------> INITIALIZING -----------> INITIALIZED --------------> ASSIGNABLE
 *
 * A partition that Kafka has initialized is IMPORTED: the import may have skipped its state. It
 * becomes INITIALIZED after an initialization that leaves an existing state as it is.
 *
 * share_group_begin_deletion() returns all partitions of a topic to NONE.
 *
 * A step marks what has changed (../marks.h), and the caller answers when that is committed.
 *
 * Invariants (share_group_check):
 *   (1) target_epoch <= epoch; no member is at a later epoch than the target.
 *   (2) A topic that is being deleted has no partitions.
 *   (3) Only ASSIGNABLE partitions are added to a target.
 */
#ifndef BROKER_GROUPS_SHARE_GROUP_H
#define BROKER_GROUPS_SHARE_GROUP_H

#include "broker/groups/consumer/part_set.h"
#include "broker/groups/consumer/topic_table.h"
#include "broker/groups/marks.h"
#include "common/base/hash_table.h"

#define SHARE_GROUP_JOIN_EPOCH 0
#define SHARE_GROUP_LEAVE_EPOCH (-1)
#define SHARE_GROUP_NEVER UINT64_MAX
#define SHARE_GROUP_TEXT_SIZE 200

struct share_group_member {
    struct slice id;
    struct slice rack_id;
    struct slice client_id;
    struct slice client_host;
    uint32_t topic_count;
    struct slice *topics; /* Subscribed names, sorted and unique. */
    int32_t epoch;
    int32_t previous_epoch;
    struct part_set assigned;
    struct part_set target;
    uint64_t session_ms; /* The deadline for its next heartbeat. */
    bool has_metadata;   /* During loading: its own record was read. */
    UT_hash_handle hh;
};

enum share_group_stage {
    SHARE_STAGE_NONE,
    SHARE_STAGE_INITIALIZING,
    SHARE_STAGE_INITIALIZED,
    SHARE_STAGE_ASSIGNABLE,
    SHARE_STAGE_IMPORTED,
};

/* A topic for which the share coordinator may have state. */
struct share_group_topic {
    struct uuid id;
    struct slice name;
    uint32_t partition_count;
    uint8_t *stages; /* enum share_group_stage, by partition. */
    bool is_deleting;
    UT_hash_handle hh;
};

struct share_group {
    struct slice id; /* The caller's. */
    bool is_alive;   /* False: the log has no such group. */
    int32_t epoch;
    int32_t target_epoch;
    int64_t target_wall_ms;
    int32_t state_epoch;                /* Of the last change of its share-partitions. */
    uint64_t metadata_hash;             /* Of the subscribed topics. */
    uint64_t topics_version;            /* Of the topic table for that hash. 0: compute it again. */
    bool may_have_unassigned;           /* Partitions became assignable after the last target. */
    bool needs_initialization;          /* A subscribed partition is INITIALIZING or IMPORTED. */
    uint64_t initialize_due_ms;         /* The caller's pause after a refused initialization. */
    struct share_group_member *members; /* uthash, by ID, in join order. */
    struct share_group_topic *topics;   /* uthash, by ID. */
    struct marks marks;
    uint64_t deadline_ms; /* The earliest time for SHARE_GROUP_TICK, or SHARE_GROUP_NEVER. */
};

struct share_group_heartbeat {
    struct slice member_id;
    int32_t member_epoch;
    struct slice rack_id; /* Absent: as before. */
    struct slice client_id;
    struct slice client_host;
    int32_t topic_count; /* -1: as before. */
    const struct slice *topics;
};

enum share_group_event_kind {
    SHARE_GROUP_HEARTBEAT,
    SHARE_GROUP_TICK,   /* deadline_ms has passed. */
    SHARE_GROUP_LOADED, /* The session timers start. */
};

struct share_group_event {
    enum share_group_event_kind kind;
    uint64_t now_ms;
    int64_t wall_ms;
    uint32_t session_ms;
    uint32_t size_max;
    const struct topic_table *topics;
    struct share_group_heartbeat heartbeat;
};

struct share_group_effects {
    int16_t error;
    char message[SHARE_GROUP_TEXT_SIZE];
    const struct share_group_member *member; /* NULL with an error, and if it has left. */
    bool has_assignment;                     /* The response includes member->assigned. */
    char why[SHARE_GROUP_TEXT_SIZE];         /* Why the group epoch has increased; or "". */
};

void share_group_step(struct share_group *g, const struct share_group_event *e,
                      struct share_group_effects *fx);

/* Returns why a heartbeat is invalid in any group, or NULL. */
const char *share_group_heartbeat_fault(struct slice group_id,
                                        const struct share_group_heartbeat *q);

struct share_group *share_group_new(struct slice id);
void share_group_free(struct share_group *g);

/* Makes a new group alive. */
void share_group_create(struct share_group *g);

/* Ends a loaded group with its members, and marks its records for deletion. */
void share_group_discard(struct share_group *g);

/* Increases the epoch of a group without members. */
void share_group_bump_empty(struct share_group *g);

uint32_t share_group_member_count(const struct share_group *g);
const char *share_group_state_text(const struct share_group *g);
uint64_t share_group_bytes(const struct share_group *g); /* An estimate of its memory. */
void share_group_check(const struct share_group *g);

/* ---- Members (members.c) ---- */

struct share_group_member *share_group_member_find(const struct share_group *g, struct slice id);
struct share_group_member *share_group_member_add(struct share_group *g, struct slice id);
void share_group_member_remove(struct share_group *g, struct share_group_member *m);

extern const struct marks_encoding share_group_encoding; /* records.c */

/* ---- Share-partitions (topics.c) ---- */

struct share_group_topic *share_group_topic_find(const struct share_group *g, struct uuid id);
enum share_group_stage share_group_stage_of(const struct share_group *g, struct part p);

/* Returns whether a partition of the topic is INITIALIZED or later. */
bool share_group_topic_is_initialized(const struct share_group_topic *t);

/* Returns whether a partition of that stage is INITIALIZING or IMPORTED. */
bool share_stage_needs_initialization(enum share_group_stage stage);

/* Makes a partition INITIALIZING if it is NONE. Returns its topic. */
struct share_group_topic *share_group_add(struct share_group *g, struct slice name, struct part p);
void share_group_set_initialized(struct share_group *g, struct part p);

/* Returns an upper estimate of the record of the share-partitions after a member has subscribed to
 * these topics, or 0 if none is new. */
size_t share_group_topics_bytes(const struct share_group *g, const struct topic_table *table,
                                const struct slice *names, int32_t count);

/* Makes all INITIALIZED partitions ASSIGNABLE. */
void share_group_on_topics_stored(struct share_group *g);

/* Returns the topic, which is added if necessary. */
struct share_group_topic *share_group_begin_deletion(struct share_group *g, struct slice name,
                                                     struct uuid id);
void share_group_topic_remove(struct share_group *g, struct share_group_topic *t);

#endif
