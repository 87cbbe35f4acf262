#include "common/loop.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "common/check.h"
#include "common/count.h"
#include "common/env.h"
#include "common/textlog.h"
#include "common/zeroed.h"

#define POLL_MAX 128
#define BUSY_MS 100 /* Polling continues this long after a poll that found several events. */

struct watch {
    struct event event;
    struct loop *loop;
    watch_fn *fn;
    void *arg;
    bool is_on;
    bool is_low_priority; /* Polled by loop->poll_group, not by libevent. */
    bool is_added;        /* To libevent. */
    bool is_closed;
    bool is_changed; /* It is in loop->changed. */
    struct watch *next_changed;
};

struct unclosed_fd {
    struct unclosed_fd *next;
    int fd;
};

/* The low-priority watches use their own epoll. Either its gate is open, and the first ready watch
 * wakes the thread, or all are polled at poll_ms. (The gate is an epoll, too: if the watches' epoll
 * were added to libevent's each time, the kernel would scan all of them.) */
struct poll_group {
    int epoll;
    int gate;
    struct watch *watch; /* Of the gate. */
    uint64_t poll_ms;    /* ENV_NEVER while the gate is open. */
    uint64_t busy_ms;    /* The time of the last poll that found several ready watches. */
    uint64_t polled_ms;  /* The time of the last poll. */
    struct epoll_event ready[POLL_MAX];
    int ready_count; /* Of the current poll. */
};

struct loop {
    struct event_base *base;
    int wake_fd;
    int timer;
    uint64_t armed_ms; /* When the timer fires; ENV_NEVER: not set. */
    bool is_stop_requested;
    struct watch *wake_watch;
    struct watch *timer_watch;
    struct poll_group poll_group;

    bool is_shared;
    sem_t enterable;        /* 1 while the owner sleeps and no thread has entered. */
    struct count is_asleep; /* So that threads which keep entering do not starve the owner. */
    bool is_entered;
    /* What a thread that has entered leaves to the owner. */
    struct watch *changed;
    struct unclosed_fd *unclosed;
    /* Only the owner uses these. */
    uint64_t sleep_began_us; /* 0: it is awake. */
    uint64_t slept_us;
    bool must_poll_again; /* The last poll is old, or has missed a watch. */
};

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

static bool is_for_libevent(const struct watch *w)
{
    return w->is_on && !w->is_low_priority;
}

/* Makes libevent agree with the watch, and frees a closed one. */
static void apply_watch(struct watch *w)
{
    if (w->is_added != is_for_libevent(w)) {
        w->is_added = !w->is_added;
        CHECK((w->is_added ? event_add(&w->event, NULL) : event_del(&w->event)) == 0);
    }
    if (w->is_closed) free(w);
}

static void on_watch_changed(struct watch *w)
{
    struct loop *loop = w->loop;
    if (!loop->is_entered) {
        apply_watch(w);
    } else if (!w->is_changed) {
        w->is_changed = true;
        w->next_changed = loop->changed;
        loop->changed = w;
    }
}

/* The descriptors are closed last: libevent needs them to remove their watches. */
static void apply_changes(struct loop *loop)
{
    CHECK(!loop->is_entered);

    while (loop->changed != NULL) {
        struct watch *w = loop->changed;
        loop->changed = w->next_changed;
        w->is_changed = false;
        loop->must_poll_again = true;
        apply_watch(w);
    }
    while (loop->unclosed != NULL) {
        struct unclosed_fd *u = loop->unclosed;
        loop->unclosed = u->next;
        (void)close(u->fd);
        free(u);
    }
}

static void begin_sleep(struct loop *loop)
{
    loop->sleep_began_us = loop_clock_us();
    count_set(&loop->is_asleep, 1);
    CHECK(sem_post(&loop->enterable) == 0);
}

static void maybe_end_sleep(struct loop *loop)
{
    if (loop->sleep_began_us == 0) return;

    loop->slept_us += loop_clock_us() - loop->sleep_began_us;
    loop->sleep_began_us = 0;
    count_set(&loop->is_asleep, 0);
    if (sem_trywait(&loop->enterable) == 0) return;

    loop->must_poll_again = true;
    while (sem_wait(&loop->enterable) != 0) CHECK(errno == EINTR);
}

static void on_event(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    struct watch *w = arg;
    struct loop *loop = w->loop;
    maybe_end_sleep(loop);
    bool is_wanted = is_for_libevent(w); /* Otherwise, apply_changes() may free it. */
    apply_changes(loop);
    if (is_wanted) w->fn(w->arg);
}

struct watch *watch_open(struct loop *loop, int fd, enum watch_kind kind, watch_fn *fn, void *arg)
{
    CHECK(fd >= 0);
    CHECK(fn != NULL);

    struct watch *w = calloc(1, sizeof *w);
    CHECK(w != NULL);
    w->loop = loop;
    w->fn = fn;
    w->arg = arg;
    short what = (short)((kind == WATCH_READ ? EV_READ : EV_WRITE) | EV_PERSIST);
    CHECK(event_assign(&w->event, loop->base, fd, what, on_event, w) == 0);
    return w;
}

