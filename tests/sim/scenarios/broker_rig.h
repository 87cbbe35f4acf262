/* broker_rig.h -- one broker of several shards in a simulated world, without controllers: the test
 * simulates the link, and its clients send given requests and record the responses.
 *
 * The broker leads every partition of one topic, each with one replica. No client library is
 * involved, so tests see the raw bytes. */
#ifndef TESTS_SIM_SCENARIOS_BROKER_RIG_H
#define TESTS_SIM_SCENARIOS_BROKER_RIG_H

#include <sys/queue.h>

#include "broker/shard.h"
#include "common/base/arena.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/kafka/kafka_frame.h"
#include "tests/sim/world/sim_world.h"

#define RIG_SHARDS_MAX 4
#define RIG_PARTITIONS 8
#define RIG_PARTITIONS_MAX 16 /* With rig_add_partitions(). */
#define RIG_FRAMES_MAX 8192
#define RIG_FETCH_VERSION 12
#define RIG_PRODUCE_VERSION 9

extern const int32_t rig_partitions[RIG_PARTITIONS_MAX]; /* 0, 1, 2, ... */

struct fetch_response;

struct rig_client {
    struct env *env;
    uint64_t conn;
    bool is_connected;
    bool is_closed;
    uint32_t sent;        /* Requests; their correlation ids count from 0. */
    uint32_t frame_count; /* Responses, in order. */
    struct buf *frames[RIG_FRAMES_MAX];
};

struct any_post;
TAILQ_HEAD(any_post_list, any_post);

struct rig {
    struct sim *sim;
    struct sim_node *broker;
    struct sim_node *client_node;
    struct log_dirs *dirs;
    struct throttle_pool throttles[THROTTLE_KINDS + META_MIRRORS_MAX];
    struct broker_options options;
    struct security_options *security; /* May be NULL. */
    void (*prepare)(struct rig *r);    /* Called before the broker starts; may be NULL. */
    struct env *link_env;
    bool link_has_begun;
    uint64_t session_due_ms;
    bool awaits_metadata; /* The link has not sent any metadata yet. */
    struct buf *decision; /* Sent in the link's next turn; may be NULL. */
    struct buf *snapshot; /* The same. */
    uint64_t decided_index;
    bool moves_away_and_back; /* Applies to partition `moved` in the link's next turn. */
    int32_t moved;
    bool stays_here;          /* Only the partition's state changes. */
    bool comes_back_unled;    /* Then it has no leader, and this broker is its last known ELR. */
    uint32_t log_end_reports; /* Reports of leaderless logs that the link received. */
    int64_t producer_id;      /* For rig_produce(); -1: no producer ID. */
    int32_t sequence;
    int8_t codec;               /* For rig_produce(): an enum batch_codec. */
    struct any_post_list posts; /* The link's requests in flight. */
    bool is_stopping;
    uint32_t stops_out, ends_out;
    bool has_ended;
    struct shard *shards[RIG_SHARDS_MAX]; /* Index 0 is actor 1. */
    uint64_t fetch_posts[RIG_SHARDS_MAX]; /* The messages that each has got because of fetches. */
    struct uuid topic_id;
    struct rig_client client;
    struct arena arena;
    struct writer out;
    int64_t next_producer_id; /* The first that the link has not allocated. */
};

/* Runs the world until the broker is ready and the client is connected. */
void rig_open(struct rig *r, uint32_t shard_count, uint64_t seed);

/* Like rig_open(), with a second log directory, /log2. */
void rig_open_with_two_dirs(struct rig *r, uint32_t shard_count, uint64_t seed);

/* Like rig_open(), with one shard and these settings. The listener is named PLAINTEXT. */
void rig_open_with_security(struct rig *r, struct security_options *security, uint64_t seed);

/* Like rig_open(). `prepare` may change the options. */
void rig_open_prepared(struct rig *r, uint32_t shard_count, void (*prepare)(struct rig *r));

