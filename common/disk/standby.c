#include "common/disk/standby.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/disk/fs_real.h"
#include "common/loop/loop.h"

#define SLOW_US 1000
#define PAUSE_FACTOR 20 /* After a slow job, I/O threads run the jobs this many times as long. */
#define PAUSE_MAX_US 1000000
/* Recent time without slow jobs counts for a pause. A job also seems slow if it was preempted, and
 * I/O threads would then add to the contention for the CPU. */
#define PAUSE_CREDIT_US 1000000

enum state { STATE_IDLE, STATE_RUNNING, STATE_REPLACED, STATE_STOPPED };

struct standby {
    struct job proxy; /* Must be first. */
    _Atomic int state;
    int timer;
    pthread_t thread;
    sem_t unblocked;

    /* These belong to the thread that is the actor; while a job is blocked, to the job's actor. */
    atomic_bool is_blocked;
    struct job *job;
    uint64_t began_us;
    uint64_t timer_us; /* When the timer expires; 0: it is cancelled. */
    uint64_t ready_us;
};

/* A time in the past makes it expire at once. Any thread may call this. */
static void set_timer(const struct standby *s, uint64_t at_us)
{
    CHECK(at_us > 0);

    struct itimerspec when = {.it_value.tv_sec = (time_t)(at_us / 1000000),
                              .it_value.tv_nsec = (long)(at_us % 1000000) * 1000};
    CHECK(timerfd_settime(s->timer, TFD_TIMER_ABSTIME, &when, NULL) == 0);
}

static void cancel_timer(struct standby *s)
{
    s->timer_us = 0;
    CHECK(timerfd_settime(s->timer, 0, &(struct itimerspec){0}, NULL) == 0);
}

static void on_job_end(struct standby *s)
{
    uint64_t now_us = loop_clock_us(), took_us = now_us - s->began_us;
    if (took_us < SLOW_US) return;
    if (s->ready_us + PAUSE_CREDIT_US < now_us) s->ready_us = now_us - PAUSE_CREDIT_US;
    s->ready_us += took_us * PAUSE_FACTOR;
    if (s->ready_us > now_us + PAUSE_MAX_US) s->ready_us = now_us + PAUSE_MAX_US;
}

static void run_proxy(struct fs *fs, struct job *job)
{
    (void)fs;
    struct standby *s = (struct standby *)(void *)job;
    while (sem_wait(&s->unblocked) != 0) CHECK(errno == EINTR);
}

struct job *standby_proxy(struct standby *s)
{
    CHECK(!s->is_blocked);

    s->is_blocked = true;
    s->proxy = (struct job){.run = run_proxy, .lane = s->job->lane};
    return &s->proxy;
}

struct job *standby_on_job(struct job *done)
{
    if (done->run != run_proxy) return done;
    struct standby *s = (struct standby *)(void *)done;
    CHECK(s->is_blocked);

    struct job *job = s->job;
    on_job_end(s);
    s->is_blocked = false;
    return job;
}

bool standby_is_ready(const struct standby *s, uint64_t now_us)
{
    return !s->is_blocked && now_us >= s->ready_us;
}

bool standby_run(struct standby *s, struct job *job)
{
    CHECK(!s->is_blocked);

    s->job = job;
    uint64_t previous_us = s->began_us;
    s->began_us = loop_clock_us();
    /* While jobs keep coming, the timer is postponed and wakes nobody. */
    if (s->timer_us < s->began_us + STANDBY_MAX_US / 2) {
        s->timer_us = s->began_us + STANDBY_MAX_US;
        set_timer(s, s->timer_us);
    }
    uint64_t timer_us = s->timer_us;
    atomic_store(&s->state, STATE_RUNNING);
    /* If this thread was suspended, the timer may have expired before the state was set. */
    if (loop_clock_us() >= timer_us) set_timer(s, timer_us);
    job->run(fs_real(), job);
    int state = STATE_RUNNING;
    if (!atomic_compare_exchange_strong(&s->state, &state, STATE_IDLE)) {
        CHECK(sem_post(&s->unblocked) == 0);
        return false;
    }
    on_job_end(s);
    /* If jobs are rare, it would wake the standby thread after each. */
    if (s->began_us - previous_us > STANDBY_MAX_US) cancel_timer(s);
    return true;
}

bool standby_wait(struct standby *s)
{
    for (;;) {
        uint64_t expirations;
        if (read(s->timer, &expirations, sizeof expirations) < 0) CHECK(errno == EINTR);
        int state = STATE_RUNNING;
        if (atomic_compare_exchange_strong(&s->state, &state, STATE_REPLACED)) return true;
        if (state == STATE_STOPPED) return false;
    }
}

void standby_stop(struct standby *s)
{
    atomic_store(&s->state, STATE_STOPPED);
    set_timer(s, 1);
}

bool standby_open(struct standby **out, void *(*main)(void *), void *arg)
{
    int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC); /* The clock of loop_clock_us(). */
    if (timer < 0) return false;

    struct standby *s = *out = zeroed(sizeof *s);
    s->timer = timer;
    CHECK(sem_init(&s->unblocked, 0, 0) == 0);
    if (pthread_create(&s->thread, NULL, main, arg) == 0) return true;
    standby_close(s);
    *out = NULL;
    return false;
}

void standby_join(struct standby *s)
{
    if (s != NULL) CHECK(pthread_join(s->thread, NULL) == 0);
}

void standby_close(struct standby *s)
{
    if (s == NULL) return;
    (void)sem_destroy(&s->unblocked);
    (void)close(s->timer);
    free(s);
}
