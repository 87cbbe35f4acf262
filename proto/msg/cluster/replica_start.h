/* replica_start.h -- Jackdaw's API 20001: a follower asks its leader where to start a log whose
 * earlier records are in the bucket.
 *
 * It is served only after ReplicaHello, and not listed in ApiVersions. The leader moves the
 * requested offset into the range from its local start to the tier end, and may return a higher one
 * of that range. `producers` is the snapshot at that offset, as in a .snapshot file. */
#ifndef PROTO_MSG_CLUSTER_REPLICA_START_H
#define PROTO_MSG_CLUSTER_REPLICA_START_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define REPLICA_START_REQUEST(T, F, A, P, S, N) \
    F(T, UUID, topic_id,     0, ANY, 0)         \
    F(T, I32,  partition,    0, ANY, 0)         \
    F(T, I32,  leader_epoch, 0, ANY, 0)         \
    F(T, I64,  offset,       0, ANY, 0)

#define REPLICA_START_RESPONSE(T, F, A, P, S, N) \
    F(T, I16,   error_code, 0, ANY, 0)           \
    F(T, I64,   offset,     0, ANY, -1)          \
    F(T, I64,   tier_end,   0, ANY, -1)          \
    F(T, BYTES, producers,  0, ANY, 0)
/* clang-format on */

DECLARE(REPLICA_START_REQUEST, replica_start_request);
DECLARE(REPLICA_START_RESPONSE, replica_start_response);

#endif
