#include "cli/health/replicas.h"

#include "cli/client/queries/log_dirs.h"

struct scan {
    struct admin *admin;
    struct pool *pool;
    const struct metadata *m;
    const char *topic;   /* NULL: all. */
    int32_t partition;   /* -1: all. */
    const char *missing; /* A topic that a broker has, but the metadata does not. */
    struct replicas_health result;
};

static bool is_examined(const struct scan *x, struct slice topic, int32_t number)
{
    return metadata_partition(x->m, topic, number) != NULL &&
           (x->partition < 0 || number == x->partition);
}

static void note_replica(struct scan *x, int32_t broker, struct slice topic,
                         const struct describe_log_dirs_response_partition *p)
{
    bool is_known = is_examined(x, topic, p->partition_index);
    if (!is_known && x->missing == NULL) x->missing = pool_text(x->pool, topic);
    if (is_known && p->is_corrupt)
        *POOL_ADD(x->pool, x->result.corrupt) = (struct replica_name){
            slice_of_text(pool_text(x->pool, topic)), p->partition_index, broker};
    if (is_known && p->hole_end > 0)
        *POOL_ADD(x->pool, x->result.holes) =
            (struct replica_holes){slice_of_text(pool_text(x->pool, topic)), p->partition_index,
                                   broker, p->hole_from, p->hole_end - 1};
}

static void note_dir(struct scan *x, int32_t broker,
                     const struct describe_log_dirs_response_result *d)
{
    for (int32_t i = 0; i < d->topics.count; i++) {
        const struct describe_log_dirs_response_topic *t = &d->topics.items[i];
        for (int32_t k = 0; k < t->partitions.count; k++)
            note_replica(x, broker, t->name, &t->partitions.items[k]);
    }
    struct set_aside_array copies = set_aside_of(x->pool, broker, d);
    for (int32_t i = 0; i < copies.count; i++)
        *POOL_ADD(x->pool, x->result.copies) = copies.items[i];
    if (x->topic != NULL) return;

    struct log_dir_usage usage = log_dir_usage(d);
    *POOL_ADD(x->pool, x->result.disks) =
        (struct disk_health){.broker = broker,
                             .directory = slice_of_text(pool_text(x->pool, d->log_dir)),
                             .health = slice_of_text(log_dir_health(d)),
                             .error_code = d->error_code,
                             .is_full = d->is_full,
                             .is_cordoned = d->is_cordoned,
                             .replica_count = usage.replica_count,
                             .size_bytes = usage.size_bytes,
                             .total_bytes = d->total_bytes,
                             .usable_bytes = d->usable_bytes};
}

/* It asks all brokers, since one without a replica may have a copy. */
static void read_brokers(struct scan *x)
{
    struct describe_log_dirs_request_topic topic = {0};
    struct describe_log_dirs_request q = {.topics = {&topic, -1}, .wants_copies = true};
    if (x->topic != NULL) {
        topic.topic = slice_of_text(x->topic);
        q.topics.count = 1;
        EACH_PARTITION (x->m, p) {
            if (x->partition < 0 || p->number == x->partition)
                *POOL_ADD(x->pool, topic.partitions) = p->number;
        }
        if (topic.partitions.count == 0) return;
    }
    for (int32_t i = 0; i < x->admin->running.count; i++) {
        int32_t id = x->admin->running.items[i];
        struct describe_log_dirs_response a;
        if (!ADMIN_CALL_RANGE(x->admin, id, describe_log_dirs, 4, 5, &q, &a) ||
            !admin_check(x->admin, a.error_code, NO_MESSAGE, "broker %d", id))
            continue;
        for (int32_t k = 0; k < a.results.count; k++) note_dir(x, id, &a.results.items[k]);
    }
}

/* The topic may also be new. */
static bool is_hidden(struct admin *admin, const char *topic)
{
    struct metadata m = {0};
    bool is_denied = metadata_read_topic(&m, admin, topic) && m.topic_count > 0 &&
                     m.topics[0].error == KAFKA_TOPIC_AUTHORIZATION_FAILED;
    metadata_close(&m);
    return is_denied;
}

/* For the messages that begin with REPLICA_NAME. */
static int by_replica(const void *a, const void *b)
{
    struct replica_name x, y;
    memcpy(&x, a, sizeof x);
    memcpy(&y, b, sizeof y);
    int order = slice_compare(x.topic, y.topic);
    if (order == 0) order = ORDER(x.partition, y.partition);
    return order != 0 ? order : ORDER(x.broker, y.broker);
}

struct replicas_health replicas_examine(struct admin *admin, struct pool *pool,
                                        const struct metadata *m, const char *topic,
                                        int32_t partition)
{
    struct scan x = {.admin = admin, .pool = pool, .m = m, .topic = topic, .partition = partition};
    read_brokers(&x);
    x.result.hides_topics = topic == NULL && x.missing != NULL && is_hidden(admin, x.missing);
    EACH_PARTITION (m, p) {
        if (partition < 0 || p->number == partition)
            losses_add(pool, &x.result.losses, p, topic != NULL);
    }
    losses_sort(x.result.losses);

    LIST_SORT(x.result.corrupt, by_replica);
    LIST_SORT(x.result.holes, by_replica);
    LIST_SORT(x.result.copies, by_replica);
    x.result.error = health_take_error(admin, pool);
    return x.result;
}
