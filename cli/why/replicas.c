#include "cli/why/replicas.h"

#include <stdlib.h>

#include "cli/client/queries/configs.h"
#include "cli/why/balance.h"
#include "cli/why/events.h"
#include "proto/msg/cluster/describe_log_dirs.h"

#define DESCRIBE_LOG_DIRS_VERSION 4
#define MIN_ISR "min.insync.replicas"

struct subject {
    struct why_report *r;
    const struct partition_info *p;
    struct cluster_event_array events;
    json_t *facts;
    const char *topic;
    int64_t leader_end; /* Its log end offset; -1: unknown. */
};

/* ---- Partitions. ---- */

static int64_t min_isr_of(const struct why_report *r, const struct partition_info *p)
{
    return r->min_isrs[p->topic - r->metadata.topics];
}

static int32_t required_in_sync(const struct why_report *r, const struct partition_info *p)
{
    int32_t moving = p->adding.count > p->removing.count ? p->adding.count : p->removing.count;
    int32_t factor = p->replicas.count - moving;
    return min_isr_of(r, p) < factor ? (int32_t)min_isr_of(r, p) : factor;
}

static int32_t preferred_leader(const struct partition_info *p)
{
    return p->replicas.count > 0 ? p->replicas.items[0] : -1;
}

bool is_under_min_isr(const struct partition_info *p, const void *report)
{
    return p->leader >= 0 && p->isr.count < required_in_sync(report, p);
}

bool is_under_replicated(const struct partition_info *p, const void *unused)
{
    return !has_no_leader(p, unused) && partition_is_under_replicated(p);
}

bool has_other_than_preferred(const struct partition_info *p, const void *unused)
{
    return !has_no_leader(p, unused) && p->leader != preferred_leader(p);
}

bool is_reassigned(const struct partition_info *p, const void *unused)
{
    (void)unused;
    return partition_is_moving(p);
}

/* ---- Requests. ---- */

void replicas_read_min_isrs(struct why_report *r, bool is_for_all)
{
    static const char *const keys[] = {MIN_ISR, NULL};
    struct metadata *m = &r->metadata;
    struct strings names = {0};
    EACH_TOPIC (m, t) {
        bool is_wanted = is_for_all;
        EACH_PARTITION (t, p) is_wanted |= is_under_replicated(p, NULL);
        if (is_wanted) strings_add(&names, t->name);
    }
    struct admin admin;
    why_admin_init(r, &admin);
    const struct config_set *sets =
        configs_read(&admin, &r->pool, ADMIN_ANY, CONFIG_RESOURCE_TOPIC, &names, keys);
    r->min_isrs = pool_take(&r->pool, m->topic_count, sizeof *r->min_isrs);
    for (size_t i = 0; sets != NULL && i < names.count; i++) {
        const struct topic_info *t = metadata_topic(m, slice_of_text(names.items[i]));
        const char *text = configs_value(&sets[i], MIN_ISR);
        int64_t value;
        if (text != NULL && number_of(text, 1, INT64_MAX, &value))
            r->min_isrs[t - m->topics] = value;
    }
    admin_close(&admin);
    strings_close(&names);
}

static int64_t log_end_in(const struct describe_log_dirs_response *a)
{
    const struct describe_log_dirs_response_result *dirs = a->results.items;
    for (int32_t i = 0; i < a->results.count; i++) {
        const struct describe_log_dirs_response_topic *topic = dirs[i].topics.items;
        if (dirs[i].topics.count != 1 || topic->partitions.count != 1) continue;
        const struct describe_log_dirs_response_partition *p = topic->partitions.items;
        if (!p->is_future_key) return p->log_end;
    }
    return -1;
}

/* Returns the log end offset of the broker's replica; -1: unknown. */
static int64_t request_log_end(const struct subject *s, int32_t id)
{
    if (metadata_is_down(&s->r->metadata, id) || s->r->events_state == EVENTS_DENIED) return -1;

    int32_t number = s->p->number;
    struct describe_log_dirs_request_topic topic = {.topic = slice_of_text(s->topic),
                                                    .partitions = {&number, 1}};
    struct describe_log_dirs_request q = {.topics = {&topic, 1}};
    struct describe_log_dirs_response a;
    struct admin admin;
    why_admin_init(s->r, &admin);
    bool ok = ADMIN_CALL(&admin, id, describe_log_dirs, DESCRIBE_LOG_DIRS_VERSION, &q, &a);
    int64_t end = ok ? log_end_in(&a) : -1;
    admin_close(&admin);
    return end;
}

