/* The threads that run the actors (shard.h). Sets of actors are bit masks. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "common/bit_set.h"
#include "common/buf_cache.h"
#include "common/check.h"
#include "common/shard.h"
#include "common/thread_load.h"
#include "common/zeroed.h"

#define WEB_NICE_STEP 5
#define LOAD_INTERVAL_US 50000
#define LONG_PASS_US 5000 /* Of CPU time. Actors that still wait then go to other threads. */

struct sharing {
    struct world *world;
    pthread_mutex_t lock;
    struct thread_loads loads;
};

/* A pass gives one turn to each actor that has work. With the standby thread (standby.h), two
 * threads of the kernel take this role in turn. */
struct shard_thread {
    struct shard *own;       /* The lowest of its actors. It waits in this one's loop. */
    struct sharing *sharing; /* NULL: it runs only its own actor, and no other thread does. */
    struct count incoming;   /* Actors that it has not taken yet. Changed under the lock. */
    pthread_cond_t given;    /* Wakes it while it has no actors. */
    uint64_t actors;
    uint64_t waiting; /* For their turn in this pass. */
    uint64_t ready;   /* Their loops have events. */
    uint64_t pending; /* They have messages or finished jobs from this thread. */
    uint64_t stopped;
    bool has_polled; /* In this pass. */
    uint64_t now_us;
    struct buf_cache buffers;
    struct standby *standby; /* NULL until the first short job. */
    struct shard *job_actor; /* That of the last short job. */

    uint64_t interval_began_us;
    uint64_t interval_began_cpu_us;
    uint64_t busy_us[ENV_ACTORS_MAX]; /* In this interval, by actor. */
    bool may_merge;                   /* So it reports its load even if it has no work. */
};

static uint64_t bit_of(const struct shard *s)
{
    return 1ull << s->env.actor;
}

static struct shard *actor_at(const struct shard_thread *t, uint32_t i)
{
    return &t->own->world->shards[i];
}

/* ---- Moving actors. ---- */

static void lock(struct sharing *sharing)
{
    CHECK(pthread_mutex_lock(&sharing->lock) == 0);
}

static void unlock(struct sharing *sharing)
{
    count_set(&sharing->world->shared_thread_count, bit_set_count(sharing->loads.running));
    CHECK(pthread_mutex_unlock(&sharing->lock) == 0);
}

static void begin_interval(struct shard_thread *t)
{
    t->interval_began_us = t->now_us = loop_clock_us();
    t->interval_began_cpu_us = loop_thread_cpu_us();
    memset(t->busy_us, 0, sizeof t->busy_us);
}

static void on_loop_ready(void *arg)
{
    struct shard *s = arg;
    s->runner->ready |= bit_of(s);
}

/* Each gets a turn at once, for the messages that the last thread has left. */
static void add_actors(struct shard_thread *t, uint64_t actors)
{
    CHECK((t->actors & actors) == 0);

    t->actors |= actors;
    BIT_SET_EACH (i, actors) {
        struct shard *s = actor_at(t, i);
        s->runner = t;
        s->next_turn_ms = 0;
        if (s->is_stopped) t->stopped |= bit_of(s);
        if (s == t->own) continue;
        s->loop_watch = watch_open(t->own->loop, loop_fd(s->loop), WATCH_READ, on_loop_ready, s);
        watch_set(s->loop_watch, true);
    }
}

/* Under the lock. `actors` may include incoming ones. */
static void give(struct shard_thread *t, uint64_t actors, uint32_t to)
{
    CHECK(to != t->own->env.actor);

    BIT_SET_EACH (i, actors) {
        struct shard *s = actor_at(t, i);
        watch_close(s->loop_watch);
        s->loop_watch = NULL;
    }
    t->actors &= ~actors;
    t->waiting &= ~actors;
    t->ready &= ~actors;
    t->pending &= ~actors;
    t->stopped &= ~actors;
    count_add_bits(&actor_at(t, to)->thread->incoming, actors);
    if ((actors >> to & 1) != 0) {
        CHECK(pthread_cond_signal(&actor_at(t, to)->thread->given) == 0);
    } else {
        loop_wake(t->own->world->wake_fds[to], LOOP_WAKE_WORK);
    }
}

