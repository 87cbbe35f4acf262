/* topic_settings.h -- decides which settings of a source's topic a mirror copies. Pure. Brokers and
 * `jackdaw mirror check` use the same rules. */
#ifndef PROTO_MIRROR_TOPIC_SETTINGS_H
#define PROTO_MIRROR_TOPIC_SETTINGS_H

#include "proto/mirror/settings.h"
#include "proto/msg/admin/describe_configs.h"

enum mirror_setting_use {
    MIRROR_SETTING_COPIED,
    MIRROR_SETTING_DEFAULT,     /* Neither the topic nor the source's brokers set it. */
    MIRROR_SETTING_LOCAL,       /* It concerns a cluster's own brokers, or is excluded. */
    MIRROR_SETTING_UNSUPPORTED, /* Jackdaw does not have the key or the value. */
};

/* `source` is the entry's config_source in DescribeConfigs. With LOCAL and UNSUPPORTED, `why` gets
 * the reason. */
enum mirror_setting_use mirror_topic_setting_use(struct mirror_settings settings, struct slice key,
                                                 struct slice value, int8_t source,
                                                 char why[MIRROR_WHY_SIZE]);

#endif
