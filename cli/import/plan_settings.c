/* Selects the configurations to import: supported keys with valid values. */
#include <stdlib.h>
#include <string.h>

#include "cli/import/keys.h"
#include "cli/import/plan.h"
#include "common/base/check.h"
#include "proto/config/server_keys.h"
#include "proto/config/subscription_configs.h"
#include "proto/config/topic_configs.h"

/* NULL: Jackdaw does not store this key in its metadata. */
static const struct config_key *key_of(const struct kafka_config *c)
{
    struct slice key = slice_of_text(c->key);
    const struct config_key *found = NULL;
    switch (c->type) {
    case CONFIG_RESOURCE_TOPIC: return topic_config_find(key);
    case CONFIG_RESOURCE_GROUP: return group_config_find(key);
    case META_CONFIG_CLIENT_METRICS: return subscription_config_find(key);
    case CONFIG_RESOURCE_BROKER:
        if (c->name[0] == '\0') found = cluster_config_find(key);
        return found == NULL ? broker_config_find(key) : found;
    default: return NULL;
    }
}

static const char *owner_of(const struct kafka_config *c)
{
    switch (c->type) {
    case CONFIG_RESOURCE_TOPIC: return "topic ";
    case CONFIG_RESOURCE_GROUP: return "group ";
    case META_CONFIG_CLIENT_METRICS: return "client metrics subscription ";
    case CONFIG_RESOURCE_BROKER: return c->name[0] == '\0' ? "the cluster" : "broker ";
    default: return "resource ";
    }
}

static bool is_of_left_out_topic(const struct plan *p, const struct kafka_config *c)
{
    if (c->type != CONFIG_RESOURCE_TOPIC) return false;
    for (uint32_t i = 0; i < p->topic_count; i++) {
        const struct topic_plan *t = &p->topics[i];
        if (strcmp(t->kafka->name, c->name) == 0) return t->left_out != NULL;
    }
    return true;
}

/* Kafka has more dynamic broker keys than Jackdaw. */
static const char *why_unknown(const struct kafka_config *c)
{
    const struct server_key *key = NULL;
    if (c->type == CONFIG_RESOURCE_BROKER) key = config_key_find(c->key);
    if (key == NULL) return "unknown key";
    if (key->verdict == CONFIG_SUPPORTED || key->verdict == CONFIG_SECURITY)
        return "not a dynamic key; set it in server.properties";
    CHECK(key->verdict != CONFIG_SEED); /* plan_overrides() has removed those of brokers. */
    return key->text;
}

char *plan_normalize(const struct config_key *key, const char *value)
{
    char *text = copy_text(value);
    text[config_normalize(key, slice_of_text(value), text).size] = '\0';
    /* Kafka treats every negative limit as none. */
    int64_t number;
    bool is_limit = strcmp(key->name, "retention.ms") == 0 ||
                    strcmp(key->name, "retention.bytes") == 0;
    if (!is_limit || !number_of(text, INT64_MIN, -1, &number)) return text;
    free(text);
    return copy_text("-1");
}

static void skip_setting(struct plan *p, const struct kafka_config *c, bool is_known,
                         const char *why)
{
    bool is_topic = c->type == CONFIG_RESOURCE_TOPIC;
    /* A value may be a secret. */
    char *text = format_text("config %s=%s of %s%s: %s", c->key, is_topic ? c->value : "...",
                             owner_of(c), c->name, why);
    if (!is_known || !key_affects_retention(c->key))
        strings_add(&p->left_out, text);
    else if (is_topic)
        plan_add(&p->errors, "%s; correct it in Kafka, or use --without %s", text, c->name);
    else
        plan_add(&p->errors, "%s; choose a value with --set %s=VALUE", text, c->key);
    free(text);
}

static void plan_setting(struct plan *p, const struct kafka_config *c)
{
    const struct config_key *key = key_of(c);
    if (key == NULL) {
        skip_setting(p, c, false, why_unknown(c));
        return;
    }
    if (c->type == CONFIG_RESOURCE_BROKER && strcmp(c->key, "max.connections.per.ip") == 0) {
        skip_setting(p, c, false, KEY_LOOPBACK);
        return;
    }
    if (strcmp(c->key, BROKER_CORDONED) == 0) {
        skip_setting(p, c, false, "the new brokers have their own directories");
        return;
    }
    char why[CONFIG_WHY_SIZE] = "the name or value is too long";
    char *value = plan_normalize(key, c->value);
    bool fits = strlen(value) <= META_VALUE_MAX && strlen(c->key) <= META_KEY_MAX &&
                strlen(c->name) <= META_NAME_MAX;
    if (!fits || config_check(key, slice_of_text(value), why) != 0) {
        skip_setting(p, c, true, why);
        free(value);
        return;
    }
    p->settings = grow_memory(p->settings, (p->setting_count + 1) * sizeof *p->settings);
    p->settings[p->setting_count++] = (struct setting_plan){.kafka = c, .value = value};
}

void plan_settings(struct plan *p)
{
    for (const struct kafka_config *c = p->metadata.configs; c != NULL; c = c->hh.next) {
        if (!is_of_left_out_topic(p, c)) plan_setting(p, c);
    }
}