/* ---- Events. ---- */

/* A new partition may begin without a leader, and with an empty ISR. */
static bool is_first(const struct cluster_event *event)
{
    const struct event_change *c = events_first_change(event);
    return c != NULL && strcmp(why_text(event->kind), "topic") == 0 && c->leader_before < 0 &&
           c->isr_before.count <= 0;
}

/* The broker's metadata may be older or newer than the events: then there is no such event. */
static const struct cluster_event *find_election(const struct subject *s)
{
    for (int32_t i = 0; i < s->events.count; i++) {
        const struct cluster_event *event = &s->events.items[i];
        const struct event_change *c = events_first_change(event);
        if (c == NULL || c->leader != s->p->leader) continue;
        if (c->leader_before != c->leader || is_first(event)) return event;
    }
    return NULL;
}

/* A leader is not called unchanged if the events know of another one. */
static const char *leader_since(const struct subject *s, const struct cluster_event *event,
                                char out[WHEN_SIZE])
{
    for (int32_t i = 0; i < s->events.count && event == NULL; i++) {
        const struct event_change *c = events_first_change(&s->events.items[i]);
        if (c != NULL && c->leader != s->p->leader) return "";
    }
    return why_since(s->r, event, out);
}

static const struct cluster_event *find_departure(const struct subject *s, int32_t id)
{
    for (int32_t i = 0; i < s->events.count; i++) {
        const struct cluster_event *event = &s->events.items[i];
        const struct event_change *c = events_first_change(event);
        if (c == NULL || ids_contain(c->isr, id)) continue;
        if (ids_contain(c->isr_before, id) || is_first(event)) return event;
    }
    return NULL;
}

/* ---- The leader. ---- */

/* Why a replica cannot lead or be in sync, whatever its log has; NULL: nothing prevents it. */
static const char *obstacle_of(const struct subject *s, int32_t id)
{
    const struct broker_info *broker = metadata_broker(&s->r->metadata, id);
    if (broker == NULL) return "is not registered";
    if (broker->is_fenced) return "is fenced";
    if (broker->is_stopping) return "is shutting down";
    if (ids_contain(s->p->offline, id))
        return "has reported its replica offline (a full, failed or stalled disk, or corruption)";
    return NULL;
}

/* The election waits for this replica, so starting the others does not suffice. */
static bool is_awaited(const struct partition_info *p, int32_t id)
{
    if (p->elr.count > 0) return p->elr.count == 1 && p->elr.items[0] == id;
    return p->last_known_elr.count == 0 || ids_contain(p->last_known_elr, id);
}

/* A repair keeps the replica's later records, which an election without it may give up. */
static const char *remedy_of_corruption(const struct subject *s, int32_t id)
{
    if (s->p->leader >= 0) return "it fetches the records again from the leader";
    if (s->p->replicas.count == 1) return "stop it and run `jackdaw log repair`";
    if (!is_awaited(s->p, id)) return "it fetches the records again once there is a leader";
    return "stop it, run `jackdaw log repair`, and start all replicas. That loses only the records "
           "that no replica has";
}

/* Returns whether a running broker cannot open its replica. Waiting for it does not help. */
static bool explain_offline(struct subject *s)
{
    bool is_any = false;
    for (int32_t i = 0; i < s->p->offline.count; i++) {
        int32_t id = s->p->offline.items[i];
        if (metadata_is_down(&s->r->metadata, id)) continue;
        is_any = true;
        if (ids_contain(s->p->adding, id)) {
            why_say(s->r,
                    "The move to broker %d cannot go on: its log directory is full or offline. "
                    "See `jackdaw disks`.",
                    id);
            continue;
        }
        why_say(s->r,
                "Broker %d runs, but its replica is offline: search its log for \"%s-%d: \". "
                "Read that before you stop it: it may have deleted files open. "
                "After a corrupt batch or a missing segment, %s.",
                id, s->topic, s->p->number, remedy_of_corruption(s, id));
    }
    return is_any;
}

