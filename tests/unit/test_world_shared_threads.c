/* Actors share as few threads as their load allows (common/shard.h). The tests set the CPU time of
 * the threads, so the speed of the machine does not matter. */
#include <poll.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "common/count.h"
#include "common/env_counters.h"
#include "common/prng.h"
#include "common/standby.h"
#include "common/thread_load.h"
#include "tests/unit/world_rig.h"

#define SLOW_JOB_EACH 200 /* Such a job makes the standby thread take over. */
#define HOUR_US 3600000000ull

static _Thread_local uint64_t cpu_us;
static bool forgets_peaks; /* Then threads merge at their next report. */

uint64_t __wrap_loop_thread_cpu_us(void);
uint64_t __wrap_loop_thread_cpu_us(void)
{
    return cpu_us;
}

int __real_thread_load_maybe_merge(struct thread_loads *l, uint32_t thread);
int __wrap_thread_load_maybe_merge(struct thread_loads *l, uint32_t thread);
int __wrap_thread_load_maybe_merge(struct thread_loads *l, uint32_t thread)
{
    if (forgets_peaks) memset(l->peaks, 0, sizeof l->peaks);
    return __real_thread_load_maybe_merge(l, thread);
}

static struct world *open_actors(struct shell *shells, uint32_t count, struct world_options options)
{
    options.actor_count = count;
    options.log_min = LOG_ERROR;
    if (options.shared_actors == 0) options.shared_actors = (1ull << count) - 1;
    if (options.cpu_count == 0) options.cpu_count = count;
    struct world *w = world_open(&options);
    for (uint32_t i = 0; i < count; i++) shells[i].env = world_env(w, i);
    return w;
}

static void run_actors(struct shell *shells, uint32_t count, struct world_options options)
{
    struct world *w = open_actors(shells, count, options);
    run(w, shells, count);
    world_close(w);
}

static uint64_t thread_count(const struct shell *s)
{
    struct env_counters counters;
    env_counters(s->env, &counters);
    return counters.shared_threads;
}

/* ---- Messages. ---- */

static uint64_t most_threads[ACTORS_MAX]; /* That the receiver of a message has seen. */

struct ping {
    struct post post;
    pid_t receiver;
    bool is_last; /* The receiver frees it and stops. */
};

static void send_ping(struct shell *s, uint32_t to, bool is_last)
{
    struct ping *p = calloc(1, sizeof *p);
    p->is_last = is_last;
    env_post(s->env, to, &p->post);
    s->count2++;
}

/* Returns a message, or takes it back. In the sender, count: returned messages. count2: sent ones.
 * sum: the thread that has received the last one. */
static void on_ping(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_POSTED) return;
    struct ping *p = (void *)e->post;
    if (p->post.is_back) {
        s->count++;
        s->sum = (uint64_t)p->receiver;
        free(p);
    } else if (p->is_last) {
        free(p);
        env_stop(s->env);
    } else {
        p->receiver = gettid();
        if (thread_count(s) > most_threads[s->env->actor])
            most_threads[s->env->actor] = thread_count(s);
        env_give_back(s->env, &p->post);
    }
}

static void stop_both(struct shell *s)
{
    send_ping(s, 1, true);
    env_stop(s->env);
}

/* ---- How many threads there are. ---- */

static pid_t threads[ACTORS_MAX];
static struct count noted;

/* Stops when all have had a turn, because an actor that stops moves the others. */
static void note_thread(struct shell *s)
{
    if (s->count++ == 0) {
        threads[s->env->actor] = gettid();
        s->sum = thread_count(s);
        (void)count_add(&noted, 1);
    }
    s->wake_ms = env_now_ms(s->env) + 1;
    if (count_get(&noted) == ACTORS_MAX) env_stop(s->env);
}

Test(shared_threads, the_options_decide_which_actors_begin_on_one_thread)
{
    static const struct {
        uint64_t actors;
        uint32_t min;
        uint64_t count;
        int first_of_thread[ACTORS_MAX];
    } cases[] = {{15, 0, 1, {0, 0, 0, 0}}, {6, 1, 1, {0, 1, 1, 3}},  {15, 2, 2, {0, 1, 0, 1}},
                 {14, 2, 2, {0, 1, 2, 1}}, {15, 9, 4, {0, 1, 2, 3}}, {2, 1, 1, {0, 1, 2, 3}}};
    for (size_t c = 0; c < sizeof cases / sizeof cases[0]; c++) {
        struct shell shells[ACTORS_MAX];
        for (int i = 0; i < ACTORS_MAX; i++) shells[i] = (struct shell){.each_turn = note_thread};
        count_set(&noted, 0);
        run_actors(shells, ACTORS_MAX,
                   (struct world_options){.shared_actors = cases[c].actors,
                                          .shared_thread_min = cases[c].min});
        cr_expect_eq(shells[0].sum, cases[c].count, "case %zu", c);
        for (int i = 0; i < ACTORS_MAX; i++) {
            int first = 0;
            while (threads[first] != threads[i]) first++;
            cr_expect_eq(first, cases[c].first_of_thread[i], "case %zu, actor %d", c, i);
        }
    }
}

