#include "controller/balancer/tracker.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/zeroed.h"
#include "proto/config/topic_configs.h"

#define TIMEOUT_INTERVALS 10
#define OUTAGE_DELAYS 10

static int compare_ids(const void *a, const void *b)
{
    int32_t x = ((const struct tracked_broker *)a)->id, y = ((const struct tracked_broker *)b)->id;
    return (x > y) - (x < y);
}

struct tracked_broker *tracker_find(const struct tracker *tr, int32_t id)
{
    struct tracked_broker key = {.id = id};
    return tr->count == 0 ? NULL : bsearch(&key, tr->brokers, tr->count, sizeof key, compare_ids);
}

const char *tracker_span(int64_t ms, char out[TRACKER_SPAN_SIZE])
{
    if (ms >= 60000 && ms % 60000 == 0)
        (void)snprintf(out, TRACKER_SPAN_SIZE, "%lld min", (long long)(ms / 60000));
    else if (ms % 1000 == 0)
        (void)snprintf(out, TRACKER_SPAN_SIZE, "%lld s", (long long)(ms / 1000));
    else
        (void)snprintf(out, TRACKER_SPAN_SIZE, "%lld ms", (long long)ms);
    return out;
}

/* ---- The image. ---- */

/* Makes the list that of the image. True: it has changed. */
static bool match_brokers(struct tracker *tr, const struct meta_image *image, uint64_t now_ms)
{
    uint32_t count = HASH_COUNT(image->brokers);
    bool is_same = count == tr->count;
    for (const struct meta_broker *b = image->brokers; b != NULL && is_same; b = b->hh.next)
        is_same = tracker_find(tr, b->id) != NULL;
    if (is_same) return false;

    struct tracked_broker *all = zeroed((count + 1) * sizeof *all), *to = all;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next, to++) {
        const struct tracked_broker *known = tracker_find(tr, b->id);
        *to = known != NULL ? *known
                            : (struct tracked_broker){.id = b->id,
                                                      .epoch = b->epoch,
                                                      .is_stopping = b->stopping && b->fenced};
        if (known == NULL) to->away_ms = now_ms;
    }
    qsort(all, count, sizeof *all, compare_ids);
    free(tr->brokers);
    tr->brokers = all;
    tr->count = count;
    return true;
}

/* One broker that restarts again and again is no rolling restart, and must not prevent healing.
 * The image does not tell which of several brokers was the last, so none of them repeats. */
static void note_restart(struct tracker *tr, const struct restart_step *step, uint64_t now_ms)
{
    const struct restart_step *last = &tr->restart;
    bool is_same = step->broker_count == 1 && last->broker_count == 1 && step->id == last->id;
    if (step->broker_count == 0 || (is_same && last->has_registered)) return;
    tr->restart = *step;
    tr->restart_ms = now_ms;
}

/* Adds the broker to `step` if it has stopped or registered. True: it has changed. */
static bool observe(struct tracker *tr, const struct meta_image *image, const struct meta_broker *b,
                    struct restart_step *step, uint64_t now_ms)
{
    struct tracked_broker *x = tracker_find(tr, b->id), was = *x;
    x->epoch = b->epoch;
    x->is_fenced = b->fenced || b->is_being_fenced;
    x->is_stopping = b->stopping;
    x->is_drained = broker_is_drained(image, b->id);
    x->is_cordoned = broker_is_cordoned(image, b->id);
    x->has_replicas = b->replica_count > 0;

    if (x->is_fenced && !was.is_fenced) x->away_ms = now_ms;
    x->was_lost &= x->is_fenced;
    bool is_new = x->epoch != was.epoch;
    if (x->has_replicas && (is_new || (x->is_stopping && !was.is_stopping)))
        *step = (struct restart_step){step->broker_count + 1, b->id, is_new};
    return is_new || x->is_fenced != was.is_fenced || x->is_stopping != was.is_stopping ||
           x->is_drained != was.is_drained || x->is_cordoned != was.is_cordoned;
}

/* ---- The rules. ---- */

