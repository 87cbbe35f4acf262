#include "tests/sim/schedule/player.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "tests/sim/faults/absences.h"
#include "tests/sim/faults/operator_faults.h"
#include "tests/sim/schedule/client_steps.h"
#include "tests/sim/schedule/fault_steps.h"

#define WAIT_MAX_US 30000000u /* Without `within`. */
#define RETRY_US 100000u
#define PRINTED_MAX 6

struct player {
    struct scope scope;
    struct client_steps clients;
    const struct schedule *schedule;
    struct schedule *record; /* Or NULL. */
    bool has_second_copies;
    bool is_playing;
    uint32_t at;         /* The current step. */
    uint32_t mistake_at; /* No earlier step is a mistake that is still to be made. */
    uint32_t resume_count;
    /* Of the current step. */
    uint64_t began_us;
    bool has_begun;
    bool is_met; /* Its condition has held, or its request has been answered. */
    struct watch watch;
    uint64_t retry_us; /* Of its request; 0: it is in flight. */
    const char *refusal;
};

static struct sim *sim_of(const struct player *p)
{
    return p->scope.run->cluster.sim;
}

static void advance(void *player);

/* Steps come after all other events of their time, such as the turn that meets a condition. */
static void advance_soon(void *player)
{
    sim_at(sim_of(player), sim_now_us(sim_of(player)), advance, player);
}

static uint64_t deadline_us(const struct player *p, const struct step *step)
{
    uint64_t us = step->time_us > 0 ? step->time_us : WAIT_MAX_US;
    if (step->verb == VERB_sleep) CHECK(word_to_time(step->args[0], &us));
    return p->began_us + us;
}

/* Returns whether the deadline has passed. */
static bool is_late(struct player *p, const struct step *step)
{
    if (sim_now_us(sim_of(p)) >= deadline_us(p, step)) return true;

    if (!p->has_begun) sim_at(sim_of(p), deadline_us(p, step), advance_soon, p);
    return false;
}

static void note(struct player *p, const struct step *step)
{
    if (p->record != NULL) (void)schedule_append(p->record, step);
}

static void give_up(struct player *p, const struct step *step, const char *why)
{
    char text[STEP_TEXT_SIZE];
    if (step->is_try || step->verb == VERB_sleep) return;

    step_text(step, text);
    sim_violation(sim_of(p), PLAYER_ORACLE " line %u, \"%s\": %s", step->line, text, why);
}

/* ---- Steps. Those that take time return false until they are over. ---- */

static bool play_wait(struct player *p, const struct step *step, const char **why)
{
    if (!p->has_begun && !watch_begin(&p->watch, &p->scope, step)) {
        *why = "no node has that name or role now";
        return true;
    }
    if (p->is_met || watch_is_over(&p->watch, &p->scope, step)) return true;
    if (!is_late(p, step)) return false;

    *why = "the condition did not hold in time";
    return true;
}

/* With `try`, the request is sent once, and nothing waits for its response. */
static bool play_request(struct player *p, const struct step *step, const char **why)
{
    uint64_t now_us = sim_now_us(sim_of(p));
    if (!p->has_begun || (p->retry_us > 0 && now_us >= p->retry_us)) {
        p->retry_us = 0;
        *why = client_steps_request(&p->clients, step);
        if (step->is_try || *why != NULL) return true;
    }
    const char *refusal = NULL;
    if (p->retry_us == 0 && admin_has_answer(p->scope.run->admin, &refusal)) {
        if (refusal == NULL) return true;
        p->refusal = refusal;
        p->retry_us = now_us + RETRY_US;
        sim_at(sim_of(p), p->retry_us, advance_soon, p);
    }
    p->is_met = false;
    if (!is_late(p, step)) return false;

    *why = p->refusal != NULL ? p->refusal : "there was no response in time";
    return true;
}

static const char *play_at_once(struct player *p, const struct step *step)
{
    struct run *r = p->scope.run;
    if (verb_is_fault(step->verb)) return fault_steps_inject(&p->scope, step, p->has_second_copies);
    if (step->verb == VERB_end) return fault_steps_end(&p->scope, step);
    if (step->verb == VERB_absence || step->verb == VERB_clock)
        return absences_order(&r->absences, step);
    if (step->verb != VERB_let && step->verb != VERB_back_up)
        return client_steps_act(&p->clients, step);

    struct cluster_node *node = targets_node(&p->scope, step->args[step->verb == VERB_let]);
    if (step->verb == VERB_let) p->scope.names[step->args[0][0] - 'A'] = node;
    if (node == NULL) return "no node has that name or role now";
    if (step->verb == VERB_let || operator_faults_maybe_back_up(&r->nemesis, node, step->draw))
        return NULL;
    return "it needs a broker with its own directories, and no flipped bit";
}

static bool play(struct player *p, const struct step *step, const char **why)
{
    const struct nemesis *n = &p->scope.run->nemesis;
    if (step->verb == VERB_sleep) return is_late(p, step);
    if (step->verb == WAIT_resume) return p->resume_count < n->resume_count;
    if (verb_is_wait(step->verb)) return play_wait(p, step, why);
    if (verb_is_request(step->verb)) return play_request(p, step, why);

    *why = play_at_once(p, step);
    return true;
}

