#include "common/loop/loop.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/base/count.h"
#include "common/base/zeroed.h"
#include "common/env.h"
#include "common/loop/textlog.h"

/* One poll of libevent takes up to 32 events at first, and twice as many after each full one. */
#define POLL_EVENTS_FIRST 32
#define POLL_EVENTS_ENOUGH 512

struct watch {
    struct event event;
    struct loop *loop;
    watch_fn *fn;
    void *arg;
    bool is_on;
};

struct loop {
    struct event_base *base;
    int wake_fd;
    int timer;
    uint64_t armed_ms; /* When the timer fires; ENV_NEVER: not set. */
    struct count stop_requests;
    struct watch *wake_watch;
    struct watch *timer_watch;
    uint32_t call_count;  /* In the current poll. */
    uint32_t poll_events; /* A poll with that many calls may have left events behind. */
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

static void on_event(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    struct watch *w = arg;
    w->loop->call_count++;
    w->fn(w->arg);
}

struct watch *watch_open(struct loop *loop, int fd, enum watch_kind kind, watch_fn *fn, void *arg)
{
    CHECK(fd >= 0);
    CHECK(fn != NULL);

    struct watch *w = zeroed(sizeof *w);
    w->loop = loop;
    w->fn = fn;
    w->arg = arg;
    short what = (short)((kind == WATCH_WRITE ? EV_WRITE : EV_READ) | EV_PERSIST);
    if (kind == WATCH_ARRIVAL) what |= EV_ET;
    CHECK(event_assign(&w->event, loop->base, fd, what, on_event, w) == 0);
    return w;
}

void watch_set(struct watch *w, bool on)
{
    if (w->is_on == on) return;
    w->is_on = on;
    /* event_del() also cancels a call that the current poll has not made yet. */
    CHECK((on ? event_add(&w->event, NULL) : event_del(&w->event)) == 0);
}

void watch_close(struct watch *w)
{
    if (w == NULL) return;
    watch_set(w, false);
    free(w);
}

/* Each write to an eventfd is an event, so it is never read. Its counter has 64 bits. */
static void on_wake(void *arg)
{
    (void)arg;
}

static void on_timer(void *arg)
{
    struct loop *loop = arg;
    uint64_t fired;
    ssize_t rc = read(loop->timer, &fired, sizeof fired);
    MAYBE(rc < 0);
    loop->armed_ms = ENV_NEVER;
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
    struct loop *loop = zeroed(sizeof *loop);
    struct event_config *config = event_config_new();
    CHECK(config != NULL);
    /* One thread at a time uses a base. No EVENT_* variable changes its backend. */
    CHECK(event_config_set_flag(config, EVENT_BASE_FLAG_NOLOCK | EVENT_BASE_FLAG_IGNORE_ENV) == 0);
    CHECK(event_config_require_features(config, EV_FEATURE_ET) == 0);
    loop->base = event_base_new_with_config(config);
    event_config_free(config);
    CHECK(loop->base != NULL);
    loop->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(loop->wake_fd >= 0);
    loop->timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    CHECK(loop->timer >= 0);
    loop->armed_ms = ENV_NEVER;
    loop->wake_watch = watch_open(loop, loop->wake_fd, WATCH_ARRIVAL, on_wake, loop);
    loop->timer_watch = watch_open(loop, loop->timer, WATCH_READ, on_timer, loop);
    watch_set(loop->wake_watch, true);
    watch_set(loop->timer_watch, true);
    loop->poll_events = POLL_EVENTS_FIRST;
    return loop;
}

void loop_close(struct loop *loop)
{
    if (loop == NULL) return;
    watch_close(loop->wake_watch);
    watch_close(loop->timer_watch);
    event_base_free(loop->base);
    (void)close(loop->wake_fd);
    (void)close(loop->timer);
    free(loop);
}

static void poll_once(struct loop *loop, int flags)
{
    loop->call_count = 0;
    CHECK(event_base_loop(loop->base, EVLOOP_ONCE | flags) == 0);
}

/* After SIGSTOP and SIGCONT, a wait in the kernel fails with EINTR (signal(7)). EVLOOP_ONCE then
 * polls again, because it returns only after a call. A poll that does not wait is never
 * interrupted. So the caller sees what has arrived before it looks at its deadlines. */
void loop_wait(struct loop *loop, uint64_t until_ms)
{
    if (until_ms != 0 && until_ms < loop->armed_ms) arm(loop, until_ms);
    poll_once(loop, until_ms == 0 ? EVLOOP_NONBLOCK : 0);
    while (loop->call_count >= loop->poll_events && loop->poll_events < POLL_EVENTS_ENOUGH) {
        loop->poll_events *= 2;
        poll_once(loop, EVLOOP_NONBLOCK);
    }
}

void loop_request_stop(struct loop *loop)
{
    (void)count_add(&loop->stop_requests, 1);
    loop_wake(loop->wake_fd, LOOP_WAKE_WORK);
}

bool loop_is_stop_requested(const struct loop *loop)
{
    return count_get(&loop->stop_requests) > 0;
}

int loop_wake_fd(const struct loop *loop)
{
    return loop->wake_fd;
}
