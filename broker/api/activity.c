#include "broker/api/handlers.h"
#include "proto/kafka_errors.h"
#include "proto/msg/describe_activity.h"

bool handle_describe_activity(struct shard *s, struct request *r, struct slice body)
{
    struct describe_activity_request q;
    if (request_decode(s, r, body, &q) != 0) return false;
    struct describe_activity_response response;
    kafka_defaults(&schema_describe_activity_response, &response);
    response.error_code = KAFKA_UNSUPPORTED_VERSION;
    request_answer(s, r, &response);
    return true;
}
