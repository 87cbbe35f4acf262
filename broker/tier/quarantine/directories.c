#include "broker/tier/quarantine/directories.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/tier/times.h"
#include "common/base/canary.h"
#include "common/base/grow.h"
#include "proto/config/topic_configs.h"

#define TOPICS_PER_CALL 100

static void add(struct directory_list *list, struct directory dir)
{
    list->items = grow_to(list->items, &list->capacity, list->count + 1, sizeof dir);
    list->items[list->count++] = dir;
}

static int compare_directories(const void *left, const void *right)
{
    const struct directory *a = left, *b = right;
    int order = memcmp(a->topic_id.bytes, b->topic_id.bytes, sizeof a->topic_id.bytes);
    if (order != 0) return order;
    if (a->created_index != b->created_index) return a->created_index < b->created_index ? -1 : 1;
    return (a->partition > b->partition) - (a->partition < b->partition);
}

static void sort_unique(struct directory_list *list)
{
    if (list->count < 2) return;

    qsort(list->items, list->count, sizeof *list->items, compare_directories);
    uint32_t count = 1;
    for (uint32_t i = 1; i < list->count; i++) {
        if (compare_directories(&list->items[count - 1], &list->items[i]) != 0)
            list->items[count++] = list->items[i];
    }
    list->count = count;
}

struct remote_dir bucket_directory_path(const struct remote_dir *cluster, struct directory dir)
{
    struct remote_dir topic = layout_topic(cluster, dir.topic_id, dir.created_index);
    return dir.partition == WHOLE_TOPIC ? topic : layout_partition(&topic, dir.partition);
}

struct kept_names directory_entries(const struct directories *d, struct directory dir)
{
    if (d->names.count == 0) return d->names;

