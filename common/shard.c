#include "common/shard.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "common/check.h"
#include "common/sock_handshake.h"
#include "common/sock_in.h"
#include "common/sock_open.h"
#include "common/sock_out.h"
#include "common/sock_tls.h"

#define FLUSH_MS 1000
#define RETRY_MS 1 /* The wait after a lane to another actor was full. */
#define WEB_NICE_STEP 5
#define INLINE_ACTORS_MAX 4 /* After one turn. More actors are faster on their own threads. */
#define INLINE_SLEEP_FACTOR 2
#define INLINE_BUDGET_MAX_US 1000
#define HANDED_KIND UINT32_MAX /* Messages between the actors' worlds, not their shells. */

/* ---- Jobs for the disks. ---- */

void shard_submit_to(struct shard *s, uint32_t thread, struct job *job)
{
    disk_put(s->world->disk, s->env.actor, thread, job);
    s->wake_io_threads |= 1ull << thread;
}

/* Passes the short jobs that have not begun to the I/O threads. */
static void submit_short_jobs(struct shard *s)
{
    while (s->short_next < s->short_count) {
        struct job *job = s->short_jobs[s->short_next++];
        shard_submit_to(s, disk_thread_of(s->world->disk, job->lane), job);
    }
    s->short_next = s->short_count = 0;
}

static bool has_short_job(const struct shard *s, uint32_t lane)
{
    for (uint32_t i = s->short_next; i < s->short_count; i++) {
        if (s->short_jobs[i]->lane == lane) return true;
    }
    return false;
}

/* A short job may only run here if no earlier job of its lane is in an I/O thread. */
void shard_submit(struct shard *s, struct job *job)
{
    uint32_t thread = disk_thread_of(s->world->disk, job->lane);
    bool may_stay = job->is_short && disk_is_idle(s->world->disk, s->env.actor, thread);
    if (may_stay && s->short_count < SHARD_SHORT_JOBS_MAX) {
        s->short_jobs[s->short_count++] = job;
        return;
    }
    if (may_stay || has_short_job(s, job->lane)) submit_short_jobs(s);
    shard_submit_to(s, thread, job);
}

/* ---- A turn. ---- */

struct closing_file {
    struct job job;
    struct file *file;
};

static void run_close(struct fs *fs, struct job *job)
{
    struct closing_file *c = (struct closing_file *)(void *)job;
    fs->ops->close(fs, c->file);
    c->file = NULL;
}

void shard_close_file(struct shard *s, struct file *file)
{
    struct closing_file *c = calloc(1, sizeof *c);
    CHECK(c != NULL);
    c->job.run = run_close;
    c->file = file;
    s->socks.hooks.submit_misc(s->socks.hooks.arg, &c->job);
}

static void take_jobs(struct shard *s)
{
    while (!inbox_is_full(&s->inbox)) {
        struct job *job = disk_get(s->world->disk, s->env.actor);
        if (job == NULL) return;
        job = standby_on_job(job);
        if (job->run == run_close) {
            free(job);
        } else if (!sock_on_job(&s->socks, job)) {
            s->counters.jobs++;
            inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
        }
    }
    s->is_more = true;
}

void shard_hand_over(struct shard *s, uint32_t actor, struct handed *handed)
{
    handed->post.link.kind = HANDED_KIND;
    handed->post.home = s->env.actor;
    TAILQ_INSERT_TAIL(&s->handed, handed, link);
    lane_put(&shard_box(s->world, s->env.actor, actor)->there, &handed->post.link);
    s->wake_actors |= 1ull << actor;
}

static void on_handed(struct shard *s, struct handed *handed)
{
    uint32_t home = handed->post.home;
    if (home == s->env.actor) {
        TAILQ_REMOVE(&s->handed, handed, link);
        free(handed);
        return;
    }
    sock_take(&s->socks, handed);
    handed->is_taken = true;
    lane_put(&shard_box(s->world, home, s->env.actor)->back, &handed->post.link);
    s->wake_actors |= 1ull << home;
}

void shard_drop_handed(struct shard *s)
{
    struct handed *handed;
    while ((handed = TAILQ_FIRST(&s->handed)) != NULL) {
        TAILQ_REMOVE(&s->handed, handed, link);
        if (!handed->is_taken) (void)close(handed->fd);
        free(handed);
    }
}

static void take_posts(struct shard *s, struct lane *lane)
{
    while (!inbox_is_full(&s->inbox)) {
        struct message *m = lane_get(lane);
        if (m == NULL) return;
        if (m->kind == HANDED_KIND) {
            on_handed(s, (struct handed *)(void *)m);
            continue;
        }
        s->counters.posts++;
        inbox_add(&s->inbox, ENV_POSTED)->post = (struct post *)(void *)m;
    }
    s->is_more = true;
}

