/* elect_leaders.h -- API 43, ElectLeaders: versions 0 to 2, flexible from 2.
 *
 * ELECTION_COPY and the tags are Jackdaw's. They name a copy that a broker has set aside, by its
 * last leader epoch, its end offset, and the hash in the ID of its entry, if it has one.
 * `leader_epoch` is the partition's current one.
 *
 * `accepts_loss`: the operator has seen what the unclean election of the log with `shown_epoch` and
 * `shown_end` loses. ELECTION_ACCEPT_LOSS elects nobody. It accepts the losses up to `loss_epoch`
 * (proto/meta/known_loss.h), if the topic has `topic_id`. */
#ifndef PROTO_MSG_CLUSTER_ELECT_LEADERS_H
#define PROTO_MSG_CLUSTER_ELECT_LEADERS_H

#include "proto/kafka/kafka_schema.h"

enum election_type {
    ELECTION_PREFERRED = 0,
    ELECTION_UNCLEAN = 1,
    ELECTION_COPY = 100,
    ELECTION_ACCEPT_LOSS = 101,
};

/* clang-format off */
#define ELECT_LEADERS_REQUEST_TOPIC(T, F, A, P, S, N)   \
    F(T, STR, topic,        0, ANY, 0, RESOURCE(TOPIC)) \
    P(T, I32, partitions,   0, ANY, ENTRIES)            \
    F(T, I32, copy_broker,  2, ANY, 0, TAG(10000))      \
    F(T, I32, copy_epoch,   2, ANY, 0, TAG(10001))      \
    F(T, I64, copy_end,     2, ANY, 0, TAG(10002))      \
    F(T, I32, leader_epoch, 2, ANY, 0, TAG(10003))      \
    F(T, I64, copy_entry,   2, ANY, 0, TAG(10063))      \
    F(T, BOOL, accepts_loss, 2, ANY, 0, TAG(10130))     \
    F(T, I32,  shown_epoch,  2, ANY, 0, TAG(10131))     \
    F(T, I64,  shown_end,    2, ANY, 0, TAG(10132))     \
    F(T, I32,  loss_epoch,   2, ANY, 0, TAG(10133))     \
    F(T, UUID, topic_id,     2, ANY, 0, TAG(10134))

#define ELECT_LEADERS_REQUEST(T, F, A, P, S, N)                                       \
    F(T, I8,                          election_type,    1, ANY, 0)                    \
    A(T, elect_leaders_request_topic, topic_partitions, 0, ANY, NULLABLE(0), ENTRIES) \
    F(T, I32,                         timeout_ms,       0, ANY, 60000)

#define ELECT_LEADERS_RESPONSE_PARTITION(T, F, A, P, S, N) \
    F(T, I32,  partition_id,  0, ANY, 0, ENTRY_KEY)        \
    F(T, I16,  error_code,    0, ANY, 0)                   \
    F(T, NSTR, error_message, 0, ANY, 0)

#define ELECT_LEADERS_RESPONSE_TOPIC(T, F, A, P, S, N)                                   \
    F(T, STR,                              topic,            0, ANY, 0, RESOURCE(TOPIC)) \
    A(T, elect_leaders_response_partition, partition_result, 0, ANY, ENTRIES)

#define ELECT_LEADERS_RESPONSE(T, F, A, P, S, N)                                  \
    F(T, I32,                          throttle_time_ms,         0, ANY, 0)       \
    F(T, I16,                          error_code,               1, ANY, 0)       \
    A(T, elect_leaders_response_topic, replica_election_results, 0, ANY, ENTRIES)
/* clang-format on */

DECLARE(ELECT_LEADERS_REQUEST_TOPIC, elect_leaders_request_topic);
DECLARE(ELECT_LEADERS_REQUEST, elect_leaders_request);
DECLARE(ELECT_LEADERS_RESPONSE_PARTITION, elect_leaders_response_partition);
DECLARE(ELECT_LEADERS_RESPONSE_TOPIC, elect_leaders_response_topic);
DECLARE(ELECT_LEADERS_RESPONSE, elect_leaders_response);

#endif
