/* metadata_read.c -- the requests of metadata.h. A mirror's source is untrusted, so a response may
 * have its items in any order, twice, or not at all. */
#include <stdlib.h>
#include <string.h>

#include "cli/client/message_copy.h"
#include "cli/client/queries/metadata.h"
#include "cli/client/tcp.h"
#include "proto/msg/cluster/list_partition_reassignments.h"
#include "proto/msg/cluster/metadata.h"

#define PAGES_MAX 100000

/* A topic, or the part of it that one page of a response has. */
struct topic_parts {
    struct topic_info *items;
    size_t count;
};

static struct i32_array keep_ids(struct pool *pool, struct i32_array ids)
{
    if (ids.count <= 0) return (struct i32_array){0};

    size_t count = (size_t)ids.count;
    int32_t *copy = pool_take(pool, count, sizeof *copy);
    return (struct i32_array){memcpy(copy, ids.items, count * sizeof *copy), ids.count};
}

/* ---- Brokers. ---- */

static int compare_brokers(const void *a, const void *b)
{
    const struct broker_info *x = a, *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

static struct broker_info new_broker(struct pool *pool, int32_t id, struct slice host, int32_t port,
                                     struct slice rack)
{
    char *address = tcp_join_address(host, port);
    struct broker_info b = {.id = id,
                            .epoch = -1,
                            .host = pool_text(pool, host),
                            .port = port,
                            .address = pool_text(pool, slice_of_text(address)),
                            .rack = rack.data != NULL ? pool_text(pool, rack) : NULL};
    free(address);
    return b;
}

/* Orders the first `count` brokers, and counts their partitions. */
static void finish_brokers(struct metadata *m, size_t count)
{
    qsort(m->brokers, count, sizeof *m->brokers, compare_brokers);
    m->broker_count = 0;
    for (size_t i = 0; i < count; i++) {
        bool is_repeated = i > 0 && m->brokers[i - 1].id == m->brokers[i].id;
        if (m->brokers[i].id >= 0 && !is_repeated) m->brokers[m->broker_count++] = m->brokers[i];
    }
    EACH_PARTITION (m, p) {
        for (int32_t i = 0; i < p->replicas.count; i++) {
            struct broker_info *b = metadata_broker(m, p->replicas.items[i]);
            if (b != NULL) b->replica_count++;
        }
        struct broker_info *leader = metadata_broker(m, p->leader);
        if (leader == NULL) continue;
        leader->leader_count++;
        leader->under_replicated_count += partition_is_under_replicated(p);
    }
}

static void take_cluster(struct metadata *m, const struct describe_cluster_response *cluster)
{
    size_t count = ARRAY_LENGTH(cluster->brokers);
    m->cluster_id = pool_text(&m->pool, cluster->cluster_id);
    m->brokers = pool_take(&m->pool, count, sizeof *m->brokers);
    for (size_t i = 0; i < count; i++) {
        const struct describe_cluster_response_broker *from = &cluster->brokers.items[i];
        struct broker_info *b = &m->brokers[i];
        *b = new_broker(&m->pool, from->broker_id, from->host, from->port, from->rack);
        b->epoch = from->epoch;
        b->is_fenced = from->is_fenced;
        b->is_stopping = from->stopping;
        b->is_drained = from->drained;
        b->is_cordoned = from->cordoned;
        b->last_copy_count = from->last_copy_count;
        b->last_copy_topic_id = from->last_copy_topic_id;
        b->last_copy_partition = from->last_copy_partition;
        b->last_copy_dir_id = from->last_copy_dir_id;
        b->is_last_copy_missing = from->last_copy_missing;
        b->is_unreported = from->unreported;
    }
    finish_brokers(m, count);
}

bool metadata_read_brokers(struct metadata *m, struct admin *a)
{
    bool is_read = admin_read_brokers(a);
    take_cluster(m, &a->cluster);
    return is_read;
}

/* ---- Topics. ---- */

/* Returns the memory for its partitions. NULL: it has an error, or its name is not a text. */
static struct partition_info *add_part(struct pool *pool, struct topic_parts *parts,
                                       struct slice name, struct topic_info topic)
{
    if (name.size == 0 ? topic.error == KAFKA_NONE : memchr(name.data, 0, name.size) != NULL)
        return NULL;

    if (topic.error != KAFKA_NONE) topic.partition_count = 0;
    topic.name = pool_text(pool, name);
    topic.partitions = pool_take(pool, (size_t)topic.partition_count, sizeof *topic.partitions);
    *POOL_ADD(pool, *parts) = topic;
    return topic.error == KAFKA_NONE ? topic.partitions : NULL;
}

static int compare_topics(const void *a, const void *b)
{
    return strcmp(((const struct topic_info *)a)->name, ((const struct topic_info *)b)->name);
}

/* Adds a topic from its parts. A partition that they lack has no leader. */
static void join_topic(struct metadata *m, const struct topic_info *parts, size_t count)
{
    struct topic_info *t = &m->topics[m->topic_count++];
    *t = parts[0];
    t->partitions = m->partitions + m->partition_count;
    t->partition_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (parts[i].error != KAFKA_NONE) t->error = parts[i].error;
        t->partition_count += parts[i].partition_count;
    }
    if (t->error != KAFKA_NONE) t->partition_count = 0;
    m->partition_count += (size_t)t->partition_count;

    for (int32_t i = 0; i < t->partition_count; i++)
        t->partitions[i] = (struct partition_info){.number = i, .leader = -1, .leader_epoch = -1};
    for (size_t i = 0; i < count; i++) {
        EACH_PARTITION (&parts[i], p) {
            if (p->number >= 0 && p->number < t->partition_count) t->partitions[p->number] = *p;
        }
    }
    EACH_PARTITION (t, p) p->topic = t;
}