/* The record has the steps that took effect, and the time that the others took. */
static void note_outcome(struct player *p, const struct step *step, const char *why)
{
    struct step sleep = {.verb = VERB_sleep};
    uint64_t took_us = sim_now_us(sim_of(p)) - p->began_us;
    time_to_word(took_us, sleep.args[0]);
    if (why == NULL) note(p, step);
    if (why != NULL && took_us > 0) note(p, &sleep);
    if (why != NULL) give_up(p, step, why);
}

static void go_to(struct player *p, uint32_t index)
{
    const struct schedule *s = p->schedule;
    while (index < s->step_count && s->steps[index].verb == VERB_mistake) index++;
    p->at = index;
    p->began_us = sim_now_us(sim_of(p));
    p->has_begun = p->is_met = false;
    p->retry_us = 0;
    p->refusal = NULL;
}

/* Returns the next `wait resume`, or the number of steps. */
static uint32_t find_resume(const struct player *p)
{
    uint32_t i = p->at;
    while (i < p->schedule->step_count && p->schedule->steps[i].verb != WAIT_resume) i++;
    return i;
}

static void skip_to(struct player *p, uint32_t index, const char *why)
{
    for (; p->at < index; go_to(p, p->at + 1)) give_up(p, &p->schedule->steps[p->at], why);
}

static void advance(void *player)
{
    struct player *p = player;
    const struct nemesis *n = &p->scope.run->nemesis;
    while (p->at < p->schedule->step_count && sim_violated(sim_of(p)) == NULL) {
        if (p->resume_count < n->resume_count)
            skip_to(p, find_resume(p), "its phase of the run has ended");
        if (p->at == p->schedule->step_count) return;

        const struct step *step = &p->schedule->steps[p->at];
        const char *why = NULL;
        if (!play(p, step, &why)) {
            p->has_begun = true;
            return;
        }
        note_outcome(p, step, why);
        go_to(p, p->at + 1);
        if (step->verb != WAIT_resume) continue;
        p->resume_count++;
        p->began_us = n->resumed_us;
    }
}

/* ---- For the run. ---- */

struct player *player_open(struct run *r, const struct schedule *s, struct schedule *record)
{
    struct player *p = zeroed(sizeof *p);
    p->scope.run = r;
    p->clients.scope = &p->scope;
    p->schedule = s;
    p->record = record;
    p->has_second_copies = fault_steps_have_second_copies(s, &r->cluster.options);
    return p;
}

void player_begin(struct player *p)
{
    if (p == NULL) return;

    p->is_playing = true;
    go_to(p, 0);
    advance_soon(p);
}

void player_after_turn(struct player *p)
{
    if (p == NULL || !p->is_playing || p->at == p->schedule->step_count || p->is_met) return;

    const struct step *step = &p->schedule->steps[p->at];
    const char *refusal;
    if (p->resume_count < p->scope.run->nemesis.resume_count) {
        p->is_met = true;
    } else if (p->has_begun && verb_is_request(step->verb)) {
        p->is_met = p->retry_us == 0 && admin_has_answer(p->scope.run->admin, &refusal);
    } else if (p->has_begun && verb_is_wait(step->verb) && step->verb != WAIT_resume) {
        p->is_met = watch_is_over(&p->watch, &p->scope, step);
    }
    if (p->is_met) advance_soon(p);
}

bool player_is_done(const struct player *p)
{
    if (p == NULL) return true;

    /* A drawn run has its own length, and its faults may go on in the next phase. */
    for (uint32_t i = p->at; i < p->schedule->step_count; i++) {
        const struct step *step = &p->schedule->steps[i];
        if (step->verb == WAIT_resume) break;
        bool may_remain = step->is_try || step->verb == VERB_sleep;
        if (step->verb != VERB_mistake && !(p->schedule->is_drawn && may_remain)) return false;
    }
    return true;
}

const struct step *player_next_mistake(struct player *p)
{
    while (p->mistake_at < p->schedule->step_count) {
        const struct step *step = &p->schedule->steps[p->mistake_at++];
        if (step->verb != VERB_mistake) continue;
        note(p, step);
        return step;
    }
    return NULL;
}

void player_on_mistake(struct player *p, const struct step *step, const char *why)
{
    if (why != NULL) give_up(p, step, why);
}

void player_conclude(struct player *p)
{
    if (p == NULL) return;

    skip_to(p, p->schedule->step_count, "the run has ended before it");
    for (const struct step *step; (step = player_next_mistake(p)) != NULL;)
        give_up(p, step, "it needs \"features mistakes\"");
}

void player_print(const struct player *p, FILE *to)
{
    if (p == NULL) return;

    uint32_t count = p->schedule->step_count;
    (void)fprintf(to, "the schedule has passed %u of %u steps; the last ones:\n", p->at, count);
    for (uint32_t i = p->at > PRINTED_MAX ? p->at - PRINTED_MAX : 0; i < p->at; i++) {
        char text[STEP_TEXT_SIZE];
        step_text(&p->schedule->steps[i], text);
        (void)fprintf(to, "  %s\n", text);
    }
}

void player_close(struct player *p)
{
    free(p);
}
