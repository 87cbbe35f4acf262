/* wall_clock.h -- the time by which data may expire (DESIGN 8).
 *
 * One wrong wall clock must destroy nothing. So a node compares its wall clock with two others:
 *   - Its *steady time*: the wall time of an earlier moment, continued by the monotonic clock. It
 *     follows a jump of the wall clock after WALL_JUMP_WAIT_MS, or as soon as a settled peer has
 *     the same time. A broker's begins with the last time that it has stored. That wait counts the
 *     time for which the wall clock has been at least that far, also in earlier runs. So a host
 *     that never runs or stays awake for so long still advances.
 *   - The steady time of a *peer*, which the active controller selects from the brokers' times
 *     (controller/brokers/clocks.h).
 *
 * Data expire by the earliest of the three, and new deadlines count from the latest. Differences
 * up to WALL_TOLERANCE_MS are ignored, so both are normally the wall clock.
 *
 * One actor of a node owns the struct wall_clock. The others get copies of its env->wall.
 */
#ifndef COMMON_WALL_CLOCK_H
#define COMMON_WALL_CLOCK_H

#include "common/env.h"

#define WALL_TOLERANCE_MS 60000
/* It is also the longest downtime after which a broker does not doubt its clock. */
#define WALL_JUMP_WAIT_MS 3600000
#define WALL_MAX_MS (INT64_C(1) << 60) /* Of a peer's or a stored time. */

/* The time for everything that deletes by age. It is 0 until a peer has been heard. */
int64_t wall_earliest_ms(struct env *env);

/* The time from which to count a period after which data are deleted, also as a timestamp. */
int64_t wall_latest_ms(struct env *env);

/* DescribeNode sends these numbers. */
enum wall_doubt {
    WALL_DOUBT_NONE,
    WALL_DOUBT_JUMP,  /* The wall clock has jumped. */
    WALL_DOUBT_START, /* It differs from the time before a start, perhaps after a long downtime. */
    WALL_DOUBT_PEER,  /* A peer has another time. */
};

/* Returns how far the wall clock is ahead of the time that contradicts it; negative: behind. */
int64_t wall_doubt_ms(struct env *env);

/* A node's steady time, as heartbeats and their replies carry it. */
struct wall_reading {
    int64_t wall_ms;
    bool is_settled; /* Something has confirmed it, or it has lasted WALL_JUMP_WAIT_MS. */
};

/* In place of a time: the active controller has not heard all brokers yet. */
#define WALL_NOT_YET_MS 1

static inline bool wall_reading_has_time(struct wall_reading r)
{
    return r.wall_ms > WALL_NOT_YET_MS && r.wall_ms <= WALL_MAX_MS;
}

/* An offset is a wall time minus the monotonic time. */
struct wall_clock {
    int64_t offset_ms; /* Of the steady time. */
    bool is_settled;
    enum wall_doubt doubt;    /* NONE, JUMP or START. */
    int64_t jumped_offset_ms; /* Of the wall clock, while it is doubted. */
    uint64_t since_ms;        /* Of that jump; without one, of the start. */
    uint64_t waited_ms;       /* For how long earlier runs have seen that jump. */

    bool has_peer;
    bool is_peer_settled;
    int32_t peer_id;
    int64_t peer_offset_ms;
};

void wall_clock_init(struct wall_clock *c, struct env *env);

/* A jump ahead that is not trusted yet. Zeroed: there is none. */
struct wall_jump {
    int64_t wall_ms;    /* The time that follows from it. */
    uint64_t waited_ms; /* For how long it has been seen. */
};

struct wall_jump wall_clock_jump(const struct wall_clock *c, const struct env *env);

/* Before the first peer is heard: the node's previous run has stored this time and this jump. */
void wall_clock_on_stored(struct wall_clock *c, struct env *env, int64_t stored_ms,
                          struct wall_jump jump);

/* Replaces the peer's time. `id` is that of a broker, or WALL_PEER_CONTROLLER. */
#define WALL_PEER_CONTROLLER (-1)
void wall_clock_on_peer(struct wall_clock *c, struct env *env, int32_t id, struct wall_reading r);

/* Reads the wall clock, updates env->wall, and logs when a doubt begins or ends. In each turn. */
void wall_clock_turn(struct wall_clock *c, struct env *env);

struct wall_reading wall_clock_read(const struct wall_clock *c, const struct env *env);

/* Returns whether two times, or two offsets, differ by at most WALL_TOLERANCE_MS. */
bool wall_times_agree(int64_t a_ms, int64_t b_ms);

#endif
