/* Every ready watch is served, also a low-priority one, and one that is disabled or closed
 * meanwhile is not called. */
#include <criterion/criterion.h>
#include <errno.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/env.h"
#include "common/loop.h"

#define PEERS 3

struct peer {
    struct peers *all;
    int here, there;
    struct watch *watch;
    int served;
};

struct peers {
    struct loop *loop;
    struct peer of[PEERS];
    bool first_ends_others; /* The first callback disables one watch and closes the other. */
};

static void on_readable(void *arg)
{
    struct peer *p = arg;
    char byte;
    cr_assert_eq(read(p->here, &byte, 1), 1);
    p->served++;
    if (!p->all->first_ends_others) return;
    p->all->first_ends_others = false;
    size_t me = (size_t)(p - p->all->of);
    struct peer *off = &p->all->of[(me + 1) % PEERS], *gone = &p->all->of[(me + 2) % PEERS];
    watch_set(off->watch, false);
    watch_close(gone->watch);
    gone->watch = NULL;
}

static void open_all(struct peers *all)
{
    *all = (struct peers){.loop = loop_open()};
    for (int i = 0; i < PEERS; i++) {
        struct peer *p = &all->of[i];
        int pair[2];
        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
        p->all = all;
        p->here = pair[0];
        p->there = pair[1];
        p->watch = watch_open(all->loop, p->here, WATCH_READ, on_readable, p);
        watch_set(p->watch, true);
        watch_set_low_priority(p->watch, true);
    }
}

static void close_all(struct peers *all)
{
    for (int i = 0; i < PEERS; i++) {
        watch_close(all->of[i].watch);
        (void)close(all->of[i].here);
        (void)close(all->of[i].there);
    }
    loop_close(all->loop);
}

static void make_readable(struct peers *all, int first, int last)
{
    for (int i = first; i <= last; i++) cr_assert_eq(write(all->of[i].there, "x", 1), 1);
}

static int served(const struct peers *all)
{
    int sum = 0;
    for (int i = 0; i < PEERS; i++) sum += all->of[i].served;
    return sum;
}

/* No deadline: a missed event hangs the test. */
static void wait_for(struct peers *all, int count)
{
    while (served(all) < count) loop_wait(all->loop, ENV_NEVER);
    cr_assert_eq(served(all), count);
}

static void let_pass(struct peers *all, uint64_t ms)
{
    for (uint64_t end_ms = loop_clock_ms() + ms; loop_clock_ms() < end_ms;) {
        loop_wait(all->loop, end_ms);
    }
}

Test(loop, low_priority_watches_are_served_alone_and_among_many, .timeout = 60)
{
    struct peers all;
    open_all(&all);
    make_readable(&all, 0, 0);
    wait_for(&all, 1);
    make_readable(&all, 0, 2); /* Several are ready: from now on they are polled together. */
    wait_for(&all, 4);
    make_readable(&all, 1, 1);
    wait_for(&all, 5);
    let_pass(&all, 300); /* All watches are idle again. */
    make_readable(&all, 2, 2);
    wait_for(&all, 6);
    close_all(&all);
}

Test(loop, a_low_priority_watch_becomes_an_ordinary_one_again, .timeout = 60)
{
    struct peers all;
    open_all(&all);
    make_readable(&all, 0, 2);
    wait_for(&all, 3);
    watch_set(all.of[0].watch, false);
    watch_set_low_priority(all.of[0].watch, false);
    make_readable(&all, 0, 1);
    wait_for(&all, 4);
    cr_assert_eq(all.of[0].served, 1, "it is off");
    watch_set(all.of[0].watch, true);
    loop_wait(all.loop, ENV_NEVER); /* It does not wait for the next poll. */
    cr_assert_eq(all.of[0].served, 2);
    close_all(&all);
}

Test(loop, one_that_is_ended_while_all_are_polled_is_not_called, .timeout = 60)
{
    struct peers all;
    open_all(&all);
    all.first_ends_others = true;
    make_readable(&all, 0, 2);
    wait_for(&all, 1);
    let_pass(&all, 2 * LOOP_BATCH_MS);
    cr_assert_eq(served(&all), 1);
    close_all(&all);
}

