/* The tables of DescribeNode. */
#include "proto/msg/describe_node.h"

DEFINE(DESCRIBE_NODE_REQUEST, describe_node_request);
DEFINE(DESCRIBE_NODE_RESPONSE, describe_node_response);
