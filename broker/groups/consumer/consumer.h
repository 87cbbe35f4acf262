/* consumer.h -- the core of one group of the consumer protocol (KIP-848).
 *
 * The group owns its members, their subscriptions, and the target and current assignments. The
 * coordinator (coordinator.h) calls it on its shard. It is pure except for memory allocation:
 * events contain the time and the topics, and it uses no log or connection.
 *
 * A rebalance has three independent steps. The *group epoch* increases when members or
 * subscriptions change. The *target* assignment is computed for that epoch. Each member is then
 * *reconciled* by its heartbeats: it revokes the partitions that it loses, advances to the target
 * epoch, and gets its new partitions when no other member holds them.
 *
 *             holds a partition outside its target             has revoked it
 *      STABLE ------------------------------> UNREVOKED ------------------------------+
 *        ^                                                                            |
 *        |        holds its complete target                   part of its target      v
 *        +------------------------------------------ UNRELEASED <---- is held by others
 *
 * Changes are stored before a member learns of them. A step marks the changes (../marks.h), and the
 * caller answers when their records are committed. A failed write is repeated, not undone. This is
 * safe because no member has seen the change, and the member retries.
 *
 * Invariants (consumer_check):
 *   (1) At most one member holds a partition (assigned, or being revoked).
 *   (2) A member's assigned and revoking sets are disjoint.
 *   (3) target_epoch <= epoch; no member is at a later epoch.
 *   (4) Two members never have the same instance ID.
 *   (5) A group that is not alive has no members.
 */
#ifndef BROKER_GROUPS_CONSUMER_CONSUMER_H
#define BROKER_GROUPS_CONSUMER_CONSUMER_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/groups/classic/group.h"
#include "broker/groups/consumer/assignor.h"
#include "broker/groups/consumer/part_set.h"
#include "broker/groups/consumer/topic_table.h"
#include "broker/groups/marks.h"
#include "common/base/arena.h"
#include "common/base/bytes.h"
#include "common/base/hash_table.h"
#include "proto/meta/meta.h"
#include "proto/records/group_records.h"

#define CONSUMER_JOIN_EPOCH 0
#define CONSUMER_LEAVE_EPOCH (-1)
#define CONSUMER_STATIC_LEAVE_EPOCH (-2)
#define CONSUMER_MESSAGE_SIZE 320
#define CONSUMER_PATTERN_MAX 32767 /* Bytes; it is part of a record key. */
#define CONSUMER_COMMIT_VERSION 9  /* First OffsetCommit version with member epochs. */

enum consumer_state {
    CONSUMER_EMPTY,
    CONSUMER_ASSIGNING,
    CONSUMER_RECONCILING,
    CONSUMER_STABLE,
    CONSUMER_DEAD
};

/* Returns Kafka's name of the state. */
const char *consumer_state_text(enum consumer_state state);

/* Kafka's values, as stored in the log. */
enum consumer_member_state {
    CONSUMER_MEMBER_STABLE = 0,
    CONSUMER_MEMBER_UNREVOKED = 1,
    CONSUMER_MEMBER_UNRELEASED = 2,
};

enum consumer_policy {
    CONSUMER_POLICY_DISABLED = 0,
    CONSUMER_POLICY_UPGRADE = 1,
    CONSUMER_POLICY_DOWNGRADE = 2,
    CONSUMER_POLICY_BIDIRECTIONAL = 3,
};

/* The effective broker and group configuration for one step. */
struct consumer_settings {
    uint32_t session_ms;
    uint32_t heartbeat_ms;
    uint32_t size_max;
    uint32_t classic_size_max;
    size_t record_bytes_max; /* A larger group cannot be downgraded. 0: no limit. */
    enum consumer_policy policy;
    bool reads_from_followers; /* replica.selector.class is the rack-aware one. */
    uint32_t assignor_count;
    enum assignor_kind assignors[ASSIGNOR_COUNT]; /* The first one is the default. */
};

struct consumer_member {
    struct slice id;
    struct slice instance_id; /* Absent: a dynamic member. */
    struct slice rack_id;
    struct slice client_id;
    struct slice client_host;
    struct slice assignor; /* Absent: no preference. */
    uint32_t topic_count;
    struct slice *topics; /* Subscribed names, sorted and unique. */
    struct slice pattern; /* Absent or empty: none. */
    uint32_t rebalance_timeout_ms;

