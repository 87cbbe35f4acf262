#include "cli/mirror/switch/table.h"

#include <stddef.h>

#include "common/base/canary.h"
#include "common/base/check.h"

#define UNSELECTED_TEXT                                                                            \
    "the patterns of the way back do not select it, so FROM could not follow; add it to them. If " \
    "the clusters mirror different topics from each other, name the mirror of TO with --name"

static const char *const STEP_TEXTS[][2] = {
#define X(id, name, text) {name, text},
    SWITCH_STEPS(X)
#undef X
};

const char *switch_step_name(enum switch_step step)
{
    return STEP_TEXTS[step][0];
}

const char *switch_step_text(enum switch_step step)
{
    return STEP_TEXTS[step][1];
}

static struct switch_choice take(enum switch_step step)
{
    return (struct switch_choice){.step = step};
}

static struct switch_choice refuse(const char *why)
{
    return (struct switch_choice){STEP_REFUSE, why};
}

static bool is_mirrored(enum switch_side side)
{
    return side == SIDE_FOLLOWS || side == SIDE_STOPPED;
}

static struct switch_choice next_without_from(const struct switch_state *s)
{
    if (s->to == SIDE_FENCED) return take(STEP_LIFT);
    return take(is_mirrored(s->to) || s->to_mirror_runs ? STEP_FAILOVER : STEP_DONE);
}

static struct switch_choice next_while_mirrored(const struct switch_state *s)
{
    if (is_mirrored(s->from)) return take(STEP_CYCLE);
    if (s->to == SIDE_STOPPED) return refuse(NULL);
    if (s->is_unselected) return refuse(UNSELECTED_TEXT);
    if (!s->is_prepared) return take(STEP_PREPARE);

    bool needs_fence = s->from == SIDE_WRITABLE || s->is_old_fence;
    bool fences = needs_fence && s->can_fence && !CANARY(switch_skips_fence);
    return take(fences ? STEP_FENCE : STEP_PROMOTE);
}

static struct switch_choice next_while_fenced(const struct switch_state *s)
{
    if (is_mirrored(s->from)) return take(STEP_LIFT);
    if (s->from == SIDE_WRITABLE)
        return refuse("a switch to FROM has already made it writable there; finish that with "
                      "`jackdaw mirror switch TO FROM`, and then repeat this command. If FROM has "
                      "instead lost its mirror, --failover --force lets TO accept writes");
    return refuse("both clusters have fenced it; `jackdaw mirror switch FROM TO --failover "
                  "--force` lets TO accept writes");
}

static struct switch_choice next_while_writable(const struct switch_state *s)
{
    if (s->is_unrelated && !is_mirrored(s->from))
        return refuse("neither cluster has mirrored it from the other, so their records are "
                      "unrelated; delete one of them, or exclude it from the mirror");
    if (s->is_unselected && !is_mirrored(s->from)) return refuse(UNSELECTED_TEXT);
    if (s->from == SIDE_WRITABLE && s->is_from_later && !s->force)
        return refuse(
            "both clusters accept writes, and FROM was promoted last; either may have the "
            "newer records. This direction cuts those of FROM, and needs --force; "
            "`jackdaw mirror switch TO FROM` cuts those of TO");
    if (s->from == SIDE_STOPPED && !s->needs_rewind) return refuse(NULL);
    if (s->to_mirror_runs) return take(STEP_FINISH);
    if (s->from == SIDE_STOPPED) return take(STEP_REWIND);
    return take(s->from == SIDE_FOLLOWS ? STEP_WAIT : STEP_REVERSE);
}

struct switch_choice switch_next(const struct switch_state *s)
{
    if (s->to == SIDE_AWAY) return refuse("TO does not respond");
    if (s->from == SIDE_AWAY) return next_without_from(s);
    if (s->has_third)
        return refuse("another mirror copies it, or a switch to a third cluster has fenced it; end "
                      "that first, or exclude it from this mirror");
    if (is_mirrored(s->to)) return next_while_mirrored(s);
    return s->to == SIDE_FENCED ? next_while_fenced(s) : next_while_writable(s);
}

struct switch_state switch_after(struct switch_state s, enum switch_step step)
{
    CHECK(step != STEP_REFUSE);
    CHECK(step < STEP_WAIT);

    if (step == STEP_PREPARE) s.is_prepared = true;
    if (step == STEP_FENCE) {
        s.from = SIDE_FENCED;
        s.is_old_fence = false;
    }
    if (step == STEP_REVERSE || step == STEP_REWIND) s.from = SIDE_FOLLOWS;
    if (step == STEP_FAILOVER || step == STEP_CYCLE || step == STEP_PROMOTE || step == STEP_LIFT) {
        s.to = SIDE_WRITABLE;
        s.is_from_later = false;
    }
    if (step == STEP_FAILOVER || step == STEP_PROMOTE || step == STEP_FINISH)
        s.to_mirror_runs = false;
    return s;
}
