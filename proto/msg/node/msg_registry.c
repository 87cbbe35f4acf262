/* The tables of CallRegistry. */
#include "proto/msg/node/call_registry.h"

DEFINE(CALL_REGISTRY_REQUEST, call_registry_request);
DEFINE(CALL_REGISTRY_RESPONSE, call_registry_response);
