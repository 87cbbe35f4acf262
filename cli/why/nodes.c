/* `jackdaw why`, `jackdaw why controller` and `jackdaw why broker N`. */
#include <stdio.h>

#include "cli/why/balance.h"
#include "cli/why/crashes.h"
#include "cli/why/events.h"
#include "cli/why/health.h"
#include "cli/why/mirrors.h"
#include "cli/why/replicas.h"
#include "cli/why/subjects.h"
#include "cli/why/tiers.h"

#define SILENT_MS 1000 /* The active controller sends many heartbeats in this time. */

static struct cluster_event_array request_events(struct why_report *r, const char *kind,
                                                 int32_t node_id, int64_t limit)
{
    return events_request(
        r, (struct events_filter){
               .kind = kind, .partition = ANY_NUMBER, .node_id = node_id, .limit = limit});
}

/* ---- A broker. ---- */

/* A broker that registers is fenced at first. */
static const struct cluster_event *state_event(const struct broker_info *b,
                                               struct cluster_event_array events)
{
    if (b->is_fenced)
        return events_newer(events_with_state(events, "fenced"),
                            events_with_state(events, "registered"));
    if (b->is_stopping) return events_with_state(events, "stopping");
    if (b->is_drained) return events_with_state(events, "drained");
    return events_newer(events_with_state(events, "unfenced"),
                        events_with_state(events, "undrained"));
}

/* Returns the events of the broker's states. */
static struct cluster_event_array explain_state(struct why_report *r, const struct broker_info *b)
{
    char since[WHEN_SIZE];
    struct cluster_event_array events = events_of_node(r, "broker", b->id);
    const struct cluster_event *event = state_event(b, events);
    const struct cluster_event *stop = events_with_state(events, "stopping");
    if (r->is_last_known)
        why_say(r, "When last known, broker %d was %s.", b->id, broker_state(b));
    else
        why_say(r, "Broker %d is %s%s.", b->id, broker_state(b), why_since(r, event, since));
    why_cause(r, event);
    if (b->is_fenced && b->is_stopping && stop != NULL)
        why_say(r, "  It had requested a controlled shutdown at %s.",
                why_when(r, stop->wall_ms, since));
    return events;
}

static bool lacks_in_isr(const struct partition_info *p, const void *broker)
{
    int32_t id = *(const int32_t *)broker;
    return ids_contain(p->replicas, id) && !ids_contain(p->isr, id) && !ids_contain(p->adding, id);
}

static bool prefers_in_vain(const struct partition_info *p, const void *id)
{
    return p->replicas.count > 0 && p->replicas.items[0] == *(const int32_t *)id &&
           has_other_than_preferred(p, NULL);
}

static bool waits_for(const struct partition_info *p, const void *id)
{
    return p->leader < 0 && ids_contain(p->replicas, *(const int32_t *)id);
}

static void explain_registered(struct why_report *r, const struct broker_info *b)
{
    char when[WHEN_SIZE];
    const struct metadata *m = &r->metadata;
    struct cluster_event_array events = explain_state(r, b);
    const struct cluster_event *event = state_event(b, events);
    const struct cluster_event *fence = events_with_state(events, "fenced");
    if (fence != NULL && fence != event) {
        why_say(r, "It was last fenced at %s.", why_when(r, fence->wall_ms, when));
        why_cause(r, fence);
    }
    explain_last_end(r, events);
    if (b->is_drained) why_say(r, "To let it lead again: jackdaw brokers undrain %d", b->id);
    why_say(r,
            r->is_last_known ? "It had %d replica%s and led %d."
                             : "It has %d replica%s and leads %d.",
            b->replica_count, plural((size_t)b->replica_count), b->leader_count);
    (void)why_name_partitions(r, m, "leaderless", "with a replica on it has no leader",
                              "with a replica on it have no leader", waits_for, &b->id);
    (void)why_name_partitions(r, m, "out_of_sync", "does not have it in the ISR",
                              "do not have it in the ISR", lacks_in_isr, &b->id);
    (void)why_name_partitions(r, m, "not_preferred", "prefers it, but has another leader",
                              "prefer it, but have another leader", prefers_in_vain, &b->id);
    explain_balance(r, NULL, ANY_NUMBER, b->id);
    if (why_has_details(r)) explain_stores(r, b->id);
    why_note_source(r);
    json_object_update_new(r->facts, broker_info_json(b));
    json_set_text(r->facts, "state", broker_state(b));
    json_object_set_new(r->facts, "state_event", event_json(r, event));
}

