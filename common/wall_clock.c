#include "common/wall_clock.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"

static int64_t wall_offset_ms(struct env *env)
{
    return env_wall_ms(env) - (int64_t)env_now_ms(env);
}

bool wall_times_agree(int64_t a_ms, int64_t b_ms)
{
    return llabs(a_ms - b_ms) <= WALL_TOLERANCE_MS;
}

int64_t wall_earliest_ms(struct env *env)
{
    int64_t wall_ms = env_wall_ms(env);
    if (!env->wall.is_set || CANARY(clock_unchecked)) return wall_ms;
    if (!env->wall.is_confirmed) return 0;

    int64_t low_ms = (int64_t)env_now_ms(env) + env->wall.low_offset_ms;
    return wall_ms - low_ms > WALL_TOLERANCE_MS ? low_ms : wall_ms;
}

int64_t wall_latest_ms(struct env *env)
{
    int64_t wall_ms = env_wall_ms(env);
    if (!env->wall.is_set || CANARY(clock_unchecked)) return wall_ms;

    int64_t high_ms = (int64_t)env_now_ms(env) + env->wall.high_offset_ms;
    return high_ms - wall_ms > WALL_TOLERANCE_MS ? high_ms : wall_ms;
}

int64_t wall_doubt_ms(struct env *env)
{
    if (env->wall.doubt == WALL_DOUBT_NONE) return 0;

    int64_t offset_ms = wall_offset_ms(env), ahead_ms = offset_ms - env->wall.low_offset_ms;
    if (ahead_ms > WALL_TOLERANCE_MS) return ahead_ms;
    return offset_ms - env->wall.high_offset_ms;
}

struct wall_reading wall_clock_read(const struct wall_clock *c, const struct env *env)
{
    int64_t wall_ms = (int64_t)env_now_ms(env) + c->offset_ms;
    if (wall_ms <= WALL_NOT_YET_MS) wall_ms = WALL_NOT_YET_MS + 1;
    return (struct wall_reading){.wall_ms = wall_ms, .is_settled = c->is_settled};
}

static void accept_offset(struct wall_clock *c, int64_t offset_ms, bool is_settled)
{
    c->offset_ms = offset_ms;
    c->doubt = WALL_DOUBT_NONE;
    c->is_settled |= is_settled;
}

static void begin_wait(struct wall_clock *c, int64_t offset_ms, uint64_t now_ms)
{
    c->jumped_offset_ms = offset_ms;
    c->since_ms = now_ms;
    c->waited_ms = 0;
}

static bool has_jumped_ahead(const struct wall_clock *c)
{
    return c->doubt != WALL_DOUBT_NONE && c->jumped_offset_ms > c->offset_ms;
}

static void follow_wall(struct wall_clock *c, int64_t offset_ms, uint64_t now_ms)
{
    bool is_same = c->doubt != WALL_DOUBT_NONE && wall_times_agree(offset_ms, c->jumped_offset_ms);
    bool is_further = has_jumped_ahead(c) && offset_ms > c->jumped_offset_ms;
    if (wall_times_agree(offset_ms, c->offset_ms)) {
        accept_offset(c, offset_ms, now_ms - c->since_ms >= WALL_JUMP_WAIT_MS);
    } else if (!is_same && !is_further) {
        c->doubt = WALL_DOUBT_JUMP;
        begin_wait(c, offset_ms, now_ms);
    } else if (c->waited_ms + (now_ms - c->since_ms) < WALL_JUMP_WAIT_MS) {
        return;
    } else if (is_same) {
        accept_offset(c, offset_ms, true);
    } else {
        c->offset_ms = c->jumped_offset_ms;
        begin_wait(c, offset_ms, now_ms);
    }
}

struct wall_jump wall_clock_jump(const struct wall_clock *c, const struct env *env)
{
    if (!has_jumped_ahead(c)) return (struct wall_jump){0};

    uint64_t now_ms = env_now_ms(env);
    return (struct wall_jump){.wall_ms = (int64_t)now_ms + c->jumped_offset_ms,
                              .waited_ms = c->waited_ms + (now_ms - c->since_ms)};
}

static struct wall_bounds bounds_of(const struct wall_clock *c)
{
    struct wall_bounds b = {.is_set = true,
                            .is_confirmed = c->has_peer,
                            .doubt = (uint8_t)c->doubt,
                            .low_offset_ms = c->offset_ms,
                            .high_offset_ms = c->offset_ms};
    if (!c->has_peer) return b;

