/* describe_cluster.h -- API 60, DescribeCluster: versions 0 to 2, all flexible.
 *
 * Tags from 10000 on are Jackdaw's; other clients skip them. include_brokers_elsewhere adds the
 * brokers that do not have the request's listener. Their host is empty. `cordoned`: the broker's
 * dynamic cordoned.log.dirs is "*". DescribeLogDirs also shows its paths, and those of its file.
 * last_copy_count is the sum of the broker's struct last_copies (proto/meta/meta.h), or -1 if the
 * metadata.version records none. The other last_copy fields are of one of them, if possible of a
 * missing directory. `unreported`: that level records them, but the broker has never sent all. */
#ifndef PROTO_MSG_CLUSTER_DESCRIBE_CLUSTER_H
#define PROTO_MSG_CLUSTER_DESCRIBE_CLUSTER_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define DESCRIBE_CLUSTER_REQUEST(T, F, A, P, S, N)               \
    F(T, BOOL, include_cluster_authorized_operations, 0, ANY, 0) \
    F(T, I8,   endpoint_type,                         1, ANY, 1) \
    F(T, BOOL, include_fenced_brokers,                2, ANY, 0) \
    F(T, BOOL, include_brokers_elsewhere,             2, ANY, 0, TAG(10000))

#define DESCRIBE_CLUSTER_RESPONSE_BROKER(T, F, A, P, S, N) \
    F(T, I32,  broker_id, 0, ANY, 0)                       \
    F(T, STR,  host,      0, ANY, 0)                       \
    F(T, I32,  port,      0, ANY, 0)                       \
    F(T, NSTR, rack,      0, ANY, NIL)                     \
    F(T, BOOL, is_fenced, 2, ANY, 0)                       \
    F(T, I64,  epoch,     2, ANY, -1, TAG(10000))          \
    F(T, BOOL, stopping,  2, ANY, 0, TAG(10001))           \
    F(T, BOOL, drained,   2, ANY, 0, TAG(10002))           \
    F(T, BOOL, cordoned,  2, ANY, 0, TAG(10003))           \
    F(T, I32,  last_copy_count,     2, ANY, -1, TAG(10004)) \
    F(T, UUID, last_copy_topic_id,  2, ANY, 0, TAG(10005))  \
    F(T, I32,  last_copy_partition, 2, ANY, 0, TAG(10006))  \
    F(T, UUID, last_copy_dir_id,    2, ANY, 0, TAG(10007))  \
    F(T, BOOL, last_copy_missing,   2, ANY, 0, TAG(10008))  \
    F(T, BOOL, unreported,          2, ANY, 0, TAG(10009))

#define DESCRIBE_CLUSTER_RESPONSE(T, F, A, P, S, N)                          \
    F(T, I32,  throttle_time_ms,              0, ANY, 0)                     \
    F(T, I16,  error_code,                    0, ANY, 0)                     \
    F(T, NSTR, error_message,                 0, ANY, NIL)                   \
    F(T, I8,   endpoint_type,                 1, ANY, 1)                     \
    F(T, STR,  cluster_id,                    0, ANY, 0)                     \
    F(T, I32,  controller_id,                 0, ANY, -1)                    \
    A(T, describe_cluster_response_broker, brokers, 0, ANY)                  \
    F(T, I32,  cluster_authorized_operations, 0, ANY, INT32_MIN, OPERATIONS)
/* clang-format on */

DECLARE(DESCRIBE_CLUSTER_REQUEST, describe_cluster_request);
DECLARE(DESCRIBE_CLUSTER_RESPONSE_BROKER, describe_cluster_response_broker);
DECLARE(DESCRIBE_CLUSTER_RESPONSE, describe_cluster_response);

#endif
