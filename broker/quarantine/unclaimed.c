#include "broker/quarantine/unclaimed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/quarantine/rules.h"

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

void unclaimed_list(const struct shard *s, uint32_t dir, struct quarantine_entries *out,
                    bool (*is_deleted)(const struct shard *, const char *topic))
{
    for (const struct dir_entry *x = s->host.log_dirs->entries; x != NULL; x = x->hh.next) {
        char topic[META_NAME_MAX + 1];
        int32_t number;
        if (!dir_name_parse(x->name, topic, &number) || is_replica(s, topic, number)) continue;
        if (strcmp(topic, "__cluster_metadata") == 0) continue; /* An import may leave it. */
        bool is_future = x->dir == DIR_NONE;
        if (is_future ? x->future != dir : x->dir != dir && x->duplicate != dir) continue;
        if (is_deleted(s, topic)) continue;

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

bool unclaimed_is_over(const struct shard *s, const struct quarantine_entry *e)
{
    const struct label *l = &e->label;
    return is_replica(s, l->topic, l->partition) ||
           meta_deleted_find(&s->image, l->topic_id) != NULL;
}

void unclaimed_review(const struct shard *s, struct quarantine_entry *e)
{
    struct label *l = &e->label;
    if (l->size_bytes == 0) return;
    if (unclaimed_is_over(s, e)) {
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
