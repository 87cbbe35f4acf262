#include "controller/metrics/status.h"

#include <jansson.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "controller/clients/client.h"
#include "controller/metrics/metrics.h"
#include "controller/net/members.h"
#include "proto/config/config.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/voter_ids.h"

bool status_is_healthy(const struct controller *c)
{
    return c->phase == PHASE_UP && known_leader(c) != RAFT_NOBODY;
}

const char *status_not_ready(const struct controller *c)
{
    if (c->is_stop_requested) return "stopping";
    if (!status_is_healthy(c)) return "no leader is known";
    if (!c->is_leading && !commit_reports_confirm(&c->commit_reports, c->committed.index))
        return "catching up with the metadata";
    const struct raft_member *self = raft_members_find(raft_members(&c->raft), c->options.node_id);
    return self != NULL && self->voter && c->may_vote ? NULL : "not a voter of the quorum";
}

struct service_state status_service_state(const void *controller)
{
    const struct controller *c = controller;
    return (struct service_state){.is_started = c->phase == PHASE_UP,
                                  .not_serving = status_not_ready(c),
                                  .is_refused = c->is_refused};
}

static const char *role_text(const struct controller *c)
{
    if (c->phase < PHASE_UP) return "starting";
    switch (c->raft.role) {
    case RAFT_LEADER: return "leader";
    case RAFT_FOLLOWER: return "follower";
    case RAFT_PRECANDIDATE:
    case RAFT_CANDIDATE: return "candidate";
    }
    return "?";
}

static bool is_peer_connected(const struct controller *c, uint32_t id)
{
    if (id == c->options.node_id) return true;
    for (uint32_t i = 0; i < c->peer_count; i++) {
        if (c->peers[i].id == id) return c->peers[i].is_connected;
    }
    return false;
}

static uint64_t match_index_of(const struct controller *c, uint32_t id)
{
    if (id == c->options.node_id) return raft_last_index(&c->raft);
    const struct raft_peer *peer = raft_peer(&c->raft, id);
    return peer == NULL || !c->is_leading ? 0 : peer->match_index;
}

static json_t *number(uint64_t value)
{
    return json_integer((json_int_t)value);
}

/* Another node may share this node's configuration. */
static json_t *masked_json(const struct controller *c, const char *text)
{
    char masked[FS_PATH_MAX];
    return json_string(masks_text(config_masks(c->options.config), text, masked, sizeof masked));
}

static json_t *voters_json(const struct controller *c)
{
    json_t *voters = json_array();
    const struct raft_members *set = raft_members(&c->raft);
    for (uint32_t i = 0; i < set->count; i++) {
        uint32_t id = set->items[i].id;
        json_t *v = json_object();
        (void)json_object_set_new(v, "id", number(node_of_voter(id)));
        (void)json_object_set_new(v, "votes", json_boolean(set->items[i].voter));
        (void)json_object_set_new(v, "match_index", number(match_index_of(c, id)));
        (void)json_object_set_new(v, "connected", json_boolean(is_peer_connected(c, id)));
        const struct node_voter *at = members_dial_address(c, id);
        if (at != NULL) {
            (void)json_object_set_new(v, "host", masked_json(c, at->host));
            (void)json_object_set_new(v, "port", json_integer(at->port));
        }
        (void)json_array_append_new(voters, v);
    }
    return voters;
}

/* The listener for clients, if the broker has a separate one. */
static const struct meta_image_listener *client_listener(const struct meta_broker *b)
{
    for (uint32_t i = 0; i < b->listener_count; i++) {
        if (strcmp(b->listeners[i].name, b->replication_listener) != 0) return &b->listeners[i];
    }
    return &b->listeners[0];
}

static json_t *brokers_json(const struct controller *c)
{
    json_t *brokers = json_array();
    for (const struct meta_broker *b = c->committed.brokers; b != NULL; b = b->hh.next) {
        const struct liveness_broker *seen = liveness_find(&c->liveness, b->id);
        const struct meta_image_listener *at = client_listener(b);
        json_t *o = json_object();
        (void)json_object_set_new(o, "id", json_integer(b->id));
        (void)json_object_set_new(o, "epoch", json_integer(b->epoch));
        (void)json_object_set_new(o, "fenced", json_boolean(b->fenced));
        (void)json_object_set_new(o, "stopping", json_boolean(b->stopping));
        (void)json_object_set_new(o, "drained",
                                  json_boolean(broker_is_drained(&c->committed, b->id)));
        bool is_cordoned =
            broker_is_cordoned(&c->committed, b->id) || (seen != NULL && seen->is_cordoned);
        (void)json_object_set_new(o, "cordoned", json_boolean(is_cordoned));
        (void)json_object_set_new(o, "host", masked_json(c, at->host));
        (void)json_object_set_new(o, "port", json_integer(at->port));
        (void)json_object_set_new(o, "rack", masked_json(c, b->rack));
        (void)json_object_set_new(o, "applied_index",
                                  number(seen == NULL ? 0 : seen->applied_index));
        (void)json_object_set_new(o, "leaders", number(b->leader_count));
        (void)json_object_set_new(o, "isr_short", number(b->isr_short_count));
        (void)json_object_set(o, "under_replicated", json_object_get(o, "isr_short"));
        (void)json_array_append_new(brokers, o);
    }
    return brokers;
}

static json_t *crashes_json(const struct controller *c)
{
    char text[CRASH_TEXT_SIZE];
    json_t *crashes = json_array();
    for (uint32_t i = 0; i < c->crashes.count; i++)
        (void)json_array_append_new(
            crashes, json_loads(crash_report_json(&c->crashes.items[i], text), 0, NULL));
    return crashes;
}

void status_write_status(struct controller *c, struct writer *out)
{
    json_t *o = json_object();
    (void)json_object_set_new(o, "node_id", number(node_of_voter(c->options.node_id)));
    (void)json_object_set_new(o, "role", json_string(role_text(c)));
    (void)json_object_set_new(o, "leader_id", number(node_of_voter(known_leader(c))));
    (void)json_object_set_new(o, "has_leader", json_boolean(known_leader(c) != RAFT_NOBODY));
    (void)json_object_set_new(o, "has_served", json_boolean(c->clients->was_current));
    (void)json_object_set_new(o, "term", number(c->raft.vote.term));
    (void)json_object_set_new(o, "commit_index", number(c->commit_target));
    (void)json_object_set_new(o, "last_index", number(raft_last_index(&c->raft)));
    (void)json_object_set_new(o, "applied_index", number(c->committed.index));
    (void)json_object_set_new(o, "snapshot_index", number(c->snapshot_index));
    (void)json_object_set_new(o, "cluster_id", json_string(c->committed.cluster_id));
    (void)json_object_set_new(o, "voters", voters_json(c));
    (void)json_object_set_new(o, "brokers", brokers_json(c));
    (void)json_object_set_new(o, "topics", number(c->committed.topic_count));
    (void)json_object_set_new(o, "partitions", number(c->committed.partition_count));
    if (c->crashes.count > 0) (void)json_object_set_new(o, "crashes", crashes_json(c));

    char *text = json_dumps(o, JSON_COMPACT | JSON_PRESERVE_ORDER);
    json_decref(o);
    CHECK(text != NULL);
    write_slice(out, slice_of_text(text));
    free(text);
}

void status_write_metrics(struct controller *c, struct writer *out)
{
    controller_metrics_write(c, out);
}