static void explain_leaderless(struct subject *s, const struct cluster_event *event)
{
    char since[WHEN_SIZE], ids[IDS_SIZE];
    struct why_report *r = s->r;
    why_say(r, "%s-%d has no leader%s.", s->topic, s->p->number, leader_since(s, event, since));
    why_cause(r, event);
    if (s->p->isr.count > 0) {
        why_say(r, "Its leader is a broker without the listener that this command uses.");
        return;
    }
    const struct crash *crash = crash_of_partition(r->crashes, s->p->elr, s->p->replicas);
    if (crash != NULL) {
        (void)explain_offline(s);
        why_say(r, "It waits for broker %d, which has crashed%s. The records there are not lost.",
                crash->node_id,
                crash->is_down
                    ? ""
                    : " before and may have crashed again. If it was stopped or killed, start it");
        return;
    }
    bool has_down = false;
    for (int32_t i = 0; i < s->p->elr.count; i++)
        has_down |= metadata_is_down(&r->metadata, s->p->elr.items[i]);
    bool is_only_offline = explain_offline(s) && s->p->replicas.count == 1;
    if (is_only_offline)
        why_say(r, "There is no other replica.");
    else if (s->p->elr.count > 0)
        why_say(r, "It waits for a replica that has all committed records: %s broker %s.",
                has_down ? "start" : "see the log of", ids_format(s->p->elr, ids));
    else
        why_say(r,
                "No replica is known to have all committed records. The controller compares the "
                "logs when the replicas on these brokers are online: %s.",
                ids_format(s->p->last_known_elr.count > 0 ? s->p->last_known_elr : s->p->replicas,
                           ids));
    char *operand =
        partition_name_operand(s->topic, s->p->number, metadata_lookup_by_request(&r->admin));
    why_say(r, "To see what continuing without them would lose: jackdaw partitions recover %s%s",
            s->topic[0] == '-' ? "-- " : "", operand);
    free(operand);
}

static void explain_election(struct subject *s, const struct cluster_event *event)
{
    char since[WHEN_SIZE];
    const struct event_change *c = events_first_change(event);
    why_say(s->r,
            s->r->is_last_known ? "When last known, broker %d led %s-%d%s."
                                : "Broker %d leads %s-%d%s.",
            s->p->leader, s->topic, s->p->number, leader_since(s, event, since));
    why_cause(s->r, event);
    if (c == NULL || c->leader_before < 0) return;

    int32_t old = c->leader_before;
    if (c->handover.size > 0)
        why_say(s->r, "  Broker %d handed over: %s.", old, why_text(c->handover));
    else if (ids_contain(c->isr_before, s->p->leader))
        why_say(s->r,
                "  Broker %d led before. Broker %d was the first in-sync replica that could lead.",
                old, s->p->leader);
}

static void explain_preference(struct subject *s)
{
    int32_t id = preferred_leader(s->p);
    const char *obstacle = obstacle_of(s, id);
    if (obstacle == NULL && !ids_contain(s->p->isr, id)) obstacle = "is not in sync";
    if (obstacle == NULL && metadata_broker(&s->r->metadata, id)->is_drained)
        obstacle = "is drained";
    if (obstacle == NULL && ids_contain(s->p->removing, id)) obstacle = "is being removed";

    if (id == s->p->leader)
        why_say(s->r, "It is the preferred leader.");
    else if (obstacle != NULL)
        why_say(s->r, "The preferred leader, broker %d, %s.", id, obstacle);
    else if (!ids_contain(s->p->successor, id))
        why_say(s->r,
                "The preferred leader, broker %d, is in sync, but no leader rebalance has "
                "chosen it yet. To elect it now: jackdaw topics elect %s%s",
                id, s->topic[0] == '-' ? "-- " : "", s->topic);
    if (s->p->successor.count > 0)
        why_say(s->r, "A handover to broker %d is in progress.", s->p->successor.items[0]);
}

/* ---- Followers. ---- */