static void set_in_poll_group(struct watch *w, bool on)
{
    struct poll_group *p = &w->loop->poll_group;
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = w};
    int fd = event_get_fd(&w->event);
    CHECK(epoll_ctl(p->epoll, on ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, fd, &event) == 0);
    for (int i = 0; i < p->ready_count; i++) {
        if (p->ready[i].data.ptr == w) p->ready[i].data.ptr = NULL;
    }
}

void watch_set(struct watch *w, bool on)
{
    if (w->is_on == on) return;
    w->is_on = on;
    if (w->is_low_priority) {
        set_in_poll_group(w, on);
    } else {
        on_watch_changed(w);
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
    w->is_closed = true;
    on_watch_changed(w);
}

void loop_close_fd(struct loop *loop, int fd)
{
    if (!loop->is_entered) {
        (void)close(fd);
        return;
    }
    struct unclosed_fd *u = zeroed(sizeof *u);
    *u = (struct unclosed_fd){.next = loop->unclosed, .fd = fd};
    loop->unclosed = u;
}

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
    int count = epoll_wait(p->epoll, p->ready, POLL_MAX, 0);
    CHECK(count >= 0 || errno == EINTR);
    p->ready_count = count > 0 ? count : 0;
    for (int i = 0; i < p->ready_count; i++) {
        struct watch *w = p->ready[i].data.ptr; /* NULL: an earlier callback has disabled it. */
        if (w != NULL) w->fn(w->arg);
    }
    p->ready_count = 0;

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

/* Writes the messages of libevent to the log. */
static void on_libevent_log(int severity, const char *text)
{
    if (severity == EVENT_LOG_DEBUG) return;
    textlog_write(severity == EVENT_LOG_ERR ? LOG_ERROR : LOG_WARN, "libevent", loop_wall_ms(),
                  text);
}

struct loop *loop_open(void)
{
    event_set_log_callback(on_libevent_log);
    struct loop *loop = calloc(1, sizeof *loop);
    CHECK(loop != NULL);
    struct event_config *config = event_config_new();
    CHECK(config != NULL);
    /* One thread per base, so no locks. */
    CHECK(event_config_set_flag(config, EVENT_BASE_FLAG_NOLOCK) == 0);
    loop->base = event_base_new_with_config(config);
    event_config_free(config);
    CHECK(loop->base != NULL);
    loop->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(loop->wake_fd >= 0);
    loop->timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    CHECK(loop->timer >= 0);
    loop->armed_ms = ENV_NEVER;
    CHECK(sem_init(&loop->enterable, 0, 0) == 0);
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
    event_base_free(loop->base);
    (void)close(loop->wake_fd);
    (void)close(loop->timer);
    (void)close(loop->poll_group.gate);
    (void)close(loop->poll_group.epoll);
    (void)sem_destroy(&loop->enterable);
    free(loop);
}

void loop_wait(struct loop *loop, uint64_t until_ms)
{
    uint64_t poll_ms = loop->poll_group.poll_ms;
    if (until_ms > poll_ms) until_ms = poll_ms;
    if (until_ms != 0 && until_ms < loop->armed_ms) arm(loop, until_ms);
    if (until_ms != 0 && loop->is_shared) begin_sleep(loop);
    int rc = event_base_loop(loop->base, EVLOOP_ONCE | (until_ms == 0 ? EVLOOP_NONBLOCK : 0));
    CHECK(rc == 0);
    maybe_end_sleep(loop);
    apply_changes(loop);
    if (loop->must_poll_again)
        CHECK(event_base_loop(loop->base, EVLOOP_ONCE | EVLOOP_NONBLOCK) == 0);
    loop->must_poll_again = false;
    if (poll_ms != ENV_NEVER && poll_ms <= loop_clock_ms()) poll_watches(loop);
}

void loop_share(struct loop *loop)
{
    loop->is_shared = true;
}

uint64_t loop_take_slept_us(struct loop *loop)
{
    uint64_t slept_us = loop->slept_us;
    loop->slept_us = 0;
    return slept_us;
}

bool loop_try_enter(struct loop *loop)
{
    if (count_get(&loop->is_asleep) == 0 || sem_trywait(&loop->enterable) != 0) return false;
    CHECK(!loop->is_entered);

    loop->is_entered = true;
    return true;
}

void loop_leave(struct loop *loop, uint64_t until_ms)
{
    CHECK(loop->is_entered);

    bool must_wake = until_ms == 0 || loop->changed != NULL || loop->unclosed != NULL;
    if (!must_wake && until_ms < loop->armed_ms) arm(loop, until_ms);
    loop->is_entered = false;
    CHECK(sem_post(&loop->enterable) == 0);
    if (must_wake) loop_wake(loop->wake_fd, LOOP_WAKE_WORK);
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
