#include "common/loop.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "common/check.h"
#include "common/env.h"
#include "common/zeroed.h"

#define EVENTS_MAX 512
#define POLL_MAX 128 /* Of the low-priority watches. */
#define BUSY_MS 100  /* Polling continues this long after a poll that found several events. */

struct watch {
    struct loop *loop;
    watch_fn *fn;
    void *arg;
    struct watch *next_of_fd;
    TAILQ_ENTRY(watch) ready_link;
    int fd;
    uint8_t events; /* EPOLLIN or EPOLLOUT. */
    bool is_on;
    bool is_ready;
    bool is_low_priority; /* It is in loop->poll_group. */
};

TAILQ_HEAD(watch_list, watch);

/* The low-priority watches use their own epoll. Either its gate is open, and the first ready watch
 * wakes the thread, or all are polled at poll_ms. (The gate is an epoll, too: if the watches' epoll
 * were added to the loop's each time, the kernel would scan all of them.) */
struct poll_group {
    int epoll;
    int gate;
    struct watch *watch; /* Of the gate. */
    uint64_t poll_ms;    /* ENV_NEVER while the gate is open. */
    uint64_t busy_ms;    /* The time of the last poll that found several ready watches. */
    uint64_t polled_ms;  /* The time of the last poll. */
};

struct loop {
    int epoll;
    int wake_fd;
    int timer;
    uint64_t armed_ms; /* When the timer fires; ENV_NEVER: not set. */
    bool is_stop_requested;
    struct watch *wake_watch;
    struct watch *timer_watch;
    struct poll_group poll_group;
    /* By descriptor: its watches that are on, without the low-priority one. An epoll has one entry
     * for them all. */
    struct watch **watches;
    size_t fd_count;
    struct watch_list ready; /* Their functions have not been called yet. */
};

/* ---- Clocks and wake-ups. ---- */

uint64_t loop_clock_us(void)
{
    struct timespec t;
    CHECK(clock_gettime(CLOCK_BOOTTIME, &t) == 0);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

uint64_t loop_clock_ms(void)
{
    return loop_clock_us() / 1000;
}

uint64_t loop_thread_cpu_us(void)
{
    struct timespec t;
    CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t) == 0);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

int64_t loop_wall_ms(void)
{
    struct timespec t;
    CHECK(clock_gettime(CLOCK_REALTIME, &t) == 0);
    return (int64_t)t.tv_sec * 1000 + (int64_t)t.tv_nsec / 1000000;
}

void loop_wake(int wake_fd, uint64_t what)
{
    ssize_t rc;
    do {
        rc = write(wake_fd, &what, sizeof what);
    } while (rc < 0 && errno == EINTR);
    /* EAGAIN: the eventfd's counter is at its maximum, so it is signalled. */
    CHECK(rc == sizeof what || errno == EAGAIN);
}

/* ---- Watches. ---- */

struct watch *watch_open(struct loop *loop, int fd, enum watch_kind kind, watch_fn *fn, void *arg)
{
    CHECK(fd >= 0);
    CHECK(fn != NULL);

    if ((size_t)fd >= loop->fd_count) {
        size_t count = (size_t)fd + (size_t)fd / 2 + 16;
        loop->watches = realloc(loop->watches, count * sizeof *loop->watches);
        CHECK(loop->watches != NULL);
        memset(loop->watches + loop->fd_count, 0, (count - loop->fd_count) * sizeof *loop->watches);
        loop->fd_count = count;
    }
    struct watch *w = zeroed(sizeof *w);
    *w = (struct watch){.loop = loop,
                        .fn = fn,
                        .arg = arg,
                        .fd = fd,
                        .events = kind == WATCH_READ ? EPOLLIN : EPOLLOUT};
    return w;
}

static uint32_t events_of(const struct watch *first)
{
    uint32_t events = 0;
    for (const struct watch *w = first; w != NULL; w = w->next_of_fd) events |= w->events;
    return events;
}