    if (c->peer_offset_ms < b.low_offset_ms) b.low_offset_ms = c->peer_offset_ms;
    if (c->peer_offset_ms > b.high_offset_ms) b.high_offset_ms = c->peer_offset_ms;
    if (c->doubt == WALL_DOUBT_NONE && !wall_times_agree(c->offset_ms, c->peer_offset_ms))
        b.doubt = c->is_settled || c->is_peer_settled ? WALL_DOUBT_PEER : WALL_DOUBT_START;
    return b;
}

static void log_doubt(const struct wall_clock *c, struct env *env)
{
    long long doubt_s = wall_doubt_ms(env) / 1000;
    const char *side = doubt_s > 0 ? "ahead of" : "behind";
    if (env->wall.doubt == WALL_DOUBT_NONE) {
        log_info(env, "the wall clock is trusted again");
    } else if (c->doubt == WALL_DOUBT_NONE) {
        char peer[32] = "the other nodes";
        if (c->peer_id >= 0) (void)snprintf(peer, sizeof peer, "broker %d", c->peer_id);
        log_warn(env,
                 "the wall clock is %lld s %s the time of %s: data expire by the earlier "
                 "time until they agree. Check the clocks of all hosts",
                 llabs(doubt_s), side, peer);
    } else if (c->doubt == WALL_DOUBT_START && doubt_s > 0) {
        log_info(env,
                 "by the wall clock, this broker was down for %lld s: data expire by the time "
                 "before that for up to %d minutes",
                 doubt_s, WALL_JUMP_WAIT_MS / 60000);
    } else {
        log_warn(env,
                 "the wall clock is %lld s %s the time before %s: data expire by the earlier time "
                 "for up to %d minutes. If the clock is wrong, correct it now",
                 llabs(doubt_s), side, c->doubt == WALL_DOUBT_JUMP ? "its jump" : "this start",
                 WALL_JUMP_WAIT_MS / 60000);
    }
}

void wall_clock_turn(struct wall_clock *c, struct env *env)
{
    CHECK(env_now_ms(env) >= c->since_ms);

    uint8_t before = env->wall.doubt;
    follow_wall(c, wall_offset_ms(env), env_now_ms(env));
    env->wall = bounds_of(c);
    CHECK(env->wall.low_offset_ms <= env->wall.high_offset_ms);
    if (env->wall.doubt != before) log_doubt(c, env);
}

void wall_clock_init(struct wall_clock *c, struct env *env)
{
    *c = (struct wall_clock){.offset_ms = wall_offset_ms(env), .since_ms = env_now_ms(env)};
    env->wall = bounds_of(c);
}

void wall_clock_on_stored(struct wall_clock *c, struct env *env, int64_t stored_ms,
                          struct wall_jump jump)
{
    CHECK(!c->has_peer);
    CHECK(stored_ms > 0 && stored_ms <= WALL_MAX_MS);

    int64_t passed_ms = env_wall_ms(env) - stored_ms;
    if (passed_ms >= -WALL_TOLERANCE_MS && passed_ms <= WALL_JUMP_WAIT_MS) {
        accept_offset(c, wall_offset_ms(env), true);
    } else {
        c->offset_ms = stored_ms - (int64_t)env_now_ms(env);
        c->doubt = WALL_DOUBT_START;
        begin_wait(c, wall_offset_ms(env), env_now_ms(env));
        if (jump.wall_ms > stored_ms && jump.wall_ms <= env_wall_ms(env)) {
            c->jumped_offset_ms = jump.wall_ms - (int64_t)env_now_ms(env);
            c->waited_ms = jump.waited_ms;
        }
    }
    wall_clock_turn(c, env);
}

void wall_clock_on_peer(struct wall_clock *c, struct env *env, int32_t id, struct wall_reading r)
{
    if (!wall_reading_has_time(r)) return;

    int64_t own_ms = wall_offset_ms(env);
    c->has_peer = true;
    c->is_peer_settled = r.is_settled;
    c->peer_id = id;
    c->peer_offset_ms = r.wall_ms - (int64_t)env_now_ms(env);
    if (r.is_settled && wall_times_agree(c->peer_offset_ms, own_ms)) accept_offset(c, own_ms, true);
    wall_clock_turn(c, env);
}
