/* Short jobs run on the actor's thread, and the actor continues if one blocks (standby.h). */
#include <semaphore.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "common/base/prng.h"
#include "common/disk/standby.h"
#include "common/world/actor.h"
#include "tests/unit/common/world_rig.h"

struct test_job {
    struct job job;
    uint32_t number;
    sem_t *waits_for; /* NULL: nothing. */
    pid_t submitter;
    bool has_stayed; /* It ran on the thread that submitted it. */
};

static uint32_t lane_next[2];
static sem_t released;

static void run_job(struct fs *fs, struct job *job)
{
    struct test_job *t = (void *)job;
    CHECK(fs != NULL);
    t->has_stayed = gettid() == t->submitter;
    while (t->waits_for != NULL && sem_wait(t->waits_for) != 0) continue;
    job->rc = lane_next[job->lane]++ == t->number ? 0 : -ERR_INVALID;
}

static void submit(struct shell *s, uint32_t lane, bool is_short, sem_t *waits_for)
{
    static uint32_t submitted[2];
    struct test_job *t = calloc(1, sizeof *t);
    *t = (struct test_job){.job = {.run = run_job, .lane = lane, .is_short = is_short},
                           .number = submitted[lane]++,
                           .waits_for = waits_for,
                           .submitter = gettid()};
    env_submit(s->env, &t->job);
    s->count2++;
}

/* count: finished jobs. count2: submitted jobs. sum: jobs that ran on the actor's thread. */
static void on_done(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_JOB_DONE) return;
    CHECK(e->job->rc == 0);
    s->sum += ((struct test_job *)(void *)e->job)->has_stayed;
    s->count++;
    free(e->job);
}

static void run_shell(struct shell *s)
{
    CHECK(sem_init(&released, 0, 0) == 0);
    struct world *w = world_open(&(struct world_options){
        .actor_count = 1, .io_thread_count = 2, .log_prefix = "test", .log_min = LOG_ERROR});
    s->env = world_env(w, 0);
    s->on = on_done;
    run(w, s, 1);
    world_close(w);
    cr_assert_eq(s->count, s->count2);
}

static void submit_one_of_each(struct shell *s)
{
    if (s->count == 2) env_stop(s->env);
    if (s->count2 > 0) return;
    submit(s, 0, true, NULL);
    submit(s, 1, false, NULL);
}

Test(short_jobs, only_a_short_job_runs_on_the_thread_of_the_actor)
{
    struct shell s = {.each_turn = submit_one_of_each};
    run_shell(&s);
    cr_assert_eq(s.sum, 1);
}

/* The first job blocks until the actor has seen the end of a later job of another lane. */
static void block_one_lane(struct shell *s)
{
    if (s->count2 == 0) {
        submit(s, 0, true, &released);
        submit(s, 0, true, NULL);
        submit(s, 1, true, NULL);
    } else if (s->count == 1 && s->count2 == 3) {
        CHECK(lane_next[0] == 0);
        submit(s, 0, true, NULL);
        CHECK(sem_post(&released) == 0);
    } else if (s->count == 4) {
        env_stop(s->env);
    }
}

Test(short_jobs, a_blocked_job_stops_its_lane_and_not_the_actor)
{
    struct shell s = {.each_turn = block_one_lane};
    run_shell(&s);
    cr_assert_eq(lane_next[0], 3);
    cr_assert_geq(s.sum, 1);
}

/* Each blocked job waits for the next turn. `own` is set while one is blocked. */
static void block_repeatedly(struct shell *s)
{
    if (s->own != NULL) CHECK(sem_post(&released) == 0);
    s->own = NULL;
    s->wake_ms = 0;
    if (s->count < s->count2) return;
    if (s->sum == 3) {
        env_stop(s->env);
        return;
    }
    submit(s, 0, true, &released);
    s->own = s;
    s->wake_ms = env_now_ms(s->env) + 1;
}

Test(short_jobs, the_threads_change_roles_repeatedly)
{
    struct shell s = {.each_turn = block_repeatedly};
    run_shell(&s);
    cr_assert_eq(s.sum, 3);
}

static void submit_at_random(struct shell *s)
{
    struct prng *prng = s->own;
    if (s->count2 >= 5000 && s->count == s->count2) env_stop(s->env);
    if (s->count2 >= 5000 || s->count2 - s->count > prng_range(prng, 0, 2)) return;
    if (s->count2 == 0) {
        for (uint32_t i = 0; i <= ACTOR_SHORT_JOBS_MAX; i++) submit(s, i % 2, true, NULL);
    }
    for (uint64_t n = prng_range(prng, 1, prng_range(prng, 1, 40)); n > 0; n--)
        submit(s, (uint32_t)prng_range(prng, 0, 1), prng_range(prng, 0, 20) > 0, NULL);
}

Test(short_jobs, short_and_other_jobs_of_a_lane_run_in_order)
{
    struct prng prng = prng_from_seed(1);
    struct shell s = {.each_turn = submit_at_random, .own = &prng};
    run_shell(&s);
    cr_assert_gt(s.sum, 0);
    cr_assert_lt(s.sum, s.count);
}

static int response_fd;

/* In one turn, the response arrives, the deadline passes, and a short job is submitted. */
static void respond_late(struct shell *s, const struct env_event *e)
{
    on_done(s, e);
    if (e->kind == ENV_FRAME) s->client = e->conn;
    if (e->kind != ENV_ACCEPTED) return;
    s->wake_ms = env_now_ms(s->env) + 1;
    CHECK(write(response_fd, "\0\0\0\1x", 5) == 5);
    for (int unsent = 1; unsent > 0;) CHECK(ioctl(response_fd, TIOCOUTQ, &unsent) == 0);
    while (env_clock_ms(s->env) <= s->wake_ms) continue;
    submit(s, 0, true, NULL);
}

static void stop_at_deadline(struct shell *s)
{
    if (s->count2 == 0 || env_now_ms(s->env) < s->wake_ms) return;
    CHECK(s->client != 0);
    if (s->count == 1) env_stop(s->env);
}

Test(short_jobs, the_actor_reads_what_has_arrived_before_a_deadline_passes)
{
    struct world *w = world_open(&(struct world_options){.log_min = LOG_ERROR});
    struct shell s = {.env = world_env(w, 0), .on = respond_late, .each_turn = stop_at_deadline};
    struct env_endpoint at = endpoint("127.0.0.1", free_port(), LISTENER);
    cr_assert_eq(env_listen(s.env, &at), 0);
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(at.port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    response_fd = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(connect(response_fd, (void *)&to, sizeof to), 0);
    run(w, &s, 1);
    world_close(w);
    (void)close(response_fd);
    cr_assert_neq(s.client, 0);
}
