#include "tests/sim/schemas/schema_run.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/msg/node/call_registry.h"
#include "tests/sim/run_state.h"
#include "tests/sim/schemas/schema_clients.h"

#define REGISTRY_CLIENTS 3
#define SCHEMA_CLIENTS_MAX (REGISTRY_CLIENTS + 1 + ROLE_COUNT)

struct schema_run {
    struct schema_history history;
    struct schema_counts counts; /* Only those of the first cluster are used. */
    bool is_restored;
    uint32_t registry_count;
    uint32_t client_count;
    struct client *clients[SCHEMA_CLIENTS_MAX];
};

/* ---- The clients. ---- */

static void add(struct schema_run *s, struct client *c)
{
    CHECK(s->client_count < SCHEMA_CLIENTS_MAX);
    s->clients[s->client_count++] = c;
}

static void add_registry_client(struct schema_run *s, struct access_history *access)
{
    add(s, registry_client_open(&s->history, access, s->registry_count++));
}

static void open_history(struct run *r, const struct schema_history *origin)
{
    struct schema_run *s = r->schemas = zeroed(sizeof *s);
    s->history = (struct schema_history){.cluster = &r->cluster,
                                         .history = &r->history,
                                         .committed = &r->oracles.committed_image,
                                         .counts = origin != NULL ? origin->counts : &s->counts,
                                         .copy.origin = origin};
    add_registry_client(s, NULL);
}

static void open_writers(struct run *r)
{
    struct schema_run *s = r->schemas;
    while (s->registry_count < REGISTRY_CLIENTS) add_registry_client(s, NULL);
    if (r->access_admin != NULL) add_registry_client(s, &r->oracles.access);
    for (enum topic_role role = 0; role < ROLE_COUNT; role++)
        add(s, topic_client_open(&s->history, role));
}

void schema_run_open(struct run *r)
{
    if (r->cluster.options.schemas.pause_ms == 0) return;

    open_history(r, NULL);
    open_writers(r);
    if (r->peer == NULL) return;

    open_history(r->peer, &r->schemas->history);
    r->peer->schemas->history.copy.is_mirrored = true;
}

static const struct meta_topic *find_topic(const struct run *r)
{
    return meta_topic_by_name(&r->oracles.committed_image, slice_of_text(SCHEMAS_TOPIC));
}

void schema_run_take_over(struct run *r)
{
    if (r->schemas == NULL) return;

    struct schema_copy *copy = &r->schemas->history.copy;
    uint32_t part = history_part(&r->history, find_topic(r)->id, SCHEMAS_TOPIC, 0);
    copy->is_mirrored = false;
    copy->own_epoch = r->history.parts[part].copy.own_epoch;
    copy->is_unproved = r->history.parts[part].copy.was_unproved;
    CHECK(copy->own_epoch > 0);
    /* A stopped topic is promoted as it is, so it may be behind, as after a failover. */
    if (!r->cluster.options.mirror.fails_over && !r->history.parts[part].copy.was_stopped) {
        copy->end = copy->origin->end;
        copy->complete_state = STATE_NEVER;
    }
    open_writers(r);
}

void schema_run_open_restored(struct run *r, const struct schema_history *origin)
{
    open_history(r, origin);
    r->schemas->is_restored = true;
    r->schemas->history.copy.end = origin->end;
    r->schemas->history.copy.complete_state = STATE_NEVER;
    schema_run_set_slow(r);
}

const struct schema_history *schema_run_history(const struct schema_run *s)
{
    return &s->history;
}

void schema_run_after_turn(struct run *r, struct sim_node *node, uint32_t actor)
{
    struct schema_run *s = r->schemas;
    if (s == NULL || actor == 0 || (r->cluster.is_past_guarantees && !s->is_restored)) return;

    struct cluster_node *n = cluster_node_of(&r->cluster, node);
    if (n != NULL && n->is_broker) schema_history_follow(&s->history, n, actor - 1);
}

void schema_run_close(struct schema_run *s)
{
    if (s == NULL) return;

    for (uint32_t i = 0; i < s->client_count; i++) client_close(s->clients[i]);
    schema_history_close(&s->history);
    free(s);
}

struct schema_counts schema_run_counts(const struct schema_run *s)
{
    return s != NULL ? s->counts : (struct schema_counts){0};
}

void schema_run_set_slow(struct run *r)
{
    for (uint32_t i = 0; r->schemas != NULL && i < r->schemas->client_count; i++)
        r->schemas->clients[i]->is_slow = true;
}

void schema_run_set_quiet(struct run *r)
{
    for (uint32_t i = 0; r->schemas != NULL && i < r->schemas->client_count; i++)
        r->schemas->clients[i]->is_quiet = true;
}

/* ---- Conditions. ---- */

const char *schema_run_lacks_topics(const struct run *r)
{
    if (r->schemas == NULL || topic_client_has_topics(&r->schemas->history)) return NULL;
    return "a topic of the registry is missing, or lacks its settings";
}

const char *schema_run_lacks_progress(const struct run *r)
{
    if (r->schemas == NULL) return NULL;

    const struct schema_history *h = &r->schemas->history;
    if (h->read_us <= r->settled_us) return "the registry answers no request";
    if (h->registered_us <= r->settled_us) return "the registry accepts no schema";
    if (h->validated_us > r->settled_us || r->schemas->is_restored) return NULL;
    return VALIDATED_TOPIC " accepts no record";
}

const char *schema_run_lacks_responses(const struct run *r)
{
    for (uint32_t i = 0; r->schemas != NULL && i < r->schemas->client_count; i++) {
        for (uint32_t k = 0; k < CLUSTER_BROKERS_MAX; k++) {
            if (r->schemas->clients[i]->conns[k].count > 0)
                return "a client of the registry is not done";
        }
    }
    return NULL;
}