static void join_topics(struct metadata *m, struct topic_parts parts)
{
    size_t partition_count = 0;
    for (size_t i = 0; i < parts.count; i++)
        partition_count += (size_t)parts.items[i].partition_count;
    if (parts.count > 0) qsort(parts.items, parts.count, sizeof *parts.items, compare_topics);

    m->topics = pool_take(&m->pool, parts.count, sizeof *m->topics);
    m->partitions = pool_take(&m->pool, partition_count, sizeof *m->partitions);
    for (size_t first = 0, end = 0; first < parts.count; first = end) {
        while (end < parts.count && compare_topics(&parts.items[first], &parts.items[end]) == 0)
            end++;
        join_topic(m, &parts.items[first], end - first);
    }
}

/* ---- Metadata. ---- */

static void add_brief_topic(struct pool *pool, struct topic_parts *parts,
                            const struct metadata_response_topic *t)
{
    int32_t count = (int32_t)ARRAY_LENGTH(t->partitions);
    struct topic_info topic = {.id = t->topic_id,
                               .error = t->error_code,
                               .is_internal = t->is_internal,
                               .partition_count = count};
    struct partition_info *to = add_part(pool, parts, t->name, topic);
    for (int32_t i = 0; to != NULL && i < count; i++) {
        const struct metadata_response_partition *p = &t->partitions.items[i];
        to[i] = (struct partition_info){.number = p->partition_index,
                                        .leader = p->leader_id,
                                        .leader_epoch = p->leader_epoch,
                                        .error = p->error_code,
                                        .replicas = keep_ids(pool, p->replica_nodes),
                                        .isr = keep_ids(pool, p->isr_nodes),
                                        .offline = keep_ids(pool, p->offline_replicas)};
    }
}

/* Kafka answers once for each mention of a name. */
static bool is_repeated(struct metadata_response_topic_array topics, int32_t index)
{
    return index > 0 && slice_equal(topics.items[index - 1].name, topics.items[index].name);
}

static int compare_brief_topics(const void *a, const void *b)
{
    const struct metadata_response_topic *x = a, *y = b;
    return slice_compare(slice_or_empty(x->name), slice_or_empty(y->name));
}

