#include "cli/txn/open.h"

#include "cli/client/queries/leaders.h"
#include "common/base/check.h"
#include "proto/msg/data/offset_for_leader_epoch.h"

#define EPOCH_VERSION 4
#define PARTITIONS_PER_REQUEST 100

void open_txns_close(struct open_txns *list)
{
    metadata_close(&list->metadata);
    described_txns_close(&list->owners);
    *list = (struct open_txns){0};
}

bool open_txn_may_have_ended(const struct open_txn *t, bool is_commit)
{
    const struct described_txn *o = t->owner;
    if (o == NULL || o->producer_epoch < t->producer_epoch ||
        o->producer_epoch > t->producer_epoch + 1)
        return false;
    return described_txn_is(o, is_commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT) ||
           described_txn_is(o, is_commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT);
}

static int by_position(const void *a, const void *b)
{
    const struct open_txn *x = a, *y = b;
    int order = strcmp(x->topic, y->topic);
    if (order == 0) order = ORDER(x->partition, y->partition);
    if (order == 0) order = ORDER(x->start_offset, y->start_offset);
    return order != 0 ? order : ORDER(x->producer_id, y->producer_id);
}

static int by_producer(const void *a, const void *b)
{
    const struct described_txn *x = a, *y = b;
    return ORDER(x->producer_id, y->producer_id);
}

/* ---- The leaders ---- */

/* Exactly one list is wanted. */
struct producers_query {
    struct open_txns *open;
    struct describe_producers_response_producer_array *all;
};

static const void *build_request(struct leader_query *q, const struct partition_info *const *list,
                                 size_t count)
{
    struct describe_producers_request *request = pool_take(&q->pool, 1, sizeof *request);
    struct describe_producers_request_topic *t = NULL;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || list[i]->topic != list[i - 1]->topic) t = POOL_ADD(&q->pool, request->topics);
        t->name = slice_of_text(list[i]->topic->name);
        *POOL_ADD(&q->pool, t->partition_indexes) = list[i]->number;
    }
    return request;
}

static void add_producer(struct leader_query *q, const struct partition_info *p,
                         const struct describe_producers_response_producer *producer)
{
    const struct producers_query *wanted = q->context;
    if (wanted->all != NULL) *POOL_ADD(&q->metadata->pool, *wanted->all) = *producer;
    if (wanted->open == NULL || producer->current_txn_start_offset < 0) return;

    *POOL_ADD(&q->metadata->pool, *wanted->open) = (struct open_txn){
        .topic = p->topic->name,
        .partition = p->number,
        .leader = p->leader,
        .start_offset = producer->current_txn_start_offset,
        .producer_id = producer->producer_id,
        .producer_epoch = (int16_t)producer->producer_epoch,
        .coordinator_epoch = producer->coordinator_epoch,
        .last_timestamp_ms = producer->last_timestamp,
        .is_refused = producer->is_hanging,
    };
}

static void read_response(struct leader_query *q, const void *message)
{
    const struct describe_producers_response *a = message;
    for (int32_t i = 0; i < a->topics.count; i++) {
        const struct describe_producers_response_topic *t = &a->topics.items[i];
        for (int32_t k = 0; k < t->partitions.count; k++) {
            const struct describe_producers_response_partition *p = &t->partitions.items[k];
            int64_t index = leaders_answer(q, t->name, p->partition_index, p->error_code);
            for (int32_t n = 0; index >= 0 && n < p->active_producers.count; n++)
                add_producer(q, &q->metadata->partitions[index], &p->active_producers.items[n]);
        }
    }
}

/* It asks once: the caller repeats the whole search. */
static bool ask_leaders(struct admin *admin, struct metadata *m, const bool *is_wanted,
                        struct producers_query wanted)
{
    struct leader_query q = {.api = API_RANGE(describe_producers, 0, 0),
                             .partition_count_max = PARTITIONS_PER_REQUEST,
                             .build = build_request,
                             .read = read_response,
                             .context = &wanted};
    bool *is_open = pool_take(&m->pool, m->partition_count, sizeof *is_open);
    memcpy(is_open, is_wanted, m->partition_count * sizeof *is_open);
    bool is_complete = leaders_ask(m, admin, &q, is_open, 0);
    if (wanted.open != NULL) LIST_SORT(*wanted.open, by_position);
    return is_complete;
}

bool producers_read(struct admin *admin, const struct open_scope *scope, struct metadata *m,
                    struct describe_producers_response_producer_array *out)
{
    const char *topic = scope->topics.items[0];
    *out = (struct describe_producers_response_producer_array){0};
    if (!metadata_read_topic(m, admin, topic)) return false;

    const struct partition_info *p = metadata_partition(m, slice_of_text(topic), scope->partition);
    if (p == NULL)
        return admin_fail(admin, ADMIN_FINAL,
                          "there is no partition %s-%d; see `jackdaw topics describe`", topic,
                          scope->partition);

    bool *is_wanted = pool_take(&m->pool, m->partition_count, sizeof *is_wanted);
    is_wanted[metadata_index(m, p)] = true;
    return txn_require_leader(admin, p) &&
           ask_leaders(admin, m, is_wanted, (struct producers_query){.all = out});
}

/* ---- The coordinators ---- */

