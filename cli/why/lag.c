#include "cli/why/lag.h"

#include <stdlib.h>

#include "cli/txn/session.h"
#include "cli/why/replicas.h"
#include "proto/kafka_apis.h"
#include "proto/kafka_errors.h"
#include "proto/msg/list_offsets.h"
#include "proto/msg/offset_fetch.h"

#define OFFSET_FETCH_VERSION 7
#define LIST_OFFSETS_VERSION 5

/* The report's view has the partitions with a committed offset. Their rows get the key "committed"
 * and, if the leader answers, the keys of this table. The last stable offset is read after the end,
 * so that it is lower only if a transaction is open. */
static const struct position {
    const char *key;
    int64_t timestamp;
    int8_t isolation_level;
} POSITIONS[] = {{"end", LIST_OFFSETS_LATEST, 0},
                 {"stable", LIST_OFFSETS_LATEST, 1},
                 {"start", LIST_OFFSETS_EARLIEST, 0}};

/* ---- Requests. ---- */

static char *name_of(struct slice topic, long long partition)
{
    return format_text("%.*s/%lld", SLICE_TEXT(topic), partition);
}

/* Adds {committed} to `offsets` for each partition, by name_of(). False: the request failed. */
static bool request_committed(const char *coordinator, uint32_t timeout_ms, const char *group,
                              struct strings *topics, json_t *offsets)
{
    struct offset_fetch_request q = {.group_id = slice_of_text(group), .topics.count = -1};
    struct offset_fetch_response a;
    struct wire wire;
    wire_init(&wire, coordinator, timeout_ms);
    bool ok = wire_call(&wire, KAFKA_API_OFFSET_FETCH, OFFSET_FETCH_VERSION, &q, &a) == 0 &&
              a.error_code == KAFKA_NONE;
    for (int32_t i = 0; ok && i < a.topics.count; i++) {
        const struct offset_fetch_response_topic *all = a.topics.items, *t = &all[i];
        const struct offset_fetch_response_partition *p = t->partitions.items;
        strings_add_sized(topics, (const char *)slice_or_empty(t->name).data, t->name.size);
        for (int32_t j = 0; j < t->partitions.count; j++) {
            if (p[j].error_code != KAFKA_NONE || p[j].committed_offset < 0) continue;
            char *name = name_of(t->name, p[j].partition_index);
            json_object_set_new(offsets, name,
                                json_pack("{s:I}", "committed", (json_int_t)p[j].committed_offset));
            free(name);
        }
    }
    wire_close(&wire);
    return ok;
}

static json_t *find(const json_t *offsets, struct slice topic, long long partition)
{
    char *name = name_of(topic, partition);
    json_t *row = json_object_get(offsets, name);
    free(name);
    return row;
}

/* Afterwards the view and `offsets` share their rows. */
static void keep_committed(struct view *v, const json_t *offsets)
{
    json_t *kept = json_array();
    for (size_t i = 0; i < json_array_size(v->partitions); i++) {
        json_t *row = json_array_get(v->partitions, i);
        json_t *own =
            find(offsets, slice_of_text(text_in(row, "topic")), number_in(row, "partition"));
        if (own == NULL) continue;
        json_object_update(own, row);
        json_array_append(kept, own);
    }
    json_decref(v->partitions);
    v->partitions = kept;
}

static void note_positions(const struct list_offsets_response *a, const char *key,
                           const json_t *offsets)
{
    const struct list_offsets_response_topic *t = a->topics.items;
    for (int32_t i = 0; i < a->topics.count; i++) {
        const struct list_offsets_response_partition *p = t[i].partitions.items;
        for (int32_t j = 0; j < t[i].partitions.count; j++) {
            json_t *row = find(offsets, t[i].name, p[j].partition_index);
            if (row != NULL && p[j].error_code == KAFKA_NONE && p[j].offset >= 0)
                json_object_set_new(row, key, json_integer(p[j].offset));
        }
    }
}

static void request_positions(struct session *s, int32_t leader, const json_t *rows,
                              const json_t *offsets)
{
    size_t count = json_array_size(rows), used = 0;
    struct list_offsets_request_topic *topics = get_memory(count * sizeof *topics), *last = NULL;
    struct list_offsets_request_partition *parts = get_memory(count * sizeof *parts);
    struct list_offsets_request q = {.replica_id = -1, .topics.items = topics};
    for (size_t i = 0; i < count; i++) {
        const json_t *row = json_array_get(rows, i);
        struct slice name = slice_of_text(text_in(row, "topic"));
        if (number_in(row, "leader") != leader) continue;
        if (last == NULL || !slice_equal(last->name, name)) {
            last = &topics[q.topics.count++];
            *last =
                (struct list_offsets_request_topic){.name = name, .partitions.items = &parts[used]};
        }
        last->partitions.count++;
        parts[used].partition_index = (int32_t)number_in(row, "partition");
        parts[used++].current_leader_epoch = -1;
    }
    for (size_t k = 0; used > 0 && k < sizeof POSITIONS / sizeof POSITIONS[0]; k++) {
        struct list_offsets_response a;
        q.isolation_level = POSITIONS[k].isolation_level;
        for (size_t i = 0; i < used; i++) parts[i].timestamp = POSITIONS[k].timestamp;
        if (!session_call(s, leader, KAFKA_API_LIST_OFFSETS, LIST_OFFSETS_VERSION, &q, &a)) break;
        note_positions(&a, POSITIONS[k].key, offsets);
    }
    free(parts);
    free(topics);
}

