/* A thread runs the turn of a sleeping actor to which it has sent a message (common/shard.h). */
#include <semaphore.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/count.h"
#include "common/prng.h"
#include "tests/unit/world_rig.h"

#define NO_INLINE_POSTS 200
#define LONG_TURN_MS 50

struct ping {
    struct post post;
    pid_t sender;
    bool was_inline;
};

static void send_ping(struct shell *s, uint32_t to)
{
    struct ping *p = calloc(1, sizeof *p);
    p->sender = gettid();
    env_post(s->env, to, &p->post);
    s->count2++;
}

/* Returns the message, or takes it back. Returns true if this is an inline turn of the receiver.
 * In the sender, count: returned messages. count2: sent ones. sum: those that had an inline turn.
 */
static bool on_ping(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_POSTED) return false;
    struct ping *p = (void *)e->post;
    if (p->post.is_back) {
        s->count++;
        s->sum += p->was_inline;
        free(p);
        return false;
    }
    bool is_inline = p->was_inline = p->sender == gettid();
    env_give_back(s->env, &p->post);
    return is_inline;
}

static void only_ping(struct shell *s, const struct env_event *e)
{
    (void)on_ping(s, e);
}

/* Sleeps before each message, which gives the receiver time to do so, too. */
static void ping_after_sleep(struct shell *s)
{
    if (s->count < s->count2) return;
    if (s->wake_ms == 0) {
        s->wake_ms = env_now_ms(s->env) + 2;
    } else if (s->wake_ms <= env_now_ms(s->env)) {
        s->wake_ms = 0;
        send_ping(s, 1);
    }
}

static void ping_until_inline(struct shell *s)
{
    if (s->sum > 0)
        env_stop(s->env);
    else
        ping_after_sleep(s);
}

static struct world *open_actors(struct shell *shells, uint32_t count, uint64_t inline_actors)
{
    struct world *w = world_open(&(struct world_options){.actor_count = count,
                                                         .inline_actors = inline_actors,
                                                         .log_prefix = "test",
                                                         .log_min = LOG_ERROR});
    for (uint32_t i = 0; i < count; i++) shells[i].env = world_env(w, i);
    return w;
}

static void run_pair(struct shell *shells, uint64_t inline_actors)
{
    struct world *w = open_actors(shells, 2, inline_actors);
    run(w, shells, 2);
    world_close(w);
}

/* ---- When a turn is inline. ---- */

static void stop_when_inline(struct shell *s, const struct env_event *e)
{
    CHECK(s->sum == 0);
    if (!on_ping(s, e)) return;
    s->sum = 1;
    env_stop(s->env);
}

static void count_turns_after_stop(struct shell *s)
{
    s->count += s->sum > 0;
}

Test(inline_turns, an_actor_that_stops_in_an_inline_turn_has_no_further_turn)
{
    struct shell shells[] = {{.on = only_ping, .each_turn = ping_until_inline},
                             {.on = stop_when_inline, .each_turn = count_turns_after_stop}};
    run_pair(shells, 3);
    cr_assert_eq(shells[0].sum, 1);
    cr_assert_eq(shells[1].count, 1);
}

static void stop_after_all_pings(struct shell *s, const struct env_event *e)
{
    (void)on_ping(s, e);
    if (e->kind == ENV_POSTED && s->env->actor == 1) s->count++;
    if (s->count == NO_INLINE_POSTS) env_stop(s->env);
}

static void stop(struct shell *s)
{
    env_stop(s->env);
}

Test(inline_turns, an_actor_outside_the_option_has_no_inline_turn)
{
    struct shell shells[] = {{.on = stop_after_all_pings, .each_turn = ping_after_sleep},
                             {.on = stop_after_all_pings},
                             {.each_turn = stop}};
    struct world *w = open_actors(shells, 3, 1 | 4);
    run(w, shells, 3);
    world_close(w);
    cr_assert_eq(shells[0].count, NO_INLINE_POSTS);
    cr_assert_eq(shells[0].sum, 0);
}

static void ping_without_sleep(struct shell *s)
{
    s->wake_ms = 1;
    if (s->count == s->count2 && s->count < NO_INLINE_POSTS) send_ping(s, 1);
}