int explain_broker(struct why_report *r, int32_t id)
{
    if (!why_read_metadata(r, NULL)) return EXIT_FAILED;

    /* A controller may have the same id. */
    struct cluster_event_array events = request_events(r, NULL, id, r->o->limit);
    for (int32_t i = 0; i < events.count; i++) {
        if (strcmp(why_text(events.items[i].kind), "controller") != 0)
            *POOL_ADD(&r->pool, r->events) = events.items[i];
    }
    const struct broker_info *b = metadata_broker(&r->metadata, id);
    (void)explain_crashes(r, CRASHES_OF_BROKER, id);
    json_object_set_new(r->facts, "id", json_integer(id));
    why_check_brokers(r, (struct i32_array){&id, 1});
    if (b != NULL) explain_registered(r, b);
    if (b == NULL) why_say(r, "Broker %d is not registered.", id);
    if (b != NULL || r->events.count > 0) {
        why_print_answer(r);
        why_print_events(r, false);
    }
    (void)fflush(stdout);
    return b != NULL ? EXIT_OK : fail("broker %d is not registered; see `jackdaw brokers`", id);
}

/* ---- The controllers. ---- */

static json_t *explain_voter(struct why_report *r, const struct describe_quorum_response_replica *v,
                             const struct describe_quorum_response_partition *quorum)
{
    char when[WHEN_SIZE];
    bool is_active = v->replica_id == quorum->leader_id;
    bool is_up =
        is_active || (v->last_fetch_timestamp >= 0 &&
                      v->last_fetch_timestamp >= r->now_ms - SILENT_MS && v->log_end_offset > 1);
    if (!is_up && v->log_end_offset <= 1)
        why_say(r, "Controller %d has not responded to it yet.", v->replica_id);
    else if (!is_up)
        why_say(r, "Controller %d has not responded since %s.", v->replica_id,
                why_when(r, v->last_fetch_timestamp, when));
    else if (!is_active)
        why_say(r, "Controller %d follows it.", v->replica_id);
    return json_pack("{s:i, s:b, s:I}", "id", v->replica_id, "responds", is_up, "log_end_offset",
                     (json_int_t)v->log_end_offset);
}

static int by_id(const void *a, const void *b)
{
    const struct describe_quorum_response_replica *x = a, *y = b;
    return ORDER(x->replica_id, y->replica_id);
}

static void explain_quorum(struct why_report *r,
                           const struct describe_quorum_response_partition *quorum)
{
    char since[WHEN_SIZE];
    struct cluster_event_array events = events_of_node(r, "controller", quorum->leader_id);
    const struct cluster_event *event = events_with_state(events, "active");
    if (event != NULL && event->term != quorum->leader_epoch) event = NULL;
    why_say(r, "Controller %d is active%s, in term %d.", quorum->leader_id,
            why_since(r, event, since), quorum->leader_epoch);
    why_cause(r, event);

    const struct describe_quorum_response_replica *voters = quorum->current_voters.items;
    json_t *rows = json_array();
    LIST_SORT(quorum->current_voters, by_id);
    for (int32_t i = 0; i < quorum->current_voters.count; i++)
        json_array_append_new(rows, explain_voter(r, &voters[i], quorum));
    json_object_set_new(r->facts, "controller", json_integer(quorum->leader_id));
    json_object_set_new(r->facts, "term", json_integer(quorum->leader_epoch));
    json_object_set_new(r->facts, "election_event", event_json(r, event));
    json_object_set_new(r->facts, "voters", rows);
}

