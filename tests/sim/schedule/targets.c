#include "tests/sim/schedule/targets.h"

#include <string.h>

#include "broker/state/state.h"
#include "common/base/check.h"
#include "tests/sim/run_conditions.h"

struct named_partition targets_partition(const struct scope *scope, const char *word)
{
    char topic[SCHEDULE_WORD_SIZE];
    struct named_partition p = {0};
    CHECK(word_to_partition(word, topic, &p.number));
    p.topic = meta_topic_by_name(&scope->run->oracles.committed_image, slice_of_text(topic));
    if (p.topic != NULL && (uint32_t)p.number < p.topic->partition_count)
        p.state = &p.topic->partitions[p.number];
    return p;
}

/* Returns NULL unless the broker has the replica open. */
static const struct replica *replica_on(const struct cluster_node *n, struct named_partition p)
{
    const struct partition *it = n->is_broker ? cluster_replica(n, p.topic->id, p.number) : NULL;
    return it == NULL ? NULL : &it->replica;
}

/* Returns NULL unless the leader has taken its role. */
static const struct replica *leader_of(const struct scope *scope, struct named_partition p)
{
    if (p.state->leader == META_NOBODY) return NULL;

    const struct replica *r = replica_on(&scope->run->cluster.brokers[p.state->leader - 1], p);
    bool leads = r != NULL && r->role == REPLICA_LEADER && r->leader_epoch == p.state->leader_epoch;
    return leads ? r : NULL;
}

static bool has_role(const struct scope *scope, struct named_partition p, enum role role,
                     int32_t id)
{
    bool is_in_sync = id_set_has(&p.state->isr, id);
    if (role == ROLE_LEADER) return id == p.state->leader;
    if (role == ROLE_FOLLOWERS) return id != p.state->leader;
    if (role == ROLE_OUT_OF_SYNC) return !is_in_sync;
    if (role != ROLE_JOINING) return is_in_sync && id != p.state->leader;

    const struct replica *r = leader_of(scope, p);
    return !is_in_sync && r != NULL && r->is_proposing && id_set_has(&r->proposed, id);
}

static struct nodes find_replicas(const struct scope *scope, struct target t)
{
    struct nodes found = {0};
    struct named_partition p = targets_partition(scope, t.partition);
    for (uint32_t i = 0; p.state != NULL && i < p.state->replicas.count; i++) {
        int32_t id = p.state->replicas.ids[i];
        if (has_role(scope, p, t.role, id))
            found.at[found.count++] = &scope->run->cluster.brokers[id - 1];
    }
    if (found.count > 0 && t.role == ROLE_LAST_FOLLOWER) found.at[0] = found.at[found.count - 1];
    if (found.count > 0 && t.role != ROLE_FOLLOWERS) found.count = 1;
    return found;
}

static bool is_meant(const struct scope *scope, struct target t, const struct cluster_node *n)
{
    if (t.role == ROLE_ALL) return true;
    if (t.role == ROLE_NAMED) return scope->names[t.index] == n;
    if (n->is_broker)
        return t.role == ROLE_BROKERS || (t.role == ROLE_BROKER && t.index == n->index);
    if (t.role == ROLE_CONTROLLER) return t.index == n->index;
    if (t.role == ROLE_CONTROLLERS) return true;

    bool is_active = n->controller != NULL && n->controller == cluster_active(n->cluster);
    if (t.role == ROLE_ACTIVE) return is_active;
    return t.role == ROLE_STANDBY && n->controller != NULL && !is_active;
}

struct nodes targets_nodes(const struct scope *scope, const char *word)
{
    struct cluster *c = &scope->run->cluster;
    struct target t;
    CHECK(word_to_target(word, &t));
    if (t.partition != NULL) return find_replicas(scope, t);

    struct nodes found = {0};
    uint32_t controllers = c->options.controller_count;
    for (uint32_t i = 0; i < controllers + c->options.broker_count; i++) {
        struct cluster_node *n =
            i < controllers ? &c->controllers[i] : &c->brokers[i - controllers];
        if (is_meant(scope, t, n)) found.at[found.count++] = n;
    }
    if (found.count > 0 && t.role == ROLE_STANDBY) found.count = 1;
    return found;
}

struct cluster_node *targets_node(const struct scope *scope, const char *word)
{
    struct nodes found = targets_nodes(scope, word);
    return found.count == 0 ? NULL : found.at[0];
}

/* ---- Conditions. ---- */

