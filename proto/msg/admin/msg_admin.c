/* The tables of the APIs that change topics and configurations, or describe transactions. */
#include "proto/msg/admin/alter_configs.h"
#include "proto/msg/admin/create_partitions.h"
#include "proto/msg/admin/create_topics.h"
#include "proto/msg/admin/delete_topics.h"
#include "proto/msg/admin/describe_configs.h"
#include "proto/msg/admin/describe_features.h"
#include "proto/msg/admin/describe_transactions.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/admin/list_transactions.h"
#include "proto/msg/admin/restore_backup.h"
#include "proto/msg/admin/restore_topics.h"

DEFINE(CREATE_TOPICS_REQUEST_ASSIGNMENT, create_topics_request_assignment);
DEFINE(CREATE_TOPICS_REQUEST_CONFIG, create_topics_request_config);
DEFINE(CREATE_TOPICS_REQUEST_TOPIC, create_topics_request_topic);
DEFINE(CREATE_TOPICS_REQUEST, create_topics_request);
DEFINE(CREATE_TOPICS_RESPONSE_CONFIG, create_topics_response_config);
DEFINE(CREATE_TOPICS_RESPONSE_TOPIC, create_topics_response_topic);
DEFINE(CREATE_TOPICS_RESPONSE, create_topics_response);

DEFINE(DELETE_TOPICS_REQUEST_TOPIC, delete_topics_request_topic);
DEFINE(DELETE_TOPICS_REQUEST, delete_topics_request);
DEFINE(DELETE_TOPICS_RESPONSE_TOPIC, delete_topics_response_topic);
DEFINE(DELETE_TOPICS_RESPONSE, delete_topics_response);

DEFINE(DESCRIBE_FEATURES_REQUEST, describe_features_request);
DEFINE(FEATURE_STATE, feature_state);
DEFINE(FEATURE_NODE, feature_node);
DEFINE(DESCRIBE_FEATURES_RESPONSE, describe_features_response);

DEFINE(RESTORE_TOPICS_REQUEST_TOPIC, restore_topics_request_topic);
DEFINE(RESTORE_TOPICS_REQUEST, restore_topics_request);
DEFINE(RESTORE_TOPICS_RESPONSE_TOPIC, restore_topics_response_topic);
DEFINE(RESTORE_TOPICS_RESPONSE, restore_topics_response);

DEFINE(CREATE_PARTITIONS_REQUEST_ASSIGNMENT, create_partitions_request_assignment);
DEFINE(CREATE_PARTITIONS_REQUEST_TOPIC, create_partitions_request_topic);
DEFINE(CREATE_PARTITIONS_REQUEST, create_partitions_request);
DEFINE(CREATE_PARTITIONS_RESPONSE_TOPIC, create_partitions_response_topic);
DEFINE(CREATE_PARTITIONS_RESPONSE, create_partitions_response);

DEFINE(DESCRIBE_CONFIGS_REQUEST_RESOURCE, describe_configs_request_resource);
DEFINE(DESCRIBE_CONFIGS_REQUEST, describe_configs_request);
DEFINE(DESCRIBE_CONFIGS_RESPONSE_SYNONYM, describe_configs_response_synonym);
DEFINE(DESCRIBE_CONFIGS_RESPONSE_CONFIG, describe_configs_response_config);
DEFINE(DESCRIBE_CONFIGS_RESPONSE_RESULT, describe_configs_response_result);
DEFINE(DESCRIBE_CONFIGS_RESPONSE, describe_configs_response);

DEFINE(INCREMENTAL_ALTER_CONFIGS_REQUEST_CONFIG, incremental_alter_configs_request_config);
DEFINE(INCREMENTAL_ALTER_CONFIGS_REQUEST_RESOURCE, incremental_alter_configs_request_resource);
DEFINE(INCREMENTAL_ALTER_CONFIGS_REQUEST, incremental_alter_configs_request);
DEFINE(INCREMENTAL_ALTER_CONFIGS_RESPONSE, incremental_alter_configs_response);

DEFINE(ALTER_CONFIGS_REQUEST_CONFIG, alter_configs_request_config);
DEFINE(ALTER_CONFIGS_REQUEST_RESOURCE, alter_configs_request_resource);
DEFINE(ALTER_CONFIGS_REQUEST, alter_configs_request);
DEFINE(ALTER_CONFIGS_RESPONSE, alter_configs_response);

DEFINE(DESCRIBE_TRANSACTIONS_REQUEST, describe_transactions_request);
DEFINE(DESCRIBE_TRANSACTIONS_RESPONSE_TOPIC, describe_transactions_response_topic);
DEFINE(DESCRIBE_TRANSACTIONS_RESPONSE_STATE, describe_transactions_response_state);
DEFINE(DESCRIBE_TRANSACTIONS_RESPONSE, describe_transactions_response);

DEFINE(LIST_TRANSACTIONS_REQUEST, list_transactions_request);
DEFINE(LIST_TRANSACTIONS_RESPONSE_STATE, list_transactions_response_state);
DEFINE(LIST_TRANSACTIONS_RESPONSE, list_transactions_response);

DEFINE(SAVED_TIER, saved_tier);
DEFINE(SAVED_PARTITION, saved_partition);
DEFINE(SAVED_TOPIC, saved_topic);
DEFINE(SAVED_CONFIGS, saved_configs);
DEFINE(SAVED_CREDENTIAL, saved_credential);
DEFINE(SAVED_QUOTA, saved_quota);
DEFINE(SAVED_CLUSTER, saved_cluster);
DEFINE(SAVED_SECRETS, saved_secrets);
DEFINE(RESTORE_BACKUP_REQUEST, restore_backup_request);
DEFINE(RESTORE_RESULT, restore_result);
DEFINE(RESTORE_BACKUP_RESPONSE, restore_backup_response);
