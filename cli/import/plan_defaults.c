/* Plans the cluster's topic defaults. Most are in the server.properties of Kafka's brokers, not in
 * the log directories. Without those files the retention time and the cleanup policy are unknown,
 * so the defaults must not delete any record. */
#include <stdlib.h>
#include <string.h>

#include "cli/import/plan.h"
#include "proto/config.h"
#include "proto/topic_configs.h"

/* Node keys that are imported with the cluster defaults. */
#define CLEANER "log.cleaner.enable"
#define OFFSETS "offsets.retention.minutes"
#define AUTO_CREATE "auto.create.topics.enable"
#define TXN_TIMEOUT "transaction.max.timeout.ms"
#define TXN_EXPIRATION "transactional.id.expiration.ms"
/* Kafka uses the second key if log.flush.interval.ms is not set. */
#define FLUSH "log.flush.interval.ms"
#define FLUSH_OLDER "log.flush.scheduler.interval.ms"

/* A broker's server.properties. */
struct properties {
    const char *path;
    struct strings keys;
    struct strings values;
};

/* Returns the canonical name of a default, which keys in different units share. NULL: the key is
 * specific to a node and is not imported. */
static const char *canonical_name(const char *name)
{
    if (strcmp(name, CLEANER) == 0) return CLEANER;
    if (strcmp(name, OFFSETS) == 0) return OFFSETS;
    if (strcmp(name, AUTO_CREATE) == 0) return AUTO_CREATE;
    if (strcmp(name, TXN_TIMEOUT) == 0) return TXN_TIMEOUT;
    if (strcmp(name, TXN_EXPIRATION) == 0) return TXN_EXPIRATION;
    if (strcmp(name, FLUSH_OLDER) == 0) name = FLUSH;
    const struct config_key *key = cluster_config_find(slice_of_text(name));
    if (key == NULL) return NULL;
    bool is_topics = topic_config_find(slice_of_text(key->name)) == key;
    return is_topics || key->synonym == NULL ? key->name : key->synonym;
}

static bool is_synonym(const char *name, const char *canonical)
{
    const char *found = canonical_name(name);
    return found != NULL && strcmp(found, canonical) == 0;
}

static bool is_set_by_option(const struct plan *p, const char *canonical)
{
    bool is_set = false;
    for (size_t i = 0; i < p->options->sets->count && !is_set; i++) {
        char *text = copy_text(p->options->sets->items[i]), *key = NULL, *value = NULL;
        is_set = split_pair(text, '=', &key, &value) && is_synonym(trim(key), canonical);
        free(text);
    }
    return is_set;
}

/* Sets a default in the new cluster's metadata, or in the configuration of every node. */
static void set_default(struct plan *p, const char *key, const char *value)
{
    if (cluster_config_find(slice_of_text(key)) != NULL)
        kafka_default_set(&p->metadata, key, value);
    else
        plan_add(&p->node_sets, "%s=%s", key, value);
}

/* ---- With --properties ---- */

static int keep_pair(struct server_config *c, void *arg, const char *key, const char *value)
{
    struct properties *f = arg;
    (void)c;
    strings_add(&f->keys, key);
    strings_add(&f->values, value);
    return 0;
}

/* As in Java, the last occurrence of a key wins. */
static const char *value_in(const struct properties *f, const char *key)
{
    for (size_t i = f->keys.count; i-- > 0;) {
        if (strcmp(f->keys.items[i], key) == 0) return f->values.items[i];
    }
    return NULL;
}

static void read_properties(struct plan *p, struct server_config *c, struct properties *f)
{
    if (config_read_file(c, f->path, keep_pair, f) != 0) {
        plan_add(&p->errors, "--properties %s", c->error);
        return;
    }
    /* A missing key implies Kafka's default only in a broker's file. */
    const char *roles = value_in(f, "process.roles");
    if (roles == NULL || strstr(roles, "broker") == NULL)
        plan_add(&p->errors,
                 "--properties %s: process.roles does not include broker; specify a broker's "
                 "server.properties",
                 f->path);
}

/* Returns whether a file's value for the key applies. --set overrides it, and so does a dynamic
 * default, as in Kafka. */
static bool is_effective(const struct plan *p, const char *key)
{
    const char *canonical = canonical_name(key);
    return canonical != NULL && !is_set_by_option(p, canonical) &&
           kafka_config_find(&p->metadata, CONFIG_RESOURCE_BROKER, "", key) == NULL;
}

/* Reports the keys of a that differ in b; with `only_absent`, only those missing from b. */
static void compare(struct plan *p, const struct properties *a, const struct properties *b,
                    bool only_absent)
{
    for (size_t i = 0; i < a->keys.count; i++) {
        const char *key = a->keys.items[i];
        const char *mine = value_in(a, key), *other = value_in(b, key);
        if (mine != a->values.items[i] || !is_effective(p, key)) continue;
        if (other != NULL && (only_absent || strcmp(mine, other) == 0)) continue;
        plan_add(&p->errors,
                 "%s has %s=%s, but %s has %s; all brokers must use the same value: choose it with "
                 "--set %s=VALUE",
                 a->path, key, mine, b->path, other == NULL ? "no value" : other, key);
    }
}