    struct remote_key prefix = layout_entries(bucket_directory_path(&d->cluster, dir).text);
    uint32_t low = 0, high = d->names.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (strcmp(d->names.items[middle].key.text, prefix.text) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    while (high < d->names.count &&
           strncmp(d->names.items[high].key.text, prefix.text, strlen(prefix.text)) == 0)
        high++;
    return (struct kept_names){d->names.items + low, high - low};
}

const struct kept_name *directory_deletion(const struct directories *d, struct directory dir)
{
    dir.partition = WHOLE_TOPIC;
    struct kept_names names = directory_entries(d, dir);
    for (uint32_t i = names.count; i > 0; i--) {
        if (names.items[i - 1].partition == WHOLE_TOPIC) return &names.items[i - 1];
    }
    return NULL;
}

/* Such a leader compares with the bucket before its first manifest. */
static bool is_uploaded(const struct meta_image *image, const char *topic)
{
    if (topic_config_number(image, topic, "remote.log.copy.disable") != 0) return false;
    if (topic_config_number(image, topic, "remote.storage.enable") != 0) return true;

    struct config_value policy;
    topic_config_value(image, topic, topic_config_find(slice_of_text("cleanup.policy")), &policy);
    return strstr(policy.text, "compact") != NULL;
}

bool directory_is_claimed(const struct meta_image *image, struct directory dir)
{
    if (meta_deleted_find(image, dir.topic_id) != NULL) return true;

    const struct meta_topic *t = meta_topic_by_id(image, dir.topic_id);
    if (t == NULL || dir.partition == WHOLE_TOPIC) return t != NULL;
    if ((uint32_t)dir.partition >= t->partition_count) return false;
    return t->partitions[dir.partition].tier != NULL || is_uploaded(image, t->name);
}

/* ---- Listings ---- */

static void visit_topic(void *topics, const struct store_entry *entry)
{
    struct directory dir = {.partition = WHOLE_TOPIC};
    if (layout_parse_topic(entry->key, &dir.topic_id, &dir.created_index)) add(topics, dir);
}

static struct remote_key topics_prefix(const struct directories *d)
{
    struct remote_key prefix;
    (void)snprintf(prefix.text, sizeof prefix.text, "%stopics/", d->cluster.text);
    return prefix;
}

/* Returns the directory that has the key, and is one level below its first `size` bytes. */
static struct remote_key directory_below(const char *key, size_t size)
{
    struct remote_key dir;
    size += strcspn(key + size, "/") + 1;
    (void)snprintf(dir.text, sizeof dir.text, "%.*s", (int)size, key);
    return dir;
}

/* A topic may have no object yet, but an unfinished upload. */
static void visit_upload(void *directories, const struct store_upload *upload)
{
    struct directories *d = directories;
    struct remote_key prefix = topics_prefix(d);
    if (strncmp(upload->key, prefix.text, strlen(prefix.text)) != 0) return;

    struct directory dir = {.partition = WHOLE_TOPIC};
    struct remote_key topic = directory_below(upload->key, strlen(prefix.text));
    if (!layout_parse_topic(topic.text, &dir.topic_id, &dir.created_index)) return;

    add(&d->topics, dir);
    struct remote_key partition = directory_below(upload->key, strlen(topic.text));
    if (layout_parse_partition(partition.text, &dir.created_index, &dir.partition))
        add(&d->unfinished, dir);
}

int directories_list_topics(struct store_call *c, struct directories *d)
{
    struct remote_key prefix = topics_prefix(d);
    struct store_listing listing = {.prefix = prefix.text, .is_shallow = true};
    int rc = 0;
    d->topics.count = d->unfinished.count = 0;
    while (rc == 0 && !listing.is_complete) rc = store_list(c, &listing, visit_topic, &d->topics);
    if (rc != 0) return rc;

    listing = (struct store_listing){.prefix = prefix.text};
    while (rc == 0 && !listing.is_complete) rc = store_list_uploads(c, &listing, visit_upload, d);
    if (rc == -ERR_AGAIN) return rc; /* The right to list uploads is optional. */

    kept_names_close(&d->names);
    rc = kept_list(c, &d->cluster, "", &d->names);
    for (uint32_t i = 0; i < d->names.count; i++) {
        const struct kept_name *name = &d->names.items[i];
        add(&d->topics, (struct directory){name->topic_id, name->created_index, WHOLE_TOPIC});
    }
    sort_unique(&d->topics);
    return rc;
}

void directories_choose(struct directories *d, const struct meta_image *image, bool chooses_all)
{
    for (uint32_t i = 0; i < d->topics.count; i++) {
        struct directory topic = d->topics.items[i];
        if (directory_is_claimed(image, topic) ? chooses_all : directory_deletion(d, topic) == NULL)
            add(&d->unlisted, topic);
    }
}

void directories_add_unfinished(struct directories *d)
{
    for (uint32_t i = 0; d->unlisted.count > 0 && i < d->unfinished.count; i++) {
        struct directory topic = d->unfinished.items[i];
        topic.partition = WHOLE_TOPIC;
        if (bsearch(&topic, d->unlisted.items, d->unlisted.count, sizeof topic,
                    compare_directories) != NULL)
            add(&d->partitions, d->unfinished.items[i]);
    }
}

struct listed {
    struct directory topic;
    struct directory_list *out;
};

static void visit_partition(void *listed, const struct store_entry *entry)
{
    struct listed *l = listed;
    struct directory dir = l->topic;
    if (layout_parse_partition(entry->key, &dir.created_index, &dir.partition)) add(l->out, dir);
}

int directory_list_partitions(struct store_call *c, const struct remote_dir *cluster,
                              struct directory topic, struct directory_list *out)
{
    struct remote_dir path = bucket_directory_path(cluster, topic);
    struct listed listed = {.topic = topic, .out = out};
    struct store_listing listing = {.prefix = path.text, .is_shallow = true};
    int rc = 0;
    while (rc == 0 && !listing.is_complete) rc = store_list(c, &listing, visit_partition, &listed);
    return rc;
}

int directories_list_partitions(struct store_call *c, struct directories *d)
{
    for (uint32_t i = 0; i < TOPICS_PER_CALL && d->unlisted.count > 0; i++) {
        struct directory topic = d->unlisted.items[d->unlisted.count - 1];
        int rc = directory_list_partitions(c, &d->cluster, topic, &d->partitions);
        if (rc != 0) return rc;

        struct kept_names names = directory_entries(d, topic);
        for (uint32_t k = 0; k < names.count; k++) {
            if (names.items[k].partition != WHOLE_TOPIC)
                add(&d->partitions, directory_of(&names.items[k]));
        }
        d->unlisted.count--;
    }
    if (d->unlisted.count == 0) sort_unique(&d->partitions);
    return 0;
}

void directories_close(struct directories *d)
{
    kept_names_close(&d->names);
    free(d->topics.items);
    free(d->unlisted.items);
    free(d->partitions.items);
    free(d->unfinished.items);
    *d = (struct directories){0};
}

/* ---- Expiry ---- */

struct entry_clock entry_clock_of(const struct partition_host *host)
{
    int64_t lifetime_ms = (int64_t)host->options->aside_retention_ms;
    int64_t deleted_ms = cluster_config_number(host->image, REMOTE_DELETE_DELAY);
    if (deleted_ms < lifetime_ms) deleted_ms = lifetime_ms;
    if (CANARY(deletion_erases_at_once)) deleted_ms = 0;
    return (struct entry_clock){tier_earliest_ms(host), tier_latest_ms(host), lifetime_ms,
                                deleted_ms};
}

int64_t entry_expires_in_ms(const struct entry_clock *clock, const struct kept_entry *entry)
{
    if (entry->is_last_copy) return -1;

    int64_t lifetime_ms =
        entry->reason == KEPT_DELETED ? clock->deleted_lifetime_ms : clock->lifetime_ms;
    int64_t end_ms, left_ms;
    if (__builtin_add_overflow(entry->created_ms, lifetime_ms, &end_ms) ||
        __builtin_sub_overflow(end_ms, clock->earliest_ms, &left_ms))
        return INT64_MAX;
    return left_ms > 0 ? left_ms : 0;
}
