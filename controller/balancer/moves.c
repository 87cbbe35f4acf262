#include "controller/balancer/moves.h"

#include <stdio.h>

#include "common/base/check.h"
#include "controller/decide/partitions.h"
#include "controller/decide/topics/reassign.h"

#define CAUSE_SIZE 160

/* ---- Beginning. ---- */

/* Returns the position of the first replica that the move takes away; -1: none. */
static int32_t first_leaving(const struct planner_partition *p, const struct planner_move *m)
{
    for (uint32_t i = 0; i < p->replicas.count; i++) {
        if (!id_set_has(&m->to, p->replicas.ids[i])) return (int32_t)i;
    }
    return -1;
}

static void describe(const struct input_sources *from, const struct planner_partition *p,
                     const struct planner_move *m, char out[CAUSE_SIZE])
{
    char span[TRACKER_SPAN_SIZE];
    int32_t at = first_leaving(p, m);
    if (m->reason == META_MOVE_HEAL && at >= 0) {
        bool is_dir = (p->lost_mask & 1u << at) != 0;
        (void)snprintf(out, CAUSE_SIZE, "%sbroker %d has been %s for %s",
                       is_dir ? "a log directory of " : "", p->replicas.ids[at],
                       is_dir ? "offline" : "away",
                       tracker_span(from->settings->heal_delay_ms, span));
    } else if (m->reason == META_MOVE_DISK && at >= 0) {
        (void)snprintf(out, CAUSE_SIZE, "a disk of broker %d is more than %lld %% full",
                       p->replicas.ids[at], (long long)from->settings->disk_percentage_max);
    } else {
        (void)snprintf(out, CAUSE_SIZE, "%s", meta_move_reason_text((int32_t)m->reason));
    }
}

static bool is_moving(const struct meta_partition *p)
{
    return p->adding.count > 0 || p->removing.count > 0;
}

/* Is the partition still as the planner saw it? */
static bool is_current(const struct input_sources *from, const struct meta_partition *p,
                       const struct planner_partition *planned, const struct planner_move *m)
{
    struct id_set target = input_target(p);
    if (p->move_reason != META_MOVE_NONE || p->leader == META_NOBODY) return false;
    if (is_moving(p) && m->reason != META_MOVE_HEAL) return false;
    if (target.count != planned->replicas.count) return false;
    if (!planned->is_held && input_is_held(p, from->settings, from->wall_ms)) return false;
    for (uint32_t i = 0; i < target.count; i++) {
        int32_t id = target.ids[i];
        if (id != planned->replicas.ids[i]) return false;
        if (id_set_has(&p->isr, id) != ((planned->in_sync_mask & 1u << i) != 0)) return false;
        if ((planned->lost_mask & 1u << i) != 0 && !id_set_has(&p->offline, id)) return false;
    }
    for (uint32_t i = 0; i < m->to.count; i++) {
        int32_t id = m->to.ids[i];
        if (!id_set_has(&p->replicas, id) && !broker_is_usable(from->image, id)) return false;
    }
    return true;
}

struct moves_begun moves_begin(const struct input_sources *from, const struct balancer_view *view,
                               uint32_t room, struct decision *d)
{
    CHECK(d->count == 0);
    struct moves_begun begun = {.next_move = view->next_move};
    char first[CAUSE_SIZE] = "", cause[CAUSE_SIZE];
    for (; begun.next_move < view->plan.move_count; begun.next_move++) {
        const struct planner_move *m = &view->plan.moves[begun.next_move];
        const struct planner_partition *planned = &view->input.partitions[m->partition];
        const struct meta_topic *t =
            meta_topic_by_id(from->image, view->input.topics[planned->topic].id);
        if (t == NULL || (uint32_t)planned->number >= t->partition_count) continue;
        if (!is_current(from, &t->partitions[planned->number], planned, m)) continue;

        bool copies = !id_set_within(&m->to, &planned->replicas);
        if ((copies && room == 0) || decision_is_full(d)) break;
        describe(from, planned, m, cause);
        if (d->count > 0 && strcmp(cause, first) != 0) break;
        /* A user's reassignment gets another target, and remains the user's. */
        int32_t reason = is_moving(&t->partitions[planned->number]) ? 0 : (int32_t)m->reason;
        if (!decide_balancer_move(from->image, t, planned->number, &m->to, reason, d)) continue;

        memcpy(first, cause, sizeof first);
        room -= copies;
        begun.reason = m->reason;
        begun.bytes += m->bytes;
    }
    decision_cause(d, "balancer: %u %s, because %s", d->count,
                   d->count == 1 ? "partition moves" : "partitions move", first);
    decision_series(d, "balancer: partitions move, because %s", first);
    return begun;
}

