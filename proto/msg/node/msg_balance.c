/* The tables of DescribeBalance. */
#include "proto/msg/node/describe_balance.h"

DEFINE(DESCRIBE_BALANCE_REQUEST, describe_balance_request);
DEFINE(BALANCE_LOAD, balance_load);
DEFINE(BALANCE_BROKER, balance_broker);
DEFINE(BALANCE_REASON, balance_reason);
DEFINE(BALANCE_UNSOLVED, balance_unsolved);
DEFINE(BALANCE_MOVE, balance_move);
DEFINE(DESCRIBE_BALANCE_RESPONSE, describe_balance_response);
