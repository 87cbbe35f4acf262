#include "cli/import/keys.h"

#include <string.h>

#include "proto/config/config.h"
#include "proto/config/topic_configs.h"

#define IDENTITY "the new nodes have their own IDs, roles, addresses and directories"
#define DETECTION "Jackdaw detects failures differently and keeps its own default"
#define TUNING "it tunes the internals of Kafka; Jackdaw keeps its own default"

/* All other supported keys are imported. */
/* clang-format off */
static const struct {
    const char *name;
    const char *why;
} skipped[] = {
    {"advertised.listeners",                            IDENTITY},
    {"broker.id",                                       IDENTITY},
    {"controller.listener.names",                       IDENTITY},
    {"controller.quorum.bootstrap.servers",             IDENTITY},
    {"controller.quorum.voters",                        IDENTITY},
    {"cordoned.log.dirs",                               IDENTITY},
    {"http.listeners",                                  IDENTITY},
    {"inter.broker.listener.name",                      IDENTITY},
    {"listener.security.protocol.map",                  IDENTITY},
    {"listeners",                                       IDENTITY},
    {"log.dir",                                         IDENTITY},
    {"log.dirs",                                        IDENTITY},
    {"metadata.log.dir",                                IDENTITY},
    {"node.id",                                         IDENTITY},
    {"process.roles",                                   IDENTITY},
    {"max.connections.per.ip",                          KEY_LOOPBACK},
    {"max.connections.per.ip.overrides",                KEY_LOOPBACK},
    {"broker.heartbeat.interval.ms",                    DETECTION},
    {"broker.session.timeout.ms",                       DETECTION},
    {"controller.quorum.election.timeout.ms",           DETECTION},
    {"replica.lag.time.max.ms",                         DETECTION},
    {"log.cleaner.backoff.ms",                          TUNING},
    {"log.cleaner.dedupe.buffer.size",                  TUNING},
    {"max.incremental.fetch.session.cache.slots",       TUNING},
    {"metadata.log.max.record.bytes.between.snapshots", TUNING},
    {"queued.max.request.bytes",                        TUNING},
    {"replica.fetch.max.bytes",                         TUNING},
    {"replica.fetch.response.max.bytes",                TUNING},
    {"replica.fetch.wait.max.ms",                       TUNING},
};
/* clang-format on */

/* A broker does not start with any other assignor. */
static bool are_builtin_assignors(const char *list)
{
    static const char *const names[] = {
        "uniform", "range", "org.apache.kafka.coordinator.group.assignor.UniformAssignor",
        "org.apache.kafka.coordinator.group.assignor.RangeAssignor"};
    struct slice word;
    bool is_builtin = false;
    while (config_next_word(&list, &word)) {
        is_builtin = false;
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
            is_builtin |= slice_equal(word, slice_of_text(names[i]));
        if (!is_builtin) break;
    }
    return is_builtin;
}

static bool is_one_of(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(name, *names) != 0) names++;
    return *names != NULL;
}

bool key_is_saved(const char *name)
{
    /* These do not depend on a listener, and apply to the imported quotas. */
    static const char *const limits[] = {
        "controller.quota.window.num", "controller.quota.window.size.seconds", "quota.window.num",
        "quota.window.size.seconds",   "max.connection.creation.rate",         NULL};
    const struct server_key *key = config_key_find(name);
    return key != NULL && key->verdict == CONFIG_SECURITY && !is_one_of(name, limits);
}

bool key_defines_listeners(const char *name)
{
    static const char *const names[] = {"listeners",
                                        "advertised.listeners",
                                        KEY_PROTOCOL_MAP,
                                        "inter.broker.listener.name",
                                        "controller.listener.names",
                                        NULL};
    return is_one_of(name, names);
}

const char *key_why_skipped(const char *name, const char *value)
{
    const struct server_key *key = config_key_find(name);
    if (key == NULL) return "unknown key";
    if (key_is_saved(name)) return KEY_SAVED;
    if (key->verdict == CONFIG_REFUSED && strcmp(value, key->default_value) == 0)
        return "Jackdaw always uses this value";
    if (key->verdict == CONFIG_REFUSED || key->verdict == CONFIG_NO_EFFECT) return key->text;
    if (strcmp(name, "group.consumer.assignors") == 0 && !are_builtin_assignors(value))
        return "only the assignors uniform and range are supported";
    for (size_t i = 0; i < sizeof skipped / sizeof skipped[0]; i++) {
        if (strcmp(name, skipped[i].name) == 0) return skipped[i].why;
    }
    return NULL;
}

const char *key_canonical(const char *name)
{
    if (strcmp(name, KEY_FLUSH_OLDER) == 0) name = KEY_FLUSH;
    const struct config_key *key = cluster_config_find(slice_of_text(name));
    if (key == NULL) return name;
    return key->scale != 1 ? key->synonym : key->name;
}

bool key_is_synonym(const char *name, const char *other)
{
    return strcmp(key_canonical(name), key_canonical(other)) == 0;
}

bool key_affects_retention(const char *name)
{
    static const char *const names[] = {
        "cleanup.policy",  "delete.retention.ms", "log.cleaner.enable",       CONFIG_MIN_LAG,
        "retention.bytes", "retention.ms",        "offsets.retention.minutes"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (key_is_synonym(name, names[i])) return true;
    }
    return false;
}
