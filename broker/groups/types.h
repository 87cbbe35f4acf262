/* types.h -- the data of a shard's group coordinators.
 *
 * The shard owns all of it except struct group_request, and accesses it on its thread. Each layer
 * of this directory uses only the earlier ones: types < entries < writes < replay, steps < kinds,
 * requests < coordinator.
 *
 *   request   connection's shard -> owner: groups_start() -> step -> [write] -> response
 *   write     queued -> appended (one batch per turn) -> committed (the high watermark) -> done
 */
#ifndef BROKER_GROUPS_TYPES_H
#define BROKER_GROUPS_TYPES_H

#include "broker/coordinator/types.h"
#include "broker/groups/classic/group.h"
#include "broker/groups/consumer/consumer.h"
#include "broker/groups/offsets.h"
#include "common/base/timers.h"

struct acl_client;
struct calls;
struct group_kind;
struct share_group;
struct share_task;
struct streams_group;

enum group_type {
    GROUP_TYPE_CLASSIC,
    GROUP_TYPE_CONSUMER,
    GROUP_TYPE_SHARE,
    GROUP_TYPE_STREAMS,
    GROUP_TYPE_COUNT
};

/* A cross-shard request for the groups of one shard. The connection's (home) shard owns it. */
struct group_request {
    struct coordinator_request base;
    struct slice client_id;
    char client_host[ENV_ADDRESS_MAX];
    const struct acl_client *client; /* NULL: there is no authorizer. */
    /* Used by the owner. */
    uint64_t number;  /* Its number in the core. 0: not waiting. */
    uint32_t pending; /* Writes that must be done before it is answered. */
    int16_t *errors;  /* Per partition or group of the request, in its order; NULL: none kept. */
    uint32_t error_count;
    struct buf *creation; /* A CreateTopics body for the home shard to send first; or NULL. */
    struct buf *failure;  /* Why that has failed. The owner notes it, and keeps the response. */
    bool is_delayed;      /* Its response is sent after a delay; see responses_send_delayed(). */
    uint64_t due_ms;      /* The end of that delay. */
    TAILQ_ENTRY(group_request) link; /* Held by a write, or in groups->delayed. */
};

/* Maps a number to a waiting request. It is separate because the home shard may close first. */
struct waiting_request {
    uint64_t number;
    struct group_request *req;
    UT_hash_handle hh; /* In groups->waiting. */
};

TAILQ_HEAD(group_request_list, group_request);

/* A group with its offsets. */
struct group_entry {
    struct group_coordinator *coordinator;
    struct group *group;             /* Classic protocol; empty while another kind is alive. */
    struct consumer_group *consumer; /* Consumer protocol, possibly not alive; or NULL. */
    struct share_group *share;       /* The same for a share group, */
    struct streams_group *streams;   /* and for a streams group. */
    struct share_task *share_task;   /* Its pending change of share-partitions; or NULL. */
    struct offsets offsets;
    uint32_t write_count;                /* Pending writes. */
    struct group_write *last_change;     /* The last pending write with `stores`; or NULL. */
    bool is_stored;                      /* The log has a record of the group itself, ... */
    bool is_stored_classic;              /* ... of the classic protocol. Only during loading. */
    int64_t loaded_at[GROUP_TYPE_COUNT]; /* The log offset of that record, for each kind. */
    int64_t last_commit_at;              /* The same for its last offset commit. */
    bool is_deleting;                    /* Its deletion is pending. */
    int16_t write_error;                 /* Why the log lacks a change of the group; or 0. */
    uint64_t retry_ms;                   /* When that change is written again; or 0. */
    struct timer timer;                  /* In groups->timers. */
    UT_hash_handle hh;                   /* In its coordinator, by group id. */
};

/* What a write changes when it is committed. */
struct group_change {
    struct slice topic; /* Owned. */
    int32_t partition;
    bool is_commit; /* Otherwise a deletion. */
    struct offset_value value;
};

struct group_write {
    struct coordinator_write base;
    struct group_entry *entry;
    struct group_request *req;         /* The waiting request; NULL: none, or already answered. */
    uint64_t store;                    /* The store number of a classic group's record. 0: none. */
    uint64_t stores[GROUP_TYPE_COUNT]; /* The same for the records of the other kinds. */
    struct group_request_list held;    /* Prepared responses that wait for the commit. */
    bool is_group_deletion;            /* The entry is freed on commit. */
    uint32_t error_first;              /* The result goes to req->errors[first, first + count). */
    uint32_t error_count;
    uint32_t change_count;
    struct group_change *changes;
};

/* One partition of __consumer_offsets that this broker leads. */
struct group_coordinator {
    struct coordinator base;
    struct groups *host;
    struct group_entry *entries; /* uthash, by group id. */
    struct offset_txns txns;
    struct unverified_commit *unverified; /* utlist; see requests_commits.c. */
    int32_t state_epoch; /* The highest of its share groups, also of deleted ones. */
    uint64_t next_cleanup_ms;
    uint64_t next_lowering_ms; /* Of offsets above a cut (mirrored.h); or ENV_NEVER. */
};

static inline struct group_coordinator *group_coordinator_of(struct coordinator *base)
{
    return (struct group_coordinator *)(void *)base;
}

/* All coordinators of a shard. */
struct groups {
    struct coordinators base;
    struct env *env;
    const struct broker_options *options;
    const struct meta_image *image;
    struct calls *calls;
    const struct group_kind *const *kinds; /* kind.h, by enum group_type. */
    struct group_options group_options;
    uint64_t cleanup_ms;             /* The first cleanup or lowering, or earlier. */
    uint64_t cuts_hash;              /* Of the rewinds in the image (mirrored.h); 0: none. */
    struct waiting_request *waiting; /* uthash, by number; excludes `newest`. */
    struct group_request *newest;    /* Most are answered before the next one. Or NULL. */
    uint64_t last_number;
    struct group_request_list delayed; /* Prepared responses, by due_ms. */
    struct group_entry *cursor; /* The next group of a walk that takes several turns; or NULL. */
    struct timers timers;
    struct share_query *share_queries; /* utlist; see share/describe_offsets.c. */
    struct group_effects effects;
    struct consumer_settings settings; /* For the current step. */
    struct topic_table topics; /* For groups of the consumer protocol; made when it is needed. */
    struct arena responses;    /* Reset before each response that a core gives. */
};

#endif
