/* group.h -- the core of one group of the classic protocol: membership and rebalancing.
 *
 * The group owns its members, their metadata and their assignments; the last two are opaque bytes.
 * The coordinator (coordinator.h) calls it on its shard. It is pure except for memory allocation:
 * events contain the time and a request number (0: none), and it uses no log, offsets or
 * connection.
 *
 *               join (prepare)             all joined, or time is up (complete_join)
 *      EMPTY -------------------> PREPARING -------------------------------------> COMPLETING
 *        ^                         |  ^  ^                                          |  |
 *        |       nobody is left    |  |  |       join, leave, expiry (prepare)      |  |
 *        +-------------------------+  |  +------------------------------------------+  |
 *                                     |                                                |
 *                                     |  join, leave, expiry      the leader's assignments
 *                                     |  (prepare)                are stored (on_stored)
 *                                     +------------------- STABLE <--------------------+
 *
 *      any --> DEAD: deleted, or the coordinator has moved (GROUP_KILL)
 *
 * Invariants (group_check):
 *   (1) EMPTY has no members. If there are members, one of them is the leader.
 *   (2) JoinGroup waits for a rebalance only in PREPARING; SyncGroup waits only in COMPLETING.
 *   (3) joined_count is the number of members with a waiting JoinGroup.
 *   (4) Two members never have the same group.instance.id.
 */
#ifndef BROKER_GROUPS_CLASSIC_GROUP_H
#define BROKER_GROUPS_CLASSIC_GROUP_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/bytes.h"
#include "common/base/hash_table.h"
#include "proto/msg/groups/group_records.h"

#define GROUP_NEVER UINT64_MAX
#define GROUP_WHY_SIZE 256
#define GROUP_PENDING_MAX 10000             /* Member IDs issued but not used yet. */
#define GROUP_METADATA_MAX_BYTES (1u << 20) /* Per member; more does not fit in a record. */

enum group_state { GROUP_EMPTY, GROUP_PREPARING, GROUP_COMPLETING, GROUP_STABLE, GROUP_DEAD };

/* Returns Kafka's name of the state. */
const char *group_state_text(enum group_state state);

struct group_options {
    uint32_t initial_delay_ms; /* group.initial.rebalance.delay.ms */
    uint32_t new_join_ms;      /* A new member's first JoinGroup waits no longer than this. */
    uint32_t size_max;         /* group.max.size */
};

/* An assignment protocol that a member supports. */
struct group_protocol {
    struct slice name;
    struct slice metadata;
};

struct group_member {
    struct slice id;
    struct slice instance_id; /* Absent: a dynamic member. */
    struct slice client_id;
    struct slice client_host;
    uint32_t session_timeout_ms;
    uint32_t rebalance_timeout_ms;
    uint32_t protocol_count;
    struct group_protocol *protocols;
    struct slice assignment;
    struct slice next_assignment; /* From the leader; being stored. */
    uint64_t join_req;            /* The waiting JoinGroup. */
    uint64_t sync_req;            /* The waiting SyncGroup. */
    uint64_t expires_ms;          /* 0: no timer. */
    bool is_new;                  /* Has not received a generation yet. */
    bool must_sync;               /* Has not sent SyncGroup in this generation. */
    struct group_swap *swap;      /* Replaces a static member; being stored. */
    UT_hash_handle hh;
};

/* A member ID that was issued and waits for its JoinGroup (KIP-394). */
struct group_pending {
    struct slice id;
    uint64_t expires_ms;
    UT_hash_handle hh;
};

struct group {
    const struct group_options *options;
    struct slice id;
    enum group_state state;
    enum group_state before; /* The previous state. */
    int64_t state_wall_ms;   /* Time of the last state change. */
    int32_t generation;
    struct slice protocol_type; /* Absent: nobody has ever joined. */
    struct slice protocol;      /* Absent: none is selected. */
    struct group_member *leader;
    struct group_member *members; /* uthash, by ID, in join order. */
    uint32_t member_count;
    uint32_t joined_count;
    struct group_pending *pending; /* uthash, by id. */
    uint32_t pending_count;

    uint64_t join_deadline_ms; /* PREPARING: members must join by then. 0: none. */
    uint64_t initial_left_ms;  /* What is left of the rebalance timeout after the first delay. */
    bool has_grown;            /* A member joined during the initial delay. */
    uint64_t sync_deadline_ms; /* Members must send SyncGroup by then. 0: none. */

    struct slice known_leader; /* In a response of the last step. */
    uint64_t last_store;
    uint64_t sync_store; /* The store that makes the group STABLE; 0: none is pending. */

    uint64_t deadline_ms;     /* Earliest time for GROUP_TICK, or GROUP_NEVER. */
    char why[GROUP_WHY_SIZE]; /* Why it last rebalanced. */
    int64_t why_wall_ms;
    uint64_t rebalance_began_ms;
    uint64_t rebalance_took_ms; /* The last one that is complete. */

