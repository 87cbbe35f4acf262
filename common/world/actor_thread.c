/* The threads that run the actors (actor.h). */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/ring/crash_dump.h"
#include "common/world/actor.h"

#define WEB_NICE_STEP 5

/* ---- The life of a thread. ---- */

static void *standby_main(void *arg);

/* Returns false if a job has blocked, and the standby thread has replaced this one. */
static bool run_short_jobs(struct actor *s)
{
    if (s->short_count == 0) return true;

    bool has_standby = s->standby != NULL || standby_open(&s->standby, standby_main, s);
    actor_wake_threads(s);
    uint64_t until_us = 0;
    while (s->short_next < s->short_count && has_standby && !s->is_stopped) {
        uint64_t now_us = loop_clock_us();
        if (until_us == 0) until_us = now_us + ACTOR_SHORT_JOBS_MAX_US;
        if (now_us >= until_us || !standby_is_ready(s->standby, now_us)) break;

        struct job *job = s->short_jobs[s->short_next++];
        if (!standby_run(s->standby, job)) return false;
        s->counters.jobs++;
        inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
        s->has_run_jobs = true;
    }
    actor_submit_short_jobs(s);
    return true;
}

/* Waits for the next turn, and returns its time. The results of short jobs need no poll, but at
 * least every second turn has one. An actor reads what has arrived before it acts on a deadline. */
static uint64_t wait_for_turn(struct actor *s)
{
    uint64_t until_ms = actor_prepare_wait(s);
    bool may_skip = s->has_run_jobs && s->has_polled;
    s->has_run_jobs = s->has_polled = false;
    if (may_skip) {
        uint64_t now_us = loop_clock_us(), now_ms = now_us / 1000;
        if (now_ms < s->deadline_ms && now_ms < s->socks.timed_next_ms) return now_us;
    }
    loop_wait(s->loop, until_ms);
    s->has_polled = true;
    return loop_clock_us();
}

/* Returns true when the actor has stopped, false as run_short_jobs() does. */
static bool take_turns(struct actor *s)
{
    while (!s->is_stopped) {
        buf_cache_select(&s->buffers);
        actor_take_turn(s, wait_for_turn(s));
        buf_cache_select(NULL); /* A job may still run when the standby thread has taken over. */
        if (!run_short_jobs(s)) return false;
    }
    actor_flush_before_exit(s);
    buf_cache_close(&s->buffers);
    if (s->standby != NULL) standby_stop(s->standby);
    return true;
}

static void *standby_main(void *arg)
{
    crash_dump_on_thread_start();
    struct actor *s = arg;
    while (standby_wait(s->standby)) {
        struct job *proxy = standby_proxy(s->standby);
        actor_submit_to(s, disk_thread_of(s->world->disk, proxy->lane), proxy);
        actor_submit_short_jobs(s);
        s->has_polled = false;
        if (take_turns(s)) break;
    }
    return NULL;
}

static void *thread_main(void *arg)
{
    crash_dump_on_thread_start();
    struct actor *s = arg;
    if (s->is_web) (void)!nice(WEB_NICE_STEP); /* On Linux, this changes only the thread. */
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
        loop_request_stop(signals->world->actors[i].loop);
    }
}

int actor_run_all(struct world *w, env_turn_fn *const turns[], void *const shells[])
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
        watch_open(w->actors[0].loop, signals.fd, WATCH_READ, on_signal, &signals);
    watch_set(watch, true);

    pthread_t threads[ENV_ACTORS_MAX];
    disk_start(w->disk);
    for (uint32_t i = 0; i < w->actor_count; i++) {
        w->actors[i].turn = turns[i];
        w->actors[i].shell = shells[i];
    }
    for (uint32_t i = 1; i < w->actor_count; i++) {
        CHECK(pthread_create(&threads[i], NULL, thread_main, &w->actors[i]) == 0);
        char name[24];
        (void)snprintf(name, sizeof name, "actor-%u", i);
        (void)pthread_setname_np(threads[i], name);
    }
    (void)thread_main(&w->actors[0]);
    for (uint32_t i = 1; i < w->actor_count; i++) {
        if (w->actors[i].is_web) loop_request_stop(w->actors[i].loop);
        CHECK(pthread_join(threads[i], NULL) == 0);
    }
    disk_stop(w->disk);
    actor_end_diskless_lanes(w);

    watch_close(watch);
    (void)close(signals.fd);
    CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
    return 0;
}
