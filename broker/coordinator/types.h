/* types.h -- the data of a shard's coordinators for one internal topic.
 *
 * The shard owns all of it except struct coordinator_request, and accesses it on its thread. A
 * service (groups, transactions) makes each struct the first member of a struct of its own.
 */
#ifndef BROKER_COORDINATOR_TYPES_H
#define BROKER_COORDINATOR_TYPES_H

#include <sys/queue.h>

#include "broker/base/options.h"
#include "broker/partition/state/types.h"
#include "common/base/arena.h"
#include "common/base/hash_table.h"
#include "common/env.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/records/txn_marker.h"

#define COORDINATOR_JOB_LOAD 0x47500000u

struct request;

/* The coordinators whose state a response reports (confirmation.h). */
struct coordinator_read {
    const struct coordinator **from; /* Valid in `generation`. The home shard frees the array. */
    uint32_t count;
    uint64_t generation;
    uint64_t done_ms;
};

/* A cross-shard request for the keys of one shard. The connection's (home) shard owns it. */
struct coordinator_request {
    struct post post;
    struct request *request; /* Only the home shard uses it. */
    const struct kafka_api *api;
    struct kafka_version version;
    struct slice body;        /* In the request's frame, which the home shard holds. */
    struct uuid topic_id;     /* Of the internal topic, as the home shard knows it. */
    uint32_t partition_count; /* 0: there is no such topic. */
    uint32_t owner;           /* The receiving shard. */
    struct buf *response;     /* The body. NULL: none; the connection is closed. */
    struct coordinator_read read;
    TAILQ_ENTRY(coordinator_request)
    link; /* The service may use it until the request is finished. */
};

TAILQ_HEAD(coordinator_request_list, coordinator_request);

/* Records that are appended in one batch, so the log has all or none of them. */
struct coordinator_write {
    /* It takes several batches if one is too small. The log may then have only its first records,
     * after a failure or a leader change. */
    bool may_split;
    uint32_t record_count;
    struct writer bytes; /* Keys and values, back to back. */
    struct {
        uint32_t key_size;
        int32_t value_size; /* -1: a tombstone. */
    } * records;
    struct {
        int64_t producer_id; /* -1: the write is not part of a transaction. */
        int16_t producer_epoch;
        uint64_t guard; /* See partition/write/verification.h. */
    } txn;
    uint64_t deadline_ms;
    int16_t error;      /* Why the append was refused. */
    bool is_late;       /* WRITE_LATE was reported. */
    int64_t end_offset; /* Of its last batch. -1: not appended. */
    TAILQ_ENTRY(coordinator_write) link;
};

TAILQ_HEAD(coordinator_write_list, coordinator_write);

/* All but WRITE_LATE are final: the service frees the write. */
enum write_result {
    WRITE_COMMITTED, /* Reported in log order. */
    WRITE_FAILED,    /* It is not in the log, or only in part (may_split), and never will be. */
    WRITE_LATE,      /* It has timed out but is still pending. Reported at most once. */
    WRITE_DROPPED,   /* Leadership is lost; it may be in the log. No further write is allowed. */
    WRITE_CLOSED,    /* The shard closes. Requests may be freed already and must not be accessed. */
};

/* A transaction marker that was appended during this leadership and is not applied yet. */
struct coordinator_marker {
    struct txn_marker marker;
    int64_t end_offset;
    struct coordinator_marker *prev, *next;
};

enum coordinator_state { COORDINATOR_LOADING, COORDINATOR_ACTIVE };

/* One partition of the internal topic that this broker leads. */
struct coordinator {
    struct coordinators *host;
    struct partition *partition;
    struct partition_key key;
    enum coordinator_state state;
    int32_t leader_epoch;
    struct coordinator_write_list queued;
    struct coordinator_write_list appended;
    struct coordinator_marker *markers; /* utlist, in log order. */
    /* LOADING */
    int64_t load_at;
    int64_t load_end; /* The log end offset when leadership began. */
    uint64_t load_began_ms;
    struct load_job *load_job; /* A read that had to wait for the disk. */
    uint64_t loaded_records;
    bool is_busy;
    TAILQ_ENTRY(coordinator) busy_link; /* In host->busy. */
    UT_hash_handle hh;                  /* In host->table, by key. */
};

TAILQ_HEAD(coordinator_list, coordinator);

/* What a service provides. */
struct coordinator_ops {
    const char *topic;
    /* Allocates the service's struct. The caller fills in the struct coordinator. */
    struct coordinator *(*create)(struct coordinators *cs);
    /* Applies a record during loading; host->arena is empty. Returns -ERR_X if it is unreadable. */
    int (*on_record)(struct coordinator *c, const struct record_batch_header *h,
                     const struct record *record);
    /* Applies a loaded or committed marker, in log order with records and writes. May be NULL. */
    void (*on_marker)(struct coordinator *c, const struct txn_marker *marker);
    /* The coordinator has become ACTIVE and accepts writes. */
    void (*on_loaded)(struct coordinator *c);
    /* `error` is the partition's error, REQUEST_TIMED_OUT (late) or NOT_COORDINATOR (dropped). */
    void (*on_write)(struct coordinator *c, struct coordinator_write *w, enum write_result result,
                     int16_t error);
    /* Frees the struct, in either state, after its writes have ended. It answers waiting requests
     * with NOT_COORDINATOR, unless is_closing (see WRITE_CLOSED). */
    void (*destroy)(struct coordinator *c, bool is_closing);
    /* Starts a request: one of another shard, or again one whose response was not confirmed. */
    void (*start)(struct coordinators *cs, struct coordinator_request *req);
};

/* All coordinators of a shard for one internal topic. */
struct coordinators {
    const struct coordinator_ops *ops;
    struct env *env;
    const struct broker_options *options;
    struct coordinator *table;    /* uthash, by key. */
    struct coordinator_list busy; /* Loading, or with pending writes or markers. */
    uint64_t generation;          /* Rises when a coordinator ends. */
    struct coordinator_request_list unconfirmed;
    struct coordinator_request_list finished;
    struct arena arena; /* Reset before each request is decoded, and each record is loaded. */
    struct writer out;
    bool is_loading;       /* Loading can continue immediately. */
    uint64_t memory_bytes; /* At the last count, plus an estimate for the keys added since. */
    uint64_t full_log_due_ms;
    uint64_t failure_log_due_ms;
};

#endif