    bool is_classic; /* Uses the classic protocol. */
    uint32_t session_timeout_ms;
    uint32_t protocol_count;
    struct group_protocol *protocols;

    int32_t epoch;
    int32_t previous_epoch;
    enum consumer_member_state state;
    struct part_set assigned;
    struct part_set revoking;
    struct part_set target;

    uint64_t session_ms; /* Deadlines; 0: none. */
    uint64_t rebalance_ms;
    int32_t rebalance_epoch; /* Fenced if still at this epoch at rebalance_ms. */
    uint64_t join_ms;        /* Of the classic protocol. */
    uint64_t sync_ms;
    bool is_unreported; /* It may not have received its assignment. */
    UT_hash_handle hh;
};

/* A regular expression and the topics that match it. */
struct consumer_pattern {
    struct slice text;
    uint32_t topic_count;
    struct slice *topics; /* In order. */
    uint64_t version;     /* Of the topic table at the last match. */
    int64_t wall_ms;
    uint32_t users; /* Members. */
    UT_hash_handle hh;
};

/* The current owner of a partition. */
struct consumer_holder {
    struct part part;
    struct consumer_member *member;
    int32_t epoch; /* The member's epoch at assignment, or at loading. */
    UT_hash_handle hh;
};

struct consumer_group {
    struct slice id;
    bool is_alive; /* False: the group is classic, and this struct can be freed. */
    int32_t epoch;
    int32_t target_epoch;
    int64_t target_wall_ms;          /* When the target was computed. 0: converted, or empty. */
    uint64_t metadata_hash;          /* Of the topics that are subscribed to. */
    uint64_t topics_version;         /* Of the topic table for that hash. 0: just loaded. */
    struct consumer_member *members; /* uthash, by ID, in join order. */
    uint32_t member_count;
    uint32_t classic_count;
    struct consumer_pattern *patterns; /* uthash, by text. */
    struct consumer_holder *holders;   /* uthash, by partition. */
    struct marks marks;

    /* These are not stored: racks raise the epoch only if the target would become better. */
    bool has_new_racks;    /* Since the target was computed. */
    uint64_t racks_hash;   /* Of where its partitions were near at the last check, */
    uint64_t racks_index;  /* and the index of the image then. */
    uint64_t racks_due_ms; /* The earliest time for the next check. */

    uint64_t deadline_ms;     /* Earliest time for CONSUMER_TICK, or GROUP_NEVER. */
    char why[GROUP_WHY_SIZE]; /* Reason for the last epoch increase. */
    int64_t why_wall_ms;
    int64_t epoch_wall_ms;       /* Time of the last epoch increase. */
    uint64_t rebalance_began_ms; /* 0: no rebalance in progress. */
    uint64_t rebalance_took_ms;
    bool has_topics_record; /* The log has Kafka 4.0's topics record. */
};

enum consumer_event_kind {
    CONSUMER_HEARTBEAT,
    CONSUMER_JOIN, /* This and the next three come from classic members. */
    CONSUMER_SYNC,
    CONSUMER_CLASSIC_HEARTBEAT,
    CONSUMER_LEAVE,
    CONSUMER_TICK,   /* deadline_ms has passed. */
    CONSUMER_LOADED, /* Loading is complete: the session timers start. */
};

struct consumer_event {
    enum consumer_event_kind kind;
    uint64_t now_ms;
    int64_t wall_ms;
    const struct consumer_settings *settings;
    const struct topic_table *topics;
    const struct meta_image *image; /* For the racks of partitions; NULL: there are none. */
    /* With ACLs, an expression is matched only in a heartbeat of one of its subscribers, and only
     * against the topics that this client may describe. */
    bool has_acls;
    struct slice due_pattern; /* From consumer_due_pattern(). */
    const bool *is_visible;   /* With due_pattern: per topic of the table. */
    struct group *classic;    /* Source of an upgrade, target of a downgrade. */
    union {
        struct {
            struct slice member_id; /* Empty: a new one; then the uuid is its id. */
            int32_t member_epoch;
            struct slice instance_id;
            struct slice rack_id;
            struct slice client_id;
            struct slice client_host;
            int32_t rebalance_timeout_ms; /* -1: as before. */
            bool has_topics;
            uint32_t topic_count;
            const struct slice *topics;
            struct slice pattern; /* Absent: as before. Empty: none. */
            struct slice assignor;
            bool has_owned;
            struct part_set owned; /* The caller's. */
            bool needs_member_id;  /* Version 1 and later. */
            struct uuid new_uuid;
        } heartbeat;
        struct {
            struct slice member_id;
            struct slice instance_id;
            struct slice client_id;
            struct slice client_host;
            uint32_t session_timeout_ms;
            uint32_t rebalance_timeout_ms;
            struct slice protocol_type;
            uint32_t protocol_count;
            const struct group_protocol *protocols;
            bool needs_known_id;
            struct uuid new_uuid;
        } join;
        struct {
            struct slice member_id;
            struct slice instance_id;
            int32_t generation;
            struct slice protocol_type;
            struct slice protocol;
        } sync; /* Also of the heartbeat, without the protocols. */
        struct {
            uint32_t count;
            const struct group_leaver *leavers;
            int16_t *errors; /* Filled in, one per leaver. */
        } leave;
    };
};