    UT_hash_handle hh; /* The coordinator's. */
};

enum group_event_kind {
    GROUP_JOIN,
    GROUP_SYNC,
    GROUP_HEARTBEAT,
    GROUP_LEAVE,
    GROUP_STORED,     /* A write is committed or has failed. */
    GROUP_TICK,       /* deadline_ms has passed. */
    GROUP_LOADED,     /* Loading is complete: the session timers start. */
    GROUP_DOWNGRADED, /* The group was converted from the consumer protocol. */
    GROUP_KILL,       /* Unloaded or deleted: waiting requests get `error`. */
};

struct group_leaver {
    struct slice member_id; /* Empty: the one with that instance id. */
    struct slice instance_id;
    struct slice reason;
};

struct group_event {
    enum group_event_kind kind;
    uint64_t now_ms;
    int64_t wall_ms;
    uint64_t req; /* The request number. */
    union {
        struct {
            struct slice member_id; /* Empty: a new member. */
            struct slice instance_id;
            struct slice client_id;
            struct slice client_host;
            uint32_t session_timeout_ms;
            uint32_t rebalance_timeout_ms;
            struct slice protocol_type;
            uint32_t protocol_count;
            const struct group_protocol *protocols;
            struct slice reason;
            bool needs_known_id;  /* JoinGroup 4 and later, dynamic members. */
            bool may_skip;        /* JoinGroup 9 and later: supports skip_assignment. */
            struct uuid new_uuid; /* Random: for a new member's id. */
        } join;
        struct {
            struct slice member_id;
            struct slice instance_id;
            int32_t generation;
            struct slice protocol_type; /* Absent: not sent. */
            struct slice protocol;
            uint32_t assignment_count;                /* The leader's. */
            const struct group_protocol *assignments; /* `name` is the member ID. */
        } sync;
        struct {
            struct slice member_id;
            struct slice instance_id;
            int32_t generation;
        } heartbeat;
        struct {
            uint32_t count;
            const struct group_leaver *leavers;
            int16_t *errors; /* Filled in, one per leaver. */
        } leave;
        struct {
            uint64_t number;
            int16_t error; /* The error for JoinGroup and SyncGroup. */
        } stored;
        struct {
            int16_t error;
        } kill;
    };
};

/* A response. It points into the group and is valid until the next step. */
struct group_response {
    uint64_t req;
    enum group_event_kind to; /* GROUP_JOIN, GROUP_SYNC or GROUP_HEARTBEAT. */
    int16_t error;
    const struct group_member *member; /* NULL with most errors. */
    struct slice member_id;            /* JoinGroup. */
    struct slice leader;               /* JoinGroup: the leader's ID. */
    bool has_members;                  /* JoinGroup: include the member list. */
    bool skip_assignment;
};

/* Zeroed is empty. The caller owns it and reuses it for each step. */
struct group_effects {
    uint32_t response_count;
    uint32_t response_capacity;
    struct group_response *responses;
    uint64_t store;      /* Not 0: store group_value(), then pass GROUP_STORED with this number. */
    bool store_is_next;  /* With the assignments that the leader has just made. */
    bool has_rebalanced; /* A rebalance began; see group->why. */
};

struct group *group_new(const struct group_options *options, struct slice id);
void group_free(struct group *g);

void group_step(struct group *g, const struct group_event *event, struct group_effects *effects);

/* Checks whether a member, or a client without membership (generation -1, no IDs), may commit
 * offsets. Returns a Kafka error or 0. A commit counts as a heartbeat. */
struct group_commit {
    struct slice member_id;
    struct slice instance_id;
    int32_t generation;
    uint64_t now_ms;
    bool is_transactional;
};
int16_t group_commit(struct group *g, const struct group_commit *commit);

/* Builds the group's record in `arena`; slices point into the group. False: the arena is full. */
bool group_value(const struct group *g, bool with_next, struct arena *arena,
                 struct group_metadata_value *out);

/* Restores a group from its record. GROUP_LOADED must follow when loading is complete. */
void group_restore(struct group *g, const struct group_metadata_value *value);

/* A member's metadata for the protocol that is selected; empty if it has none. */
struct slice group_metadata_of(const struct group *g, const struct group_member *m);

/* Returns whether a member subscribes to the topic. *is_known is true only for consumers. */
bool group_subscribes(const struct group *g, struct slice topic, bool *is_known);

bool group_is_consumer(const struct group *g); /* protocol_type is "consumer" */

struct group_member *group_member_find(const struct group *g, struct slice id);

void group_check(const struct group *g);

void group_effects_close(struct group_effects *effects);

#endif
