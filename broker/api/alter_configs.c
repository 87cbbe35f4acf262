/* AlterConfigs and IncrementalAlterConfigs. Only this broker can tell whether its new TLS settings
 * load, so a job tries them before the request is forwarded. Log levels change here. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/api/described.h"
#include "broker/api/handlers.h"
#include "common/check.h"
#include "common/zeroed.h"
#include "proto/config.h"
#include "proto/kafka_errors.h"
#include "proto/msg/alter_configs.h"
#include "proto/msg/incremental_alter_configs.h"
#include "proto/topic_configs.h"
#include "security/acl/error_response.h"
#include "security/config/renewable_keys.h"
#include "security/describe/loggers.h"

struct tls_check {
    struct job job;
    struct request *request;
    struct buf *body;
    uint32_t count;
    struct tls_context *contexts[META_LISTENERS_MAX];
    struct tls_settings settings[META_LISTENERS_MAX]; /* They own their renewable texts. */
    char error[TLS_ERROR_MAX];
};

/* The image as it would be after the request. */
struct preview {
    struct shard *s;
    bool is_incremental;
    struct array resources;
    bool validate_only;
};

/* Returns NULL for a null value. */
static const char *text_of(struct shard *s, struct slice value)
{
    if (value.data == NULL) return NULL;

    value = config_trim(value);
    char *text = arena_take(&s->scratch, value.size + 1, 1);
    if (text == NULL) return NULL;
    memcpy(text, value.data, value.size);
    text[value.size] = '\0';
    return text;
}

static bool is_broker(int8_t type, struct slice name, const char *broker)
{
    return type == CONFIG_RESOURCE_BROKER && slice_equal(name, slice_of_text(broker));
}

static void apply_incremental(const struct preview *p, const char *broker, struct slice key,
                              const char **value)
{
    const struct incremental_alter_configs_request_resource *all = p->resources.items;
    for (int32_t i = 0; i < p->resources.count; i++) {
        if (!is_broker(all[i].resource_type, all[i].resource_name, broker)) continue;
        const struct incremental_alter_configs_request_config *configs = all[i].configs.items;
        for (int32_t j = 0; j < all[i].configs.count; j++) {
            if (!slice_equal(configs[j].name, key)) continue;
            bool is_set = configs[j].config_operation == CONFIG_OP_SET;
            *value = is_set ? text_of(p->s, configs[j].value) : NULL;
        }
    }
}

/* The older request deletes the keys that it does not name. */
static void apply_complete(const struct preview *p, const char *broker, struct slice key,
                           const char **value)
{
    const struct alter_configs_request_resource *all = p->resources.items;
    for (int32_t i = 0; i < p->resources.count; i++) {
        if (!is_broker(all[i].resource_type, all[i].resource_name, broker)) continue;
        const struct alter_configs_request_config *configs = all[i].configs.items;
        *value = NULL;
        for (int32_t j = 0; j < all[i].configs.count; j++) {
            if (slice_equal(configs[j].name, key)) *value = text_of(p->s, configs[j].value);
        }
    }
}

static const char *find_new_value(const void *context, const char *broker, const char *key)
{
    const struct preview *p = context;
    const char *value = meta_config_find(&p->s->image, CONFIG_RESOURCE_BROKER, broker, key);
    if (p->is_incremental)
        apply_incremental(p, broker, slice_of_text(key), &value);
    else
        apply_complete(p, broker, slice_of_text(key), &value);
    return value;
}

static bool decode(struct shard *s, struct request *r, struct slice body, struct preview *out)
{
    struct incremental_alter_configs_request incremental;
    struct alter_configs_request complete;
    *out = (struct preview){s, r->api->key == KAFKA_API_INCREMENTAL_ALTER_CONFIGS, {0}, false};
    if (request_decode(s, r, body, out->is_incremental ? (void *)&incremental : &complete) != 0)
        return false;

    out->resources = out->is_incremental ? incremental.resources : complete.resources;
    out->validate_only = out->is_incremental ? incremental.validate_only : complete.validate_only;
    return true;
}

