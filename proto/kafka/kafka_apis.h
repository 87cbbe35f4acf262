/* kafka_apis.h -- the table of all Kafka protocol APIs, one row per API.
 *
 *   X(key, ENUM, tag, "Name", version_min, version_max, flexible_since)
 *
 * Brokers offer and decode the versions version_min..version_max: all versions of Kafka 4.4, and
 * older ones that current clients still need. The schemas in proto/msg may cover more versions. A
 * request and its response become flexible with the same version. The broker lists an API in
 * ApiVersions if it has a handler for it.
 *
 * Keys from KAFKA_API_OURS on are Jackdaw's own APIs for its command line, and are not listed. Keys
 * from KAFKA_API_PRIVATE on are used between brokers only. */
#ifndef PROTO_KAFKA_KAFKA_APIS_H
#define PROTO_KAFKA_KAFKA_APIS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/kafka/kafka_codec.h"
#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define KAFKA_APIS(X)                                                                        \
    X(0, PRODUCE, produce, "Produce", 3, 13, 9)                                              \
    X(1, FETCH, fetch, "Fetch", 4, 18, 12)                                                   \
    X(2, LIST_OFFSETS, list_offsets, "ListOffsets", 1, 11, 6)                                \
    X(3, METADATA, metadata, "Metadata", 0, 13, 9)                                           \
    X(8, OFFSET_COMMIT, offset_commit, "OffsetCommit", 2, 10, 8)                             \
    X(9, OFFSET_FETCH, offset_fetch, "OffsetFetch", 1, 10, 6)                                \
    X(10, FIND_COORDINATOR, find_coordinator, "FindCoordinator", 0, 6, 3)                    \
    X(11, JOIN_GROUP, join_group, "JoinGroup", 0, 9, 6)                                      \
    X(12, HEARTBEAT, heartbeat, "Heartbeat", 0, 4, 4)                                        \
    X(13, LEAVE_GROUP, leave_group, "LeaveGroup", 0, 5, 4)                                   \
    X(14, SYNC_GROUP, sync_group, "SyncGroup", 0, 5, 4)                                      \
    X(15, DESCRIBE_GROUPS, describe_groups, "DescribeGroups", 0, 6, 5)                       \
    X(16, LIST_GROUPS, list_groups, "ListGroups", 0, 5, 3)                                   \
    X(17, SASL_HANDSHAKE, sasl_handshake, "SaslHandshake", 0, 1, ANY)                        \
    X(18, API_VERSIONS, api_versions, "ApiVersions", 0, 5, 3)                                \
    X(19, CREATE_TOPICS, create_topics, "CreateTopics", 2, 7, 5)                             \
    X(20, DELETE_TOPICS, delete_topics, "DeleteTopics", 1, 6, 4)                             \
    X(21, DELETE_RECORDS, delete_records, "DeleteRecords", 0, 2, 2)                          \
    X(22, INIT_PRODUCER_ID, init_producer_id, "InitProducerId", 0, 5, 2)                     \
    X(23, OFFSET_FOR_LEADER_EPOCH, offset_for_leader_epoch, "OffsetForLeaderEpoch", 0, 4, 4) \
    X(24, ADD_PARTITIONS_TO_TXN, add_partitions_to_txn, "AddPartitionsToTxn", 0, 5, 3)       \
    X(25, ADD_OFFSETS_TO_TXN, add_offsets_to_txn, "AddOffsetsToTxn", 0, 4, 3)                \
    X(26, END_TXN, end_txn, "EndTxn", 0, 5, 3)                                               \
    X(27, WRITE_TXN_MARKERS, write_txn_markers, "WriteTxnMarkers", 1, 2, 1)                  \
    X(28, TXN_OFFSET_COMMIT, txn_offset_commit, "TxnOffsetCommit", 0, 6, 3)                  \
    X(29, DESCRIBE_ACLS, describe_acls, "DescribeAcls", 1, 3, 2)                             \
    X(30, CREATE_ACLS, create_acls, "CreateAcls", 1, 3, 2)                                   \
    X(31, DELETE_ACLS, delete_acls, "DeleteAcls", 1, 3, 2)                                   \
    X(32, DESCRIBE_CONFIGS, describe_configs, "DescribeConfigs", 1, 4, 4)                    \
    X(33, ALTER_CONFIGS, alter_configs, "AlterConfigs", 0, 2, 2)                             \
    X(34, ALTER_REPLICA_LOG_DIRS, alter_log_dirs, "AlterReplicaLogDirs", 1, 2, 2)            \
    X(35, DESCRIBE_LOG_DIRS, describe_log_dirs, "DescribeLogDirs", 1, 5, 2)                  \
    X(36, SASL_AUTHENTICATE, sasl_authenticate, "SaslAuthenticate", 0, 2, 2)                 \
    X(37, CREATE_PARTITIONS, create_partitions, "CreatePartitions", 0, 3, 2)                 \
    X(38, CREATE_DELEGATION_TOKEN, create_token, "CreateDelegationToken", 1, 3, 2)           \
    X(39, RENEW_DELEGATION_TOKEN, renew_token, "RenewDelegationToken", 1, 2, 2)              \
    X(40, EXPIRE_DELEGATION_TOKEN, expire_token, "ExpireDelegationToken", 1, 2, 2)           \
    X(41, DESCRIBE_DELEGATION_TOKEN, describe_tokens,                                        \
      "DescribeDelegationToken", 1, 3, 2)                                                    \
    X(42, DELETE_GROUPS, delete_groups, "DeleteGroups", 0, 3, 2)                             \
    X(43, ELECT_LEADERS, elect_leaders, "ElectLeaders", 0, 2, 2)                             \
    X(44, INCREMENTAL_ALTER_CONFIGS, incremental_alter_configs,                              \
      "IncrementalAlterConfigs", 0, 1, 1)                                                    \
    X(45, ALTER_PARTITION_REASSIGNMENTS, alter_reassignments,                                \
      "AlterPartitionReassignments", 0, 1, 0)                                                \
    X(46, LIST_PARTITION_REASSIGNMENTS, list_reassignments,                                  \
      "ListPartitionReassignments", 0, 0, 0)                                                 \
    X(47, OFFSET_DELETE, offset_delete, "OffsetDelete", 0, 0, ANY)                           \
    X(48, DESCRIBE_CLIENT_QUOTAS, describe_client_quotas, "DescribeClientQuotas", 0, 1, 1)   \
    X(49, ALTER_CLIENT_QUOTAS, alter_client_quotas, "AlterClientQuotas", 0, 1, 1)            \
    X(50, DESCRIBE_USER_SCRAM_CREDENTIALS, describe_scram,                                   \
      "DescribeUserScramCredentials", 0, 0, 0)                                               \
    X(51, ALTER_USER_SCRAM_CREDENTIALS, alter_scram,                                         \
      "AlterUserScramCredentials", 0, 0, 0)                                                  \
    X(55, DESCRIBE_QUORUM, describe_quorum, "DescribeQuorum", 0, 2, 0)                       \
    X(57, UPDATE_FEATURES, update_features, "UpdateFeatures", 0, 2, 0)                       \
    X(60, DESCRIBE_CLUSTER, describe_cluster, "DescribeCluster", 0, 2, 0)                    \
    X(61, DESCRIBE_PRODUCERS, describe_producers, "DescribeProducers", 0, 0, 0)              \
    X(64, UNREGISTER_BROKER, unregister_broker, "UnregisterBroker", 0, 0, 0)                 \
    X(65, DESCRIBE_TRANSACTIONS, describe_transactions, "DescribeTransactions", 0, 0, 0)     \
    X(66, LIST_TRANSACTIONS, list_transactions, "ListTransactions", 0, 2, 0)                 \
    X(68, CONSUMER_GROUP_HEARTBEAT, consumer_group_heartbeat,                                \
      "ConsumerGroupHeartbeat", 0, 1, 0)                                                     \
    X(69, CONSUMER_GROUP_DESCRIBE, consumer_group_describe,                                  \
      "ConsumerGroupDescribe", 0, 1, 0)                                                      \
    X(71, GET_TELEMETRY, get_telemetry, "GetTelemetrySubscriptions", 0, 0, 0)                \
    X(72, PUSH_TELEMETRY, push_telemetry, "PushTelemetry", 0, 0, 0)                          \
    X(74, LIST_CONFIG_RESOURCES, list_config_resources,                                      \
      "ListConfigResources", 0, 1, 0)                                                        \
    X(75, DESCRIBE_TOPIC_PARTITIONS, describe_topic_partitions,                              \
      "DescribeTopicPartitions", 0, 0, 0)                                                    \
    X(76, SHARE_HEARTBEAT, share_heartbeat, "ShareGroupHeartbeat", 1, 1, 0)                  \
    X(77, SHARE_DESCRIBE, share_describe, "ShareGroupDescribe", 1, 1, 0)                     \
    X(78, SHARE_FETCH, share_fetch, "ShareFetch", 1, 2, 0)                                   \
    X(79, SHARE_ACKNOWLEDGE, share_acknowledge, "ShareAcknowledge", 1, 2, 0)                 \
    X(80, ADD_RAFT_VOTER, add_raft_voter, "AddRaftVoter", 0, 1, 0)                           \
    X(81, REMOVE_RAFT_VOTER, remove_raft_voter, "RemoveRaftVoter", 0, 0, 0)                  \
    X(83, SHARE_INITIALIZE, share_initialize, "InitializeShareGroupState", 0, 0, 0)          \
    X(84, SHARE_READ, share_read, "ReadShareGroupState", 0, 0, 0)                            \
    X(85, SHARE_WRITE, share_write, "WriteShareGroupState", 0, 1, 0)                         \
    X(86, SHARE_DELETE, share_delete, "DeleteShareGroupState", 0, 0, 0)                      \
    X(87, SHARE_SUMMARY, share_summary, "ReadShareGroupStateSummary", 0, 1, 0)               \
    X(88, STREAMS_HEARTBEAT, streams_heartbeat, "StreamsGroupHeartbeat", 0, 1, 0)            \
    X(89, STREAMS_DESCRIBE, streams_describe, "StreamsGroupDescribe", 0, 1, 0)               \
    X(90, DESCRIBE_SHARE_OFFSETS, describe_share, "DescribeShareGroupOffsets", 0, 1, 0)      \
    X(91, ALTER_SHARE_OFFSETS, alter_share, "AlterShareGroupOffsets", 0, 0, 0)               \
    X(92, DELETE_SHARE_OFFSETS, delete_share, "DeleteShareGroupOffsets", 0, 0, 0)            \
    X(93, STREAMS_TOPOLOGY, streams_topology,                                                \
      "StreamsGroupTopologyDescriptionUpdate", 0, 0, 0)                                      \
    X(94, UNREGISTER_CONTROLLER, unregister_controller, "UnregisterController", 0, 0, 0)     \
    X(10000, RESTORE_TOPICS, restore_topics, "RestoreTopics", 0, 0, 0)                         \
    X(10001, DESCRIBE_FEATURES, describe_features, "DescribeFeatures", 0, 0, 0)              \
    X(10002, DESCRIBE_EVENTS, describe_events, "DescribeEvents", 0, 0, 0)                    \
    X(10003, DESCRIBE_NODE, describe_node, "DescribeNode", 0, 0, 0)                          \
    X(10004, DESCRIBE_ACTIVITY, describe_activity, "DescribeActivity", 0, 0, 0)              \
    X(10005, FORWARD_CERTIFICATE, forward_certificate, "ForwardCertificate", 0, 0, 0)        \
    X(10006, DESCRIBE_BALANCE, describe_balance, "DescribeBalance", 0, 0, 0)                 \
    X(10007, DESCRIBE_SHARES, describe_shares, "DescribeShares", 0, 0, 0)                    \
    X(10008, DESCRIBE_CLIENT_METRICS, describe_client_metrics,                               \
      "DescribeClientMetrics", 0, 0, 0)                                                      \
    X(10009, DESCRIBE_TIERS, describe_tiers, "DescribeTiers", 0, 0, 0)                       \
    X(10010, RESTORE_BACKUP, restore_backup, "RestoreBackup", 0, 0, 0)                       \
    X(10011, ALTER_MIRROR, alter_mirror, "AlterMirror", 0, 1, 0)                             \
    X(10012, DESCRIBE_MIRRORS, describe_mirrors, "DescribeMirrors", 0, 0, 0)                 \
    X(10013, SYNC_MIRROR, sync_mirror, "SyncMirror", 0, 0, 0)                                \
    X(10014, QUERY_SOURCE, query_source, "QuerySource", 0, 0, 0)                             \
    X(10015, CALL_REGISTRY, call_registry, "CallRegistry", 0, 0, 0)                          \
    X(10020, READ_QUARANTINE, read_quarantine, "ReadQuarantine", 0, 0, 0)                    \
    X(10021, DROP_QUARANTINE, drop_quarantine, "DropQuarantine", 0, 0, 0)                    \
    X(20000, REPLICA_HELLO, replica_hello, "ReplicaHello", 0, 0, 0)                          \
    X(20001, REPLICA_START, replica_start, "ReplicaStart", 0, 0, 0)                          \
    X(20002, COPY_OFFSETS, copy_offsets, "CopyOffsets", 0, 0, 0)

