/* `jackdaw mirror switch`: reads both clusters, runs the lowest step, and reads them again. */
#include <string.h>

#include "cli/base/clock.h"
#include "cli/base/interrupt.h"
#include "cli/base/times.h"
#include "cli/mirror/control.h"
#include "cli/mirror/switch/steps.h"
#include "cli/values/accept.h"

/* A step runs again for new topics, or because a broker has not applied it yet. */
#define RUNS_MAX 10
#define REPEAT_PAUSE_MS 200
#define EPOCH_HIGH (900 * MIRROR_EPOCH_GAP) /* Each switch adds the gap; about 1,070 fit. */

struct switching {
    struct sides sides;
    struct survey survey;
    json_t *result;
    bool has_fence; /* FROM may have one. */
    bool is_promoted;
    bool follows; /* FROM mirrors TO. */
};

/* ---- The plan. ---- */

static void add_steps(struct slice_array topics[STEP_DONE], bool is_needed[STEP_DONE],
                      struct pool *pool, const struct switched_topic *t)
{
    struct switch_state state = t->state;
    for (enum switch_step step = t->next.step; step != STEP_REFUSE && step != STEP_DONE;) {
        is_needed[step] = true;
        if (t->name != NULL) names_append(pool, &topics[step], t->name);
        if (step == STEP_WAIT) return;
        state = switch_after(state, step);
        step = switch_next(&state).step;
    }
}

static void say_plan(struct switching *x)
{
    const struct sides *s = &x->sides;
    const struct mirror_command *c = s->command;
    struct slice_array topics[STEP_DONE] = {0};
    bool is_needed[STEP_DONE] = {0};
    EACH (t, x->survey.topics) add_steps(topics, is_needed, c->pool, t);
    /* Both end the mirror. */
    if (is_needed[STEP_PROMOTE] || is_needed[STEP_FAILOVER]) is_needed[STEP_FINISH] = false;

    json_t *rows = json_object_get(x->result, "plan");
    control_say(c, "the plan, from %s (cluster %s) to %s (cluster %s):", s->from.name,
                x->survey.from_id, s->to.name, s->to.metadata.cluster_id);
    for (enum switch_step step = STEP_REFUSE; step < STEP_DONE; step++) {
        if (!is_needed[step]) continue;
        json_array_append_new(rows, json_pack("{s:s, s:o}", "step", switch_step_name(step),
                                              "topics", names_json(topics[step])));
        control_say(c, "  %zu. %s%s%s", json_array_size(rows),
                    sides_text(s, switch_step_text(step)), topics[step].count > 0 ? ": " : "",
                    names_text(c->pool, topics[step]));
    }
    if (is_needed[STEP_PROMOTE] && !s->from.release.can_fence)
        control_warn("%s cannot stop the writes, because its feature level is too low; stop its "
                     "producers yourself",
                     s->from.name);
    if (x->survey.leader_epoch >= EPOCH_HIGH)
        control_warn("these topics have had %d of about 1,000 possible switches; copy their "
                     "records to new topics",
                     x->survey.leader_epoch / MIRROR_EPOCH_GAP);
}

/* A failover in the opposite direction has left no trace in TO, so it looks like a repeat. */
static void warn_of_earlier(struct switching *x)
{
    const struct sides *s = &x->sides;
    struct pool *pool = s->command->pool;
    struct slice_array names = {0};
    int64_t since_ms = INT64_MAX;
    for (size_t i = 0; x->survey.forward != NULL && i < s->to.mirrors.topic_count; i++) {
        const struct copied_topic *t = &s->to.mirrors.topics[i];
        if (t->state != MIRROR_PROMOTED || !uuid_equal(t->mirror_id, x->survey.forward->id))
            continue;
        names_append(pool, &names, t->name);
        if (t->since_ms < since_ms) since_ms = t->since_ms;
    }
    char since[TIME_TEXT_SIZE];
    json_object_set_new(x->result, "promoted_earlier", names_json(names));
    if (names.count > 0)
        control_warn("%s has not copied these topics since their promotion at %s: %s. Whatever %s "
                     "has received since then is missing in %s, and the amount is unknown",
                     s->to.name, time_to_text(since_ms, since), names_text(pool, names),
                     s->from.name, s->to.name);
    bool lifts = false;
    EACH (t, x->survey.topics) lifts |= t->next.step == STEP_LIFT;
    if (lifts)
        control_warn("%s", sides_text(s, "if the unfinished switch has made FROM writable, TO "
                                         "lacks whatever FROM has received since then"));
}

/* ---- The steps. ---- */

static const char *name_option(const struct mirror_command *c)
{
    return c->name != NULL ? pool_format(c->pool, " --name %s", c->name) : "";
}

/* After a failure, a mere repeat would fail in the same way. */
static const char *state_text(const struct switching *x, bool has_failed)
{
    const char *repeat =
        has_failed ? "remove the cause above and repeat the command" : "repeat the command";
    const struct sides *s = &x->sides;
    struct pool *pool = s->command->pool;
    if (x->follows)
        return sides_text(s,
                          "TO accepts writes, and FROM follows it, but its copy may be incomplete");
    if (x->is_promoted)
        return pool_format(pool, "%s accepts writes, but %s does not follow it yet; %s", s->to.name,
                           s->from.name, repeat);
    if (x->has_fence)
        return pool_format(pool,
                           "%s may refuse writes; %s, or cancel the switch with `jackdaw mirror "
                           "switch %s %s%s`",
                           s->from.name, repeat, s->to.name, s->from.name, name_option(s->command));
    return NULL;
}