/* Returns NULL if the settings of no listener change. */
static struct tls_check *check_of(struct shard *s, const struct preview *preview)
{
    const struct security_options *o = s->options->node.security;
    struct tls_check *check = NULL;
    for (uint32_t i = 0; o != NULL && i < o->listener_count; i++) {
        const struct listener_security *l = &o->listeners[i];
        if (l->tls_context == NULL) continue;

        struct tls_settings before = l->tls, after = l->tls;
        renewable_keys_apply(&s->image, s->options->id, l->name, &before);
        renewable_keys_apply_from(find_new_value, preview, s->options->id, l->name, &after);
        if (renewable_texts_equal(&before, &after)) continue;

        if (check == NULL) check = zeroed(sizeof *check);
        CHECK(check->count < META_LISTENERS_MAX);
        check->contexts[check->count] = l->tls_context;
        renewable_texts_copy(&check->settings[check->count++], &after);
    }
    return check;
}

static void run_check(struct fs *fs, struct job *job)
{
    (void)fs;
    struct tls_check *check = (struct tls_check *)(void *)job;
    for (uint32_t i = 0; job->rc == 0 && i < check->count; i++)
        job->rc = tls_validate_update(check->contexts[i], &check->settings[i], check->error);
}

/* A request for loggers only needs no controller. For any other, the controller validates the
 * loggers in the same way, and reports their results with the rest. */
static bool alter_loggers_or_forward(struct shard *s, struct request *r, struct slice body,
                                     const struct preview *p)
{
    struct incremental_alter_configs_request q = {p->resources, p->validate_only};
    int32_t count = p->is_incremental ? loggers_count(&q) : 0;
    if (count == 0) return handle_forward(s, r, body);

    struct described_node node = described_broker(s);
    struct altered_resource *results =
        arena_take(&s->scratch, (size_t)q.resources.count, sizeof *results);
    if (results == NULL) return false;
    loggers_alter(&node, s->env, &q, results);
    if (count < q.resources.count) return handle_forward(s, r, body);

    request_answer(s, r,
                   &(struct incremental_alter_configs_response){.responses = {results, count}});
    return true;
}

bool handle_alter_configs(struct shard *s, struct request *r, struct slice body)
{
    struct preview preview;
    if (!decode(s, r, body, &preview)) return handle_forward(s, r, body);

    struct tls_check *check = check_of(s, &preview);
    if (check == NULL) return alter_loggers_or_forward(s, r, body, &preview);

    check->job =
        (struct job){.link.kind = TLS_CHECK_JOB_KIND, .run = run_check, .lane = ENV_LANE_COMPUTE};
    check->request = r;
    check->body = buf_of(body);
    conn_pause(s, r->conn, CONN_PAUSE_CHECK);
    s->jobs_out++;
    env_submit(s->env, &check->job);
    return true;
}

void alter_configs_on_job(struct shard *s, struct job *job)
{
    struct tls_check *check = (struct tls_check *)(void *)job;
    struct request *r = check->request;
    CHECK(s->jobs_out > 0);

    s->jobs_out--;
    if (r->conn != NULL) conn_resume(s, r->conn, CONN_PAUSE_CHECK);
    char message[TLS_ERROR_MAX + 64];
    (void)snprintf(message, sizeof message, "nothing was changed: %s", check->error);
    struct slice body = buf_slice(check->body);
    struct preview preview;
    s->scratch.used = 0;
    if (r->conn == NULL)
        request_answer_nothing(s, r, false);
    else if (job->rc != 0)
        forward_refuse(s, r, body, KAFKA_INVALID_REQUEST, message);
    else if (!decode(s, r, body, &preview) || !alter_loggers_or_forward(s, r, body, &preview))
        request_answer_nothing(s, r, true);
    for (uint32_t i = 0; i < check->count; i++) renewable_texts_free(&check->settings[i]);
    buf_unref(check->body);
    free(check);
}
