#include "cli/why/events.h"

#include "cli/client/message_copy.h"

#define CHANGES_MAX 100 /* Of one event. */

static void set_unknown(struct why_report *r, enum events_state state, const char *why)
{
    r->events_state = state;
    r->events_error = pool_format(&r->pool, "%s", why);
}

static void note_failure(struct why_report *r, const struct admin *admin)
{
    int16_t error = admin->error;
    int rc = admin->connection_error;
    /* A broker closes the connection after a request that it does not know. */
    if (rc == -ERR_DENIED)
        set_unknown(r, EVENTS_UNSUPPORTED,
                    "the broker closed the connection; it may run an earlier version, which does "
                    "not serve events");
    else if (error == KAFKA_NOT_CONTROLLER || error == KAFKA_REQUEST_TIMED_OUT)
        set_unknown(r, EVENTS_NO_CONTROLLER, NO_CONTROLLER);
    else if (rc != 0)
        set_unknown(r, EVENTS_NO_CONTROLLER, wire_error_text(rc));
    else if (error == KAFKA_UNSUPPORTED_VERSION)
        set_unknown(r, EVENTS_UNSUPPORTED,
                    "the active controller runs an earlier version, which keeps no events");
    else if (error == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
        set_unknown(r, EVENTS_DENIED, "events need the operation Describe on the cluster");
    else
        set_unknown(r, EVENTS_DENIED, kafka_error_text(error));
}

static struct slice slice_or_absent(const char *text)
{
    return text != NULL ? slice_of_text(text) : (struct slice){0};
}

struct cluster_event_array events_request(struct why_report *r, struct events_filter filter)
{
    struct cluster_event_array events = {0};
    if (r->events_state != EVENTS_AVAILABLE) return events;

    struct describe_events_request q = {.limit = filter.limit > 0 ? (int32_t)filter.limit : 1,
                                        .change_limit = CHANGES_MAX,
                                        .topic = slice_or_absent(filter.topic),
                                        .partition = filter.partition,
                                        .node_id = filter.node_id,
                                        .kind = slice_or_absent(filter.kind),
                                        .include_crashes = !r->has_read_events};
    struct describe_events_response a = {0};
    struct admin admin;
    why_admin_init(r, &admin);
    if (ADMIN_CALL(&admin, ADMIN_ANY, describe_events, 0, &q, &a) &&
        admin_check(&admin, a.error_code, NO_MESSAGE, NULL)) {
        message_copy(&r->pool, &schema_describe_events_response, &a, &a);
        r->now_ms = a.wall_ms;
        r->oldest_ms = a.oldest_ms;
        r->has_read_events = true;
        events = a.events;
        crashes_note_all(&r->pool, &r->crashes, a.crashes, a.wall_ms);
    } else if (admin.peer == PEER_FOREIGN) {
        set_unknown(r, EVENTS_UNSUPPORTED, WIRE_FOREIGN);
    } else {
        note_failure(r, &admin);
    }
    admin_close(&admin);
    return events;
}

struct cluster_event_array events_of_node(struct why_report *r, const char *kind, int32_t node_id)
{
    struct cluster_event_array all = events_request(
        r, (struct events_filter){
               .kind = kind, .partition = ANY_NUMBER, .node_id = node_id, .limit = EVENTS_ALL});
    /* The filter also matches events of other nodes that affect this one. */
    struct cluster_event_array own = {.items = all.items};
    for (int32_t i = 0; i < all.count; i++) {
        if (all.items[i].node_id == node_id) own.items[own.count++] = all.items[i];
    }
    return own;
}

const struct cluster_event *events_with_state(struct cluster_event_array events, const char *state)
{
    for (int32_t i = 0; i < events.count; i++) {
        if (strcmp(why_text(events.items[i].node_state), state) == 0) return &events.items[i];
    }
    return NULL;
}

const struct cluster_event *events_newer(const struct cluster_event *a,
                                         const struct cluster_event *b)
{
    return b == NULL || (a != NULL && a->index > b->index) ? a : b;
}