bool metadata_read_brief(struct metadata *m, struct admin *a, const struct strings *names)
{
    struct metadata_request request = {.topics.count = names != NULL ? 0 : -1};
    struct metadata_response response;
    struct pool asked = {0};
    for (size_t i = 0; names != NULL && i < names->count; i++)
        POOL_ADD(&asked, request.topics)->name = slice_of_text(names->items[i]);
    bool is_read = ADMIN_CALL_RANGE(a, ADMIN_ANY, metadata, 7, 12, &request, &response);
    pool_close(&asked);
    metadata_close(m);
    if (!is_read) return false;

    struct topic_parts parts = {0};
    struct metadata_response_topic_array topics = response.topics;
    if (topics.count > 0)
        qsort(topics.items, (size_t)topics.count, sizeof *topics.items, compare_brief_topics);
    for (int32_t i = 0; i < topics.count; i++) {
        if (!is_repeated(topics, i)) add_brief_topic(&m->pool, &parts, &topics.items[i]);
    }
    join_topics(m, parts);

    size_t count = ARRAY_LENGTH(response.brokers);
    m->cluster_id = pool_text(&m->pool, response.cluster_id);
    m->brokers = pool_take(&m->pool, count, sizeof *m->brokers);
    for (size_t i = 0; i < count; i++) {
        const struct metadata_response_broker *b = &response.brokers.items[i];
        m->brokers[i] = new_broker(&m->pool, b->node_id, b->host, b->port, b->rack);
    }
    finish_brokers(m, count);
    return true;
}

bool metadata_refresh_leaders(struct metadata *m, struct admin *a)
{
    struct strings names = {0};
    struct metadata now = {0};
    EACH_TOPIC (m, t) strings_add(&names, t->name);
    bool is_read = metadata_read_brief(&now, a, &names);
    strings_close(&names);
    if (!is_read) return false;

    EACH_PARTITION (m, p) {
        const struct partition_info *current =
            metadata_partition(&now, slice_of_text(p->topic->name), p->number);
        bool has_leader = current != NULL && !metadata_is_down(&now, current->leader);
        p->leader = has_leader ? current->leader : -1;
        if (current != NULL) p->leader_epoch = current->leader_epoch;
    }
    metadata_close(&now);
    return true;
}

/* ---- DescribeTopicPartitions. ---- */

static struct described_loss_array keep_losses(struct pool *pool, struct described_loss_array all)
{
    struct described_loss_array kept = {0};
    EACH (loss, all) {
        struct described_loss *copy = POOL_ADD(pool, kept);
        *copy = *loss;
        copy->reason = slice_of_text(pool_text(pool, loss->reason));
        copy->cause = slice_of_text(pool_text(pool, loss->cause));
    }
    return kept;
}

static void add_full_topic(struct pool *pool, struct topic_parts *parts,
                           const struct describe_topic_partitions_response_topic *t)
{
    int32_t count = (int32_t)ARRAY_LENGTH(t->partitions);
    struct topic_info topic = {.id = t->topic_id,
                               .error = t->error_code,
                               .is_internal = t->is_internal,
                               .partition_count = count};
    struct partition_info *to = add_part(pool, parts, t->name, topic);
    for (int32_t i = 0; to != NULL && i < count; i++) {
        const struct describe_topic_partitions_response_partition *p = &t->partitions.items[i];
        to[i] = (struct partition_info){.number = p->partition_index,
                                        .leader = p->leader_id,
                                        .leader_epoch = p->leader_epoch,
                                        .error = p->error_code,
                                        .replicas = keep_ids(pool, p->replica_nodes),
                                        .isr = keep_ids(pool, p->isr_nodes),
                                        .elr = keep_ids(pool, p->eligible_leader_replicas),
                                        .last_known_elr = keep_ids(pool, p->last_known_elr),
                                        .offline = keep_ids(pool, p->offline_replicas),
                                        .adding = keep_ids(pool, p->adding_replicas),
                                        .removing = keep_ids(pool, p->removing_replicas),
                                        .successor = keep_ids(pool, p->successor),
                                        .losses = keep_losses(pool, p->losses)};
    }
}

void metadata_set(struct metadata *m, const struct describe_cluster_response *cluster,
                  struct describe_topic_partitions_response_topic_array topics)
{
    struct topic_parts parts = {0};
    metadata_close(m);
    for (int32_t i = 0; i < topics.count; i++) add_full_topic(&m->pool, &parts, &topics.items[i]);
    join_topics(m, parts);
    take_cluster(m, cluster);
}

