/* The tables of the messages in this directory. */
#include "proto/msg/streams/streams_describe.h"
#include "proto/msg/streams/streams_heartbeat.h"
#include "proto/msg/streams/streams_records.h"
#include "proto/msg/streams/streams_topology.h"

DEFINE(STREAMS_KEY_VALUE, streams_key_value);
DEFINE(STREAMS_TOPIC_INFO, streams_topic_info);
DEFINE(STREAMS_HEARTBEAT_COPARTITION_GROUP, streams_heartbeat_copartition_group);
DEFINE(STREAMS_HEARTBEAT_SUBTOPOLOGY, streams_heartbeat_subtopology);
DEFINE(STREAMS_HEARTBEAT_TOPOLOGY, streams_heartbeat_topology);
DEFINE(STREAMS_TASK_IDS, streams_task_ids);
DEFINE(STREAMS_ENDPOINT, streams_endpoint);
DEFINE(STREAMS_TASK_OFFSET, streams_task_offset);
DEFINE(STREAMS_HEARTBEAT_REQUEST, streams_heartbeat_request);
DEFINE(STREAMS_HEARTBEAT_STATUS, streams_heartbeat_status);
DEFINE(STREAMS_HEARTBEAT_TOPIC_PARTITION, streams_heartbeat_topic_partition);
DEFINE(STREAMS_HEARTBEAT_ENDPOINT_TO_PARTITIONS, streams_heartbeat_endpoint_to_partitions);
DEFINE(STREAMS_HEARTBEAT_RESPONSE, streams_heartbeat_response);

DEFINE(STREAMS_DESCRIPTION_NODE, streams_description_node);
DEFINE(STREAMS_DESCRIPTION_SUBTOPOLOGY, streams_description_subtopology);
DEFINE(STREAMS_DESCRIPTION_GLOBAL_STORE, streams_description_global_store);
DEFINE(STREAMS_DESCRIPTION, streams_description);
DEFINE(STREAMS_TOPOLOGY_REQUEST, streams_topology_request);
DEFINE(STREAMS_TOPOLOGY_RESPONSE, streams_topology_response);

DEFINE(STREAMS_DESCRIBE_REQUEST, streams_describe_request);
DEFINE(STREAMS_DESCRIBE_SUBTOPOLOGY, streams_describe_subtopology);
DEFINE(STREAMS_DESCRIBE_TOPOLOGY, streams_describe_topology);
DEFINE(STREAMS_DESCRIBE_ASSIGNMENT, streams_describe_assignment);
DEFINE(STREAMS_DESCRIBE_MEMBER, streams_describe_member);
DEFINE(STREAMS_DESCRIBE_GROUP, streams_describe_group);
DEFINE(STREAMS_DESCRIBE_RESPONSE, streams_describe_response);

DEFINE(STREAMS_EPOCH_VALUE, streams_epoch_value);
DEFINE(STREAMS_MEMBER_VALUE, streams_member_value);
DEFINE(STREAMS_TARGET_VALUE, streams_target_value);
DEFINE(STREAMS_CURRENT_TASKS, streams_current_tasks);
DEFINE(STREAMS_CURRENT_VALUE, streams_current_value);
