#include "broker/api/raise_limits.h"

#include "broker/api/handlers.h"
#include "broker/log_dirs/later_settings.h"
#include "broker/tier/bucket.h"
#include "common/base/zeroed.h"
#include "common/text/strbuf.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/admin/incremental_alter_configs.h"

#define ALTER_VERSION 1
#define TOPICS_PER_REQUEST 500
#define RETRY_MS 2000
#define LOG_INTERVAL_MS 60000

struct raise_request {
    int32_t count;
    struct incremental_alter_configs_request_resource topics[TOPICS_PER_REQUEST];
    struct incremental_alter_configs_request_config configs[TOPICS_PER_REQUEST][LIMIT_CHANGES_MAX];
    struct limit_change changes[TOPICS_PER_REQUEST][LIMIT_CHANGES_MAX];
};

static void flush(struct shard *s, struct raise_request *r)
{
    struct incremental_alter_configs_request q = {.resources = {r->topics, r->count}};
    if (r->count > 0)
        (void)request_from_controllers(s, NULL, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, ALTER_VERSION,
                                       &q);
    r->count = 0;
}

static void add_topic(struct shard *s, struct raise_request *r, const struct later_topic *later,
                      bool logs)
{
    const struct meta_topic *t = meta_topic_by_id(&s->image, later->id);
    struct limit_change *changes = r->changes[r->count];
    uint32_t count = t != NULL ? later_settings_changes(&s->image, t->name, later, changes) : 0;
    if (count == 0) return;

    char text[LIMIT_CHANGES_MAX * 48] = "";
    struct strbuf w = {.to = text, .size = sizeof text};
    struct incremental_alter_configs_request_config *configs = r->configs[r->count];
    for (uint32_t i = 0; i < count; i++) {
        configs[i] = (struct incremental_alter_configs_request_config){
            slice_of_text(changes[i].key), CONFIG_OP_SET, slice_of_text(changes[i].value)};
        strbuf_printf(&w, " %s=%s", changes[i].key, changes[i].value);
    }
    r->topics[r->count++] = (struct incremental_alter_configs_request_resource){
        CONFIG_RESOURCE_TOPIC, slice_of_text(t->name), {configs, (int32_t)count}};
    if (logs)
        log_warn(s->env,
                 "topic %s kept more records under the metadata that were given up; setting%s",
                 t->name, text);
}

static uint64_t raise_to(struct shard *s, struct later_settings *later)
{
    if (later == NULL || later_settings_check(later, &s->image)) return ENV_NEVER;
    uint64_t now_ms = env_now_ms(s->env);
    if (now_ms < later->retry_due_ms) return later->retry_due_ms;

    bool logs = now_ms >= later->log_due_ms;
    if (logs) later->log_due_ms = now_ms + LOG_INTERVAL_MS;
    struct raise_request *r = zeroed(sizeof *r);
    for (uint32_t i = 0; i < later->count; i++) {
        add_topic(s, r, &later->topics[i], logs);
        if (r->count == TOPICS_PER_REQUEST) flush(s, r);
    }
    flush(s, r);
    free(r);
    return later->retry_due_ms = now_ms + RETRY_MS;
}

uint64_t raise_limits_turn(struct shard *s)
{
    if (s->number != 1 || !s->is_current || s->host.is_stopping) return ENV_NEVER;
    if (s->host.tier.uploads == NULL && !later_settings_are_pending(s->host.log_dirs->later))
        return ENV_NEVER;

    uint64_t copy_ms = raise_to(s, s->host.log_dirs->later);
    uint64_t bucket_ms = raise_to(s, tier_bucket_later_settings(&s->host));
    return copy_ms < bucket_ms ? copy_ms : bucket_ms;
}