/* Has `span_ms` passed? If not, the tracker is due then. */
static bool has_passed(struct tracker *tr, uint64_t since_ms, int64_t span_ms, uint64_t now_ms)
{
    uint64_t end_ms = since_ms + (uint64_t)span_ms;
    if (now_ms < end_ms && end_ms < tr->due_ms) tr->due_ms = end_ms;
    return now_ms >= end_ms;
}

static int64_t timeout_ms(const struct balancer_settings *s)
{
    int64_t ms = s->interval_ms * TIMEOUT_INTERVALS;
    return s->heal_delay_ms >= 0 && s->heal_delay_ms < ms ? s->heal_delay_ms : ms;
}

static int64_t outage_ms(const struct balancer_settings *s)
{
    int64_t ms = s->heal_delay_ms > s->interval_ms ? s->heal_delay_ms : s->interval_ms;
    return ms > INT64_MAX / OUTAGE_DELAYS ? INT64_MAX : ms * OUTAGE_DELAYS;
}

/* The first of the strictest limits gives the text. */
__attribute__((format(printf, 3, 4))) static void
limit(struct tracker *tr, enum tracker_allows allows, const char *format, ...)
{
    if (allows >= tr->allows) return;
    tr->allows = allows;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(tr->why, sizeof tr->why, format, arguments);
    va_end(arguments);
}

/* A drain is planned. Healing has already accepted the absence of a lost broker. */
static bool counts_for_outage(struct tracker *tr, const struct tracked_broker *x,
                              const struct balancer_settings *s, uint64_t now_ms)
{
    if (!x->is_fenced || !x->has_replicas || x->is_drained || x->was_lost) return false;
    return s->heal_delay_ms < 0 || !has_passed(tr, x->away_ms, outage_ms(s), now_ms);
}

static void check_outage(struct tracker *tr, const struct balancer_settings *s, uint64_t now_ms)
{
    char span[TRACKER_SPAN_SIZE], end[TRACKER_SPAN_SIZE + 32] = "";
    uint32_t away = 0, all = 0;
    for (uint32_t i = 0; i < tr->count; i++) {
        const struct tracked_broker *x = &tr->brokers[i];
        away += counts_for_outage(tr, x, s, now_ms);
        all += !x->is_fenced || x->has_replicas;
    }
    if (away < 2 || away * 3 < all || CANARY(balancer_ignores_outage)) return;

    if (s->heal_delay_ms >= 0)
        (void)snprintf(end, sizeof end, "; healing begins after %s",
                       tracker_span(outage_ms(s), span));
    limit(tr, TRACKER_NOTHING,
          "%u of %u brokers are away; start them, or run `jackdaw brokers remove` for those that "
          "are gone%s",
          away, all, end);
}

static void check_restart(struct tracker *tr, const struct balancer_settings *s, uint64_t now_ms)
{
    char span[TRACKER_SPAN_SIZE];
    if (tr->restart.broker_count == 0 || s->is_applying || CANARY(balancer_ignores_restart)) return;
    if (has_passed(tr, tr->restart_ms, timeout_ms(s), now_ms)) return;
    limit(tr, TRACKER_NOTHING,
          "broker %d has %s, which may be a rolling restart; moves begin %s after that",
          tr->restart.id, tr->restart.has_registered ? "restarted" : "stopped",
          tracker_span(timeout_ms(s), span));
}

/* Call it after the checks that allow nothing. */
static enum planner_state check_broker(struct tracker *tr, struct tracked_broker *x,
                                       const struct balancer_settings *s, uint64_t now_ms)
{
    char span[TRACKER_SPAN_SIZE];
    x->is_given_up = x->is_fenced && has_passed(tr, x->away_ms, timeout_ms(s), now_ms);
    if (x->is_drained && !CANARY(balancer_heals_drained)) return PLANNER_AWAY;
    if (!x->is_fenced && !x->is_stopping) return x->is_cordoned ? PLANNER_CORDONED : PLANNER_ACTIVE;
    if (!x->has_replicas || (s->heal_delay_ms < 0 && x->is_given_up)) return PLANNER_AWAY;

    int64_t delay_ms = CANARY(balancer_heals_at_once) ? 0 : s->heal_delay_ms;
    bool is_lost = x->is_fenced && delay_ms >= 0 && has_passed(tr, x->away_ms, delay_ms, now_ms);
    if (is_lost && tr->allows != TRACKER_NOTHING) return PLANNER_LOST;

    tr->is_incomplete = true;
    if (delay_ms < 0)
        limit(tr, TRACKER_HEALING, "broker %d is away, and " BALANCER_HEAL_DELAY " is -1", x->id);
    else
        limit(tr, TRACKER_HEALING,
              "broker %d is away; its replicas are rebuilt elsewhere when it has been away for %s",
              x->id, tracker_span(delay_ms, span));
    return PLANNER_AWAY;
}

