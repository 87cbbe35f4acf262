/* tier_configs.h -- the rules between the keys of tiered storage (KIP-405, KIP-950). Pure.
 *
 * Brokers delete the objects of a tiered partition whose topic has remote.storage.enable=false. So
 * only these rules protect them from a mistake. */
#ifndef CONTROLLER_DECIDE_TIER_CONFIGS_H
#define CONTROLLER_DECIDE_TIER_CONFIGS_H

#include "controller/decide/refusal.h"

/* These validate the decision's records from `first` on, which change one topic, or the cluster's
 * defaults. Each value is valid by itself. The topic may be a new one. */
struct refusal tier_configs_check_topic(const struct meta_image *image, struct slice topic,
                                        uint32_t first, struct decision *d);
struct refusal tier_configs_check_defaults(const struct meta_image *image, uint32_t first,
                                           struct decision *d);

/* Returns whether a new topic that does not set remote.storage.enable gets it. */
bool tier_configs_is_default(const struct meta_image *image, struct slice topic);

/* Returns a topic with remote.storage.enable=true, or NULL. */
const struct meta_topic *tier_configs_find_tiered(const struct meta_image *image);

#endif
