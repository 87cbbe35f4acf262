/* streams.h -- the core of one streams group (KIP-1071).
 *
 * The group owns its topology, its members, and their target and current tasks. The coordinator
 * calls it on its shard. It is pure except for memory allocation: events contain the time and the
 * topics, and it uses no log or connection.
 *
 * A rebalance has the three steps of the consumer protocol (consumer/consumer.h): the group epoch
 * increases, a target is computed, and each member is reconciled by its heartbeats. A member has
 * the same three states. Changes are marked and stored in the same way, before a member learns of
 * them. The target is empty while the topology is not ready.
 *
 * Invariants (streams_check):
 *   (1) At most one member holds a task as active (assigned, or being revoked).
 *   (2) A member gets no task that another member of its process holds in either role.
 *   (3) target_epoch <= epoch; no member is at a later epoch.
 *   (4) Two members never have the same instance ID.
 *   (5) A group is alive if it has a topology. Otherwise it has no members.
 */
#ifndef BROKER_GROUPS_STREAMS_STREAMS_H
#define BROKER_GROUPS_STREAMS_STREAMS_H

#include "broker/groups/classic/group.h"
#include "broker/groups/marks.h"
#include "broker/groups/streams/tasks.h"
#include "broker/groups/streams/topology.h"
#include "common/base/hash_table.h"
#include "proto/msg/streams/streams_describe.h"
#include "proto/msg/streams/streams_records.h"
#include "proto/records/group_records.h"

#define STREAMS_JOIN_EPOCH 0
#define STREAMS_LEAVE_EPOCH (-1)
#define STREAMS_STATIC_LEAVE_EPOCH (-2)
#define STREAMS_MEMBER_BYTES_MAX (16u * 1024) /* Its IDs, endpoint and tags. */
#define STREAMS_DESCRIPTION_BYTES_MAX (1024u * 1024)

enum streams_state {
    STREAMS_EMPTY,
    STREAMS_NOT_READY,
    STREAMS_ASSIGNING,
    STREAMS_RECONCILING,
    STREAMS_STABLE
};

/* Kafka's values, as stored in the log. */
enum streams_member_state {
    STREAMS_MEMBER_STABLE = 1,
    STREAMS_MEMBER_UNREVOKED = 2,
    STREAMS_MEMBER_UNRELEASED = 3,
};

/* The effective broker and group configuration for one step. */
struct streams_settings {
    uint32_t session_ms;
    uint32_t heartbeat_ms;
    uint32_t task_offset_ms;
    uint32_t initial_delay_ms;
    uint32_t standby_count;
    uint32_t size_max;
    int64_t recovery_lag;
    const char *rack_tags; /* The client tags that each member should have, separated by commas. */
    bool keeps_descriptions;
};

struct streams_member {
    struct slice id;
    struct message_copy metadata; /* A streams_member_value; see streams_metadata_of(). */

    int32_t epoch;
    int32_t previous_epoch;
    enum streams_member_state state;
    struct task_roles assigned;
    struct task_roles revoking;
    struct task_roles target;

    /* These are not stored. */
    struct task_set offsets; /* As it has reported them. */
    struct task_set end_offsets;
    uint64_t session_ms; /* Deadlines; 0: none. */
    uint64_t rebalance_ms;
    uint32_t records;   /* During loading: the marks of the records that it has. */
    bool is_unreported; /* It may not have received its assignment. */
    UT_hash_handle hh;
    UT_hash_handle by_instance;
};

static inline const struct streams_member_value *streams_metadata_of(const struct streams_member *m)
{
    return m->metadata.message;
}

struct streams_group {
    struct slice id;
    struct topology *topology; /* NULL: the group has another kind, or is being deleted. */
    int32_t epoch;
    int32_t target_epoch;
    int64_t target_wall_ms; /* When the target was computed; or 0. */
    /* What the epoch was last increased for: */
    uint64_t topics_hash;
    bool is_ready;
    uint32_t standby_count;

    struct streams_member *members;        /* uthash, by ID, in join order. */
    struct streams_member *static_members; /* uthash, by instance ID. */
    uint32_t member_count;
    struct streams_holding *holdings; /* uthash, by task: who holds it. */
    struct streams_loading *loading;  /* Until streams_end_replay(). */
    struct marks marks;

    /* These are not stored. */
    int32_t endpoint_epoch;          /* Changes with the partitions of any endpoint. */
    struct slice shutdown_member_id; /* The member that has asked all to stop; or absent. */
    struct message_copy description; /* A streams_description, or empty. */
    uint64_t description_due_ms;     /* The earliest time to ask a member for it. */
    uint64_t creation_due_ms;        /* The earliest time to create missing topics. */
    struct slice creation_fault;     /* topology->detail, and why that fails; or absent. */
    uint64_t delay_ms;               /* The end of the initial delay; 0: there is none. */
    uint64_t deadline_ms;            /* Earliest time for STREAMS_TICK, or GROUP_NEVER. */
    char why[GROUP_WHY_SIZE];        /* Reason for the last epoch increase. */
    int64_t epoch_wall_ms;           /* Its time. */
    uint64_t rebalance_began_ms;     /* 0: no rebalance in progress. */
    uint64_t rebalance_took_ms;
};