/* Works until the other actor answers from another thread. Then nothing but a timer of the threads
 * causes turns, until they are one again. */
static void work_then_rest(struct shell *s)
{
    if (s->count < s->count2) return;
    if (s->port == 0 && (s->count == 0 || s->sum == (uint64_t)gettid())) {
        cpu_us += HOUR_US;
        send_ping(s, 1, false);
    } else if (s->port == 0) {
        s->port = 1;
    } else if (s->port == 1 && thread_count(s) == 1) {
        s->port = 2;
        send_ping(s, 1, false);
    } else if (s->port == 2) {
        CHECK(s->sum == (uint64_t)gettid());
        stop_both(s);
    }
    s->wake_ms = env_now_ms(s->env) + 500;
}

Test(shared_threads, a_busy_thread_gives_an_actor_away_and_an_idle_one_returns_it)
{
    struct shell shells[] = {{.on = on_ping, .each_turn = work_then_rest}, {.on = on_ping}};
    run_actors(shells, 2, (struct world_options){0});
    cr_assert_eq(shells[0].port, 2);
    cr_assert_eq(most_threads[1], 2);
}

/* `port` is the CPU time of each round trip, in hours. It stops after 300 ms and 1,000 of them. */
static void ping_on_one_thread(struct shell *s)
{
    if (s->count < s->count2) return;
    CHECK(s->count == 0 || s->sum == (uint64_t)gettid());
    cpu_us += s->port * HOUR_US;
    if (s->count >= 1000 && env_now_ms(s->env) > s->give_up_ms - WATCHDOG_MS + 300)
        stop_both(s);
    else
        send_ping(s, 1, false);
}

Test(shared_threads, a_thread_that_gets_little_cpu_time_keeps_its_actors)
{
    struct shell shells[] = {{.on = on_ping, .each_turn = ping_on_one_thread}, {.on = on_ping}};
    run_actors(shells, 2, (struct world_options){0});
    cr_assert_geq(shells[0].count, 1000);
}

Test(shared_threads, a_busy_thread_keeps_its_actors_on_a_single_cpu)
{
    struct shell shells[] = {{.on = on_ping, .each_turn = ping_on_one_thread, .port = 1},
                             {.on = on_ping}};
    run_actors(shells, 2, (struct world_options){.cpu_count = 1});
    cr_assert_geq(shells[0].count, 1000);
}

/* The other actors can only end their first turn together. */
static void take_long_or_meet(struct shell *s)
{
    uint64_t began_ms = env_clock_ms(s->env);
    if (s->env->actor == 0) {
        cpu_us += HOUR_US;
        while (env_clock_ms(s->env) < began_ms + 10) continue;
    } else {
        (void)count_add(&noted, 1);
        while (count_get(&noted) < ACTORS_MAX - 1)
            CHECK(env_clock_ms(s->env) < began_ms + WATCHDOG_MS);
    }
    env_stop(s->env);
}

Test(shared_threads, after_a_long_turn_the_waiting_actors_run_in_parallel)
{
    struct shell shells[ACTORS_MAX];
    for (int i = 0; i < ACTORS_MAX; i++) shells[i] = (struct shell){.each_turn = take_long_or_meet};
    run_actors(shells, ACTORS_MAX, (struct world_options){0});
    cr_assert_eq(count_get(&noted), ACTORS_MAX - 1);
}

/* ---- An actor on another one's thread. ---- */

static void wait_for_deadlines(struct shell *s)
{
    if (env_now_ms(s->env) < s->wake_ms) return;
    s->wake_ms = env_now_ms(s->env) + 5;
    s->sum = (uint64_t)gettid();
    if (++s->count < 3) return;
    send_ping(s, 0, true);
    env_stop(s->env);
}

Test(shared_threads, its_deadline_wakes_the_thread)
{
    struct shell shells[] = {{.on = on_ping}, {.each_turn = wait_for_deadlines}};
    run_actors(shells, 2, (struct world_options){0});
    cr_assert_eq(shells[1].sum, (uint64_t)gettid());
}

