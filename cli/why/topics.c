/* `jackdaw why topic NAME` and `jackdaw why PARTITION`. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/base/clock.h"
#include "cli/txn/commands.h"
#include "cli/why/balance.h"
#include "cli/why/crashes.h"
#include "cli/why/events.h"
#include "cli/why/health.h"
#include "cli/why/mirrors.h"
#include "cli/why/replicas.h"
#include "cli/why/subjects.h"
#include "cli/why/tiers.h"

#define ELECTION_WAIT_MS 2000 /* For a partition without a leader. */

static struct cluster_event_array request_events(struct why_report *r, const char *topic,
                                                 int32_t partition, int64_t limit)
{
    return events_request(
        r, (struct events_filter){
               .topic = topic, .partition = partition, .node_id = ANY_NUMBER, .limit = limit});
}

/* ---- A partition. ---- */

/* The exit status is that of the search for transactions, which also reports unknown names. */
int explain_partition(struct why_report *r, char *topic, int32_t partition)
{
    if (!why_read_metadata(r, topic)) return EXIT_FAILED;

    struct admin admin;
    struct partition_txns txns = {.stable = -1, .watermark = -1};
    const struct partition_info *p =
        metadata_partition(&r->metadata, slice_of_text(topic), partition);
    if (p == NULL && r->has_no_broker) return fail("%s-%d does not exist", topic, partition);

    admin_init(&admin, r->o->bootstrap, r->o->timeout_ms);
    if (p != NULL && p->leader < 0 && r->o->timeout_ms > ELECTION_WAIT_MS)
        admin.end_ms = clock_ms() + ELECTION_WAIT_MS;
    if (!r->has_no_broker) partition_txns_find(&admin, topic, partition, &txns);

    /* The leader may have changed meanwhile. */
    if (p != NULL) (void)why_read_metadata(r, topic);
    p = metadata_partition(&r->metadata, slice_of_text(topic), partition);
    if (p != NULL) {
        r->events = request_events(r, topic, partition, EVENTS_ALL);
        (void)explain_crashes(r, CRASHES_OF_PARTITIONS, ANY_NUMBER);
        why_check_brokers(r, p->replicas);
        /* A loss comes first; that it is unknown comes last. */
        bool has_events = r->events_state == EVENTS_AVAILABLE;
        if (has_events) (void)explain_damage(r, topic, partition);
        replicas_read_min_isrs(r, true);
        replicas_explain(r, p, r->events, r->facts);
        explain_balance(r, topic, partition, ANY_NUMBER);
        if (why_has_details(r)) explain_tiers(r, topic, partition);
        if (why_has_details(r)) explain_mirrored(r, topic, partition);
        if (!has_events) (void)explain_damage(r, topic, partition);
        why_note_source(r);
        partition_txns_json(&txns, r->facts);
        why_print_answer(r);
        if (!r->o->json && !r->has_no_broker) partition_txns_print(topic, partition, &txns);
        why_print_events(r, true);
    }
    bool is_missing = p == NULL && admin.cause == NULL;
    open_txns_close(&txns.open);
    int status = admin_finish(&admin);
    return is_missing ? fail("%s-%d has just been created or deleted", topic, partition) : status;
}

/* ---- A topic. ---- */

static bool has_transaction(const struct partition_info *p, const void *by_number)
{
    return ((const bool *)by_number)[p->number];
}

static void explain_transactions(struct why_report *r, char *topic)
{
    struct admin admin;
    struct open_txns list = {0};
    why_admin_attempt(r, &admin);
    open_txns_find(&admin, &(struct open_scope){{&topic, 1}, .partition = -1}, &list);

    bool *is_open = pool_take(&r->pool, list.metadata.partition_count, sizeof *is_open);
    for (size_t i = 0; i < list.count; i++) is_open[list.items[i].partition] = true;
    size_t count = why_name_partitions(
        r, &list.metadata, "with_open_transactions",
        "has an open transaction, which holds back consumers with read_committed",
        "have open transactions, which hold back consumers with read_committed", has_transaction,
        is_open);
    if (count == 0 && admin.cause == NULL) why_say(r, "No transaction holds back consumers.");
    if (admin.cause != NULL) why_not_checked(r, "open transactions", admin.cause);
    open_txns_close(&list);
    admin_close(&admin);
}

