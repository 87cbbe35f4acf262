/* Plans the cluster's defaults. A key has the first of: the value of --set; the dynamic value that
 * all brokers have; the dynamic default; the value in the brokers' server.properties; Kafka's
 * built-in default. Without those files the retention time and the cleanup policy may be unknown,
 * and the defaults must then not delete any record. */
#include <stdlib.h>
#include <string.h>

#include "cli/import/keys.h"
#include "cli/import/plan.h"
#include "proto/config/config.h"
#include "proto/config/topic_configs.h"

/* ---- --set ---- */

/* Removes the dynamic values that do not apply. Kafka's dynamic keys include neither times in
 * other units than milliseconds, nor the retention keys that are no topic defaults. */
static void drop_ineffective(struct plan *p)
{
    struct kafka_config *c, *next;
    HASH_ITER(hh, p->metadata.configs, c, next)
    {
        if (c->type != CONFIG_RESOURCE_BROKER) continue;
        const struct config_key *key = cluster_config_find(slice_of_text(c->key));
        bool is_ignored = key != NULL ? key->scale != 1 : key_affects_retention(c->key);
        if (!is_ignored && !plan_is_set_by_option(p, c->key)) continue;
        plan_add(&p->left_out, "config %s=... of %s%s: %s", c->key,
                 c->name[0] == '\0' ? "the cluster" : "broker ", c->name,
                 is_ignored ? "not a dynamic key, so Kafka ignores it" : "--set overrides it");
        kafka_config_drop(&p->metadata, c);
    }
}

/* The cluster defaults go into the metadata, so that they apply from the first start, whatever the
 * nodes' files contain. */
static void import_options(struct plan *p)
{
    struct server_config *c = get_memory(sizeof *c);
    for (size_t i = 0; i < p->options->sets->count; i++) {
        const char *set = p->options->sets->items[i];
        char *text = copy_text(set), *key = NULL, *value = NULL;
        if (!split_pair(text, '=', &key, &value))
            plan_add(&p->errors, "--set expects key=value, not %s", set);
        else if (config_set(c, trim(key), value) != 0)
            plan_add(&p->errors, "--set %s", c->error);
        free(text);
    }
    for (uint32_t i = 0; i < c->count; i++) {
        const struct server_value *v = &c->values[i];
        if (v->key->verdict == CONFIG_SEED) plan_set_default(p, v->key->name, v->text);
    }
    for (uint32_t i = 0; i < c->unknown_count; i++)
        plan_add(&p->left_out, "--set %s: unknown key", c->unknown_keys[i]);
    config_close(c);
    free(c);
}

/* ---- Without --properties ---- */

static bool is_known(const struct plan *p, const char *key)
{
    return plan_has_default(p, key) || plan_is_set_by_option(p, key);
}

/* The cleanup policy is empty. If Kafka's default was compact, a topic's retention.ms had no
 * effect, and the policy delete would activate it. */
static void disable_retention(struct plan *p)
{
    static const struct {
        const char *key;
        const char *value;
        const char *unknown;
        const char *usual;
        const char *usual_value; /* NULL: the key cannot be changed at run time. */
    } rows[] = {
        {"log.retention.ms", "-1", "retention time", "7 days", "7d"},
        {"log.cleanup.policy", "", "cleanup policy", "delete", "delete"},
        {"offsets.retention.minutes", "2147483647", "offset retention for empty groups", "7 days",
         NULL},
    };
    /* The command deletes records, so it must not reach the cluster of a variable or a profile. */
    char *dir = shell_word(slice_of_text(p->options->to));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (is_known(p, rows[i].key)) continue;
        plan_set_default(p, rows[i].key, rows[i].value);
        char *way = rows[i].usual_value == NULL
                        ? copy_text("remove the key from each server.properties")
                        : format_text("jackdaw configs set cluster --dir %s %s=%s", dir,
                                      rows[i].key, rows[i].usual_value);
        plan_add(&p->notes,
                 "Kafka's default %s is unknown without --properties FILE; using %s=%s to keep all "
                 "data (to restore %s: %s)",
                 rows[i].unknown, rows[i].key, rows[i].value, rows[i].usual, way);
        free(way);
    }
    free(dir);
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
        if (is_newer || is_known(p, rows[i].key)) continue;
        plan_set_default(p, rows[i].key, rows[i].value);
        plan_add(&p->notes, "using Kafka's default %s=%s because the key is not set (%s)",
                 rows[i].key, rows[i].value, rows[i].hint);
    }
}

void plan_defaults(struct plan *p)
{
    bool has_files = p->options->properties.count > 0;
    drop_ineffective(p);
    import_options(p);
    plan_overrides(p, false);
    if (has_files) plan_properties(p);
    if (p->errors.count > 0) return;

    plan_dynamic_security(p);
    keep_kafka_defaults(p);
    plan_overrides(p, true);
    if (!has_files && p->errors.count == 0) disable_retention(p);
}