enum streams_event_kind {
    STREAMS_HEARTBEAT,
    STREAMS_TICK,   /* deadline_ms has passed. */
    STREAMS_LOADED, /* Loading is complete: the session timers start. */
};

struct streams_event {
    enum streams_event_kind kind;
    uint64_t now_ms;
    int64_t wall_ms;
    struct streams_settings settings;
    const struct topic_table *topics;
    /* Of a heartbeat: */
    const struct streams_heartbeat_request *request;
    int16_t version;
    struct slice client_id;
    struct slice client_host;
    bool lacks_memory;         /* Task offsets are not kept: they only improve assignments. */
    struct topology *topology; /* From streams_validate(). The caller frees it. */
};

struct streams_effects {
    int16_t error;
    char message[TOPOLOGY_TEXT_SIZE];
    const struct streams_member *member; /* NULL with errors, and for one that has left. */
    bool has_assignment;
    bool wants_description;
    bool creates_topics; /* The caller creates the topics for which topology_lacks() is true. */
    bool has_rebalanced; /* The group epoch has increased; see `why`. */
    bool has_new_status; /* The topology is not ready, for a new reason. */
};

struct streams_group *streams_new(struct slice id);
void streams_free(struct streams_group *g);

/* Validates a heartbeat, and sets e->topology if it joins. The group need not exist. If false, fx
 * has the error. */
bool streams_validate(struct streams_event *e, struct streams_effects *fx);

/* Makes the group alive, before the step of its first heartbeat. It takes e->topology. Its epochs
 * continue from `epoch`. */
void streams_begin(struct streams_group *g, struct streams_event *e, int32_t epoch);

void streams_step(struct streams_group *g, const struct streams_event *e,
                  struct streams_effects *fx);

/* Ends a group without members, and marks its records for deletion. */
void streams_end(struct streams_group *g);
void streams_discard(struct streams_group *g); /* The same, after it has removed the members. */

/* Keeps why the missing internal topics cannot be created, until the topics change. `cause`
 * continues topology->detail. Returns whether creation_fault has a new text. */
bool streams_set_creation_fault(struct streams_group *g, struct slice cause);

/* Keeps the description of the topology. fx has the error. */
void streams_set_description(struct streams_group *g, const struct streams_topology_request *q,
                             struct streams_effects *fx);

enum streams_state streams_state_of(const struct streams_group *g);
const char *streams_state_text(enum streams_state state); /* Kafka's name. */
struct streams_member *streams_member_find(const struct streams_group *g, struct slice id);
bool streams_reads(const struct streams_group *g, struct slice topic); /* It has members that do. */
size_t streams_size_bytes(const struct streams_group *g);

/* Returns whether the member has had the partition's active task since that epoch (KIP-1251). */
bool streams_owns_since(const struct streams_group *g, const struct streams_member *m,
                        struct slice topic, int32_t partition, int32_t epoch);

/* ---- Responses. They point into the group and the arena; false: the arena is full. ---- */

MUST_USE bool streams_fill_response(const struct streams_group *g, const struct streams_event *e,
                                    const struct streams_effects *fx, struct arena *arena,
                                    struct streams_heartbeat_response *out);
MUST_USE bool streams_fill_description(const struct streams_group *g, struct arena *arena,
                                       struct streams_describe_group *out);

/* ---- The log ---- */

struct streams_record {
    const struct group_record_format *format;
    struct consumer_member_key key; /* A key of the group is the first field of it. */
    bool is_tombstone;
    union {
        struct streams_epoch_value epoch;
        struct streams_member_value member;
        struct consumer_target_epoch_value target_epoch;
        struct streams_target_value target;
        struct streams_current_value current;
        struct streams_heartbeat_topology topology;
    } value;
};

/* Errors as for group_record_decode(). out->format is NULL for an unknown type. */
MUST_USE int streams_record_decode(struct slice key, struct slice value, struct arena *arena,
                                   struct streams_record *out);

/* Applies a record. Only the last record of each key counts, and the order of the keys does not, so
 * any compacted form of a log gives the same group. After the last one, call streams_end_replay(),
 * and pass STREAMS_LOADED if the group is alive. */
void streams_replay(struct streams_group *g, const struct streams_record *r, int64_t wall_ms);
void streams_end_replay(struct streams_group *g);

void streams_check(const struct streams_group *g);

/* A slower check of every member and task. */
void streams_check_all(const struct streams_group *g);

#endif
