#include "tests/sim/oracles/true_time.h"

#include "tests/sim/oracles/exceptions.h"

#define ROUNDING_MS 2

int64_t true_time_of(const struct cluster *c, int64_t wall_ms)
{
    int64_t ahead_ms = c->options.absence.clock_ahead_ms;
    if (wall_ms >= SIM_WALL_START_MS + ahead_ms / 2) return wall_ms - ahead_ms;
    return wall_ms;
}

bool true_time_is_past(const struct cluster *c, int64_t wall_ms)
{
    int64_t now_ms = SIM_WALL_START_MS + (int64_t)(sim_latest_us(c->sim) / 1000);
    return true_time_of(c, wall_ms) <= now_ms + 3 * c->options.world.wall_skew_max_ms + ROUNDING_MS;
}

bool true_time_has_passed(const struct cluster *c, uint64_t since_us, uint64_t period_ms)
{
    return true_time_is_past(c, SIM_WALL_START_MS + (int64_t)(since_us / 1000 + period_ms));
}

bool true_time_has_jumped(const struct cluster *c)
{
    return c->options.weights[FAULT_wall_jump] > 0 && sim_counts(c->sim)->wall_jumps > 0;
}

bool true_time_expires_groups(const struct cluster *c)
{
    return c->options.broker.groups.retention_minutes == 1;
}

bool true_time_expires_offsets(const struct cluster *c, const char *group, uint64_t since_us)
{
    uint64_t retention_ms = c->options.broker.groups.retention_minutes * 60000ull;
    if (!true_time_expires_groups(c)) return false;
    if (true_time_has_passed(c, since_us, retention_ms)) return true;

    struct excused what = {c, group, -1, .from = (int64_t)(since_us / 1000)};
    return true_time_has_jumped(c) && exception_use(EXCEPTION_clock_jump, what);
}