/* Fills the report's view. False: the offsets or the topics are unknown. */
static bool read_offsets(struct why_report *r, const char *coordinator, const char *group)
{
    struct strings topics = {0};
    struct session s;
    json_t *offsets = json_object();
    session_init(&s, r->o->bootstrap, r->o->timeout_ms / OPTIONAL_SHARE);
    bool ok = request_committed(coordinator, s.timeout_ms, group, &topics, offsets);
    if (ok && topics.count > 0) {
        (void)session_attempt(&s);
        session_view(&s, &r->view, topics.items, topics.count);
        ok = s.error == NULL;
        keep_committed(&r->view, offsets);
    }
    for (size_t i = 0; ok && i < json_array_size(s.brokers); i++) {
        int32_t id = (int32_t)number_in(json_array_get(s.brokers, i), "id");
        if (!is_down(s.brokers, id)) request_positions(&s, id, r->view.partitions, offsets);
    }
    session_close(&s);
    strings_close(&topics);
    json_decref(offsets);
    return ok;
}

/* ---- Causes. ---- */

static bool has(const json_t *row, const char *key)
{
    return json_object_get(row, key) != NULL;
}

static bool is_unanswered(const json_t *row, const void *unused)
{
    return !has(row, "end") && !is_leaderless(row, unused);
}

/* A consumer that has read all it may commits the last stable offset, or that of a marker just
 * before it. */
static bool is_held_back(const json_t *row, const void *unused)
{
    (void)unused;
    long long stable = number_in(row, "stable"), committed = number_in(row, "committed");
    return has(row, "stable") && stable < number_in(row, "end") && committed <= stable &&
           committed >= stable - 1;
}

static bool is_past_end(const json_t *row, const void *unused)
{
    (void)unused;
    return has(row, "end") && number_in(row, "committed") > number_in(row, "end");
}

static bool is_before_start(const json_t *row, const void *unused)
{
    (void)unused;
    return number_in(row, "committed") < number_in(row, "start");
}

/* Returns the number of causes. */
static size_t explain_partitions(struct why_report *r)
{
    size_t count = why_partitions(r, "leaderless", "has no leader, so its lag is unknown",
                                  "have no leader, so their lag is unknown", is_leaderless, NULL);
    (void)why_partitions(r, "unanswered", "has a leader that does not report its offsets",
                         "have a leader that does not report their offsets", is_unanswered, NULL);
    count += why_partitions(
        r, "held_back", "is held back by an open transaction, if the group uses read_committed",
        "are held back by open transactions, if the group uses read_committed", is_held_back, NULL);
    count += why_partitions(r, "past_end", "has a committed offset past the end of its log",
                            "have a committed offset past the end of their log", is_past_end, NULL);
    return count + why_partitions(r, "before_start",
                                  "has a committed offset before the start of its log",
                                  "have a committed offset before the start of their log",
                                  is_before_start, NULL);
}

void lag_explain(struct why_report *r, const char *coordinator, const char *group)
{
    json_object_set_new(r->facts, "lag", json_null());
    if (!read_offsets(r, coordinator, group)) return;

    size_t count = json_array_size(r->view.partitions), known_count = 0;
    long long lag = 0;
    for (size_t i = 0; i < count; i++) {
        const json_t *row = json_array_get(r->view.partitions, i);
        long long behind = number_in(row, "end") - number_in(row, "committed");
        known_count += has(row, "end");
        if (behind > 0 && __builtin_add_overflow(lag, behind, &lag)) lag = INT64_MAX;
    }
    if (known_count > 0) json_object_set_new(r->facts, "lag", json_integer(lag));
    if (count == 0)
        why_say(r, "Its lag is unknown: it has no committed offset in a topic that this user may "
                   "describe.");
    else if (known_count == 0)
        why_say(r, "Its lag is unknown.");
    else if (known_count < count)
        why_say(r, "Its lag is %lld in %zu of %zu partitions.", lag, known_count, count);
    else
        why_say(r, "Its lag is %lld in %zu partition%s.", lag, count, plural(count));

    bool is_empty = number_in(r->facts, "member_count") == 0;
    bool is_rebalancing = !is_empty && flag_in(r->facts, "rebalancing");
    if (lag > 0 && is_empty) why_say(r, "It has no members: start its consumers.");
    if (lag > 0 && is_rebalancing) why_say(r, "It is rebalancing, which may pause its consumers.");
    if (explain_partitions(r) == 0 && lag > 0 && !is_empty && !is_rebalancing)
        why_say(r, "The cluster shows no cause; the consumers may be slow or may not commit. "
                   "`jackdaw groups describe` shows the lag and the member of each partition.");
}
