#include "broker/unused_configs.h"

#include <stdio.h>

#include "proto/config/server_keys.h"
#include "proto/config/topic_configs.h"
#include "security/config/listener_keys.h"

/* Earlier releases stored TLS keys for any name, and a listener can be removed. */
static void log_listener_key(const struct shard *s, bool is_default, struct slice name,
                             const struct listener_key *key)
{
    char why[LISTENER_KEYS_WHY_SIZE], other[LISTENER_KEYS_WHY_SIZE];
    if (listener_key_fits_node(key, s->options->node.security, why)) return;
    if (is_default && listener_key_fits_broker(key, &s->image, LISTENER_KEYS_ALL_BROKERS, other))
        return;

    log_warn(s->env, "the dynamic setting %.*s has no effect: %s", SLICE_TEXT(name), why);
}

static const char *reason_of(const struct server_key *key)
{
    return key->verdict == CONFIG_NO_EFFECT ? key->text : "set it in the properties file";
}

void unused_configs_log(const struct shard *s, struct slice broker, struct slice name)
{
    char id[16];
    (void)snprintf(id, sizeof id, "%d", s->options->id);
    if (s->number != 1 || (broker.size > 0 && !slice_equal(broker, slice_of_text(id)))) return;

    struct listener_key of_listener;
    bool has_listener = listener_key_parse(name, &of_listener);
    const struct config_key *key =
        broker_config_find(has_listener ? slice_of_text(LISTENER_KEYS_THREADS) : name);
    if (has_listener && of_listener.tls != NULL)
        log_listener_key(s, broker.size == 0, name, &of_listener);
    else if (key != NULL && !key->has_effect)
        log_warn(s->env, "the dynamic setting %.*s has no effect: %s", SLICE_TEXT(name),
                 reason_of(config_key_find(key->name)));
}

void unused_configs_log_all(const struct shard *s)
{
    for (const struct meta_config *c = s->image.configs; c != NULL; c = c->hh.next) {
        if (c->type == CONFIG_RESOURCE_BROKER)
            unused_configs_log(s, slice_of_text(c->name), slice_of_text(c->key));
    }
}
