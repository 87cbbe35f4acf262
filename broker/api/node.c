#include "broker/api/handlers.h"
#include "proto/kafka_errors.h"
#include "proto/msg/describe_node.h"

bool handle_describe_node(struct shard *s, struct request *r, struct slice body)
{
    struct describe_node_request q;
    if (request_decode(s, r, body, &q) != 0) return false;
    struct describe_node_response response;
    kafka_defaults(&schema_describe_node_response, &response);
    response.error_code = KAFKA_UNSUPPORTED_VERSION;
    request_answer(s, r, &response);
    return true;
}
