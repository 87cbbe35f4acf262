#include "controller/brokers/clocks.h"

#include <stdlib.h>

#include "common/base/check.h"

#define SELECT_INTERVAL_MS 1000

static int compare_times(const void *left, const void *right)
{
    const struct liveness_time *a = left, *b = right;
    if (a->offset_ms != b->offset_ms) return a->offset_ms < b->offset_ms ? -1 : 1;
    return (a->id > b->id) - (a->id < b->id);
}

/* Returns false if an unfenced broker has not been heard. */
static bool collect(const struct controller *c, struct liveness_time *out, uint32_t *count)
{
    for (uint32_t i = 0; i < c->liveness.count; i++) {
        const struct liveness_broker *live = &c->liveness.brokers[i];
        const struct meta_broker *b = meta_broker_find(&c->tentative, live->id);
        if (b == NULL) continue;
        if (!b->fenced && !live->time.is_heard) return false;
        if (live->time.is_heard && env_now_ms(c->env) - live->time.heard_ms <= WALL_JUMP_WAIT_MS)
            out[(*count)++] = live->time;
    }
    return true;
}

static struct wall_reading reading_of(const struct controller *c, const struct liveness_time *t)
{
    return (struct wall_reading){(int64_t)env_now_ms(c->env) + t->offset_ms, t->is_settled};
}

static void select_medians(struct controller *c)
{
    CHECK(c->liveness.count > 0);

    struct liveness_times *m = &c->liveness.times;
    struct liveness_time *times = calloc(c->liveness.count, sizeof *times);
    CHECK(times != NULL);
    *m = (struct liveness_times){.due_ms = env_now_ms(c->env) + SELECT_INTERVAL_MS};
    m->is_complete = collect(c, times, &m->count) && m->count > 0;
    if (m->is_complete) {
        qsort(times, m->count, sizeof *times, compare_times);
        m->low = times[(m->count - 1) / 2];
        m->high = times[m->count / 2];
    }
    free(times);
    if (!m->is_complete) return;

    /* If half of the brokers contradict the controller, it must doubt its clock. */
    bool is_low = wall_times_agree(c->clock.offset_ms, m->low.offset_ms);
    bool is_split = !wall_times_agree(m->low.offset_ms, m->high.offset_ms);
    const struct liveness_time *peer = is_low && is_split ? &m->high : &m->low;
    wall_clock_on_peer(&c->clock, c->env, peer->id, reading_of(c, peer));
}

static struct wall_reading time_for(const struct controller *c, int32_t id)
{
    const struct liveness_times *m = &c->liveness.times;
    if (!m->is_complete) return (struct wall_reading){.wall_ms = WALL_NOT_YET_MS};

    bool has_majority = m->count >= 3;
    const struct liveness_time *other = has_majority || m->low.id != id ? &m->low : &m->high;
    struct wall_reading own = wall_clock_read(&c->clock, c->env), theirs = reading_of(c, other);
    if (!has_majority && other->id == id) return own;
    if (wall_times_agree(own.wall_ms, theirs.wall_ms)) {
        own.is_settled |= theirs.is_settled;
        return own;
    }
    return has_majority || theirs.wall_ms < own.wall_ms ? theirs : own;
}

struct wall_reading clocks_on_heartbeat(struct controller *c, struct liveness_broker *from,
                                        struct wall_reading reading)
{
    if (!wall_reading_has_time(reading)) return (struct wall_reading){.wall_ms = WALL_NOT_YET_MS};

    uint64_t now_ms = env_now_ms(c->env);
    struct liveness_time before = from->time, *t = &from->time;
    *t = (struct liveness_time){.id = from->id,
                                .is_heard = true,
                                .is_settled = reading.is_settled,
                                .offset_ms = reading.wall_ms - (int64_t)now_ms,
                                .heard_ms = now_ms};
    bool has_changed = !before.is_heard || !wall_times_agree(before.offset_ms, t->offset_ms);
    if (has_changed || now_ms >= c->liveness.times.due_ms) select_medians(c);
    return time_for(c, from->id);
}