/* Under the lock. */
static void start_thread(struct shard_thread *t, uint64_t actors)
{
    thread_load_start(&t->sharing->loads, bit_set_first(actors));
    give(t, actors, bit_set_first(actors));
    t->may_merge = true;
}

/* Shares the waiting actors with as many threads as may start. */
static void spread_waiting(struct shard_thread *t)
{
    CHECK((t->waiting & bit_of(t->own)) == 0);

    uint64_t actors = t->waiting;
    lock(t->sharing);
    uint32_t count = thread_load_spare(&t->sharing->loads) + 1;
    for (uint32_t i = 1; i < count; i++) {
        uint64_t part = thread_load_part(actors, i, count);
        if (part != 0) start_thread(t, part);
    }
    unlock(t->sharing);
}

static void report_load(struct shard_thread *t)
{
    struct thread_loads *loads = &t->sharing->loads;
    uint32_t me = t->own->env.actor;
    uint64_t cpu_us = loop_thread_cpu_us() - t->interval_began_cpu_us;
    lock(t->sharing);
    uint32_t load = thread_load_report(loads, me, cpu_us, t->now_us - t->interval_began_us);
    t->may_merge = bit_set_count(loads->running) > loads->count_min;
    int to = thread_load_maybe_merge(loads, me);
    if (to >= 0) {
        give(t, t->actors | count_take_bits(&t->incoming), (uint32_t)to);
    } else if (t->actors != bit_of(t->own) && thread_load_should_split(loads, load)) {
        start_thread(t, thread_load_split(t->actors, me, t->busy_us));
    }
    unlock(t->sharing);
    begin_interval(t);
}

/* An actor that has stopped may wait for its sockets, so it ends alone on its own thread. */
static void separate_stopped(struct shard_thread *t)
{
    uint64_t own = bit_of(t->own);
    lock(t->sharing);
    BIT_SET_EACH (i, t->stopped & ~own) give(t, 1ull << i, i);
    if (t->stopped == own) {
        t->sharing->loads.running &= ~own;
        uint64_t others = (t->actors | count_take_bits(&t->incoming)) & ~own;
        if (others != 0) start_thread(t, others);
    }
    unlock(t->sharing);
}

/* Waits while the thread has no actors. */
static void receive_actors(struct shard_thread *t)
{
    bool was_unused = t->actors == 0;
    if (was_unused) buf_cache_close(&t->buffers);
    lock(t->sharing);
    while (count_get(&t->incoming) == 0)
        CHECK(pthread_cond_wait(&t->given, &t->sharing->lock) == 0);
    uint64_t actors = count_take_bits(&t->incoming);
    unlock(t->sharing);
    add_actors(t, actors);
    t->may_merge = true;
    if (was_unused) begin_interval(t);
}

/* Between two passes. Afterwards, only the thread's own actor can be a stopped one. */
static void move_actors(struct shard_thread *t)
{
    if (t->stopped == 0 && t->now_us >= t->interval_began_us + LOAD_INTERVAL_US) report_load(t);
    if (t->actors == 0 || count_get(&t->incoming) != 0) receive_actors(t);
    if (t->stopped != 0) separate_stopped(t);
}

/* ---- A pass. ---- */

static void *standby_main(void *arg);

/* Returns false if a job has blocked, and the standby thread has replaced this one. */
static bool run_short_jobs(struct shard_thread *t, struct shard *s)
{
    if (s->short_count == 0) return true;

    bool has_standby = t->standby != NULL || standby_open(&t->standby, standby_main, t);
    t->pending |= shard_wake_threads(s, t->actors);
    t->job_actor = s;
    while (s->short_next < s->short_count && has_standby && !s->is_stopped) {
        uint64_t now_us = loop_clock_us();
        if (now_us < s->short_ready_us || !standby_is_ready(t->standby, now_us)) break;
        struct job *job = s->short_jobs[s->short_next++];
        if (!standby_run(t->standby, job, &s->short_ready_us)) return false;
        s->counters.jobs++;
        inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
        t->pending |= bit_of(s);
    }
    shard_submit_short_jobs(s);
    return true;
}