static void check_offline(struct tracker *tr, struct tracked_broker *x,
                          const struct balancer_settings *s, uint64_t now_ms)
{
    bool may_heal = !x->is_drained && tr->allows != TRACKER_NOTHING && s->heal_delay_ms >= 0;
    x->has_lost_dirs =
        may_heal && x->offline_count > 0 && has_passed(tr, x->offline_ms, s->heal_delay_ms, now_ms);
}

bool tracker_update(struct tracker *tr, const struct meta_image *image,
                    const struct balancer_settings *s, uint64_t now_ms)
{
    bool has_changed = match_brokers(tr, image, now_ms);
    struct restart_step step = {0};
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next)
        has_changed |= observe(tr, image, b, &step, now_ms);
    note_restart(tr, &step, now_ms);
    if (has_changed) tr->changed_ms = now_ms;

    bool was_incomplete = tr->is_incomplete, was_blocked = tr->allows == TRACKER_NOTHING;
    tr->allows = TRACKER_ALL;
    tr->is_incomplete = false;
    tr->why[0] = 0;
    tr->due_ms = UINT64_MAX;
    check_outage(tr, s, now_ms);
    check_restart(tr, s, now_ms);
    for (uint32_t i = 0; i < tr->count; i++) {
        enum planner_state state = check_broker(tr, &tr->brokers[i], s, now_ms);
        has_changed |= state != tr->brokers[i].state;
        tr->brokers[i].state = state;
        tr->brokers[i].was_lost |= state == PLANNER_LOST;
        check_offline(tr, &tr->brokers[i], s, now_ms);
    }

    char span[TRACKER_SPAN_SIZE];
    uint32_t by_users = image->totals.reassigning - image->totals.balancing;
    if (by_users > 0)
        limit(tr, TRACKER_HEALING,
              "a user's reassignment of %u partition%s is in progress; see `jackdaw partitions "
              "moves`",
              by_users, by_users == 1 ? "" : "s");
    if (!s->is_applying && !has_passed(tr, tr->changed_ms, s->interval_ms, now_ms))
        limit(tr, TRACKER_HEALING, "the brokers have changed; moves begin %s after the last change",
              tracker_span(s->interval_ms, span));
    return has_changed || tr->is_incomplete != was_incomplete ||
           was_blocked != (tr->allows == TRACKER_NOTHING);
}

/* ---- Offline directories. ---- */

void tracker_count_offline(struct tracker *tr, const struct meta_image *image,
                           const struct balancer_settings *s, uint64_t now_ms)
{
    uint32_t *counts = zeroed((tr->count + 1) * sizeof *counts);
    bool may_have_any = image->totals.isr_short > 0 || image->totals.reassigning > 0;
    const struct meta_topic *t = may_have_any ? image->topics_by_name : NULL;
    for (; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct id_set *offline = &t->partitions[i].offline;
            for (uint32_t j = 0; j < offline->count; j++) {
                const struct tracked_broker *x = tracker_find(tr, offline->ids[j]);
                if (x != NULL) counts[x - tr->brokers]++;
            }
        }
    }
    for (uint32_t i = 0; i < tr->count; i++) {
        if (counts[i] > tr->brokers[i].offline_count) tr->brokers[i].offline_ms = now_ms;
        tr->brokers[i].offline_count = counts[i];
        check_offline(tr, &tr->brokers[i], s, now_ms);
    }
    free(counts);
}

void tracker_close(struct tracker *tr)
{
    free(tr->brokers);
    *tr = (struct tracker){0};
}