static void drain_mailboxes(struct shard *s)
{
    const struct world *w = s->world;
    uint32_t me = s->env.actor;
    s->is_more = false;
    shard_take_diskless_jobs(s);
    take_jobs(s);
    for (uint32_t other = 0; other < w->actor_count; other++) {
        if (other == me) continue;
        take_posts(s, &shard_box(w, other, me)->there);
        take_posts(s, &shard_box(w, me, other)->back);
    }
}

void shard_finish_jobs(struct world *w)
{
    uint64_t moved = 0;
    do {
        disk_start(w->disk);
        disk_stop(w->disk);
        moved = 0;
        for (uint32_t i = 0; i < w->actor_count; i++) {
            struct job *job;
            while ((job = disk_get_stopped(w->disk, i)) != NULL) {
                if (job->run == run_close) {
                    free(job);
                } else {
                    MAYBE(sock_on_job(&w->shards[i].socks, job));
                }
            }
            moved |= disk_flush(w->disk, i);
        }
    } while (moved != 0);
}

/* Sends messages that wait for the lane. True if there were any. *waiting: some still wait. */
static bool flush_lane(struct lane *lane, bool *waiting)
{
    if (lane->waiting_first == NULL) return false;
    if (!lane_flush(lane)) *waiting = true;
    return true;
}

/* Sends messages that did not fit into their lanes. True if an actor's lane is still full. */
static bool flush_mailboxes(struct shard *s)
{
    const struct world *w = s->world;
    uint32_t me = s->env.actor;
    bool waiting = false;
    s->wake_io_threads |= disk_flush(w->disk, me);
    shard_flush_diskless_jobs(s);
    for (uint32_t other = 0; other < w->actor_count; other++) {
        if (other == me) continue;
        bool moved = flush_lane(&shard_box(w, me, other)->there, &waiting);
        moved = flush_lane(&shard_box(w, other, me)->back, &waiting) || moved;
        if (moved) s->wake_actors |= 1ull << other;
    }
    return waiting;
}

