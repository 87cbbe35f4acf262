#include "cli/import/plan.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/import/keys.h"
#include "common/base/check.h"
#include "journal/format/scan.h"
#include "proto/config/topic_configs.h"

void plan_add(struct strings *to, const char *format, ...)
{
    char *text = NULL;
    va_list args;
    va_start(args, format);
    int size = vasprintf(&text, format, args);
    va_end(args);
    CHECK(size >= 0);
    strings_add(to, text);
    free(text);
}

/* ---- Brokers ---- */

static int by_id(const void *a, const void *b)
{
    int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;
    return (x > y) - (x < y);
}

int32_t *plan_brokers(const struct plan *p, uint32_t *count)
{
    *count = HASH_COUNT(p->metadata.brokers);
    int32_t *ids = get_memory((*count + 1) * sizeof *ids);
    uint32_t at = 0;
    for (const struct kafka_broker *b = p->metadata.brokers; b != NULL; b = b->hh.next)
        ids[at++] = b->id;
    if (*count > 0) qsort(ids, *count, sizeof *ids, by_id);
    return ids;
}

bool plan_is_lost(const struct plan *p, int32_t id)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%d", id);
    return strings_have(&p->options->lost, text);
}

void plan_note_listener(struct plan *p, const char *listener)
{
    char *word = shell_word(slice_of_text(listener));
    if (!strings_have(&p->security.secure_listeners, word))
        strings_add(&p->security.secure_listeners, word);
    free(word);
}

/* ---- Settings ---- */

bool plan_is_set_by_option(const struct plan *p, const char *key)
{
    bool is_set = false;
    for (size_t i = 0; i < p->options->sets->count && !is_set; i++) {
        char *text = copy_text(p->options->sets->items[i]), *name = NULL, *value = NULL;
        is_set = split_pair(text, '=', &name, &value) && key_is_synonym(trim(name), key);
        free(text);
    }
    return is_set;
}

char *plan_option_value(const struct plan *p, const char *key)
{
    char *found = NULL;
    for (size_t i = p->options->sets->count; i-- > 0 && found == NULL;) {
        char *text = copy_text(p->options->sets->items[i]), *name = NULL, *value = NULL;
        if (split_pair(text, '=', &name, &value) && strcmp(trim(name), key) == 0)
            found = copy_text(trim(value));
        free(text);
    }
    return found;
}

bool plan_has_default(const struct plan *p, const char *key)
{
    for (const struct kafka_config *c = p->metadata.configs; c != NULL; c = c->hh.next) {
        bool is_default = c->type == CONFIG_RESOURCE_BROKER && c->name[0] == '\0';
        if (is_default && key_is_synonym(c->key, key)) return true;
    }
    return false;
}

void plan_set_default(struct plan *p, const char *key, const char *value)
{
    if (cluster_config_find(slice_of_text(key)) != NULL)
        kafka_default_set(&p->metadata, key, value);
    else
        plan_add(&p->node_sets, "%s=%s", key, value);
}

void properties_add(struct properties *f, const char *key, const char *value)
{
    strings_add(&f->keys, key);
    strings_add(&f->values, value);
}

/* As in Java, the last occurrence of a key wins. */
const char *properties_get(const struct properties *f, const char *key)
{
    for (size_t i = f->keys.count; i-- > 0;) {
        if (strcmp(f->keys.items[i], key) == 0) return f->values.items[i];
    }
    return NULL;
}

void properties_close(struct properties *f)
{
    strings_close(&f->keys);
    strings_close(&f->values);
}

/* ---- Logs ---- */

struct replica_plan *plan_leader(struct partition_plan *x)
{
    struct replica_plan *best = NULL;
    for (uint32_t i = 0; i < x->replica_count; i++) {
        struct replica_plan *r = &x->replicas[i];
        if (!r->is_imported || !id_set_has(&x->candidates, r->broker)) continue;
        if (best == NULL || r->log.epoch > best->log.epoch ||
            (r->log.epoch == best->log.epoch && r->log.end > best->log.end))
            best = r;
    }
    return best;
}

void plan_append(struct partition_plan *x)
{
    const struct replica_plan *leader = plan_leader(x);
    x->leader_epoch++;
    for (uint32_t i = 0; i < x->replica_count; i++) {
        struct replica_plan *r = &x->replicas[i];
        r->gets_batches = r->log.epoch == leader->log.epoch && r->log.end == leader->log.end;
    }
}

static int read_segment(struct plan *p, const char *path, const struct replica_segment *x,
                        plan_batch_fn *apply, void *arg)
{
    struct scan_source source = {.fs = p->fs};
    int rc = p->fs->ops->open(p->fs, path, FS_READ, &source.file);
    if (rc != 0) return rc;

    struct scan s = scan_of(source, x->base, 0, x->size, x->base);
    s.reads_records = true;
    while (rc == 0 && (rc = scan_next(&s)) == 1) rc = apply(arg, &s.header, s.batch);
    scan_close(&s);
    p->fs->ops->close(p->fs, source.file);
    return rc;
}

int plan_read_batches(struct plan *p, const struct replica_plan *r, plan_batch_fn *apply, void *arg,
                      struct path *last)
{
    char *directory = format_text("%s/%s", r->source->path, r->directory->name);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < r->log.count; i++) {
        *last = files_segment(directory, r->log.segments[i].base, ".log");
        rc = read_segment(p, last->text, &r->log.segments[i], apply, arg);
    }
    free(directory);
    return rc;
}

/* ---- Closing ---- */

static void close_topic(struct topic_plan *t)
{
    for (uint32_t i = 0; i < t->partition_count; i++) {
        for (uint32_t k = 0; k < t->partitions[i].replica_count; k++)
            replica_close(&t->partitions[i].replicas[k].log);
        free(t->partitions[i].markers);
        writer_close(&t->partitions[i].snapshots);
    }
    free(t->partitions);
}

void plan_close(struct plan *p)
{
    for (uint32_t i = 0; i < p->topic_count; i++) close_topic(&p->topics[i]);
    free(p->topics);
    txn_log_close(&p->txn_log);
    for (uint32_t i = 0; i < p->setting_count; i++) free(p->settings[i].value);
    free(p->settings);
    for (uint32_t i = 0; i < p->security.saved_count; i++)
        properties_close(&p->security.saved[i].properties);
    free(p->security.saved);
    strings_close(&p->security.secure_listeners);
    for (uint32_t i = 0; i < p->source_count; i++) source_close(&p->sources[i]);
    free(p->sources);
    kafka_metadata_close(&p->metadata);
    strings_close(&p->node_sets);
    strings_close(&p->errors);
    strings_close(&p->left_out);
    strings_close(&p->warnings);
    strings_close(&p->notes);
    *p = (struct plan){0};
}
