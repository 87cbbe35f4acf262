/* subscriptions.h -- validates the changes of subscriptions to client metrics, for configs.h. */
#ifndef CONTROLLER_DECIDE_SUBSCRIPTIONS_H
#define CONTROLLER_DECIDE_SUBSCRIPTIONS_H

#include "controller/decide/refusal.h"
#include "proto/config/subscription_configs.h"

struct refusal subscription_check_name(const struct meta_image *image, struct slice name,
                                       struct decision *d);

/* `value` is normalized. */
struct refusal subscription_check_value(const struct config_key *key, struct slice value,
                                        struct decision *d);

#endif