/* ---- Moves in progress. ---- */

/* Returns why a replica of the target, which is not in sync, will not be; NULL: it may be. */
static const char *why_hopeless(const struct meta_partition *p, const struct tracker *tracker,
                                int32_t id)
{
    const struct tracked_broker *x = tracker_find(tracker, id);
    if (x == NULL || x->state == PLANNER_LOST) return "stays away";

    bool is_new = id_set_has(&p->adding, id);
    if (is_new && x->is_given_up) return "stays away";
    if (is_new && x->is_cordoned) return "is cordoned";
    if (!id_set_has(&p->offline, id) || (!is_new && !x->has_lost_dirs)) return NULL;
    return "has a log directory that is full or offline";
}

/* Returns a leaving replica, if possible one that is in sync; META_NOBODY: there is none. */
static int32_t best_leaving(const struct meta_partition *p)
{
    for (uint32_t i = 0; i < p->removing.count; i++) {
        if (id_set_has(&p->isr, p->removing.ids[i])) return p->removing.ids[i];
    }
    return p->removing.count > 0 ? p->removing.ids[0] : META_NOBODY;
}

/* Lets a leaving replica stay, in the place of one that is not in sync. False: the move goes on. */
static bool revise(const struct meta_partition *p, const struct tracker *tracker, bool heals_wait,
                   struct id_set *target, char cause[CAUSE_SIZE])
{
    int32_t stays = best_leaving(p);
    if (stays == META_NOBODY) return false;

    bool is_in_sync = id_set_has(&p->isr, stays);
    *target = input_target(p);
    for (uint32_t i = 0; i < target->count; i++) {
        int32_t id = target->ids[i];
        bool is_new = id_set_has(&p->adding, id);
        if (id_set_has(&p->isr, id) || (!is_new && !is_in_sync)) continue;

        const char *why = why_hopeless(p, tracker, id);
        bool is_back = p->move_reason == META_MOVE_HEAL && is_new && is_in_sync &&
                       !CANARY(balancer_never_cancels);
        if (why != NULL || is_back)
            (void)snprintf(cause, CAUSE_SIZE, "broker %d %s", is_back ? stays : id,
                           is_back ? "is back" : why);
        else if (heals_wait && is_new && p->move_reason != META_MOVE_HEAL)
            (void)snprintf(cause, CAUSE_SIZE, "lost replicas are rebuilt first");
        else
            continue;
        target->ids[i] = stays;
        return true;
    }
    return false;
}

static bool waits_for_broker(const struct meta_image *image, const struct meta_partition *p)
{
    struct id_set target = input_target(p);
    for (uint32_t i = 0; i < target.count; i++) {
        if (!broker_is_usable(image, target.ids[i]) || id_set_has(&p->offline, target.ids[i]))
            return true;
    }
    return p->leader == META_NOBODY;
}

uint32_t moves_review(const struct meta_image *image, const struct tracker *tracker,
                      bool heals_wait, struct decision *d)
{
    CHECK(d->count == 0);
    uint32_t waiting_count = 0;
    char first[CAUSE_SIZE] = "", cause[CAUSE_SIZE];
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            if (p->move_reason == META_MOVE_NONE) continue;
            waiting_count += waits_for_broker(image, p);

            struct id_set target;
            if (!revise(p, tracker, heals_wait, &target, cause) || decision_is_full(d)) continue;
            if (d->count > 0 && strcmp(cause, first) != 0) continue;
            if (decide_balancer_move(image, t, (int32_t)i, &target, p->move_reason, d))
                memcpy(first, cause, sizeof first);
        }
    }
    decision_cause(d, "balancer: %u %s cancelled, because %s", d->count,
                   d->count == 1 ? "move is" : "moves are", first);
    decision_series(d, "balancer: moves are cancelled, because %s", first);
    return waiting_count;
}