static void wake_threads(struct shard *s)
{
    while (s->wake_actors != 0) {
        int actor = __builtin_ctzll(s->wake_actors);
        s->wake_actors &= s->wake_actors - 1;
        loop_wake(s->world->wake_fds[actor], LOOP_WAKE_WORK);
    }
    while (s->wake_io_threads != 0) {
        int thread = __builtin_ctzll(s->wake_io_threads);
        s->wake_io_threads &= s->wake_io_threads - 1;
        disk_wake(s->world->disk, (uint32_t)thread);
    }
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns when the actor needs its next turn, if nothing wakes it; 0: at once. */
static uint64_t next_turn_ms(struct shard *s, bool has_full_lane)
{
    uint64_t now_ms = s->env.now_ms;
    uint64_t until_ms = earlier(s->deadline_ms, sock_on_time(&s->socks, now_ms));
    until_ms = earlier(until_ms, sock_close_some(&s->socks, now_ms));
    until_ms = earlier(until_ms, buf_cache_expire(&s->buffers, now_ms));
    if (s->socks.tls != NULL) {
        until_ms = earlier(until_ms, sock_tls_on_time(&s->socks, now_ms));
        until_ms = earlier(until_ms, sock_handshake_next_ms(&s->socks));
        if (s->socks.ready.count > 0) until_ms = 0;
    }
    /* The reader of a full lane does not signal when it has read it, so this actor retries. (I/O
     * threads signal, because they return the jobs.) */
    if (has_full_lane) until_ms = earlier(until_ms, now_ms + RETRY_MS);
    return s->is_more || !inbox_is_empty(&s->inbox) || until_ms <= now_ms ? 0 : until_ms;
}

static void set_time(struct shard *s, uint64_t now_us)
{
    s->env.now_us = now_us;
    s->env.now_ms = now_us / 1000;
}

static void wait_for_events(struct shard *s)
{
    bool has_full_lane = flush_mailboxes(s);
    wake_threads(s);
    uint64_t until_ms = next_turn_ms(s, has_full_lane);
    if (!s->has_run_jobs) loop_wait(s->loop, until_ms);
    set_time(s, loop_clock_us());
}

static void deliver_events(struct shard *s)
{
    if (!inbox_is_empty(&s->inbox) || s->env.now_ms >= s->deadline_ms) {
        uint32_t count = 0;
        const struct env_event *events = inbox_take(&s->inbox, &count);
        CHECK(count <= ENV_EVENTS_MAX);
        s->counters.turns++;
        s->deadline_ms = s->turn(s->actor, events, count);
    }
    sock_out_flush(&s->socks); /* TLS can have a message of its own. */
}

static void take_turn(struct shard *s)
{
    wait_for_events(s);
    if (s->is_stopped) return; /* In an inline turn. */
    if (loop_take_stop(s->loop) && !s->is_stop_reported) {
        s->is_stop_reported = true;
        inbox_add(&s->inbox, ENV_STOP);
    }
    if (s->web_workers != NULL) shard_take_web_jobs(s);
    if (s->socks.tls != NULL) {
        sock_in_resume(&s->socks);
        shard_take_tls_jobs(s);
    }
    drain_mailboxes(s);
    (void)sock_on_time(&s->socks, s->env.now_ms);
    deliver_events(s);
}

/* Sends the last messages of the shell before the thread ends. */
static void flush_before_exit(struct shard *s)
{
    uint64_t until_ms = loop_clock_ms() + FLUSH_MS;
    while (!sock_out_is_idle(&s->socks) && s->env.now_ms < until_ms) {
        sock_out_flush(&s->socks);
        uint32_t count = ENV_EVENTS_MAX;
        while (count > 0) { /* The shell has stopped: drop the events. */
            const struct env_event *events = inbox_take(&s->inbox, &count);
            for (uint32_t i = 0; i < count; i++) {
                if (events[i].kind == ENV_FRAME || events[i].kind == ENV_UNTRUSTED)
                    buf_unref(events[i].buf);
            }
        }
        if (sock_out_is_idle(&s->socks)) break;
        loop_wait(s->loop, until_ms);
        s->env.now_ms = loop_clock_ms();
    }
    (void)flush_mailboxes(s);
    wake_threads(s);
}

static void *standby_main(void *arg);

/* Runs the short jobs of `s` on the thread of `runner`, which is the same actor or runs its turn.
 * Returns false if a job has blocked, and this thread is no longer `runner`. */
static bool run_short_jobs(struct shard *runner, struct shard *s)
{
    if (s->short_count == 0) return true;

    bool has_standby =
        runner->standby != NULL || standby_open(&runner->standby, standby_main, runner);
    wake_threads(s);
    while (s->short_next < s->short_count && has_standby && !s->is_stopped) {
        uint64_t now_us = loop_clock_us();
        if (now_us < s->short_ready_us || !standby_is_ready(runner->standby, now_us)) break;
        struct job *job = s->short_jobs[s->short_next++];
        if (!standby_run(runner->standby, job, &s->short_ready_us)) return false;
        s->counters.jobs++;
        inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
        s->has_run_jobs = true;
    }
    submit_short_jobs(s);
    return true;
}

/* ---- Inline turns. ---- */

/* Deadlines wait for the actor's own thread, which first reads what has arrived. Returns false if
 * there was no turn. */
static bool take_inline_turn(struct shard *s)
{
    uint64_t now_us = loop_clock_us();
    if (s->is_stopped || now_us / 1000 >= earlier(s->deadline_ms, s->socks.timed_next_ms)) {
        s->is_more = true;
        return false;
    }
    set_time(s, now_us);
    buf_cache_select(&s->buffers);
    drain_mailboxes(s);
    deliver_events(s);
    buf_cache_select(NULL);
    return true;
}

/* The runner takes over the wake-ups that further inline turns may replace. */
static void leave_actor(struct shard *runner)
{
    struct shard *s = runner->entered;
    bool has_full_lane = flush_mailboxes(s);
    uint64_t self = 1ull << runner->env.actor;
    if ((s->wake_actors & self) != 0) runner->is_more = true;
    runner->wake_actors |= s->wake_actors & runner->inline_actors;
    s->wake_actors &= ~(runner->inline_actors | self);
    wake_threads(s);
    s->has_run_jobs = false;
    runner->entered = NULL;
    loop_leave(s->loop, s->is_stopped ? 0 : next_turn_ms(s, has_full_lane));
}

/* A second turn delivers the results of the short jobs. Returns false as run_short_jobs() does. */
static bool run_entered_actor(struct shard *runner)
{
    struct shard *s = runner->entered;
    if (take_inline_turn(s)) {
        if (!run_short_jobs(runner, s)) return false;
        if (s->has_run_jobs && take_inline_turn(s) && !run_short_jobs(runner, s)) return false;
    }
    leave_actor(runner);
    return true;
}

/* Replaces wake-ups at the end of a turn. Returns false as run_short_jobs() does. */
static bool run_inline_turns(struct shard *s)
{
    s->inline_budget_us += (int64_t)loop_take_slept_us(s->loop) / INLINE_SLEEP_FACTOR;
    if (s->inline_budget_us > INLINE_BUDGET_MAX_US) s->inline_budget_us = INLINE_BUDGET_MAX_US;
    if (s->is_stopped || s->is_more || !inbox_is_empty(&s->inbox)) return true;
    if (s->deadline_ms <= s->env.now_ms || s->socks.ready.count > 0) return true;

    for (int left = INLINE_ACTORS_MAX; left > 0 && s->inline_budget_us > 0; left--) {
        uint64_t waiting = s->wake_actors & s->inline_actors;
        if (waiting == 0 || __builtin_popcountll(waiting) > left) break;
        s->wake_actors &= ~waiting;
        wake_threads(s);
        s->wake_actors = waiting & (waiting - 1);

        struct shard *other = &s->world->shards[__builtin_ctzll(waiting)];
        if (!loop_try_enter(other->loop)) {
            loop_wake(loop_wake_fd(other->loop), LOOP_WAKE_WORK);
            continue;
        }
        uint64_t began_us = loop_clock_us();
        s->entered = other;
        if (!run_entered_actor(s)) return false;
        s->inline_budget_us -= (int64_t)(loop_clock_us() - began_us);
    }
    return true;
}

/* ---- The threads of an actor. ---- */

/* Returns true when the actor has stopped, false if this thread is no longer the actor. */
static bool take_turns(struct shard *s)
{
    while (!s->is_stopped) {
        bool polls = !s->has_run_jobs;
        buf_cache_select(&s->buffers);
        take_turn(s);
        buf_cache_select(NULL); /* A job may still run when another thread is the actor. */
        s->has_run_jobs = false;
        if (!run_short_jobs(s, s)) return false;
        if (!polls) s->has_run_jobs = false; /* At least every second turn polls. */
        if (s->inline_actors != 0 && !run_inline_turns(s)) return false;
    }
    flush_before_exit(s);
    buf_cache_close(&s->buffers);
    if (s->standby != NULL) standby_stop(s->standby);
    return true;
}

static void *standby_main(void *arg)
{
    struct shard *s = arg;
    while (standby_wait(s->standby)) {
        struct shard *blocked = s->entered != NULL ? s->entered : s;
        struct job *proxy = standby_proxy(s->standby);
        shard_submit_to(blocked, disk_thread_of(s->world->disk, proxy->lane), proxy);
        submit_short_jobs(blocked);
        if (s->entered != NULL) leave_actor(s);
        s->has_run_jobs = false;
        if (take_turns(s)) break;
    }
    return NULL;
}

static void *shard_main(void *arg)
{
    struct shard *s = arg;
    if (s->is_web) (void)!nice(WEB_NICE_STEP); /* On Linux, this changes only the thread. */
    /* The first turn starts at once. Its deadlines wait until the sockets have been polled:
     * connections that were opened before may be established already. */
    s->deadline_ms = 0;
    if (!take_turns(s)) (void)standby_main(s);
    standby_join(s->standby);
    return NULL;
}

/* ---- The process. ---- */

struct signals {
    struct world *world;
    int fd;
};

static void on_signal(void *arg)
{
    struct signals *signals = arg;
    struct signalfd_siginfo info;
    ssize_t n = read(signals->fd, &info, sizeof info);
    if (n != sizeof info) return;
    for (uint32_t i = 0; i < signals->world->main_count; i++) {
        loop_wake(signals->world->wake_fds[i], LOOP_WAKE_STOP);
    }
}

int shard_run_all(struct world *w, env_turn_fn *const turns[], void *const actors[])
{
    /* Blocked in all threads that are created later; the first actor reads the signals. */
    sigset_t stop;
    sigset_t before;
    (void)sigemptyset(&stop);
    (void)sigaddset(&stop, SIGTERM);
    (void)sigaddset(&stop, SIGINT);
    CHECK(pthread_sigmask(SIG_BLOCK, &stop, &before) == 0);
    struct signals signals = {.world = w, .fd = signalfd(-1, &stop, SFD_NONBLOCK | SFD_CLOEXEC)};
    CHECK(signals.fd >= 0);
    struct watch *watch =
        watch_open(w->shards[0].loop, signals.fd, WATCH_READ, on_signal, &signals);
    watch_set(watch, true);

    pthread_t threads[ENV_ACTORS_MAX];
    disk_start(w->disk);
    for (uint32_t i = 0; i < w->actor_count; i++) {
        w->shards[i].turn = turns[i];
        w->shards[i].actor = actors[i];
        if (i == 0) continue;
        CHECK(pthread_create(&threads[i], NULL, shard_main, &w->shards[i]) == 0);
        char name[24];
        (void)snprintf(name, sizeof name, "actor-%u", i);
        (void)pthread_setname_np(threads[i], name);
    }
    (void)shard_main(&w->shards[0]);
    for (uint32_t i = 1; i < w->actor_count; i++) {
        if (w->shards[i].is_web) loop_wake(w->wake_fds[i], LOOP_WAKE_STOP);
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    disk_stop(w->disk);
    shard_end_diskless_lanes(w);

    watch_close(watch);
    (void)close(signals.fd);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    return 0;
}