/* A response. It points into the group and is valid until the next step. */
struct consumer_response {
    int16_t error;
    char message[CONSUMER_MESSAGE_SIZE];  /* With an error; "" is none. */
    const struct consumer_member *member; /* NULL with errors, and for one that has left. */
    char member_id[64]; /* With MEMBER_ID_REQUIRED: the new ID. With is_settled: the joiner's ID. */
    bool has_assignment;
    bool is_own_revocation; /* It revokes partitions for the request's new subscription. */
};

struct consumer_effects {
    struct consumer_response response;
    bool has_rebalanced; /* The group epoch has increased; see `why`. */
    bool has_downgraded; /* Its members are in event->classic now, which must rebalance, ... */
    bool is_settled;     /* ... unless every member has its target. */
};

struct consumer_group *consumer_new(struct slice id);
void consumer_free(struct consumer_group *c);

/* Validates a heartbeat; the group need not exist. If false, fx has the error response. */
bool consumer_is_valid(struct slice group_id, const struct consumer_event *e,
                       struct consumer_effects *fx);

/* Returns the expression of the heartbeat's sender if it must be matched; otherwise it is empty. */
struct slice consumer_due_pattern(const struct consumer_group *c, const struct consumer_event *e);

void consumer_step(struct consumer_group *c, const struct consumer_event *e,
                   struct consumer_effects *fx);

/* Checks whether event->classic can be upgraded. Returns a Kafka error; fx has its message. */
int16_t consumer_may_upgrade(const struct consumer_event *e, struct consumer_effects *fx);

/* Upgrades event->classic and leaves it empty. Its waiting requests must have been answered. */
void consumer_upgrade(struct consumer_group *c, const struct consumer_event *e);

/* Empties the group and marks its records for deletion. */
void consumer_delete_records(struct consumer_group *c);

/* Converts an empty group to the classic protocol. The generation continues from the group epoch,
 * so no number is used twice. */
void consumer_to_classic(struct consumer_group *c, struct group *classic);

enum consumer_state consumer_state_of(const struct consumer_group *c);

struct consumer_member *consumer_member_find(const struct consumer_group *c, struct slice id);
struct consumer_member *consumer_static_find(const struct consumer_group *c,
                                             struct slice instance_id);

/* These check whether a member may commit or fetch offsets. They return a Kafka error or 0. */
struct consumer_commit {
    struct slice member_id;
    int32_t epoch;
    int16_t version; /* Of OffsetCommit. */
    bool is_transactional;
    bool has_instance_id;
};
int16_t consumer_check_commit(const struct consumer_group *c, const struct consumer_commit *q);

/* Checks one partition, after consumer_check_commit() has succeeded (KIP-1251). */
int16_t consumer_check_commit_of(const struct consumer_group *c, const struct consumer_commit *q,
                                 struct part p);
int16_t consumer_check_fetch(const struct consumer_group *c, struct slice member_id, int32_t epoch);

bool consumer_subscribes(const struct consumer_group *c, struct slice topic);

/* Which assignor the group uses. */
enum assignor_kind consumer_assignor(const struct consumer_group *c,
                                     const struct consumer_settings *settings);

/* ---- The log. ---- */

/* Applies a record, in log order. After the last one, call consumer_end_replay(), and pass
 * CONSUMER_LOADED if the group is alive. */
void consumer_replay(struct consumer_group *c, const struct group_record *r);
void consumer_end_replay(struct consumer_group *c);

void consumer_check(const struct consumer_group *c);

/* A slower check of every partition. holds_once is false if a canary breaks invariant (1). */
void consumer_check_all(const struct consumer_group *c, bool holds_once);

#endif