static void set_in_epoll(struct watch *w, bool on)
{
    struct watch **first = &w->loop->watches[w->fd], **at = first;
    uint32_t before = events_of(*first);
    while (*at != (on ? NULL : w)) at = &(*at)->next_of_fd;
    *at = on ? w : w->next_of_fd;
    w->next_of_fd = NULL;

    /* An entry without events would still report errors, so it is deleted. */
    struct epoll_event event = {.events = events_of(*first), .data.fd = w->fd};
    int how = before == 0 ? EPOLL_CTL_ADD : event.events == 0 ? EPOLL_CTL_DEL : EPOLL_CTL_MOD;
    CHECK(epoll_ctl(w->loop->epoll, how, w->fd, &event) == 0);
}

static void set_in_poll_group(struct watch *w, bool on)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = w};
    int how = on ? EPOLL_CTL_ADD : EPOLL_CTL_DEL;
    CHECK(epoll_ctl(w->loop->poll_group.epoll, how, w->fd, &event) == 0);
}

static void set_ready(struct watch *w, bool is_ready)
{
    if (w->is_ready == is_ready) return;
    w->is_ready = is_ready;
    if (is_ready) {
        TAILQ_INSERT_TAIL(&w->loop->ready, w, ready_link);
    } else {
        TAILQ_REMOVE(&w->loop->ready, w, ready_link);
    }
}

void watch_set(struct watch *w, bool on)
{
    if (w->is_on == on) return;
    w->is_on = on;
    set_ready(w, false);
    if (w->is_low_priority) {
        set_in_poll_group(w, on);
    } else {
        set_in_epoll(w, on);
    }
}

void watch_set_low_priority(struct watch *w, bool low_priority)
{
    if (w->is_low_priority == low_priority) return;
    bool was_on = w->is_on;
    watch_set(w, false);
    w->is_low_priority = low_priority;
    watch_set(w, was_on);
}

void watch_close(struct watch *w)
{
    if (w == NULL) return;
    watch_set(w, false);
    free(w);
}

/* ---- The loop. ---- */

static void on_wake(void *arg)
{
    struct loop *loop = arg;
    uint64_t what = 0;
    ssize_t rc = read(loop->wake_fd, &what, sizeof what);
    MAYBE(rc < 0); /* EAGAIN: it was already reset. */
    if (rc == sizeof what && what >= LOOP_WAKE_STOP) loop->is_stop_requested = true;
}

static void on_timer(void *arg)
{
    struct loop *loop = arg;
    uint64_t fired;
    ssize_t rc = read(loop->timer, &fired, sizeof fired);
    MAYBE(rc < 0);
    loop->armed_ms = ENV_NEVER;
}

static void set_gate(struct poll_group *p, int how, bool open)
{
    struct epoll_event event = {.events = open ? EPOLLIN : 0};
    CHECK(epoll_ctl(p->gate, how, p->epoll, &event) == 0);
}

static void poll_watches(struct loop *loop)
{
    struct poll_group *p = &loop->poll_group;
    struct epoll_event events[POLL_MAX];
    int count = epoll_wait(p->epoll, events, POLL_MAX, 0);
    CHECK(count >= 0 || errno == EINTR);
    for (int i = 0; i < count; i++) set_ready(events[i].data.ptr, true);

    uint64_t now_ms = loop_clock_ms();
    bool was_open = p->poll_ms == ENV_NEVER;
    if (count > 1 || (was_open && now_ms - p->polled_ms < LOOP_BATCH_MS)) p->busy_ms = now_ms;
    bool is_busy = now_ms - p->busy_ms < BUSY_MS;
    p->polled_ms = now_ms;
    p->poll_ms = is_busy ? now_ms + (count < POLL_MAX ? LOOP_BATCH_MS : 0) : ENV_NEVER;
    if (is_busy == was_open) set_gate(p, EPOLL_CTL_MOD, !is_busy);
}

static void on_gate(void *arg)
{
    poll_watches(arg);
}