Test(inline_turns, an_actor_that_always_has_work_runs_no_inline_turn)
{
    struct shell shells[] = {{.on = stop_after_all_pings, .each_turn = ping_without_sleep},
                             {.on = stop_after_all_pings}};
    run_pair(shells, 3);
    cr_assert_eq(shells[0].count, NO_INLINE_POSTS);
    cr_assert_eq(shells[0].sum, 0);
}

/* The first inline turn is long. sum: its end, then the time from there to the second one. */
static void take_long_then_stop(struct shell *s, const struct env_event *e)
{
    if (!on_ping(s, e)) return;
    uint64_t began_ms = env_clock_ms(s->env);
    if (s->sum > 0) {
        s->sum = began_ms - s->sum;
        env_stop(s->env);
        return;
    }
    while ((s->sum = env_clock_ms(s->env)) <= began_ms + LONG_TURN_MS) continue;
}

static void ping_until_inline_twice(struct shell *s)
{
    if (s->sum == 2)
        env_stop(s->env);
    else
        ping_after_sleep(s);
}

Test(inline_turns, after_a_long_inline_turn_the_thread_first_sleeps_twice_as_long)
{
    struct shell shells[] = {{.on = only_ping, .each_turn = ping_until_inline_twice},
                             {.on = take_long_then_stop}};
    run_pair(shells, 3);
    cr_assert_geq(shells[1].sum, 2 * (LONG_TURN_MS - 2)); /* It may have saved a millisecond. */
}

/* ---- What an inline turn leaves to the actor's own thread. Nothing else wakes that. ---- */

static void set_deadline_when_inline(struct shell *s, const struct env_event *e)
{
    if (on_ping(s, e)) s->wake_ms = env_now_ms(s->env) + 20;
}

static void stop_at_deadline(struct shell *s)
{
    if (s->wake_ms != 0 && env_now_ms(s->env) >= s->wake_ms) env_stop(s->env);
}

Test(inline_turns, a_deadline_from_an_inline_turn_wakes_the_actor)
{
    struct shell shells[] = {{.on = only_ping, .each_turn = ping_until_inline},
                             {.on = set_deadline_when_inline, .each_turn = stop_at_deadline}};
    run_pair(shells, 3);
    cr_assert_neq(shells[1].wake_ms, 0);
}

static void dial_self(struct shell *s)
{
    struct env_endpoint to = endpoint("127.0.0.1", s->port, DIALER);
    to.dial_timeout_ms = WATCHDOG_MS;
    s->client = env_dial(s->env, &to);
}

/* count: frames. count2: closed connections. The new connection may reuse the descriptor. */
static void reconnect_when_inline(struct shell *s, const struct env_event *e)
{
    if (on_ping(s, e)) {
        env_close(s->env, s->client, false);
        dial_self(s);
        s->sum = 1;
    }
    if (e->kind == ENV_CONNECTED && s->sum == 1) send_frame(s, e->conn, 1, 100);
    s->count += e->kind == ENV_FRAME;
    s->count2 += e->kind == ENV_CLOSED;
    if (s->count == 1 && s->count2 == 1) env_stop(s->env);
}

static struct count accepted;

static void note_accepted(struct shell *s)
{
    count_set(&accepted, s->server != 0);
}

static void ping_when_accepted(struct shell *s)
{
    if (count_get(&accepted) == 0)
        s->wake_ms = env_now_ms(s->env) + 1;
    else
        ping_until_inline(s);
}

Test(inline_turns, an_inline_turn_closes_and_opens_connections)
{
    struct shell shells[] = {{.on = only_ping, .each_turn = ping_when_accepted},
                             {.on = reconnect_when_inline, .each_turn = note_accepted}};
    struct world *w = open_actors(shells, 2, 3);
    shells[1].port = free_port();
    struct env_endpoint at = endpoint("127.0.0.1", shells[1].port, LISTENER);
    cr_assert_eq(env_listen(shells[1].env, &at), 0);
    dial_self(&shells[1]);
    run(w, shells, 2);
    world_close(w);
    cr_assert_eq(shells[1].count, 1);
    cr_assert_eq(shells[1].count2, 1);
}

/* ---- Short jobs. ---- */

struct test_job {
    struct job job;
    uint32_t *next; /* Of its lane. */
    uint32_t number;
    sem_t *waits_for; /* NULL: nothing. */
};

static sem_t released;

