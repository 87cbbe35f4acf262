/* share_records.h -- the records of __consumer_offsets that are about share groups (KIP-932), in
 * Kafka's own formats.
 *
 * A key is a record type (10 to 15) and a consumer_group_key or consumer_member_key. The target
 * assignment has the values of the consumer protocol (consumer_records.h). All values have version
 * 0 and are flexible. state_epoch is Jackdaw's own field. */
#ifndef PROTO_MSG_GROUPS_SHARE_RECORDS_H
#define PROTO_MSG_GROUPS_SHARE_RECORDS_H

#include "proto/msg/groups/consumer_records.h"

/* clang-format off */
#define SHARE_GROUP_EPOCH_VALUE(T, F, A, P, S, N) \
    F(T, I32, epoch,         0, ANY, 0)           \
    F(T, I64, metadata_hash, 0, ANY, 0)

#define SHARE_GROUP_MEMBER_VALUE(T, F, A, P, S, N)  \
    F(T, NSTR, rack_id,                0, ANY, NIL) \
    F(T, STR,  client_id,              0, ANY, 0)   \
    F(T, STR,  client_host,            0, ANY, 0)   \
    P(T, STR,  subscribed_topic_names, 0, ANY)

#define SHARE_GROUP_CURRENT_VALUE(T, F, A, P, S, N) \
    F(T, I32, member_epoch,          0, ANY, 0)     \
    F(T, I32, previous_member_epoch, 0, ANY, 0)     \
    F(T, I8,  state,                 0, ANY, 0)     \
    A(T, consumer_target_partitions, assigned, 0, ANY)

#define SHARE_GROUP_PARTITIONS(T, F, A, P, S, N) \
    F(T, UUID, topic_id,   0, ANY, 0)            \
    F(T, STR,  topic_name, 0, ANY, 0)            \
    P(T, I32,  partitions, 0, ANY)

#define SHARE_GROUP_DELETING(T, F, A, P, S, N) \
    F(T, UUID, topic_id,   0, ANY, 0)          \
    F(T, STR,  topic_name, 0, ANY, 0)

#define SHARE_GROUP_TOPICS_VALUE(T, F, A, P, S, N)     \
    A(T, share_group_partitions, initializing, 0, ANY) \
    A(T, share_group_partitions, initialized,  0, ANY) \
    A(T, share_group_deleting,   deleting,     0, ANY) \
    F(T, I32, state_epoch, 0, ANY, 0, TAG(10000))      \
    F(T, BOOL, has_imported, 0, ANY, 0, TAG(10001))
/* clang-format on */

DECLARE(SHARE_GROUP_EPOCH_VALUE, share_group_epoch_value);
DECLARE(SHARE_GROUP_MEMBER_VALUE, share_group_member_value);
DECLARE(SHARE_GROUP_CURRENT_VALUE, share_group_current_value);
DECLARE(SHARE_GROUP_PARTITIONS, share_group_partitions);
DECLARE(SHARE_GROUP_DELETING, share_group_deleting);
DECLARE(SHARE_GROUP_TOPICS_VALUE, share_group_topics_value);

#endif
