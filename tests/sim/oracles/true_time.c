#include "tests/sim/oracles/true_time.h"

#include "common/wall_clock.h"
#include "tests/sim/world/grown.h"

#define ROUNDING_MS 2
#define LASTS UINT64_MAX

/* From from_us to until_us, jumps have put a node's clock ahead by `ms`; negative: behind. With
 * is_doubt, the node's earliest and latest time have differed by that much. */
struct wrong_time {
    const struct cluster *cluster;
    const struct sim_node *node;
    bool is_doubt;
    int64_t ms;
    uint64_t from_us;
    uint64_t until_us;
};

int64_t true_time_of(const struct cluster *c, int64_t wall_ms)
{
    int64_t ahead_ms = c->options.absence.clock_ahead_ms;
    if (wall_ms >= SIM_WALL_START_MS + ahead_ms / 2) return wall_ms - ahead_ms;
    return wall_ms;
}

int64_t true_time_left_ms(const struct cluster *c, int64_t wall_ms)
{
    int64_t now_ms = SIM_WALL_START_MS + (int64_t)(sim_latest_us(c->sim) / 1000);
    return true_time_of(c, wall_ms) - now_ms - 3 * c->options.world.wall_skew_max_ms - ROUNDING_MS;
}

int64_t true_time_period_left_ms(const struct cluster *c, uint64_t since_us, uint64_t period_ms)
{
    return true_time_left_ms(c, SIM_WALL_START_MS + (int64_t)(since_us / 1000 + period_ms));
}

/* ---- Wrong clocks. ---- */

static struct wrong_time *last_of(const struct cluster *c, const struct sim_node *node,
                                  bool is_doubt)
{
    for (uint32_t i = c->exceptions->clock_count; i-- > 0;) {
        struct wrong_time *w = &c->exceptions->clocks[i];
        if (w->node == node && w->is_doubt == is_doubt) return w;
    }
    return NULL;
}

static void add(struct wrong_time w)
{
    struct exceptions *all = w.cluster->exceptions;
    all->clocks = grown32(all->clocks, all->clock_count, &all->clock_capacity, sizeof w);
    all->clocks[all->clock_count++] = w;
}

void true_time_jump(const struct cluster_node *n, int64_t ms)
{
    const struct cluster *c = n->cluster;
    sim_node_wall_jump(n->node, ms);

    struct wrong_time *last = last_of(c, n->node, false);
    if (last != NULL && last->until_us == LASTS) {
        last->until_us = sim_latest_us(c->sim);
        ms += last->ms;
    }
    if (ms != 0) add((struct wrong_time){c, n->node, false, ms, sim_now_us(c->sim), LASTS});
}

void true_time_after_turn(const struct cluster *c, struct sim_node *node, uint32_t actor)
{
    if (sim_node_state(node) != SIM_RUNNING) return;
    struct env *env = sim_node_env(node, actor);
    if (env->wall.doubt == WALL_DOUBT_NONE) return;

    int64_t earliest_ms = env->wall.is_confirmed ? wall_earliest_ms(env) : env_wall_ms(env);
    int64_t ms = wall_latest_ms(env) - earliest_ms;
    uint64_t now_us = sim_latest_us(c->sim);
    struct wrong_time *last = last_of(c, node, true);
    if (last == NULL || !wall_times_agree(last->ms, ms)) {
        add((struct wrong_time){c, node, true, ms, now_us, now_us});
        return;
    }
    last->until_us = now_us;
    if (last->ms < ms) last->ms = ms;
}

/* The product promises that such a jump ends no period early (docs/operations/clocks.md). */
static bool is_large_and_alone(const struct wrong_time *w)
{
    const struct exceptions *all = w->cluster->exceptions;
    if (llabs(w->ms) <= WALL_TOLERANCE_MS + 2 * w->cluster->options.world.wall_skew_max_ms)
        return false;

    for (const struct wrong_time *x = all->clocks; x < all->clocks + all->clock_count; x++) {
        if (!x->is_doubt && x->cluster == w->cluster && x->node != w->node &&
            x->from_us <= w->until_us && w->from_us <= x->until_us)
            return false;
    }
    return true;
}

bool true_time_excuses(enum period_kind kind, uint64_t since_us, int64_t error_ms,
                       struct excused what)
{
    const struct exceptions *all = what.cluster->exceptions;
    int64_t ahead_ms = 0, behind_ms = 0, doubt_ms = 0;
    for (const struct wrong_time *w = all->clocks; w < all->clocks + all->clock_count; w++) {
        if (w->until_us < since_us) continue;
        if (w->is_doubt) {
            if (kind == PERIOD_DOUBTED && w->ms > doubt_ms) doubt_ms = w->ms;
        } else if (kind != PERIOD_GUARDED || !is_large_and_alone(w)) {
            if (w->ms > ahead_ms) ahead_ms = w->ms;
            if (-w->ms > behind_ms) behind_ms = -w->ms;
        }
    }
    return error_ms <= ahead_ms + behind_ms + doubt_ms && exception_use(EXCEPTION_clock_jump, what);
}

int64_t true_time_ahead_ms(const struct cluster *c)
{
    const struct exceptions *all = c->exceptions;
    int64_t ms = 0;
    for (const struct wrong_time *w = all->clocks; w < all->clocks + all->clock_count; w++) {
        if (!w->is_doubt && w->ms > ms) ms = w->ms;
    }
    return ms;
}

/* ---- Groups. ---- */

bool true_time_expires_groups(const struct cluster *c)
{
    return c->options.broker.groups.retention_minutes == 1;
}

bool true_time_expires_offsets(const struct cluster *c, const char *group, uint64_t since_us)
{
    uint64_t retention_ms = c->options.broker.groups.retention_minutes * 60000ull;
    if (!true_time_expires_groups(c)) return false;

    int64_t left_ms = true_time_period_left_ms(c, since_us, retention_ms);
    struct excused what = {c, group, -1, .from = (int64_t)(since_us / 1000)};
    return left_ms <= 0 || true_time_excuses(PERIOD_GUARDED, since_us, left_ms, what);
}
