#include "broker/groups/consumer_settings.h"

#include "common/text/text.h"
#include "proto/config/group_configs.h"

const struct topic_table *topics_now(struct groups *gs)
{
    const struct meta_image *image = gs->image;
    /* After a change of the ACLs, regular expressions may match other topics. */
    uint64_t acls_index = image->security.acls_index;
    uint64_t version = 1 + (image->topics_index > acls_index ? image->topics_index : acls_index);
    if (gs->topics.version == version) return &gs->topics;

    topic_table_begin(&gs->topics);
    const struct meta_topic *t;
    for (t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        if (t->partition_count == 0) continue; /* Its partition records follow. */
        topic_table_add(&gs->topics, slice_of_text(t->name), t->id, t->partition_count);
    }
    topic_table_end(&gs->topics, version);
    return &gs->topics;
}

const char *group_setting_text(const struct groups *gs, struct slice group_id, const char *key)
{
    return group_config_text(gs->image, group_id, key);
}

uint32_t group_setting(const struct groups *gs, struct slice group_id, const char *key,
                       struct group_default by_default)
{
    int64_t value = by_default.value;
    const char *text = group_setting_text(gs, group_id, key);
    if (text != NULL) (void)text_to_i64(slice_of_text(text), &value);
    if (value < by_default.min) return by_default.min;
    return value > by_default.max ? by_default.max : (uint32_t)value;
}

void settings_of(const struct groups *gs, struct slice group_id, struct consumer_settings *out)
{
    const struct groups_options *o = &gs->options->groups;
    struct group_default session_ms = {o->consumer.session_ms, o->consumer.session_min_ms,
                                       o->consumer.session_max_ms};
    struct group_default heartbeat_ms = {o->consumer.heartbeat_ms, o->consumer.heartbeat_min_ms,
                                         o->consumer.heartbeat_max_ms};
    *out = (struct consumer_settings){
        .session_ms = group_setting(gs, group_id, "consumer.session.timeout.ms", session_ms),
        .heartbeat_ms = group_setting(gs, group_id, "consumer.heartbeat.interval.ms", heartbeat_ms),
        .size_max = o->consumer.size_max,
        .classic_size_max = o->size_max,
        .policy = (enum consumer_policy)o->consumer.policy,
        .reads_from_followers = gs->options->selects_by_rack,
        .assignor_count = o->consumer.assignor_count,
    };
    for (uint32_t i = 0; i < o->consumer.assignor_count; i++) {
        out->assignors[i] = (enum assignor_kind)o->consumer.assignors[i];
    }
}
