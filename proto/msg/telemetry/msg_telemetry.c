/* The tables of the messages in this directory. */
#include "proto/msg/telemetry/describe_client_metrics.h"
#include "proto/msg/telemetry/telemetry.h"

DEFINE(GET_TELEMETRY_REQUEST, get_telemetry_request);
DEFINE(GET_TELEMETRY_RESPONSE, get_telemetry_response);
DEFINE(PUSH_TELEMETRY_REQUEST, push_telemetry_request);
DEFINE(PUSH_TELEMETRY_RESPONSE, push_telemetry_response);

DEFINE(DESCRIBE_CLIENT_METRICS_REQUEST, describe_client_metrics_request);
DEFINE(DESCRIBED_CLIENT_VALUE, described_client_value);
DEFINE(DESCRIBED_CLIENT, described_client);
DEFINE(DESCRIBE_CLIENT_METRICS_RESPONSE, describe_client_metrics_response);