static int compare_names(const void *a, const void *b)
{
    const struct describe_topic_partitions_request_topic *x = a, *y = b;
    return slice_compare(x->name, y->name);
}

/* Returns each name once. */
static struct describe_topic_partitions_request_topic_array
requested_topics(struct pool *pool, const struct strings *names)
{
    struct describe_topic_partitions_request_topic *t = pool_take(pool, names->count, sizeof *t);
    for (size_t i = 0; i < names->count; i++)
        t[i].name = slice_of_text(pool_text(pool, slice_of_text(names->items[i])));
    qsort(t, names->count, sizeof *t, compare_names);

    int32_t count = 0;
    for (size_t i = 0; i < names->count; i++) {
        if (count == 0 || compare_names(&t[count - 1], &t[i]) != 0) t[count++] = t[i];
    }
    return (struct describe_topic_partitions_request_topic_array){t, count};
}

static bool read_pages(struct metadata *m, struct admin *a, const struct strings *names)
{
    struct describe_topic_partitions_request request;
    struct describe_topic_partitions_response response;
    struct describe_topic_partitions_cursor cursor;
    struct topic_parts parts = {0};
    kafka_defaults(&schema_describe_topic_partitions_request, &request);
    if (names != NULL) request.topics = requested_topics(&m->pool, names);

    /* A request without names asks for all topics. */
    for (int page = 0; page < PAGES_MAX && (names == NULL || names->count > 0); page++) {
        if (!ADMIN_CALL(a, ADMIN_ANY, describe_topic_partitions, 0, &request, &response))
            return false;
        for (int32_t i = 0; i < response.topics.count; i++)
            add_full_topic(&m->pool, &parts, &response.topics.items[i]);
        if (response.next_cursor == NULL) break;

        message_copy(&m->pool, &schema_describe_topic_partitions_cursor, response.next_cursor,
                     &cursor);
        request.cursor = &cursor;
    }
    join_topics(m, parts);
    return true;
}

bool metadata_read_topics(struct metadata *m, struct admin *a, const struct strings *names)
{
    struct metadata fresh = {0};
    bool is_read = admin_connect(a, ADMIN_ANY);
    if (is_read && !admin_offers(a, ADMIN_ANY, API_RANGE(describe_topic_partitions, 0, 0)))
        return metadata_read_brief(m, a, names);

    is_read = is_read && read_pages(&fresh, a, names);
    if (is_read) take_cluster(&fresh, &a->cluster);
    if (!is_read) metadata_close(&fresh);
    metadata_close(m);
    *m = fresh;
    return is_read;
}

bool metadata_read_topic(struct metadata *m, struct admin *a, const char *name)
{
    struct strings names = {0};
    if (name != NULL) strings_add(&names, name);
    bool is_read = metadata_read_topics(m, a, name != NULL ? &names : NULL);
    strings_close(&names);
    return is_read;
}

bool metadata_read(struct metadata *m, struct admin *a, const struct strings *names)
{
    if (metadata_read_topics(m, a, names) && metadata_read_brokers(m, a)) return true;

    metadata_close(m);
    return false;
}

bool metadata_add_moves(struct metadata *m, struct admin *a)
{
    if (!admin_is_foreign(a)) return true;

    struct list_reassignments_request request;
    struct list_reassignments_response response;
    kafka_defaults(&schema_list_reassignments_request, &request);
    if (!ADMIN_CALL(a, ADMIN_ANY, list_reassignments, 0, &request, &response) ||
        !admin_check(a, response.error_code, NO_MESSAGE, "the reassignments"))
        return false;

    for (int32_t i = 0; i < response.topics.count; i++) {
        const struct list_reassignments_response_topic *t = &response.topics.items[i];
        for (int32_t k = 0; k < t->partitions.count; k++) {
            const struct list_reassignments_response_partition *move = &t->partitions.items[k];
            struct partition_info *p = metadata_partition(m, t->name, move->partition_index);
            if (p == NULL) continue;
            p->replicas = keep_ids(&m->pool, move->replicas);
            p->adding = keep_ids(&m->pool, move->adding_replicas);
            p->removing = keep_ids(&m->pool, move->removing_replicas);
        }
    }
    return true;
}