static void stop_and_count(struct shell *s)
{
    s->count++;
    env_stop(s->env);
}

static void stop_after_deadlines(struct shell *s)
{
    if (env_now_ms(s->env) < s->wake_ms) return;
    s->wake_ms = env_now_ms(s->env) + 2;
    if (++s->count == 10) env_stop(s->env);
}

Test(shared_threads, each_actor_may_stop_first_and_has_no_further_turn)
{
    for (int first = 0; first < ACTORS_MAX; first++) {
        struct shell shells[ACTORS_MAX];
        for (int i = 0; i < ACTORS_MAX; i++)
            shells[i] =
                (struct shell){.each_turn = i == first ? stop_and_count : stop_after_deadlines};
        run_actors(shells, ACTORS_MAX, (struct world_options){0});
        for (int i = 0; i < ACTORS_MAX; i++) cr_expect_eq(shells[i].count, i == first ? 1 : 10);
    }
}

static void connect_to_self(struct shell *s)
{
    struct env_endpoint at = endpoint("127.0.0.1", free_port(), LISTENER);
    cr_assert_eq(env_listen(s->env, &at), 0);
    struct env_endpoint to = endpoint("127.0.0.1", at.port, DIALER);
    to.dial_timeout_ms = WATCHDOG_MS;
    (void)env_dial(s->env, &to);
}

/* count: frames. They arrive so fast that the low-priority connection is polled at intervals. */
static void send_at_low_priority(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_ACCEPTED) env_set_low_priority(s->env, e->conn, true);
    if (e->kind == ENV_CONNECTED) s->client = e->conn;
    if (e->kind != ENV_CONNECTED && e->kind != ENV_FRAME) return;
    if (e->kind == ENV_FRAME && ++s->count == 10) {
        send_ping(s, 0, true);
        env_stop(s->env);
    } else {
        send_frame(s, s->client, 1, 100);
    }
}

Test(shared_threads, its_connections_wake_the_thread_also_at_low_priority)
{
    struct shell shells[] = {{.on = on_ping}, {.on = send_at_low_priority}};
    struct world *w = open_actors(shells, 2, (struct world_options){0});
    connect_to_self(&shells[1]);
    run(w, shells, 2);
    world_close(w);
    cr_assert_eq(shells[1].count, 10);
}

/* The other actor makes the response arrive and the deadline pass in one turn, and sends a message.
 * count: frames. */
static int response_fd;
static struct count response_due_ms;

static void expect_response(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_ACCEPTED) count_set(&response_due_ms, s->wake_ms = env_now_ms(s->env) + 50);
    s->count += e->kind == ENV_FRAME;
    if (e->kind == ENV_POSTED) on_ping(s, e);
}

static void respond_late(struct shell *s)
{
    uint64_t due_ms = count_get(&response_due_ms);
    s->wake_ms = env_now_ms(s->env) + 1;
    if (s->count2 > 0) env_stop(s->env);
    if (due_ms == 0 || s->count2 > 0) return;
    CHECK(write(response_fd, "\0\0\0\1x", 5) == 5);
    for (int unsent = 1; unsent > 0;) CHECK(ioctl(response_fd, TIOCOUTQ, &unsent) == 0);
    while (env_clock_ms(s->env) <= due_ms) continue;
    send_ping(s, 1 - s->env->actor, true);
}