static uint64_t next_ms(const struct shard *s)
{
    uint64_t poll_ms = loop_poll_ms(s->loop);
    return s->next_turn_ms < poll_ms ? s->next_turn_ms : poll_ms;
}

static void poll_actors(struct shard_thread *t)
{
    uint64_t until_ms = buf_cache_expire(&t->buffers, t->now_us / 1000);
    uint64_t report_ms = (t->interval_began_us + LOAD_INTERVAL_US) / 1000 + 1;
    if (t->may_merge && report_ms < until_ms) until_ms = report_ms;
    BIT_SET_EACH (i, t->actors) {
        if (next_ms(actor_at(t, i)) < until_ms) until_ms = next_ms(actor_at(t, i));
    }
    if ((t->waiting | t->pending) != 0 || until_ms <= t->now_us / 1000) until_ms = 0;

    t->ready = 0;
    uint32_t calls = loop_wait(t->own->loop, until_ms);
    t->now_us = loop_clock_us();
    t->waiting |= t->ready;
    if (calls > bit_set_count(t->ready)) t->waiting |= bit_of(t->own);
    BIT_SET_EACH (i, t->actors) {
        if (next_ms(actor_at(t, i)) <= t->now_us / 1000) t->waiting |= 1ull << i;
    }
}

/* An actor reads what has arrived before it acts on a deadline. */
static bool needs_poll(const struct shard_thread *t, const struct shard *s)
{
    uint64_t now_ms = t->now_us / 1000;
    return s->deadline_ms <= now_ms || s->socks.timed_next_ms <= now_ms ||
           loop_poll_ms(s->loop) <= now_ms;
}

static void maybe_poll_actor(struct shard_thread *t, struct shard *s)
{
    if (s == t->own) return;
    if ((t->ready & bit_of(s)) == 0 && !needs_poll(t, s)) return;

    t->ready &= ~bit_of(s);
    (void)loop_wait(s->loop, 0);
    t->now_us = loop_clock_us();
}

static void end_turn(struct shard_thread *t, struct shard *s)
{
    t->pending |= shard_end_turn(s, t->actors);
    if (s->is_stopped) t->stopped |= bit_of(s);
}

/* Returns false as run_short_jobs() does. */
static bool run_actor(struct shard_thread *t, struct shard *s)
{
    uint64_t began_us = t->now_us;
    t->waiting &= ~bit_of(s);
    t->pending &= ~bit_of(s);
    buf_cache_select(&t->buffers);
    maybe_poll_actor(t, s);
    shard_take_turn(s, t->now_us);
    buf_cache_select(NULL); /* A job may still run when the standby thread has taken over. */
    if (!run_short_jobs(t, s)) return false;

    end_turn(t, s);
    t->now_us = loop_clock_us();
    t->busy_us[s->env.actor] += t->now_us - began_us;
    return true;
}

/* Returns false as run_short_jobs() does. */
static bool run_pass(struct shard_thread *t)
{
    /* At least every second pass polls. */
    t->has_polled = t->pending == 0 || !t->has_polled || needs_poll(t, t->own);
    if (t->has_polled) {
        buf_cache_select(&t->buffers);
        poll_actors(t);
        buf_cache_select(NULL);
    }
    t->waiting |= t->pending;

    /* After the first turn, this thread keeps one actor for itself. */
    bool may_spread = bit_set_count(t->waiting) > 2;
    uint64_t long_us = t->now_us + LONG_PASS_US;
    uint64_t long_cpu_us = may_spread ? loop_thread_cpu_us() + LONG_PASS_US : 0;
    while (t->waiting != 0) {
        if (!run_actor(t, actor_at(t, bit_set_first(t->waiting)))) return false;
        if (may_spread && t->now_us > long_us && loop_thread_cpu_us() > long_cpu_us) {
            may_spread = false;
            spread_waiting(t);
        }
    }
    return true;
}