enum kafka_api_key {
#define X(key, name, tag, text, version_min, version_max, flexible_since) KAFKA_API_##name = key,
    KAFKA_APIS(X)
#undef X
    KAFKA_API_OURS = 10000,
    KAFKA_API_PRIVATE = 20000,
};
/* clang-format on */

struct kafka_api {
    int16_t key;
    int16_t version_min;
    int16_t version_max;
    int16_t flexible_since;
    const char *name;
    const struct schema *request;
    const struct schema *response;
};

/* NULL: the API is unknown. */
const struct kafka_api *kafka_api_find(int16_t key);

/* All APIs, in the order of their keys. */
const struct kafka_api *kafka_api_at(size_t index);
extern const size_t kafka_api_count;

static inline bool kafka_api_offers(const struct kafka_api *api, int16_t version)
{
    return version >= api->version_min && version <= api->version_max;
}

static inline bool kafka_api_is_private(const struct kafka_api *api)
{
    return api->key >= KAFKA_API_PRIVATE;
}

static inline bool kafka_api_is_listed(const struct kafka_api *api)
{
    return api->key < KAFKA_API_OURS;
}

/* Returns the lowest version that ApiVersions lists. Some versions of librdkafka compress only if
 * the broker lists Produce 0, although no client sends it. Kafka 4 lists it for the same reason
 * (KAFKA-18659). */
static inline int16_t kafka_api_version_listed(const struct kafka_api *api)
{
    return api->key == KAFKA_API_PRODUCE ? 0 : api->version_min;
}

/* Returns the version in the form that the codec needs. */
static inline struct kafka_version kafka_api_version(const struct kafka_api *api, int16_t number)
{
    return (struct kafka_version){.number = number, .flexible = number >= api->flexible_since};
}

/* 1 or 2. */
int16_t kafka_request_header_version(const struct kafka_api *api, int16_t version);

/* 0 or 1. The response to ApiVersions always has header version 0. */
int16_t kafka_response_header_version(const struct kafka_api *api, int16_t version);

#endif
