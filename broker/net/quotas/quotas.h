/* quotas.h -- a step of the gate (broker/net/gate.h): charges requests to the quotas of their
 * clients, and pauses the connections of clients that exceed them (KIP-219).
 *
 * Each shard calls these functions for its own connections. All shards share the buckets.
 *
 * 1. A connection has CONN_PAUSE_QUOTA exactly while its timer is set.
 * 2. While the metadata have no quota of a user or client ID, requests cause no clock read, no
 *    allocation and no timer.
 */
#ifndef BROKER_NET_QUOTAS_QUOTAS_H
#define BROKER_NET_QUOTAS_QUOTAS_H

#include "broker/net/request.h"

/* The kinds are the keys of enum meta_quota_key that users and client IDs have. */
#define QUOTA_KIND_COUNT META_QUOTA_CONNECTION_CREATION_RATE

/* Of one shard, since it started. */
struct quota_counters {
    uint64_t throttled_requests[QUOTA_KIND_COUNT];
    uint64_t throttled_ms[QUOTA_KIND_COUNT];
    uint64_t connections_closed; /* Their first request would have waited too long. */
};

/* Delays the first requests of a connection. True: it has taken the frame, and may have closed
 * `c`. */
bool quotas_on_frame(struct shard *s, struct conn *c, struct buf *frame);

void quotas_before_handler(struct shard *s, struct request *r, struct slice client_id);
void quotas_after_handler(struct shard *s, uint64_t conn);

/* Sets throttle_time_ms in r->pieces. */
void quotas_on_response(struct shard *s, struct request *r);

/* In place of quotas_on_response(), if the request has no connection. */
void quotas_on_abandoned(struct shard *s, struct request *r);

/* Returns `max_bytes`, or less if a response of that size would cause a long pause. */
uint64_t quotas_fetch_max_bytes(struct shard *s, const struct request *r, uint64_t max_bytes);

const struct quota_counters *quotas_counters(const struct shard *s);

/* Handles a POST_QUOTAS, and its return. */
void quotas_on_post(struct shard *s, struct post *post);

void quotas_open(struct shard *s);

/* Returns the time of the next turn. */
uint64_t quotas_turn(struct shard *s, bool image_changed);
void quotas_on_closed(struct shard *s, struct conn *c);
void quotas_close(struct shard *s);

#endif