static void explain_leaders(struct why_report *r, const char *topic)
{
    const char *leaders = "";
    json_t *counts = json_object();
    EACH_BROKER (&r->metadata, b) {
        if (b->leader_count == 0) continue;
        json_object_set_new(counts, pool_format(&r->pool, "%d", b->id),
                            json_integer(b->leader_count));
        leaders = pool_format(&r->pool, "%s%s broker %d %s %d", leaders, *leaders == 0 ? ":" : ",",
                              b->id, r->is_last_known ? "led" : "leads", b->leader_count);
    }
    size_t count = r->metadata.partition_count;
    why_say(r, "Topic %s has %zu partition%s%s.", topic, count, plural(count), leaders);
    json_object_set_new(r->facts, "partition_count", json_integer((json_int_t)count));
    json_object_set_new(r->facts, "leaders", counts);
}

/* The worst comes first. */
static const struct problem {
    const char *key, *of_one, *of_many;
    partition_test *test;
} problems[] = {
    {"leaderless", "has no leader", "have no leader", has_no_leader},
    {"under_min_isr", "is below min.insync.replicas", "are below min.insync.replicas",
     is_under_min_isr},
    {"under_replicated", "has a replica that is not in sync", "have replicas that are not in sync",
     is_under_replicated},
    {"reassigning", "is being reassigned", "are being reassigned", is_reassigned},
    {"not_preferred", "is not led by its preferred leader", "are not led by their preferred leader",
     has_other_than_preferred},
};

/* Returns the first partition with the worst problem, or NULL. */
static const struct partition_info *explain_problems(struct why_report *r)
{
    const struct partition_info *worst = NULL;
    replicas_read_min_isrs(r, true);
    for (size_t i = 0; i < sizeof problems / sizeof problems[0]; i++) {
        const struct problem *x = &problems[i];
        (void)why_name_partitions(r, &r->metadata, x->key, x->of_one, x->of_many, x->test, r);
        EACH_PARTITION (&r->metadata, p) {
            if (worst == NULL && x->test(p, r)) worst = p;
        }
    }
    return worst;
}

static void explain_partitions(struct why_report *r, char *topic)
{
    struct i32_array holders = {0};
    EACH_BROKER (&r->metadata, b) {
        if (b->replica_count > 0) *POOL_ADD(&r->pool, holders) = b->id;
    }
    (void)explain_crashes(r, CRASHES_OF_PARTITIONS, ANY_NUMBER);
    why_check_brokers(r, holders);
    explain_leaders(r, topic);
    bool is_damaged = explain_damage(r, topic, ANY_NUMBER);
    const struct partition_info *worst = explain_problems(r);
    if (worst == NULL && !is_damaged)
        why_say(r,
                r->is_last_known
                    ? "When last known, all replicas were in sync, and the preferred leaders led."
                    : "All replicas are in sync, and the preferred leaders lead.");
    explain_balance(r, topic, ANY_NUMBER, ANY_NUMBER);
    if (why_has_details(r)) explain_tiers(r, topic, ANY_NUMBER);
    if (why_has_details(r)) explain_mirrored(r, topic, ANY_NUMBER);
    if (!r->has_no_broker) explain_transactions(r, topic);
    why_note_source(r);

    json_t *facts = worst != NULL ? json_object() : json_null();
    if (worst != NULL) {
        why_say(r, "%s", "");
        replicas_explain(r, worst, request_events(r, topic, worst->number, EVENTS_ALL), facts);
        if (r->metadata.partition_count > 1)
            why_say(r, "For another partition: jackdaw why %s%s-NUMBER",
                    topic[0] == '-' ? "-- " : "", topic);
    }
    json_object_set_new(r->facts, "worst_partition", facts);
}

int explain_topic(struct why_report *r, char *topic)
{
    int32_t partition;
    if (partition_name_resolve(topic, metadata_lookup_by_request(&r->admin), &partition))
        return explain_partition(r, topic, partition);
    if (!why_read_metadata(r, topic)) return EXIT_FAILED;

    const struct topic_info *t = metadata_topic(&r->metadata, slice_of_text(topic));
    bool exists = t != NULL && t->error == KAFKA_NONE;
    if (t != NULL && t->error == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        return fail("%s: %s", topic, kafka_error_text(KAFKA_TOPIC_AUTHORIZATION_FAILED));

    r->events = request_events(r, topic, ANY_NUMBER, r->o->limit);
    json_set_text(r->facts, "topic", topic);
    if (exists) explain_partitions(r, topic);
    if (!exists) why_say(r, "Topic %s does not exist.", topic);
    if (exists || r->events.count > 0) {
        why_print_answer(r);
        why_print_events(r, true);
    }
    if (exists) return EXIT_OK;

    (void)fflush(stdout);
    return fail("topic %s does not exist; see `jackdaw topics list`, or `jackdaw why group NAME` "
                "for a group",
                topic);
}
