/* The tables of the messages in this directory. */
#include "proto/msg/telemetry/telemetry.h"

DEFINE(GET_TELEMETRY_REQUEST, get_telemetry_request);
DEFINE(GET_TELEMETRY_RESPONSE, get_telemetry_response);
DEFINE(PUSH_TELEMETRY_REQUEST, push_telemetry_request);
DEFINE(PUSH_TELEMETRY_RESPONSE, push_telemetry_response);
