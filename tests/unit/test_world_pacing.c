/* A large frame is read slowly while other frames arrive (common/read_pace.h). */
#include "common/read_pace.h"
#include "common/sock.h"
#include "tests/unit/world_rig.h"

#define START_MS 1000
#define PACED_ABOVE_BYTES (1u << 20)
#define LARGE_BYTES (2 * READ_PACE_OTHERS_MS * SOCK_READ_BUDGET_BYTES)

/* Reads a frame in `parts` milliseconds. Returns how many parts have to wait. */
static uint32_t count_waits(struct read_pace *p, uint64_t from_ms, uint32_t parts, bool has_others)
{
    static struct paced_frame large, other;
    uint32_t waits = 0;
    for (uint64_t now_ms = from_ms; now_ms < from_ms + parts; now_ms++) {
        if (has_others) read_pace_on_frame(p, &other, now_ms);
        waits += read_pace_on_part(p, &large, now_ms);
    }
    read_pace_on_frame(p, &large, from_ms + parts);
    return waits;
}

Test(read_pace, a_frame_waits_only_while_others_arrive)
{
    struct read_pace p = {0};
    cr_expect_eq(count_waits(&p, START_MS, 60, false), 0);
    cr_expect_eq(count_waits(&p, 2 * START_MS, 60, true), 60);
    read_pace_on_frame(&p, &(struct paced_frame){0}, 3 * START_MS);
    cr_expect_eq(count_waits(&p, 3 * START_MS, 60, false), READ_PACE_OTHERS_MS);
}

Test(read_pace, the_delay_of_a_frame_is_limited)
{
    cr_expect_eq(count_waits(&(struct read_pace){0}, START_MS, 5000, true), READ_PACE_MAX_MS);
}

Test(read_pace, no_frame_waits_while_it_is_off)
{
    cr_expect_eq(count_waits(&(struct read_pace){.is_off = true}, START_MS, 60, true), 0);
}

Test(read_pace, only_the_first_frame_of_a_series_waits)
{
    struct read_pace p = {0};
    cr_expect_eq(count_waits(&p, START_MS, 10, true), 10);
    for (uint64_t i = 1; i <= 10; i++)
        cr_expect_eq(count_waits(&p, START_MS + i * READ_PACE_SERIES_MS, 10, true), 0);
    cr_expect_eq(count_waits(&p, START_MS + 12 * READ_PACE_SERIES_MS, 10, true), 10);
}

/* The client sends a small, a large and a small frame. sum: when it has queued them. */
static void on_frames(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_ACCEPTED) {
        env_pace_frames(s->env, s->server, PACED_ABOVE_BYTES);
        for (uint32_t i = 0; i < 3; i++) send_frame(s, s->client, i, i == 1 ? LARGE_BYTES : 10);
        s->sum = env_clock_ms(s->env);
    }
    if (e->kind != ENV_FRAME) return;

    uint32_t wrong = 0;
    for (uint32_t i = 0; i < e->buf->size; i++) wrong += e->buf->data[i] != pattern(s->count, i);
    cr_expect_eq(wrong, 0);
    cr_expect_eq(e->buf->size, s->count == 1 ? LARGE_BYTES : 10);
    if (++s->count == 3) env_stop(s->env);
}

/* count2: the turns that have read something. A slow machine only has fewer. */
static void count_parts(struct shell *s)
{
    static uint64_t seen_bytes;
    struct env_counters counters;
    env_counters(s->env, &counters);
    uint64_t bytes = counters.bytes_in, passed_ms = env_now_ms(s->env) - s->sum;
    s->count2 += bytes > seen_bytes;
    seen_bytes = bytes;
    if (bytes > 0 && passed_ms < READ_PACE_OTHERS_MS) cr_assert_leq(s->count2, passed_ms + 2);
}

Test(world_pacing, a_large_frame_is_read_once_per_millisecond_and_arrives_in_order)
{
    /* A part is no event, so only a deadline in the past gives the shell a turn after each. */
    struct shell s = {.on = on_frames, .each_turn = count_parts, .wake_ms = 1};
    struct world *w = open_pair(&s);
    run(w, &s, 1);
    cr_expect_eq(s.count, 3);
    world_close(w);
}

/* The server responds to the first frame and closes, while the large one waits. */
static void on_closing(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_ACCEPTED) on_frames(s, e);
    if (e->kind == ENV_FRAME && e->conn == s->server) {
        send_frame(s, s->server, 0, LARGE_BYTES);
        env_close(s->env, s->server, true);
    }
    if (e->kind == ENV_FRAME && e->conn == s->client) s->sum = e->buf->size;
    if (e->kind == ENV_CLOSED) env_stop(s->env);
}

Test(world_pacing, a_close_during_the_wait_still_flushes)
{
    struct shell s = {.on = on_closing};
    struct world *w = open_pair(&s);
    run(w, &s, 1);
    cr_expect_eq(s.sum, LARGE_BYTES);
    world_close(w);
}