Test(shared_threads, it_reads_what_has_arrived_before_a_deadline_passes)
{
    for (int reader = 0; reader < 2; reader++) {
        count_set(&response_due_ms, 0);
        struct shell shells[] = {{.each_turn = respond_late}, {.each_turn = respond_late}};
        shells[reader] = (struct shell){.on = expect_response};
        struct world *w = open_actors(shells, 2, (struct world_options){0});
        struct env_endpoint at = endpoint("127.0.0.1", free_port(), LISTENER);
        cr_assert_eq(env_listen(shells[reader].env, &at), 0);
        struct sockaddr_in to = {.sin_family = AF_INET,
                                 .sin_port = htons(at.port),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        response_fd = socket(AF_INET, SOCK_STREAM, 0);
        cr_assert_eq(connect(response_fd, (void *)&to, sizeof to), 0);
        run(w, shells, 2);
        world_close(w);
        (void)close(response_fd);
        cr_expect_eq(shells[reader].count, 1, "actor %d", reader);
    }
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
    if (t->number % SLOW_JOB_EACH == SLOW_JOB_EACH - 1)
        (void)poll(NULL, 0, 2 * STANDBY_MAX_US / 1000);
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

/* The first job blocks the thread until a message has gone to the other actor and back. */
static void block_and_ping(struct shell *s, const struct env_event *e)
{
    take_job(s, e);
    on_ping(s, e);
    if (e->kind == ENV_POSTED) {
        submit(s, NULL);
        CHECK(sem_post(&released) == 0);
    }
}

static void submit_then_stop(struct shell *s)
{
    uint32_t me = s->env->actor;
    if (lanes[me].submitted == 0) {
        submit(s, &released);
        submit(s, NULL);
        send_ping(s, 1 - me, false);
    } else if (lanes[me].done == 3) {
        send_ping(s, 1 - me, true);
        env_stop(s->env);
    }
}

Test(shared_threads, a_job_that_blocks_stops_no_actor_of_its_thread)
{
    for (int blocked = 0; blocked < 2; blocked++) {
        CHECK(sem_init(&released, 0, 0) == 0);
        struct shell shells[] = {{.on = on_ping}, {.on = on_ping}};
        shells[blocked] = (struct shell){.on = block_and_ping, .each_turn = submit_then_stop};
        run_actors(shells, 2, (struct world_options){0});
        cr_assert_eq(lanes[blocked].next, 3);
    }
}

/* ---- Actors that keep moving. ---- */

#define MOVES_MIN 12

struct mover {
    struct prng prng;
    pid_t thread;
    uint32_t frames_sent, frames_received;
    bool is_finished;
};

static struct count in_turn[ACTORS_MAX], moves, finished;

static void on_any(struct shell *s, const struct env_event *e)
{
    struct mover *m = s->own;
    struct count *mine = &in_turn[s->env->actor];
    CHECK(count_add(mine, 1) == 1);
    take_job(s, e);
    if (e->kind == ENV_POSTED && !e->post->is_back && prng_range(&m->prng, 0, 1)) submit(s, NULL);
    if (e->kind == ENV_CONNECTED) s->client = e->conn;
    m->frames_received += e->kind == ENV_FRAME;
    on_ping(s, e);
    count_set(mine, 0);
}

/* Only the first actor is busy, so its thread splits and the others merge. Some bursts of messages
 * are longer than a lane. */
static void work_at_random(struct shell *s)
{
    struct mover *m = s->own;
    uint32_t me = s->env->actor;
    if (m->thread != 0 && m->thread != gettid()) (void)count_add(&moves, 1);
    m->thread = gettid();
    if (me == 0) cpu_us += HOUR_US;
    s->wake_ms = env_now_ms(s->env) + prng_range(&m->prng, 1, 2);
    if (s->count < s->count2 || m->frames_received < m->frames_sent || s->client == 0) return;

    if (!m->is_finished && (s->count2 < 2000 || count_get(&moves) < MOVES_MIN * ACTORS_MAX)) {
        uint32_t to = (me + (uint32_t)prng_range(&m->prng, 1, ACTORS_MAX - 1)) % ACTORS_MAX;
        uint64_t count =
            prng_range(&m->prng, 0, 20) == 0 ? 3 * LANE_SLOTS : prng_range(&m->prng, 0, 3);
        while (count-- > 0) send_ping(s, to, false);
        send_frame(s, s->client, ++m->frames_sent, 100);
    } else if (!m->is_finished) {
        m->is_finished = true;
        (void)count_add(&finished, 1);
    } else if (count_get(&finished) == ACTORS_MAX && lanes[me].done == lanes[me].submitted) {
        env_stop(s->env);
    }
}

Test(shared_threads, one_thread_at_a_time_runs_an_actor_and_nothing_is_lost)
{
    struct mover movers[ACTORS_MAX];
    struct shell shells[ACTORS_MAX];
    for (uint32_t i = 0; i < ACTORS_MAX; i++) {
        movers[i] = (struct mover){.prng = prng_from_seed(i + 1)};
        shells[i] = (struct shell){.on = on_any, .each_turn = work_at_random, .own = &movers[i]};
    }
    forgets_peaks = true;
    struct world *w = open_actors(shells, ACTORS_MAX, (struct world_options){0});
    for (uint32_t i = 0; i < ACTORS_MAX; i++) connect_to_self(&shells[i]);
    run(w, shells, ACTORS_MAX);
    world_close(w);
    for (uint32_t i = 0; i < ACTORS_MAX; i++) {
        cr_assert_eq(shells[i].count, shells[i].count2);
        cr_assert_gt(movers[i].frames_received, 0);
        cr_assert_gt(lanes[i].done, 0);
        cr_assert_eq(lanes[i].next, lanes[i].submitted);
    }
}
