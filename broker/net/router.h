/* router.h -- splits a request into one group of ops per owning shard, and joins the results.
 *
 * Handlers call route_*() on the connection's shard, where the request owns its groups. Each shard
 * calls router_*() to run groups on its partitions and return them.
 */
#ifndef BROKER_NET_ROUTER_H
#define BROKER_NET_ROUTER_H

#include "broker/state/state.h"

/* An owner copies the first ranges of a fetch for another shard up to this sum, and lends the rest.
 * It is small, because no limit of memory counts them before the response. */
#define ROUTE_COPIED_BYTES (8u * 1024)

/* A request's ops before they are split: an array in the scratch arena, slot = index. */
struct route {
    struct request *request;
    enum op_kind kind;
    struct op *ops;
    uint32_t count;
    uint32_t capacity;
};

/* False: more partitions than one request may name. */
MUST_USE bool route_begin(struct shard *s, struct request *r, enum op_kind kind, uint32_t capacity,
                          struct route *out);

/* Adds an op. If the caller sets its error, the op is not executed. */
struct op *route_add(struct route *route, struct uuid topic_id, int32_t partition);

/* Parameters for all groups of the request. */
struct route_limits {
    uint64_t wait_ms; /* From now. */
    int16_t acks;
    int32_t replica_id;
    int64_t replica_epoch;
    uint64_t replica_alive_ms;
    bool is_repeated;
    bool is_mirror;
    int32_t session_id;
    uint64_t fetch_number;
    const char *rack; /* As in struct op_group. */
    uint32_t listener;
    uint64_t min_bytes;
    uint64_t max_bytes;
};

/* Splits and starts. r->join is called when all is done: maybe before this returns. */
void route_start(struct shard *s, struct route *route, const struct route_limits *limits);

/* Returns the op in that slot, or NULL. For join functions. */
struct op *route_op(const struct request *r, uint32_t slot);

/* Releases the file ranges of a fetch that will not be answered. */
void route_drop_ranges(struct shard *s, const struct request *r);

/* The request is finished or dropped: frees its groups. */
void route_free(struct request *r);

/* Ends the wait of a fetch. r->join is called later, never within this call. */
void route_cancel(struct shard *s, struct request *r);

/* ---- The owner's side. ---- */

/* Runs a group from any shard on this shard's partitions. */
void router_start_group(struct shard *s, struct op_group *group);

/* Starts the group of a VALIDATOR_JOB_KIND. */
void router_on_validated(struct shard *s, struct job *job);

/* Runs last in a turn: expires groups, completes woken fetches, and returns finished groups.
 * Returns true if it did anything. */
bool router_turn(struct shard *s);

void router_on_post_back(struct shard *s, struct op_group *group);

void router_on_cancel(struct shard *s, struct post *cancel);

/* Returns the request of a returned POST_CANCEL. It may be freed when none is outstanding. NULL:
 * the post was that of a kept fetch. */
struct request *router_on_cancel_back(struct shard *s, struct post *cancel);

#endif