static void note_state(struct switching *x)
{
    x->has_fence = x->survey.step == STEP_FENCE;
    x->is_promoted = x->survey.step > STEP_LIFT && !x->sides.command->fails_over;
    x->follows = x->survey.step == STEP_WAIT;
    EACH (t, x->survey.topics) x->has_fence |= t->state.from == SIDE_FENCED;
    const char *text = state_text(x, false);
    interrupt_note(text != NULL ? text : "repeat the command to switch");
}

static int run_step(struct switching *x)
{
    const struct mirror_command *c = x->sides.command;
    enum switch_step step = x->survey.step;
    note_state(x);
    if (step != STEP_REFUSE) {
        json_array_append_new(c->steps, json_pack("{s:s}", "step", switch_step_name(step)));
        if (!c->dry_run) control_say(c, "step: %s", sides_text(&x->sides, switch_step_text(step)));
    }
    int status = steps_run(&x->sides, &x->survey);
    /* The first round comes after the reversal, and may find omissions. */
    if (step == STEP_REVERSE) {
        const json_t *result = json_array_get(c->steps, json_array_size(c->steps) - 1);
        x->follows = json_object_get(result, "round") != NULL;
    }
    if (status != EXIT_OK || c->dry_run) return status;
    if (step == STEP_LIFT) control_say(c, "%s accepts writes again", x->sides.to.name);
    if (step != STEP_PROMOTE) return EXIT_OK;

    x->is_promoted = true;
    control_say(c, "%s accepts writes; move the clients", x->sides.to.name);
    return EXIT_OK;
}

static int run_steps(struct switching *x)
{
    const struct mirror_command *c = x->sides.command;
    uint32_t run_counts[STEP_DONE] = {0};
    while (x->survey.step != STEP_DONE) {
        enum switch_step step = x->survey.step;
        if (++run_counts[step] > RUNS_MAX)
            return command_fail(c, "the step `%s` has no lasting effect; does another switch run?",
                                switch_step_name(step));

        int status = run_step(x);
        if (status != EXIT_OK || c->dry_run || step == STEP_WAIT) return status;
        if (c->fails_over && step == STEP_LIFT) return EXIT_OK;
        if (step == STEP_FAILOVER) {
            /* Only a fence can be left, and a second probe of FROM would take time. */
            x->survey.step = STEP_DONE;
            EACH (t, x->survey.topics) {
                if (t->next.step == STEP_LIFT) x->survey.step = STEP_LIFT;
            }
            continue;
        }
        if (run_counts[step] > 1) pause_us(REPEAT_PAUSE_MS * 1000);
        status = survey_read(&x->survey, &x->sides, run_counts[STEP_PREPARE] > 0);
        if (status != EXIT_OK) return status;
    }
    return EXIT_OK;
}

static void say_end(const struct switching *x, int status)
{
    const struct sides *s = &x->sides;
    const struct mirror_command *c = s->command;
    bool has_failed_over =
        c->fails_over &&
        (status == EXIT_OK || json_object_get(json_array_get(c->steps, 0), "topics") != NULL);
    if (c->dry_run)
        control_say(c, "dry run: nothing was changed");
    else if (has_failed_over)
        control_say(c, "when %s is back, `jackdaw mirror switch %s %s%s` lets it follow %s",
                    s->from.name, s->from.name, s->to.name, name_option(c), s->to.name);
    else if (status == EXIT_OK)
        control_say(c, "%s", sides_text(s, "TO accepts writes, and FROM mirrors it"));
    else if (state_text(x, true) != NULL)
        command_fail(c, "%s", state_text(x, true));
}

static int check_operands(const char *from, const char *to)
{
    bool has_addresses = strchr(from, ':') != NULL;
    if (has_addresses != (strchr(to, ':') != NULL))
        return usage_error("mirror switch: give two profiles, or two lists of addresses");
    if (!has_addresses) return EXIT_OK;

    int status = value_accept("mirror", VALUE_ADDRESSES, from, USE_STRICT);
    return status == EXIT_OK ? value_accept("mirror", VALUE_ADDRESSES, to, USE_STRICT) : status;
}

int mirror_switch(struct mirror_command *c)
{
    const char *from = c->names.items[0], *to = c->names.items[1];
    int status = check_operands(from, to);
    if (status != EXIT_OK) return status;

    struct switching x = {.sides = {.command = c, .from.name = from, .to.name = to}};
    c->steps = json_array();
    x.result = json_pack("{s:o, s:o, s:[], s:o, s:b}", "from", text_json(from), "to", text_json(to),
                         "plan", "steps", c->steps, "dry_run", c->dry_run);
    status = survey_read(&x.survey, &x.sides, false);
    if (status == EXIT_OK) {
        if (x.survey.step != STEP_REFUSE && x.survey.step != STEP_DONE) say_plan(&x);
        if (c->fails_over) warn_of_earlier(&x);
        status = run_steps(&x);
        interrupt_note(NULL);
        say_end(&x, status);
        json_object_set_new(x.result, "switched", json_boolean(status == EXIT_OK && !c->dry_run));
        if (c->json) json_print(x.result);
    }
    json_decref(x.result);
    c->steps = NULL;
    sides_close(&x.sides);
    return status;
}