/* A broker may be fenced for another reason than the one for which it left the ISR. */
static void explain_fence(struct subject *s, int32_t id, const struct cluster_event *departure)
{
    char when[WHEN_SIZE];
    struct cluster_event_array events = events_of_node(s->r, "broker", id);
    const struct cluster_event *fence = events_with_state(events, "fenced");
    if (fence != NULL && events_newer(fence, departure) != departure)
        why_say(s->r, "  At %s: %s", why_when(s->r, fence->wall_ms, when),
                why_text(fence->summary));
}

static json_t *explain_missing(struct subject *s, int32_t id)
{
    char since[WHEN_SIZE];
    struct why_report *r = s->r;
    bool is_new = ids_contain(s->p->adding, id);
    const struct cluster_event *event = is_new ? NULL : find_departure(s, id);
    const char *obstacle = obstacle_of(s, id);
    if (is_new)
        why_say(r, "Broker %d is not in sync yet: a reassignment adds it.", id);
    else
        why_say(r, "Broker %d is not in sync%s.", id, why_since(r, event, since));
    why_cause(r, event);
    const struct broker_info *broker = metadata_broker(&r->metadata, id);
    if (broker != NULL && broker->is_fenced) explain_fence(s, id, event);

    int64_t end = obstacle == NULL ? request_log_end(s, id) : -1;
    int64_t lag = end < 0 || s->leader_end < 0 ? -1 : end < s->leader_end ? s->leader_end - end : 0;
    if (obstacle != NULL)
        why_say(r, "  It %s, so its lag is unknown.", obstacle);
    else if (lag >= 0)
        why_say(r, "  It is %lld offset%s behind the leader (log end offset %lld of %lld).",
                (long long)lag, plural((size_t)lag), (long long)end, (long long)s->leader_end);
    else if (end >= 0)
        why_say(r, "  Its log end offset is %lld.", (long long)end);
    else if (r->events_state != EVENTS_DENIED)
        why_say(r, "  It does not report its log end offset, so its lag is unknown.");
    return json_pack("{s:i, s:o, s:o, s:o}", "broker", id, "lag", known_json(lag), "log_end_offset",
                     known_json(end), "event", event_json(r, event));
}

static void explain_followers(struct subject *s)
{
    char ids[IDS_SIZE], other[IDS_SIZE];
    json_t *missing = json_array();
    if (s->p->leader >= 0 && s->p->isr.count < s->p->replicas.count)
        s->leader_end = request_log_end(s, s->p->leader);
    for (int32_t i = 0; i < s->p->replicas.count; i++) {
        int32_t id = s->p->replicas.items[i];
        if (!ids_contain(s->p->isr, id)) json_array_append_new(missing, explain_missing(s, id));
    }
    if (json_array_size(missing) == 0)
        why_say(s->r,
                s->r->is_last_known ? "When last known, all replicas were in sync: %s."
                                    : "All replicas are in sync: %s.",
                ids_format(s->p->replicas, ids));
    json_object_set_new(s->facts, "out_of_sync", missing);
    if (partition_is_moving(s->p))
        why_say(s->r,
                "A reassignment is in progress (adding: %s, removing: %s). It ends when the new "
                "replicas are in sync.",
                ids_format(s->p->adding, ids), ids_format(s->p->removing, other));
}

void replicas_explain(struct why_report *r, const struct partition_info *p,
                      struct cluster_event_array events, json_t *facts)
{
    struct subject s = {r, p, events, facts, .topic = p->topic->name, .leader_end = -1};
    const struct cluster_event *election = find_election(&s);
    json_object_update_new(facts, partition_info_json(p));
    json_object_set_new(facts, "preferred_leader", json_integer(preferred_leader(p)));
    json_object_set_new(facts, "leader_event", event_json(r, election));
    json_object_set_new(facts, "min_insync_replicas",
                        min_isr_of(r, p) > 0 ? json_integer(min_isr_of(r, p)) : json_null());

    if (p->leader < 0) {
        explain_leaderless(&s, election);
    } else {
        explain_election(&s, election);
        explain_preference(&s);
    }
    explain_followers(&s);
    explain_last_move(r, events);
    if (is_under_min_isr(p, r))
        why_say(r,
                "Too few replicas are in sync: %d of %d (min.insync.replicas). Until another "
                "one is, consumers get no new records, and producers with acks=all are refused.",
                p->isr.count, required_in_sync(r, p));
}