/* Sets the owners and statuses. Returns whether a transaction appears to be hanging. */
static bool ask_coordinators(struct admin *admin, struct open_txns *list)
{
    CHECK(list->count > 0);
    struct described_txns *owners = &list->owners;
    int64_t *ids = pool_take(&list->metadata.pool, list->count, sizeof *ids);
    for (size_t i = 0; i < list->count; i++) ids[i] = list->items[i].producer_id;
    bool is_complete =
        coordinators_list(admin, (struct i64_array){ids, (int32_t)list->count}, owners);
    LIST_SORT(*owners, by_producer);

    bool has_hanging = false;
    for (size_t i = 0; i < list->count; i++) {
        struct open_txn *t = &list->items[i];
        struct described_txn key = {.producer_id = t->producer_id};
        t->owner = LIST_FIND(*owners, &key, by_producer);
        if (!t->is_refused && t->owner != NULL &&
            described_txn_has(t->owner, t->topic, t->partition)) {
            t->status = OPEN_COORDINATED;
        } else if (is_complete) {
            t->status = OPEN_HANGING;
            has_hanging = true;
        }
    }
    return has_hanging;
}

static void remove_ended(struct admin *admin, struct open_txns *list)
{
    struct open_txns now = {0};
    size_t kept = 0;
    (void)ask_leaders(admin, &list->metadata, list->is_searched,
                      (struct producers_query){.open = &now});
    for (size_t i = 0; i < list->count; i++) {
        if (LIST_FIND(now, &list->items[i], by_position) != NULL)
            list->items[kept++] = list->items[i];
    }
    list->count = kept;
}

/* Only in a mirrored partition does a future leader epoch have an end. Unlike DescribeMirrors, this
 * needs no right on the cluster, and brokers of any release answer it. */
static enum open_status status_without_coordinator(struct admin *admin, const struct open_txn *t)
{
    struct offset_for_leader_epoch_request_partition one = {
        .partition = t->partition, .current_leader_epoch = -1, .leader_epoch = INT32_MAX};
    struct offset_for_leader_epoch_request_topic topic = {slice_of_text(t->topic), {&one, 1}};
    struct offset_for_leader_epoch_request q = {.replica_id = -1, .topics = {&topic, 1}};
    struct offset_for_leader_epoch_response a;
    if (!ADMIN_CALL(admin, t->leader, offset_for_leader_epoch, EPOCH_VERSION, &q, &a))
        return OPEN_UNKNOWN;

    const struct offset_for_leader_epoch_response_topic *result = a.topics.items;
    struct offset_for_leader_epoch_response_partition p = {.error_code =
                                                               KAFKA_UNKNOWN_SERVER_ERROR};
    if (a.topics.count == 1 && result->partitions.count == 1) p = *result->partitions.items;
    if (!admin_check(admin, p.error_code, NO_MESSAGE, "%s-%d", t->topic, t->partition))
        return OPEN_UNKNOWN;
    return p.end_offset == INT64_MAX ? OPEN_MIRRORED : OPEN_HANGING;
}

static void mark_mirrored(struct admin *admin, struct open_txns *list)
{
    const struct open_txn *asked = NULL;
    for (size_t i = 0; i < list->count; i++) {
        struct open_txn *t = &list->items[i];
        if (t->status != OPEN_HANGING) continue;
        bool is_known = asked != NULL && strcmp(asked->topic, t->topic) == 0;
        t->status = is_known ? asked->status : status_without_coordinator(admin, t);
        if (t->status == OPEN_MIRRORED) t->owner = NULL; /* The ID is another cluster's. */
        asked = t;
    }
}

/* Coordinators omit the IDs that the user may not describe, so their transactions seem to hang. The
 * rights for an arbitrary ID show whether that is possible. */
static bool may_hide_ids(struct admin *admin)
{
    struct slice id = slice_of_text("any-transactional-id");
    struct describe_transactions_request q = {.transactional_ids = {&id, 1}};
    struct describe_transactions_response a;
    if (!ADMIN_CALL(admin, ADMIN_ANY, describe_transactions, 0, &q, &a)) return false;

    const struct describe_transactions_response_state *d = a.transaction_states.items;
    return a.transaction_states.count == 1 &&
           d->error_code == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
}

static void mark_hidden(struct admin *admin, struct open_txns *list)
{
    bool has_asked = false, may_hide = false;
    for (size_t i = 0; i < list->count; i++) {
        struct open_txn *t = &list->items[i];
        if (t->status != OPEN_HANGING || t->owner != NULL || t->is_refused) continue;
        if (!has_asked) may_hide = may_hide_ids(admin);
        has_asked = true;
        t->may_be_hidden = may_hide;
    }
}

static void read_scope(struct admin *admin, const struct open_scope *scope, struct open_txns *out)
{
    CHECK(IMPLIES(scope->partition >= 0, scope->topics.count == 1));
    struct metadata *m = &out->metadata;
    (void)metadata_read_topics(m, admin, scope->topics.count > 0 ? &scope->topics : NULL);
    EACH_TOPIC (m, t) {
        if (t->error != KAFKA_NONE)
            admin_fail(admin, ADMIN_FINAL, "topic %s does not exist; see `jackdaw topics list`",
                       t->name);
    }
    if (admin->cause == NULL && scope->partition >= 0 &&
        (size_t)scope->partition >= m->partition_count)
        admin_fail(admin, ADMIN_FINAL, "no such partition: %s has %zu partitions, numbered from 0",
                   scope->topics.items[0], m->partition_count);

    out->is_searched = pool_take(&m->pool, m->partition_count, sizeof *out->is_searched);
    EACH_PARTITION (m, p) {
        if (scope->partition < 0 || p->number == scope->partition)
            out->is_searched[metadata_index(m, p)] = txn_require_leader(admin, p);
    }
}

void open_txns_find(struct admin *admin, const struct open_scope *scope, struct open_txns *out)
{
    open_txns_close(out);
    read_scope(admin, scope, out);
    (void)ask_leaders(admin, &out->metadata, out->is_searched,
                      (struct producers_query){.open = out});
    if (out->count > 0 && ask_coordinators(admin, out)) remove_ended(admin, out);
    mark_mirrored(admin, out);
    mark_hidden(admin, out);
}