/* Like rig_open(), but the broker has no metadata until rig_send_metadata(). */
void rig_open_without_metadata(struct rig *r, uint32_t shard_count, uint64_t seed);
void rig_send_metadata(struct rig *r);

/* Shuts the broker down and frees everything. Fails the test if the broker does not stop. */
void rig_close(struct rig *r);

void rig_run_ms(struct rig *r, uint64_t ms);

/* Which shard owns a partition, and the first partition of a shard. */
uint32_t rig_owner(const struct rig *r, int32_t partition);
int32_t rig_partition_of(const struct rig *r, uint32_t shard);

/* Reassigns the partition to another broker and back, within one turn. */
void rig_move_away_and_back(struct rig *r, int32_t partition);

/* Applies a decision that creates the topic `name`, at this index and term. */
void rig_decide(struct rig *r, uint64_t index, uint64_t term, const char *name);
void rig_decide_batch(struct rig *r, uint64_t index, uint64_t term, const struct meta_batch *batch);

/* Decides these records as the next batch, and runs until the broker has applied it. */
void rig_apply(struct rig *r, struct meta_record *records, uint32_t count);
/* The same, but the broker gets a snapshot instead of the batch. */
void rig_apply_by_snapshot(struct rig *r, struct meta_record *records, uint32_t count);
/* A NULL value deletes the key. */
struct meta_record rig_config_record(int8_t type, const char *name, const char *key,
                                     const char *value);
void rig_configure(struct rig *r, int8_t type, const char *name, const char *key,
                   const char *value);

/* Extends the topic to `count` partitions. This must be the first decision. */
void rig_add_partitions(struct rig *r, uint32_t count);

/* Opens a connection for all later requests. Returns the previous one. */
uint64_t rig_dial(struct rig *r);

/* Sends the request unchanged. Returns its correlation id. */
uint32_t rig_send(struct rig *r, int16_t api, int16_t version, const void *message);

/* Waits for the response and decodes it, or fails the test. Valid until the next call. */
const void *rig_answer(struct rig *r, uint32_t correlation, int16_t api, int16_t version);

/* Sends one batch with a value of `size` bytes to each partition. acks=0 has no response. */
uint32_t rig_produce(struct rig *r, int16_t acks, const int32_t *partitions, uint32_t count,
                     uint32_t size);

/* The same with acks=1, on a new connection: a request on the same one ends a parked fetch. */
void rig_produce_elsewhere(struct rig *r, const int32_t *partitions, uint32_t count, uint32_t size);

struct rig_fetch {
    uint32_t wait_ms;
    uint32_t min_bytes;
    uint32_t max_bytes;
    uint32_t partition_max_bytes;
    const int32_t *partitions;
    uint32_t count;
    int64_t offset;         /* In each partition. */
    const int64_t *offsets; /* Instead, by the partition's number; may be NULL. */
    bool is_debugger;       /* Fetches as kafka-replica-verification does. */
    bool reads_committed;
    bool has_session; /* The session's id and epoch; 0 and 0 create one. */
    int32_t session_id;
    int32_t session_epoch;
};
uint32_t rig_fetch(struct rig *r, const struct rig_fetch *fetch);
const struct fetch_response *rig_fetch_answer(struct rig *r, uint32_t correlation);

/* A fetch of RIG_PARTITIONS partitions from offset 0, which any record ends. */
struct rig_fetch rig_fetch_of_all(uint32_t wait_ms, uint32_t max_bytes);

/* Totals of a Fetch response. */
uint64_t rig_fetched_bytes(const void *answer);
/* Returns a bit for each partition that has records in the response. */
uint32_t rig_fetched_set(const struct fetch_response *a);

/* Counts the kept fetches of one shard that wait for a client's next fetch. */
uint64_t rig_detached_count(const struct rig *r, uint32_t shard);
/* Counts its other groups, calls and loans that have not returned. */
uint64_t rig_in_flight(const struct rig *r, uint32_t shard);
/* Expects that no shard has any a moment later. */
void rig_expect_all_returned(struct rig *r);

#endif