/* An invalid value of these keys cannot be skipped: the built-in default might delete more data. */
static bool affects_retention(const char *key)
{
    static const char *const names[] = {"cleanup.policy", "retention.bytes", "retention.ms",
                                        CLEANER, OFFSETS};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (is_synonym(key, names[i])) return true;
    }
    return false;
}

static void import_properties(struct plan *p, struct server_config *c, const struct properties *f)
{
    for (size_t i = 0; i < f->keys.count; i++) {
        const char *key = f->keys.items[i], *value = f->values.items[i];
        if (value != value_in(f, key) || !is_effective(p, key)) continue;
        if (strcmp(key, FLUSH_OLDER) == 0 && value_in(f, FLUSH) != NULL) continue;
        if (strcmp(key, FLUSH_OLDER) == 0) key = FLUSH;
        if (config_set(c, key, value) == 0) {
            if (config_key_find(key) != NULL) value = config_text(c, key); /* It may be clamped. */
            set_default(p, key, value);
            plan_add(&p->notes, "default %s=%s is imported from %s", key, value, f->path);
        } else if (affects_retention(key)) {
            plan_add(&p->errors, "%s: %s; choose a value with --set %s=VALUE", f->path, c->error,
                     key);
        } else {
            plan_add(&p->left_out, "%s: %s", f->path, c->error);
        }
    }
}

static void import_files(struct plan *p)
{
    const struct strings *paths = &p->options->properties;
    struct properties *files = get_memory(paths->count * sizeof *files);
    struct server_config *c = get_memory(sizeof *c);
    for (size_t i = 0; i < paths->count; i++) {
        files[i].path = paths->items[i];
        read_properties(p, c, &files[i]);
    }
    for (size_t i = 1; i < paths->count && p->errors.count == 0; i++) {
        compare(p, &files[0], &files[i], false);
        compare(p, &files[i], &files[0], true);
    }
    if (p->errors.count == 0) import_properties(p, c, &files[0]);
    for (size_t i = 0; i < paths->count; i++) {
        strings_close(&files[i].keys);
        strings_close(&files[i].values);
    }
    free(files);
    config_close(c);
    free(c);
}

/* ---- Without --properties ---- */

static bool is_known(const struct plan *p, const char *canonical)
{
    for (const struct kafka_config *c = p->metadata.configs; c != NULL; c = c->hh.next) {
        bool is_default = c->type == CONFIG_RESOURCE_BROKER && c->name[0] == '\0';
        if (is_default && is_synonym(c->key, canonical)) return true;
    }
    return is_set_by_option(p, canonical);
}

#define DELETE_CONFIG \
    "kafka-configs --alter --entity-type brokers --entity-default --delete-config "

/* The cleanup policy is empty. If Kafka's default was compact, a topic's retention.ms had no
 * effect, and the policy delete would activate it. */
static void disable_retention(struct plan *p)
{
    static const struct {
        const char *canonical;
        const char *key;
        const char *value;
        const char *unknown;
        const char *revert_hint;
    } rows[] = {
        {"retention.ms", "log.retention.ms", "-1", "retention time",
         "to restore 7 days: " DELETE_CONFIG "log.retention.ms"},
        {"cleanup.policy", "log.cleanup.policy", "", "cleanup policy",
         "to restore delete: " DELETE_CONFIG "log.cleanup.policy"},
        {OFFSETS, OFFSETS, "2147483647", "offset retention for empty groups",
         "to restore 7 days: remove the key from each server.properties"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (is_known(p, rows[i].canonical)) continue;
        set_default(p, rows[i].key, rows[i].value);
        plan_add(&p->notes,
                 "Kafka's default %s is unknown without --properties FILE; using %s=%s to keep all "
                 "data (%s)",
                 rows[i].unknown, rows[i].key, rows[i].value, rows[i].revert_hint);
    }
}

/* ---- Keys that are not set anywhere ---- */

/* Keeps Kafka's built-in defaults where Jackdaw's differ. */
static void keep_kafka_defaults(struct plan *p)
{
    static const struct {
        const char *key;
        const char *value;
        int32_t version_end; /* Applies below this metadata.version; 0: to all. */
        const char *hint;
    } rows[] = {
        {"min.insync.replicas", "1", 0, "2 is safer for topics with three replicas"},
        {"default.replication.factor", "1", 0, "3 is safer with three or more brokers"},
        {"log.message.timestamp.after.max.ms", "9223372036854775807", KAFKA_METADATA_VERSION_4_0,
         "3600000 is the default since Kafka 4.0"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        bool is_newer =
            rows[i].version_end != 0 && p->metadata.metadata_version >= rows[i].version_end;
        if (is_newer || is_known(p, canonical_name(rows[i].key))) continue;
        set_default(p, rows[i].key, rows[i].value);
        plan_add(&p->notes, "using Kafka's default %s=%s because the key is not set (%s)",
                 rows[i].key, rows[i].value, rows[i].hint);
    }
}

void plan_defaults(struct plan *p)
{
    if (p->options->properties.count > 0)
        import_files(p);
    else
        disable_retention(p);
    keep_kafka_defaults(p);
}