/* ---- The life of a thread. ---- */

/* Returns true when the own actor has stopped, false as run_short_jobs() does. */
static bool run_passes(struct shard_thread *t)
{
    begin_interval(t);
    for (;;) {
        if (t->sharing != NULL) move_actors(t);
        if (t->stopped != 0) break;
        if (!run_pass(t)) return false;
    }
    CHECK(t->actors == bit_of(t->own));
    shard_flush_before_exit(t->own);
    buf_cache_close(&t->buffers);
    if (t->standby != NULL) standby_stop(t->standby);
    return true;
}

static void *standby_main(void *arg)
{
    struct shard_thread *t = arg;
    while (standby_wait(t->standby)) {
        struct shard *s = t->job_actor;
        struct job *proxy = standby_proxy(t->standby);
        shard_submit_to(s, disk_thread_of(s->world->disk, proxy->lane), proxy);
        shard_submit_short_jobs(s);
        end_turn(t, s);
        t->has_polled = false;
        if (run_passes(t)) break;
    }
    return NULL;
}

static void *thread_main(void *arg)
{
    struct shard_thread *t = arg;
    if (t->own->is_web) (void)!nice(WEB_NICE_STEP); /* On Linux, this changes only the thread. */
    if (!run_passes(t)) (void)standby_main(t);
    standby_join(t->standby);
    return NULL;
}

/* Returns NULL if each actor keeps its own thread. */
static struct sharing *open_sharing(struct world *w, uint64_t shared, uint32_t count_min,
                                    uint32_t cpu_count)
{
    uint32_t actor_count = bit_set_count(shared);
    count_set(&w->shared_thread_count, count_min < actor_count ? count_min : actor_count);
    if (count_min >= actor_count) return NULL;

    struct sharing *sharing = zeroed(sizeof *sharing);
    CHECK(pthread_mutex_init(&sharing->lock, NULL) == 0);
    sharing->world = w;
    sharing->loads.count_min = count_min;
    sharing->loads.cpu_count = cpu_count;
    for (uint32_t i = 0; i < count_min; i++) {
        uint64_t part = thread_load_part(shared, i, count_min);
        sharing->loads.running |= 1ull << bit_set_first(part);
        add_actors(w->shards[bit_set_first(part)].thread, part);
    }
    return sharing;
}

void shard_open_threads(struct world *w, uint64_t shared, uint32_t count_min, uint32_t cpu_count)
{
    CHECK(shared >> (w->main_count - 1) <= 1);
    CHECK(count_min > 0);

    for (uint32_t i = 0; i < w->actor_count; i++) {
        struct shard_thread *t = w->shards[i].thread = zeroed(sizeof *t);
        t->own = &w->shards[i];
        CHECK(pthread_cond_init(&t->given, NULL) == 0);
    }
    w->sharing = open_sharing(w, shared, count_min, cpu_count);
    for (uint32_t i = 0; i < w->actor_count; i++) {
        struct shard_thread *t = w->shards[i].thread;
        if ((shared >> i & 1) != 0) t->sharing = w->sharing;
        if (t->sharing == NULL) add_actors(t, 1ull << i);
    }
}

void shard_close_threads(struct world *w)
{
    for (uint32_t i = 0; i < w->actor_count; i++) {
        struct shard *s = &w->shards[i];
        watch_close(s->loop_watch);
        standby_close(s->thread->standby);
        (void)pthread_cond_destroy(&s->thread->given);
        free(s->thread);
    }
    if (w->sharing != NULL) (void)pthread_mutex_destroy(&w->sharing->lock);
    free(w->sharing);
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
        if (w->shards[i].is_stopped) w->shards[i].runner->stopped |= 1ull << i;
    }
    for (uint32_t i = 1; i < w->actor_count; i++) {
        CHECK(pthread_create(&threads[i], NULL, thread_main, w->shards[i].thread) == 0);
        char name[24];
        (void)snprintf(name, sizeof name, "actor-%u", i);
        (void)pthread_setname_np(threads[i], name);
    }
    (void)thread_main(w->shards[0].thread);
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
