/* types.h -- the data of a shard's group coordinators.
 *
 * The shard owns all of it except struct group_request, and accesses it on its thread. Each layer
 * of this directory uses only the earlier ones: types < entries < writes < load, steps < requests <
 * coordinator.
 *
 *   request   connection's shard -> owner: groups_start() -> step -> [write] -> response
 *   write     queued -> appended (one batch per turn) -> committed (the high watermark) -> done
 */
#ifndef BROKER_GROUPS_TYPES_H
#define BROKER_GROUPS_TYPES_H

#include <sys/queue.h>
#include <uthash.h>

#include "broker/base/options.h"
#include "broker/groups/consumer/consumer.h"
#include "broker/groups/group.h"
#include "broker/groups/offsets.h"
#include "broker/groups/partitioner.h"
#include "broker/partition/types.h"
#include "common/arena.h"
#include "common/env.h"
#include "proto/kafka_apis.h"

#define GROUPS_JOB_LOAD 0x47500000u

struct coordinator;
struct request;

/* A cross-shard request for the groups of one shard. The connection's (home) shard owns it. */
struct group_request {
    struct post post;
    struct request *request; /* Only the home shard uses it. */
    const struct kafka_api *api;
    struct kafka_version version;
    struct slice body; /* In the request's frame, which the home shard holds. */
    struct slice client_id;
    char client_host[ENV_ADDRESS_MAX];
    struct uuid topic_id;     /* Of __consumer_offsets, as the home shard knows it. */
    uint32_t partition_count; /* 0: there is no such topic. */
    uint32_t owner;           /* The receiving shard. */
    bool is_home;
    /* Used by the owner. */
    uint64_t number;  /* Its number in the core. 0: not waiting. */
    uint32_t pending; /* Writes that must be done before it is answered. */
    int16_t *errors;  /* Per partition or group of the request, in its order; NULL: none kept. */
    uint32_t error_count;
    /* The response body. NULL: none; the connection is closed. */
    struct buf *response;
    TAILQ_ENTRY(group_request) link; /* In groups->finished, or held by a write. */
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
    struct coordinator *coordinator;
    struct group *group;             /* Classic protocol; empty while `consumer` is alive. */
    struct consumer_group *consumer; /* Consumer protocol, possibly not alive; or NULL. */
    struct offsets offsets;
    uint32_t write_count;            /* Pending writes. */
    struct group_write *last_change; /* The last pending write of `consumer`; or NULL. */
    bool is_stored;                  /* The log has a record of the group itself, ... */
    bool is_stored_classic;          /* ... of the classic protocol. Only during loading. */
    bool is_deleting;                /* Its deletion is pending. */
    uint32_t heap_index;             /* In groups->timers; 0: not there. */
    uint64_t timer_ms;               /* The heap key. */
    UT_hash_handle hh;               /* In its coordinator, by group id. */
};

/* What a write changes when it is committed. */
struct group_change {
    struct slice topic; /* Owned. */
    int32_t partition;
    bool is_commit; /* Otherwise a deletion. */
    struct offset_value value;
};

struct group_write {
    struct group_entry *entry;
    struct group_request *req; /* The waiting request; NULL: none, or already answered. */
    uint64_t store;        /* The store number of a classic group's record. 0: none. */
    uint64_t change;       /* Records of `consumer`: the number of its store. 0: none. */
    struct group_request_list held; /* Prepared responses that wait for the commit. */
    bool is_group_deletion;     /* The entry is freed on commit. */
    uint32_t error_first;       /* The result goes to req->errors[first, first + count). */
    uint32_t error_count;
    uint32_t change_count;
    struct group_change *changes;
    uint32_t record_count;
    struct writer bytes; /* Keys and values, back to back. */
    struct {
        uint32_t key_size;
        int32_t value_size; /* -1: a tombstone. */
    } * records;
    uint64_t deadline_ms;
    bool is_late;       /* Timed out; its requests are answered. */
    int64_t end_offset; /* -1: not appended. */
    TAILQ_ENTRY(group_write) link;
};

TAILQ_HEAD(group_write_list, group_write);

enum coordinator_state { COORDINATOR_LOADING, COORDINATOR_ACTIVE };

/* One partition of __consumer_offsets that this broker leads. */
struct coordinator {
    struct groups *host;
    struct partition *partition;
    struct partition_key key;
    enum coordinator_state state;
    int32_t leader_epoch;
    struct group_entry *entries; /* uthash, by group id. */
    struct group_write_list queued;
    struct group_write_list appended;
    uint64_t next_cleanup_ms;
    /* LOADING */
    int64_t load_at;
    int64_t load_end; /* The log end offset when leadership began. */
    uint64_t load_began_ms;
    struct load_job *load_job; /* A read that had to wait for the disk. */
    uint64_t loaded_records;
    bool is_busy;
    TAILQ_ENTRY(coordinator) busy_link; /* In groups->busy. */
    UT_hash_handle hh;                  /* In groups->coordinators, by key. */
};

TAILQ_HEAD(coordinator_list, coordinator);

/* All coordinators of a shard. */
struct groups {
    struct env *env;
    const struct broker_options *options;
    const struct meta_image *image;
    struct group_options group_options;
    struct coordinator *coordinators; /* uthash, by key. */
    struct coordinator_list busy;     /* Loading, or with pending writes. */
    uint64_t cleanup_ms;              /* The first coordinator's next_cleanup_ms, or earlier. */
    struct waiting_request *waiting;  /* uthash, by number; excludes `newest`. */
    struct group_request *newest;     /* Most are answered before the next one. Or NULL. */
    uint64_t last_number;
    struct group_request_list finished;
    struct group_entry **timers; /* A heap by deadline, from 1. */
    uint32_t timer_count;
    uint32_t timer_capacity;
    struct group_effects effects;
    struct consumer_settings settings; /* For the current step. */
    struct topic_table topics; /* For groups of the consumer protocol; made when it is needed. */
    bool topics_are_stale;
    uint32_t topics_partitions; /* In the image, when it was made. */
    struct arena arena;         /* Reset before each request. */
    struct arena responses;     /* Reset before each response that a core gives. */
    struct writer out;
    bool is_loading; /* Loading can continue immediately. */
};

#endif