static void open_ordinary(struct peers *all)
{
    open_all(all);
    for (int i = 0; i < PEERS; i++) watch_set_low_priority(all->of[i].watch, false);
}

Test(loop, an_ordinary_watch_that_another_one_ends_is_not_called, .timeout = 60)
{
    struct peers all;
    open_ordinary(&all);
    all.first_ends_others = true;
    make_readable(&all, 0, 2);
    cr_assert_eq(loop_wait(all.loop, ENV_NEVER), 1);
    cr_assert_eq(loop_wait(all.loop, 0), 0);
    cr_assert_eq(served(&all), 1);
    close_all(&all);
}

static void count_call(void *arg)
{
    ++*(int *)arg;
}

Test(loop, the_two_watches_of_a_descriptor_are_independent, .timeout = 60)
{
    struct peers all;
    open_ordinary(&all);
    int writable = 0;
    struct watch *w = watch_open(all.loop, all.of[0].here, WATCH_WRITE, count_call, &writable);
    static const struct {
        bool reads, writes;
    } steps[] = {{1, 1}, {1, 0}, {0, 0}, {0, 1}, {1, 1}, {0, 1}, {0, 0}, {1, 0}};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        all.of[0].served = writable = 0;
        watch_set(all.of[0].watch, steps[i].reads);
        watch_set(w, steps[i].writes);
        make_readable(&all, 0, 0);
        (void)loop_wait(all.loop, 0);
        cr_expect_eq(all.of[0].served, steps[i].reads, "step %zu", i);
        cr_expect_eq(writable, steps[i].writes, "step %zu", i);
    }
    watch_close(w);
    close_all(&all);
}

/* An empty pipe without a writer reports only EPOLLHUP. */
Test(loop, a_hang_up_calls_a_watch_that_is_on, .timeout = 60)
{
    struct loop *loop = loop_open();
    int ends[2], calls = 0;
    cr_assert_eq(pipe(ends), 0);
    struct watch *w = watch_open(loop, ends[0], WATCH_READ, count_call, &calls);
    watch_set(w, true);
    (void)close(ends[1]);
    cr_expect_eq(loop_wait(loop, 0), 1);
    watch_set(w, false);
    cr_expect_eq(loop_wait(loop, 0), 0);
    cr_expect_eq(calls, 1);
    watch_close(w);
    (void)close(ends[0]);
    loop_close(loop);
}

static bool is_readable(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 1;
}

Test(loop, its_descriptor_or_its_poll_time_announces_every_event, .timeout = 60)
{
    struct peers all;
    open_all(&all);
    cr_expect(!is_readable(loop_fd(all.loop)));
    cr_expect_eq(loop_poll_ms(all.loop), ENV_NEVER);
    make_readable(&all, 0, 2);
    cr_expect(is_readable(loop_fd(all.loop)));
    (void)loop_wait(all.loop, 0);
    cr_expect_eq(served(&all), 3);

    make_readable(&all, 0, 0);
    cr_expect(!is_readable(loop_fd(all.loop)));
    cr_assert_leq(loop_poll_ms(all.loop), loop_clock_ms() + LOOP_BATCH_MS);
    while (loop_clock_ms() < loop_poll_ms(all.loop)) continue;
    (void)loop_wait(all.loop, 0);
    cr_expect_eq(served(&all), 4);
    close_all(&all);
}

static int interruptions;

int __real_epoll_wait(int epoll, struct epoll_event *events, int count, int timeout);
int __wrap_epoll_wait(int epoll, struct epoll_event *events, int count, int timeout);
int __wrap_epoll_wait(int epoll, struct epoll_event *events, int count, int timeout)
{
    if (interruptions == 0) return __real_epoll_wait(epoll, events, count, timeout);
    interruptions--;
    errno = EINTR;
    return -1;
}

/* Otherwise a deadline could expire although its response has arrived. */
Test(loop, a_process_that_was_stopped_sees_what_has_arrived, .timeout = 60)
{
    struct peers all;
    open_ordinary(&all);
    make_readable(&all, 0, 1);
    interruptions = 2;
    (void)loop_wait(all.loop, ENV_NEVER);
    cr_expect_eq(served(&all), 2);
    close_all(&all);
}