static int64_t number_in(const char *word)
{
    uint64_t number;
    CHECK(word_to_number(word, &number));
    return (int64_t)number;
}

static bool has_ids(const struct id_set *set, const char *word)
{
    struct id_set wanted = {0};
    _Static_assert(WORD_IDS_MAX <= META_REPLICAS_MAX, "they fit");
    CHECK(word_to_ids(word, wanted.ids, &wanted.count));
    return id_set_equal(set, &wanted);
}

static int64_t committed_end(const struct scope *scope, struct named_partition p)
{
    struct history *h = &scope->run->history;
    uint32_t part = history_part(h, p.topic->id, p.topic->name, p.number);
    return h->parts[part].committed_end;
}

/* Returns the sign of the change since the last known value. */
static int follow(struct watch *w, int64_t value)
{
    int64_t before = w->value;
    if (value < 0) return 0;

    w->value = value;
    return before < 0 ? 0 : (value > before) - (value < before);
}

static bool has_event(struct watch *w, const struct scope *scope, enum verb verb,
                      struct named_partition p)
{
    if (verb == WAIT_commit) return follow(w, committed_end(scope, p)) > 0;
    if (verb == WAIT_isr_change) return follow(w, id_set_mask(&p.state->isr)) != 0;
    if (verb == WAIT_election)
        return follow(w, p.state->leader + 1) != 0 && p.state->leader != META_NOBODY;

    const struct replica *r = replica_on(w->node, p);
    return follow(w, r == NULL ? -1 : r->written) == (verb == WAIT_append ? 1 : -1);
}

static bool holds_for_partition(struct watch *w, const struct scope *scope, const struct step *wait)
{
    struct named_partition p = targets_partition(scope, wait->args[0]);
    if (p.state == NULL) return false;

    const struct replica *leader = leader_of(scope, p);
    int32_t id = w->node != NULL && w->node->is_broker ? (int32_t)w->node->index + 1 : 0;
    enum verb verb = wait->verb;
    if (verb == WAIT_leader) return leader != NULL;
    if (verb == WAIT_leads) return leader != NULL && p.state->leader == id;
    if (verb == WAIT_no_leader) return p.state->leader == META_NOBODY;
    if (verb == WAIT_isr) return has_ids(&p.state->isr, wait->args[1]);
    if (verb == WAIT_replicas) return has_ids(&p.state->replicas, wait->args[1]);
    if (verb == WAIT_in_sync) return id_set_has(&p.state->isr, id);
    if (verb == WAIT_out_of_sync) return id > 0 && !id_set_has(&p.state->isr, id);
    if (verb == WAIT_committed) return committed_end(scope, p) >= number_in(wait->args[1]);
    if (verb == WAIT_proposal) return leader != NULL && leader->is_proposing;
    if (verb == WAIT_handover) return leader != NULL && leader->handover == HANDOVER_PROPOSED;
    if (verb != WAIT_log_end) return has_event(w, scope, verb, p);

    const struct replica *r = replica_on(w->node, p);
    return r != NULL && r->written == number_in(wait->args[2]);
}

bool watch_is_over(struct watch *w, const struct scope *scope, const struct step *wait)
{
    struct run *r = scope->run;
    if (verb_arguments(wait->verb)[0] == 'p') return holds_for_partition(w, scope, wait);
    if (wait->verb == WAIT_active) return cluster_active(&r->cluster) != NULL;
    if (wait->verb == WAIT_acked) return (int64_t)r->history.acked >= number_in(wait->args[0]);
    if (wait->verb == WAIT_healthy) return run_is_healthy(r);
    if (wait->verb == WAIT_down) return sim_node_state(w->node->node) == SIM_DOWN;

    CHECK(wait->verb == WAIT_fenced || wait->verb == WAIT_unfenced);
    const struct meta_broker *b =
        meta_broker_find(&r->oracles.committed_image, (int32_t)w->node->index + 1);
    if (b == NULL || !w->node->is_broker) return false;
    return wait->verb == WAIT_fenced ? b->fenced
                                     : !b->fenced && nemesis_is_known(&r->nemesis, w->node);
}

bool watch_begin(struct watch *w, const struct scope *scope, const struct step *wait)
{
    const char *types = verb_arguments(wait->verb), *node = strchr(types, 'n');
    *w = (struct watch){.value = -1};
    if (node != NULL) w->node = targets_node(scope, wait->args[node - types]);
    return node == NULL || w->node != NULL;
}