static void run_job(struct fs *fs, struct job *job)
{
    (void)fs;
    struct test_job *t = (void *)job;
    while (t->waits_for != NULL && sem_wait(t->waits_for) != 0) continue;
    CHECK((*t->next)++ == t->number);
}

static struct {
    uint32_t submitted, next, done;
} lanes[ACTORS_MAX];

static void submit(struct shell *s, sem_t *waits_for)
{
    uint32_t actor = s->env->actor;
    struct test_job *t = calloc(1, sizeof *t);
    *t = (struct test_job){.job = {.run = run_job, .lane = actor, .is_short = true},
                           .next = &lanes[actor].next,
                           .number = lanes[actor].submitted++,
                           .waits_for = waits_for};
    env_submit(s->env, &t->job);
}

static void take_job(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_JOB_DONE) return;
    CHECK(((struct test_job *)(void *)e->job)->number == lanes[s->env->actor].done++);
    free(e->job);
}

/* The first job blocks the sender's thread until both actors have had another turn. */
static void block_when_inline(struct shell *s, const struct env_event *e)
{
    take_job(s, e);
    bool is_blocked = lanes[1].submitted > 0;
    bool is_inline = on_ping(s, e);
    if (is_blocked && e->kind == ENV_POSTED) {
        submit(s, NULL);
        CHECK(sem_post(&released) == 0);
    } else if (is_inline) {
        submit(s, &released);
        submit(s, NULL);
    }
    if (lanes[1].done == 3) env_stop(s->env);
}

static void ping_once_after_inline(struct shell *s)
{
    if (s->sum == 0) {
        ping_after_sleep(s);
    } else if (s->own == NULL) {
        s->own = s;
        send_ping(s, 1);
    } else if (s->count == s->count2) {
        env_stop(s->env);
    }
}

Test(inline_turns, a_job_that_blocks_in_an_inline_turn_stops_neither_actor)
{
    CHECK(sem_init(&released, 0, 0) == 0);
    struct shell shells[] = {{.on = only_ping, .each_turn = ping_once_after_inline},
                             {.on = block_when_inline}};
    run_pair(shells, 3);
    cr_assert_eq(lanes[1].next, 3);
}

/* ---- All actors at once. ---- */

static struct count in_turn[ACTORS_MAX], finished;

static void on_any(struct shell *s, const struct env_event *e)
{
    struct count *mine = &in_turn[s->env->actor];
    CHECK(count_get(mine) == 0);
    count_set(mine, 1);
    take_job(s, e);
    if (e->kind == ENV_POSTED && !e->post->is_back && prng_range(s->own, 0, 1)) submit(s, NULL);
    (void)on_ping(s, e);
    count_set(mine, 0);
}

/* `port` is set when this actor has sent all its messages and got them back. */
static void ping_at_random(struct shell *s)
{
    uint32_t me = s->env->actor;
    s->wake_ms = env_now_ms(s->env) + prng_range(s->own, 1, 2);
    if (s->count < s->count2) return;
    if (s->count2 < 2000 || s->sum < 100) {
        for (uint64_t n = prng_range(s->own, 0, 3); n > 0; n--)
            send_ping(s, (me + (uint32_t)prng_range(s->own, 1, 2)) % ACTORS_MAX);
    } else if (s->port == 0) {
        s->port = 1;
        (void)count_add(&finished, 1);
    } else if (count_get(&finished) == ACTORS_MAX && lanes[me].done == lanes[me].submitted) {
        env_stop(s->env);
    }
}

Test(inline_turns, one_thread_at_a_time_runs_an_actor_and_nothing_is_lost)
{
    struct prng prngs[ACTORS_MAX];
    struct shell shells[ACTORS_MAX];
    for (uint32_t i = 0; i < ACTORS_MAX; i++) {
        prngs[i] = prng_from_seed(i + 1);
        shells[i] = (struct shell){.on = on_any, .each_turn = ping_at_random, .own = &prngs[i]};
    }
    struct world *w = open_actors(shells, ACTORS_MAX, 7);
    run(w, shells, ACTORS_MAX);
    world_close(w);
    for (uint32_t i = 0; i < ACTORS_MAX; i++) {
        cr_assert_eq(shells[i].count, shells[i].count2);
        cr_assert_gt(lanes[i].done, 0);
        cr_assert_eq(lanes[i].next, lanes[i].submitted);
    }
}
