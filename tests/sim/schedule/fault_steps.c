#include "tests/sim/schedule/fault_steps.h"

#include <string.h>

#include "common/base/check.h"
#include "tests/sim/faults/disk_faults.h"
#include "tests/sim/faults/operator_faults.h"
#include "tests/sim/schedule/recorder.h"

static bool lowers_copies(const struct step *step)
{
    if (step->verb == VERB_move) return strchr(step->args[1], ',') == NULL;
    return step->verb == VERB_config && strcmp(step->args[1], "min.insync.replicas") == 0 &&
           strcmp(step->args[2], "1") == 0;
}

bool fault_steps_have_second_copies(const struct schedule *s, const struct cluster_options *o)
{
    bool has_random_configs = o->admin_pause_ms > 0;
    for (const struct step *step = s->steps; step < s->steps + s->step_count; step++) {
        if (lowers_copies(step)) return false;
        has_random_configs |= step->verb == VERB_admin && strcmp(step->args[0], "config") == 0;
    }
    for (uint32_t i = 0; i < o->topic_count; i++) {
        if (o->replication_factor[i] < 2 || o->topic_min_isr[i] == 1) return false;
    }
    if (o->power == POWER_ONE) return o->min_isr >= 2 || s->is_drawn;
    /* The admin client and the features allow a single copy in such a run. */
    return o->power == POWER_ANY && o->min_isr >= 2 && !has_random_configs && s->feature_count == 0;
}

/* These leave the process alone, so they combine with all faults. */
static bool is_around_process(enum fault_kind kind)
{
    return (kind >= FAULT_cut_one_way && kind <= FAULT_wall_jump) || kind == FAULT_cut_in_handover;
}

/* Their end only lets the process run again. */
static bool only_halts(enum fault_kind kind)
{
    return kind <= FAULT_pause_controller || kind == FAULT_stop_controller ||
           (kind >= FAULT_stop_broker && kind <= FAULT_wipe_controller);
}

static bool holds_process(const struct fault *f, const struct cluster_node *node)
{
    if (f->is_over || is_around_process(f->kind) || !disk_fault_holds(f->kind)) return false;
    return f->a == node || f->b == node;
}

static bool is_free(const struct nemesis *n, const struct cluster_node *node)
{
    for (uint32_t i = 0; i < n->count; i++) {
        if (holds_process(n->faults[i], node)) return false;
    }
    return sim_node_state(node->node) == SIM_RUNNING;
}

/* A power failure replaces the faults that have halted the process. */
static bool make_way_for_power_cut(struct nemesis *n, const struct cluster_node *node)
{
    for (uint32_t i = 0; i < n->count; i++) {
        if (holds_process(n->faults[i], node) && !only_halts(n->faults[i]->kind)) return false;
    }
    for (uint32_t i = 0; i < n->count; i++) {
        if (holds_process(n->faults[i], node)) nemesis_drop(n->faults[i]);
    }
    return true;
}

/* Returns NULL if the fault may begin. */
static const char *find_obstacle(struct nemesis *n, const struct fault_order *o,
                                 bool has_second_copies)
{
    bool is_flushed = n->cluster->options.power == POWER_ANY;
    bool cuts_power = o->kind == FAULT_power_cut || o->kind == FAULT_power_cut_controller;
    if (is_around_process(o->kind)) return NULL;
    if (o->kind == FAULT_power_cut_any && !is_flushed) return "it needs \"set power any\"";
    if (o->kind == FAULT_wipe_controller && !nemesis_may_wipe_controller(n))
        return "it needs three or more controllers that all vote and have no fault";

    bool loses = o->kind == FAULT_wipe_broker || o->kind == FAULT_wipe_joining ||
                 (o->kind == FAULT_power_cut && !is_flushed);
    if (loses && !has_second_copies) return "the settings allow records with a single copy";

    const struct cluster_node *loser = o->b != NULL ? o->b : o->a;
    if (loses && !nemesis_may_lose_disk(n, loser))
        return "the broker has a fault, or may have the only copy of a record";
    if (loses && !cuts_power && !nemesis_may_wipe_broker(n, loser))
        return "the broker is the only witness of the bucket";
    if (cuts_power ? make_way_for_power_cut(n, o->a) : is_free(n, o->a)) return NULL;
    return "the node is down, or has another fault";
}

static const char *inject(struct nemesis *n, struct fault_order *o, bool has_second_copies)
{
    static const char refused[] = "the node has another fault, or the guarantees exclude this one";
    if (o->kind == FAULT_KIND_COUNT) return "such a node cannot have this fault";
    if (o->a == o->b) return "both nodes are the same";
    if (o->kind == FAULT_wipe_joining && !o->b->is_broker) return "it needs two brokers";
    if (o->kind >= FAULT_DISK_FIRST && o->kind < FAULT_DISK_END)
        return disk_faults_maybe_inject(n, o) ? NULL : refused;
    if (o->kind >= FAULT_unmount)
        return operator_faults_maybe_inject(n, o, has_second_copies) ? NULL : refused;

    const char *obstacle = find_obstacle(n, o, has_second_copies);
    if (obstacle == NULL) nemesis_order(n, o);
    return obstacle;
}

const char *fault_steps_inject(const struct scope *scope, const struct step *step,
                               bool has_second_copies)
{
    struct nemesis *n = &scope->run->nemesis;
    struct nodes a = targets_nodes(scope, step->args[0]), b = {.count = 1};
    if (verb_arguments(step->verb)[1] != '\0') b = targets_nodes(scope, step->args[1]);
    if (n->is_over) return "the run allows no faults now";

    const char *why = "no node has that name or role now";
    enum fault_kind counted = FAULT_KIND_COUNT;
    for (uint32_t i = 0; i < a.count * b.count; i++) {
        struct fault_order order = {
            .kind = recorder_fault_of(step->verb, a.at[i / b.count]->is_broker),
            .a = a.at[i / b.count],
            .b = b.at[i % b.count],
            .length_us = step->time_us > 0 ? step->time_us : STEP_TIME_MAX_US,
            .draw = step->draw + i,
        };
        const char *obstacle = inject(n, &order, has_second_copies);
        if (obstacle == NULL) counted = order.kind;
        if (obstacle != NULL) why = obstacle;
    }
    if (counted == FAULT_KIND_COUNT) return why;

    n->done[counted]++;
    return NULL;
}

const char *fault_steps_end(const struct scope *scope, const struct step *step)
{
    struct nemesis *n = &scope->run->nemesis;
    struct nodes nodes = targets_nodes(scope, step->args[0]);
    const char *why = "no such node has a fault";
    for (uint32_t i = 0; i < n->count * nodes.count; i++) {
        struct fault *f = n->faults[i / nodes.count];
        const struct cluster_node *node = nodes.at[i % nodes.count];
        if (f->is_over || f->kind == FAULT_corruption || (f->a != node && f->b != node)) continue;
        nemesis_end_fault(f);
        why = NULL;
    }
    return why;
}
