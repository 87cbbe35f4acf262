#include "tests/sim/schedule/recorder.h"

#include "common/base/check.h"

enum fault_kind recorder_fault_of(enum verb verb, bool is_broker)
{
#define X(name, arguments, time, broker, controller) {FAULT_##controller, FAULT_##broker},
    static const enum fault_kind kinds[][2] = {FAULT_VERBS(X)};
#undef X
    CHECK(verb_is_fault(verb));
    return kinds[verb][is_broker];
}

static enum verb verb_of(const struct fault_order *order)
{
    /* These differ only in how their targets are drawn. */
    if (order->kind <= FAULT_kill_all) return VERB_kill;
    if (order->kind == FAULT_power_cut_any) return VERB_stall_and_power_cut;

    enum verb verb = 0;
    while (recorder_fault_of(verb, order->a->is_broker) != order->kind) verb++;
    return verb;
}

static bool has_details(enum verb verb)
{
    return verb == VERB_stall_and_power_cut || verb == VERB_slow_links || verb >= VERB_wall_jump;
}

void recorder_add(struct recorder *r, uint64_t now_us, const struct step *step)
{
    if (r->to == NULL) return;

    struct step sleep = {.verb = VERB_sleep}, own = *step;
    time_to_word(now_us - r->last_us, sleep.args[0]);
    if (now_us > r->last_us) (void)schedule_append(r->to, &sleep);
    r->last_us = now_us;
    own.is_try = true;
    (void)schedule_append(r->to, &own);
}

void recorder_add_fault(struct recorder *r, const struct fault_order *order)
{
    if (r->to == NULL) return;

    struct step step = {.verb = verb_of(order), .time_us = order->length_us};
    if (has_details(step.verb)) step.draw = order->draw;
    (void)snprintf(step.args[0], sizeof step.args[0], "%s", sim_node_name(order->a->node));
    if (order->b != NULL)
        (void)snprintf(step.args[1], sizeof step.args[1], "%s", sim_node_name(order->b->node));
    recorder_add(r, sim_now_us(order->a->cluster->sim), &step);
}

void recorder_resume(struct recorder *r, uint64_t now_us)
{
    r->last_us = now_us;
    recorder_add(r, now_us, &(struct step){.verb = WAIT_resume});
}
