/* configs.h -- decisions on configurations of topics, brokers and groups, and on the cluster's
 * default values. Pure. */
#ifndef CONTROLLER_DECIDE_CONFIGS_H
#define CONTROLLER_DECIDE_CONFIGS_H

#include "controller/decide/decision.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/admin/alter_configs.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "security/options.h"

struct acl_request;

/* What a change depends on besides the image. */
struct config_context {
    const struct group_limits *limits;
    /* "key=value" entries of the properties files. A cluster default that is deleted returns to the
     * first entry with its name, as it returns to the broker's static value in Kafka. */
    const struct slice *seeds;
    uint32_t seed_count;
    const struct security_options *security; /* This controller's; may be NULL. */
    bool is_forwarded;                       /* By `broker`, which has checked its own settings. */
    int32_t broker;
    /* A broker's own request raises limits of retention and compaction. Another broker may have
     * known higher ones, so it lowers none. */
    bool only_raises;
    /* The client's request. NULL: a mirror or a restore copies settings as they are. */
    const struct acl_request *access;
};

/* Changes each resource completely or not at all. A refused resource does not affect the others of
 * the request. If the ISR of a partition reaches the min.insync.replicas that it has after the
 * whole request, its eligible replicas (ELR) may lack what is committed next. So the same batch
 * empties that ELR (KIP-966). Returns 0 or -ERR_LIMIT. */
MUST_USE int decide_incremental_alter_configs(
    const struct meta_image *image, const struct config_context *context,
    const struct incremental_alter_configs_request *request, struct decision *d,
    struct incremental_alter_configs_response *reply);

/* The older AlterConfigs request: a key that the request does not name returns to its default
 * value. */
MUST_USE int decide_alter_configs(const struct meta_image *image,
                                  const struct config_context *context,
                                  const struct alter_configs_request *request, struct decision *d,
                                  struct alter_configs_response *reply);

#endif
