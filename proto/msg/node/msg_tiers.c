/* The tables of DescribeTiers. */
#include "proto/msg/node/describe_tiers.h"

DEFINE(TIER_TOPIC, tier_topic);
DEFINE(DESCRIBE_TIERS_REQUEST, describe_tiers_request);
DEFINE(TIER_PARTITION, tier_partition);
DEFINE(TIER_SHARD_STATE, tier_shard_state);
DEFINE(TIER_SHARD, tier_shard);
DEFINE(TIER_OPERATION, tier_operation);
DEFINE(TIER_STORE, tier_store);
DEFINE(TIER_CHECK_STEP, tier_check_step);
DEFINE(TIER_CHECK, tier_check);
DEFINE(DESCRIBE_TIERS_RESPONSE, describe_tiers_response);
