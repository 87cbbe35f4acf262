#include "cli/demo/topic.h"

#include <string.h>

#include "cli/base/clock.h"
#include "cli/client/queries/leaders.h"
#include "cli/client/queries/topic_changes.h"
#include "cli/demo/faults.h"
#include "cli/demo/reader.h"

#define OTHER_NAME "choose another name with --topic"

static void add_broker(struct demo *d, const struct metadata *m, int32_t id)
{
    const struct broker_info *b = metadata_broker(m, id);
    if (d->watch.count == WATCH_BROKERS_MAX) return;

    d->watch.brokers[d->watch.count++] = (struct watched_broker){
        .id = id,
        .host = pool_format(&d->pool, "%s", b != NULL ? b->host : ""),
        .address = pool_format(&d->pool, "%s", b != NULL ? b->address : "")};
}

static bool create(struct demo *d, struct admin *admin, struct metadata *m,
                   const struct strings *name)
{
    struct create_topics_request_assignment assignment = {0};
    const struct create_topics_request_topic model = {
        .num_partitions = -1, .replication_factor = -1, .assignments = {&assignment, 1}};
    /* Later runs use the topic, too. So brokers that are down fill the remaining places. */
    for (int takes_down = 0; takes_down <= 1; takes_down++) {
        EACH_BROKER (m, b) {
            bool is_down = b->is_fenced || b->is_stopping;
            if (is_down != takes_down || b->is_cordoned || d->watch.count == DEMO_REPLICAS)
                continue;
            *POOL_ADD(&m->pool, assignment.broker_ids) = b->id;
            add_broker(d, m, b->id);
        }
    }
    if (d->options->kills && !faults_are_possible(d, true)) return false;

    const struct topic_change *t =
        topic_changes_create(admin, &m->pool, name, &model, d->options->dry_run).items;
    return t->error == KAFKA_NONE ||
           admin_fail(admin, ADMIN_FINAL, "cannot create topic %s: %s", t->name, t->message);
}

static int compare_ids(const void *a, const void *b)
{
    return ORDER(*(const int32_t *)a, *(const int32_t *)b);
}

static void take_partition(struct demo *d, const struct metadata *m, uint64_t asked_ns)
{
    const struct partition_info *p = m->partitions;
    struct view *v = &d->view;
    *v = (struct view){.leader = p->leader, .epoch = p->leader_epoch};
    for (; v->isr_count < p->isr.count && v->isr_count < WATCH_BROKERS_MAX; v->isr_count++)
        v->isr[v->isr_count] = p->isr.items[v->isr_count];
    qsort(v->isr, (size_t)v->isr_count, sizeof *v->isr, compare_ids);

    d->first_leader = p->leader;
    d->watch.count = 0;
    EACH (id, p->replicas) add_broker(d, m, *id);
    d->topic_id = p->topic->id;
    for (uint32_t i = 0; i < d->watch.count; i++)
        d->replicas[i] = (struct replica_state){
            .view = *v, .alive_ns = asked_ns, .knows_topic = d->watch.brokers[i].id == p->leader};
}

/* This succeeds only if the leader serves. */
static bool find_offsets(struct demo *d, struct admin *admin, struct metadata *m,
                         const struct strings *name, int64_t *first)
{
    if (!metadata_read(m, admin, name)) return false;
    if (m->partition_count == 0)
        return admin_fail(admin, ADMIN_TEMPORARY, "the brokers do not know %s", d->options->topic);

    return leaders_offsets(m, admin, POSITION_START, NULL, first, 0) &&
           leaders_offsets(m, admin, POSITION_END, NULL, &d->start_offset, 0);
}

static bool wait_for_leader(struct demo *d, struct admin *admin, struct metadata *m,
                            const struct strings *name, int64_t *first)
{
    uint64_t end_ms = clock_ms() + admin->timeout_ms;
    while (!find_offsets(d, admin, m, name, first)) {
        if (!admin_may_retry(admin, end_ms)) return false;
    }
    return true;
}

/* The consumers of another topic would fail on the demo's records. */
static bool check_last_record(struct demo *d, struct admin *admin)
{
    const char *topic = d->options->topic;
    struct topic_reader reader;
    const rd_kafka_message_t *m = NULL;
    if (topic_reader_open(&reader, d->bootstrap, topic, 1, d->start_offset - 1))
        m = topic_reader_next(&reader, (int)admin->timeout_ms);

    bool is_read = m != NULL && (m->err == 0 || m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF);
    bool is_ours = is_read && m->err == 0 && m->len > 0 &&
                   memmem(m->payload, m->len, DEMO_MARK, strlen(DEMO_MARK)) != NULL;
    if (!is_read)
        admin_fail(admin, ADMIN_FINAL, "cannot read topic %s: %s", topic,
                   m != NULL ? rd_kafka_err2str(m->err) : "no response");
    else if (!is_ours)
        admin_fail(admin, ADMIN_FINAL, "topic %s has other records than the demo's; " OTHER_NAME,
                   topic);
    topic_reader_close(&reader);
    return is_ours;
}

static bool prepare(struct demo *d, struct admin *admin, struct metadata *m,
                    const struct strings *name, bool *is_created)
{
    int64_t first = 0;
    if (!metadata_read(m, admin, name)) return false;

    *is_created = m->partition_count == 0;
    if (*is_created && !create(d, admin, m, name)) return false;
    if (*is_created && d->options->dry_run) return true;
    if (m->partition_count > 1)
        return admin_fail(admin, ADMIN_FINAL,
                          "topic %s has %zu partitions, and the demo needs one; " OTHER_NAME,
                          d->options->topic, m->partition_count);
    uint64_t asked_ns = clock_ns();
    if (!wait_for_leader(d, admin, m, name, &first)) return false;

    take_partition(d, m, asked_ns);
    if (first < d->start_offset && !check_last_record(d, admin)) return false;
    return !d->options->kills || faults_are_possible(d, false);
}

bool demo_topic_open(struct demo *d, bool *is_created)
{
    struct admin admin;
    struct metadata m = {0};
    struct strings name = {0};
    strings_add(&name, d->options->topic);
    admin_init(&admin, d->bootstrap, (uint32_t)d->options->timeout_ms);
    bool is_ready = prepare(d, &admin, &m, &name, is_created);
    strings_close(&name);
    metadata_close(&m);
    return admin_finish(&admin) == EXIT_OK && is_ready;
}
