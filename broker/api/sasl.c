/* SaslHandshake on a listener without SASL. It gets the response of an Apache Kafka broker. */
#include "broker/api/handlers.h"
#include "proto/kafka_errors.h"
#include "proto/msg/sasl_handshake.h"

/* A client that is configured for SASL learns that this listener is not. */
bool handle_sasl_handshake(struct shard *s, struct request *r, struct slice body)
{
    struct sasl_handshake_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct sasl_handshake_response response = {.error_code = KAFKA_ILLEGAL_SASL_STATE};
    request_answer(s, r, &response);
    return true;
}

bool handle_sasl_authenticate(struct shard *s, struct request *r, struct slice body)
{
    (void)s;
    (void)r;
    (void)body;
    return false;
}
