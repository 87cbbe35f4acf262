/* consumer_settings.h -- reads the topics and the configuration for the consumer protocol's core
 * from the image. steps.c and the request handlers call it on the group's shard. */
#ifndef BROKER_GROUPS_CONSUMER_SETTINGS_H
#define BROKER_GROUPS_CONSUMER_SETTINGS_H

#include "broker/groups/types.h"

/* Returns the topic table. `gs` owns it; it is valid until the image changes. */
const struct topic_table *topics_now(struct groups *gs);

/* Returns the broker's settings with the group's overrides. */
void settings_of(const struct groups *gs, struct slice group_id, struct consumer_settings *out);

/* Returns the group's value of a numeric key, or else the broker's, within the broker's bounds. */
uint32_t group_setting(const struct groups *gs, struct slice group_id, const char *key,
                       struct group_default by_default);

/* Returns the group's own value, or NULL. It is valid until the image changes. */
const char *group_setting_text(const struct groups *gs, struct slice group_id, const char *key);

#endif