static void arm(struct loop *loop, uint64_t until_ms)
{
    CHECK(until_ms > 0);

    loop->armed_ms = until_ms;
    struct itimerspec when = {.it_value.tv_sec = (time_t)(until_ms / 1000),
                              .it_value.tv_nsec = (long)(until_ms % 1000) * 1000000};
    CHECK(timerfd_settime(loop->timer, TFD_TIMER_ABSTIME, &when, NULL) == 0);
}

struct loop *loop_open(void)
{
    struct loop *loop = zeroed(sizeof *loop);
    TAILQ_INIT(&loop->ready);
    loop->epoll = epoll_create1(EPOLL_CLOEXEC);
    CHECK(loop->epoll >= 0);
    loop->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(loop->wake_fd >= 0);
    loop->timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    CHECK(loop->timer >= 0);
    loop->armed_ms = ENV_NEVER;
    loop->wake_watch = watch_open(loop, loop->wake_fd, WATCH_READ, on_wake, loop);
    loop->timer_watch = watch_open(loop, loop->timer, WATCH_READ, on_timer, loop);
    watch_set(loop->wake_watch, true);
    watch_set(loop->timer_watch, true);
    struct poll_group *p = &loop->poll_group;
    p->epoll = epoll_create1(EPOLL_CLOEXEC);
    p->gate = epoll_create1(EPOLL_CLOEXEC);
    CHECK(p->epoll >= 0 && p->gate >= 0);
    p->poll_ms = ENV_NEVER;
    set_gate(p, EPOLL_CTL_ADD, true);
    p->watch = watch_open(loop, p->gate, WATCH_READ, on_gate, loop);
    watch_set(p->watch, true);
    return loop;
}

void loop_close(struct loop *loop)
{
    if (loop == NULL) return;
    watch_close(loop->wake_watch);
    watch_close(loop->timer_watch);
    watch_close(loop->poll_group.watch);
    (void)close(loop->epoll);
    (void)close(loop->wake_fd);
    (void)close(loop->timer);
    (void)close(loop->poll_group.gate);
    (void)close(loop->poll_group.epoll);
    free(loop->watches);
    free(loop);
}

/* After SIGSTOP and SIGCONT, epoll_wait() fails with EINTR (signal(7)). The caller must still see
 * what has arrived before it looks at its deadlines. */
static void find_ready_watches(struct loop *loop, bool may_sleep)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(loop->epoll, events, EVENTS_MAX, may_sleep ? -1 : 0);
    while (count < 0) {
        CHECK(errno == EINTR);
        count = epoll_wait(loop->epoll, events, EVENTS_MAX, 0);
    }
    for (int i = 0; i < count; i++) {
        for (struct watch *w = loop->watches[events[i].data.fd]; w != NULL; w = w->next_of_fd) {
            if ((events[i].events & (w->events | EPOLLERR | EPOLLHUP)) != 0) set_ready(w, true);
        }
    }
}

uint32_t loop_wait(struct loop *loop, uint64_t until_ms)
{
    CHECK(TAILQ_EMPTY(&loop->ready));

    uint64_t poll_ms = loop->poll_group.poll_ms;
    if (until_ms > poll_ms) until_ms = poll_ms;
    if (until_ms != 0 && until_ms < loop->armed_ms) arm(loop, until_ms);
    find_ready_watches(loop, until_ms != 0);
    if (poll_ms != ENV_NEVER && poll_ms <= loop_clock_ms()) poll_watches(loop);

    uint32_t count = 0;
    for (struct watch *w; (w = TAILQ_FIRST(&loop->ready)) != NULL; count++) {
        set_ready(w, false);
        w->fn(w->arg);
    }
    return count;
}

int loop_fd(const struct loop *loop)
{
    return loop->epoll;
}

uint64_t loop_poll_ms(const struct loop *loop)
{
    return loop->poll_group.poll_ms;
}

bool loop_take_stop(struct loop *loop)
{
    bool requested = loop->is_stop_requested;
    loop->is_stop_requested = false;
    return requested;
}

int loop_wake_fd(const struct loop *loop)
{
    return loop->wake_fd;
}
