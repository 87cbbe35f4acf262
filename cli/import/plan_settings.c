/* Selects the configurations to import: supported keys with valid values. */
#include <stdlib.h>
#include <string.h>

#include "cli/import/plan.h"
#include "proto/server_keys.h"
#include "proto/topic_configs.h"

/* NULL: Jackdaw does not store this key in its metadata. */
static const struct config_key *key_of(const struct kafka_config *c)
{
    struct slice key = slice_of_text(c->key);
    const struct config_key *found = NULL;
    switch (c->type) {
    case CONFIG_RESOURCE_TOPIC: return topic_config_find(key);
    case CONFIG_RESOURCE_GROUP: return group_config_find(key);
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
    if (key->verdict == CONFIG_SUPPORTED) return "not a dynamic key; set it in server.properties";
    if (key->verdict == CONFIG_SEED) return "the key can only be set for the whole cluster";
    return key->text;
}

static void plan_setting(struct plan *p, const struct kafka_config *c)
{
    const struct config_key *key = key_of(c);
    char why[CONFIG_WHY_SIZE] = "the name or value is too long";
    struct slice value = slice_of_text(c->value);
    char *buffer = get_memory(value.size + 1);
    /* A value may be a secret. */
    const char *shown = c->type == CONFIG_RESOURCE_TOPIC ? c->value : "...";
    if (key != NULL) value = config_normalize(key, value, buffer);
    bool fits = value.size <= META_VALUE_MAX && strlen(c->key) <= META_KEY_MAX &&
                strlen(c->name) <= META_NAME_MAX;
    if (key == NULL || !fits || config_check(key, value, why) != 0) {
        plan_add(&p->left_out, "config %s=%s of %s%s: %s", c->key, shown, owner_of(c), c->name,
                 key == NULL ? why_unknown(c) : why);
        free(buffer);
        return;
    }
    p->settings = grow_memory(p->settings, (p->setting_count + 1) * sizeof *p->settings);
    struct setting_plan *s = &p->settings[p->setting_count++];
    s->kafka = c;
    s->value = get_memory(value.size + 1);
    memcpy(s->value, value.data, value.size);
    s->value[value.size] = '\0';
    free(buffer);
}

void plan_settings(struct plan *p)
{
    for (const struct kafka_config *c = p->metadata.configs; c != NULL; c = c->hh.next) {
        if (!is_of_left_out_topic(p, c)) plan_setting(p, c);
    }
}
