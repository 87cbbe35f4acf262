#include "broker/quarantine/unclaimed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/state/directory_users.h"

/* Returns NULL unless the topic has that partition. */
static const struct meta_topic *topic_of(const struct shard *s, const char *name, int64_t number)
{
    const struct meta_topic *t = meta_topic_by_name(&s->image, slice_of_text(name));
    return t != NULL && number < t->partition_count ? t : NULL;
}

static bool is_replica(const struct shard *s, const char *name, int64_t number)
{
    const struct meta_topic *t = topic_of(s, name, number);
    return t != NULL && id_set_has(&t->partitions[number].replicas, s->options->id);
}

void unclaimed_list(const struct shard *s, uint32_t dir, struct quarantine_entries *out)
{
    for (const struct dir_entry *x = s->host.log_dirs->entries; x != NULL; x = x->hh.next) {
        char topic[META_NAME_MAX + 1];
        int32_t number;
        if (!dir_name_parse(x->name, topic, &number) || is_replica(s, topic, number)) continue;
        if (strcmp(topic, "__cluster_metadata") == 0) continue; /* An import may leave it. */
        bool is_future = x->dir == DIR_NONE;
        if (is_future ? x->future != dir : x->dir != dir && x->duplicate != dir) continue;

        struct quarantine_entry e = {.dir = dir,
                                     .is_unclaimed = true,
                                     .is_stored = true,
                                     .is_announced = true,
                                     .expires_in_ms = -1};
        const struct meta_topic *t = topic_of(s, topic, number);
        if (t != NULL && x->duplicate == DIR_NONE && x->future == DIR_NONE) e.surplus_id = t->id;
        (void)snprintf(e.name, sizeof e.name, "%.255s", is_future ? x->future_name : x->name);
        quarantine_entries_add(out, &e);
    }
    if (out->count > 0)
        qsort(out->items, out->count, sizeof *out->items, quarantine_entries_compare);
}

bool unclaimed_is_over(const struct shard *s, const struct deletions *deletions,
                       const struct quarantine_entry *e)
{
    const struct label *l = &e->label;
    return is_replica(s, l->topic, l->partition) ||
           rules_has_deletion(&s->image, deletions, l->topic_id);
}

void unclaimed_review(const struct shard *s, const struct deletions *deletions,
                      struct quarantine_entry *e)
{
    struct label *l = &e->label;
    if (l->size_bytes == 0) return;
    if (unclaimed_is_over(s, deletions, e)) {
        e->is_gone = true;
        l->size_bytes = 0;
        return;
    }
    const struct meta_partition *p =
        meta_partition_find(&s->image, l->topic_id, (int32_t)l->partition);
    l->is_last_copy = p == NULL || p->leader == META_NOBODY || rules_doubt(l, p) != NULL;
    (void)snprintf(l->reason, sizeof l->reason, "%s",
                   p == NULL ? "the metadata lack its partition"
                             : "its replica has moved, and has left a second copy");
}

/* ---- Dropping ---- */

/* Another topic may have had the name meanwhile. An unreadable topic ID counts as zero. */
static bool has_topic_id(struct fs *fs, const char *path, struct uuid id)
{
    struct uuid found;
    int rc = files_read_topic_id(fs, path, &found);
    return rc == 0 ? uuid_equal(found, id) : rc != -ERR_ABSENT && uuid_is_zero(id);
}

int unclaimed_take(struct fs *fs, const char *log_dir, struct quarantine_entry *e)
{
    struct path path = files_named(log_dir, e->name), taken;
    struct quarantine_cause cause = {e->label.reason, true, -1};
    if (!has_topic_id(fs, path.text, e->label.topic_id)) return -ERR_ABSENT;
    int rc = quarantine_take_log(fs, path.text, NULL, cause, &taken);
    if (rc != 0) return rc;

    (void)snprintf(e->name, sizeof e->name, "%.*s", (int)sizeof e->name - 1,
                   taken.text + strlen(log_dir) + 1);
    e->is_unclaimed = false;
    return 0;
}

/* A replica that returns gets the other copy. Other shards read `dir`, so it must not change. */
static void forget_copy(struct dir_entry *found, const struct quarantine_entry *e)
{
    if (strcmp(found->name, e->name) != 0) {
        found->future = DIR_NONE;
    } else if (found->duplicate == e->dir) {
        found->duplicate = DIR_NONE;
    } else if (!uuid_is_zero(found->duplicate_topic_id)) {
        free(found->why);
        found->why = NULL;
    }
}

bool unclaimed_release(struct shard *s, const struct quarantine_entry *e)
{
    const char *topic = e->label.topic;
    int32_t number = (int32_t)e->label.partition;
    if (s->is_current && is_replica(s, topic, number)) return false;
    if (directory_users_is_taken(s, topic, number)) return false;

    struct dir_entry *found = log_dirs_find(s->host.log_dirs, topic, number);
    if (found != NULL) forget_copy(found, e);
    return true;
}