/* False: no controller is known to be active. */
static bool request_quorum(struct why_report *r)
{
    struct admin admin;
    bool has_mismatch = why_check_metadata(r);
    why_admin_init(r, &admin);
    const struct describe_quorum_response_partition *quorum =
        r->events_state != EVENTS_NO_CONTROLLER ? why_request_quorum(&admin) : NULL;
    bool is_active = quorum != NULL;
    if (is_active) {
        explain_quorum(r, quorum);
    } else {
        json_object_set_new(r->facts, "controller", json_null());
        if (!has_mismatch)
            why_say(r, "No active controller answers. Without one, no leader is elected and no ISR "
                       "changes. Start a majority of the controllers; `jackdaw cluster` shows "
                       "each.");
    }
    admin_close(&admin);
    return is_active;
}

static int refuse_denied(void)
{
    return fail("cannot read events: %s", kafka_error_text(KAFKA_CLUSTER_AUTHORIZATION_FAILED));
}

static int finish(struct why_report *r, bool has_controller)
{
    why_print_answer(r);
    why_print_events(r, false);
    return has_controller ? EXIT_OK : EXIT_FAILED;
}

static void explain_brokers(struct why_report *r)
{
    size_t serving_count = 0;
    json_t *rows = json_array();
    EACH_BROKER (&r->metadata, b) serving_count += strcmp(broker_state(b), "serving") == 0;
    why_say(r, "%s: %zu of %zu.",
            r->events_state == EVENTS_NO_CONTROLLER ? "Serving brokers, when last known"
                                                    : "Serving brokers",
            serving_count, r->metadata.broker_count);
    EACH_BROKER (&r->metadata, b) {
        if (strcmp(broker_state(b), "serving") != 0) (void)explain_state(r, b);
        json_array_append_new(rows, broker_info_json(b));
    }
    json_object_set_new(r->facts, "brokers", rows);
}

int explain_controller(struct why_report *r)
{
    if (!why_read_metadata(r, NULL)) return EXIT_FAILED;

    r->events = request_events(r, "controller", ANY_NUMBER, r->o->limit);
    if (r->events_state == EVENTS_DENIED) return refuse_denied();

    (void)explain_crashes(r, CRASHES_OF_CONTROLLERS, ANY_NUMBER);
    bool has_controller = request_quorum(r);
    if (!has_controller) explain_brokers(r);
    why_note_source(r);
    return finish(r, has_controller);
}

/* ---- The cluster. ---- */

int explain_cluster(struct why_report *r)
{
    if (!why_read_metadata(r, NULL)) return EXIT_FAILED;

    r->events = request_events(r, NULL, ANY_NUMBER, r->o->limit);
    if (r->events_state == EVENTS_DENIED) return refuse_denied();

    (void)explain_crashes(r, CRASHES_OF_ALL, ANY_NUMBER);
    bool has_controller = request_quorum(r);
    explain_brokers(r);
    size_t count = why_name_partitions(r, &r->metadata, "leaderless", "has no leader",
                                       "have no leader", has_no_leader, NULL);
    replicas_read_min_isrs(r, false);
    (void)why_name_partitions(r, &r->metadata, "under_min_isr", "is below min.insync.replicas",
                              "are below min.insync.replicas", is_under_min_isr, r);
    count += why_name_partitions(r, &r->metadata, "under_replicated",
                                 "has a replica that is not in sync",
                                 "have replicas that are not in sync", is_under_replicated, NULL);
    bool is_damaged = explain_health(r);
    if (count == 0 && has_controller && !is_damaged) why_say(r, "All replicas are in sync.");
    explain_balance(r, NULL, ANY_NUMBER, ANY_NUMBER);
    if (why_has_details(r)) explain_stores(r, ANY_NUMBER);
    if (why_has_details(r)) explain_mirrors(r);
    why_note_source(r);
    return finish(r, has_controller);
}
