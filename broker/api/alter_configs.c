/* AlterConfigs and IncrementalAlterConfigs. Only this broker can tell whether its new TLS settings
 * load, so a job tries them before the request is forwarded. Log levels change here. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/api/described.h"
#include "broker/api/handlers.h"
#include "common/check.h"
#include "common/tls_context.h"
#include "common/zeroed.h"
#include "proto/config.h"
#include "proto/kafka_errors.h"
#include "proto/msg/alter_configs.h"
#include "proto/msg/incremental_alter_configs.h"
#include "proto/topic_configs.h"
#include "security/acl/error_response.h"
#include "security/config/renewable_keys.h"
#include "security/describe/loggers.h"
#include "security/nodes/identity.h"

struct tls_check {
    struct job job;
    struct request *request;
    struct buf *body;
    uint32_t count;
    struct tls_context *contexts[META_LISTENERS_MAX];
    struct tls_settings settings[META_LISTENERS_MAX]; /* They own their renewable texts. */
    const struct listener_security *inter_broker;     /* NULL unless its settings change. */
    struct tls_settings link_before;                  /* It owns its renewable texts. */
    struct tls_link_change link;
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

/* Whether the request gives a broker's key a value that is neither empty nor stored already. */
static bool is_new_value(const struct preview *p, struct slice broker, const char *key,
                         struct slice value)
{
    const char *name = text_of(p->s, broker), *text = text_of(p->s, value);
    if (name == NULL || text == NULL || text[0] == '\0') return false;

    const char *stored = meta_config_find(&p->s->image, CONFIG_RESOURCE_BROKER, name, key);
    return stored == NULL || strcmp(stored, text) != 0;
}

static bool sets_incremental(const struct preview *p, const char *key)
{
    const struct incremental_alter_configs_request_resource *all = p->resources.items;
    for (int32_t i = 0; i < p->resources.count; i++) {
        if (all[i].resource_type != CONFIG_RESOURCE_BROKER) continue;
        const struct incremental_alter_configs_request_config *configs = all[i].configs.items;
        for (int32_t j = 0; j < all[i].configs.count; j++) {
            if (configs[j].config_operation == CONFIG_OP_SET &&
                slice_equal(configs[j].name, slice_of_text(key)) &&
                is_new_value(p, all[i].resource_name, key, configs[j].value))
                return true;
        }
    }
    return false;
}

static bool sets_complete(const struct preview *p, const char *key)
{
    const struct alter_configs_request_resource *all = p->resources.items;
    for (int32_t i = 0; i < p->resources.count; i++) {
        if (all[i].resource_type != CONFIG_RESOURCE_BROKER) continue;
        const struct alter_configs_request_config *configs = all[i].configs.items;
        for (int32_t j = 0; j < all[i].configs.count; j++) {
            if (slice_equal(configs[j].name, slice_of_text(key)) &&
                is_new_value(p, all[i].resource_name, key, configs[j].value))
                return true;
        }
    }
    return false;
}

/* Controllers take no TLS settings from the metadata. Returns true if it has refused. */
static bool refuse_controller_rule(struct shard *s, struct request *r, struct slice body,
                                   const struct preview *p)
{
    const struct security_options *o = s->options->node.security;
    if (o == NULL || o->controller_listener == NULL || o->controller_listener->is_served)
        return false;

    char key[128], message[384];
    (void)snprintf(key, sizeof key, "listener.name.%s.ssl.denied.certificates",
                   o->controller_listener->name);
    for (char *at = key; *at != '\0'; at++) *at = (char)tolower((uint8_t)*at);
    if (!(p->is_incremental ? sets_incremental(p, key) : sets_complete(p, key))) return false;

    (void)snprintf(message, sizeof message,
                   "nothing was changed: %s would not protect the controllers, which read TLS "
                   "settings only from files; revoke the certificate in a CRL, and name that with "
                   "ssl.crl.location in the controllers' properties files",
                   key);
    forward_refuse(s, r, body, KAFKA_INVALID_REQUEST, message);
    return true;
}

/* Without an advertised host, other brokers connect to the loopback address. */
static const char *advertised_host(const struct shard *s, const char *listener)
{
    for (uint32_t i = 0; i < s->options->listener_count; i++) {
        const struct broker_listener *l = &s->options->listeners[i];
        if (strcmp(l->name, listener) == 0 && l->advertised_host[0] != '\0')
            return l->advertised_host;
    }
    return "127.0.0.1";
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
        if (l != o->inter_broker_listener) continue;

        check->inter_broker = l;
        renewable_texts_copy(&check->link_before, &before);
        check->link = (struct tls_link_change){.before = &check->link_before,
                                               .after = &check->settings[check->count - 1],
                                               .host = advertised_host(s, l->name)};
    }
    return check;
}

static void run_check(struct fs *fs, struct job *job)
{
    (void)fs;
    struct tls_check *check = (struct tls_check *)(void *)job;
    for (uint32_t i = 0; job->rc == 0 && i < check->count; i++)
        job->rc = tls_validate_update(check->contexts[i], &check->settings[i], check->error);
    if (job->rc == 0 && check->inter_broker != NULL)
        job->rc =
            tls_context_validate_link(check->inter_broker->tls_context, &check->link, check->error);
}

/* Whether the other brokers would know this one by its new certificate. Sets check->error. */
static bool keeps_node_id(const struct shard *s, struct tls_check *check)
{
    const struct listener_security *l = check->inter_broker;
    if (check->link.new_subject == NULL || l->has_sasl || !security_authenticates(l)) return true;

    char principal[PRINCIPAL_MAX], why[NODE_WHY_SIZE];
    const char *problem = node_auth_subject_problem(l, check->link.new_subject, principal);
    if (problem != NULL)
        (void)snprintf(why, sizeof why, "its subject %s", problem);
    else if (node_identity_allows(&s->node_auth, l, principal, NODE_BROKER, s->options->id, why))
        return true;
    (void)snprintf(
        check->error, sizeof check->error,
        "listener %s links the brokers, and they would refuse the new certificate: %.360s", l->name,
        why);
    return false;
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
    if (refuse_controller_rule(s, r, body, &preview)) return true;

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
    if (job->rc == 0 && !keeps_node_id(s, check)) job->rc = -ERR_INVALID;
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
    renewable_texts_free(&check->link_before);
    free(check->link.new_subject);
    buf_unref(check->body);
    free(check);
}
