/* Low-priority watches share wake-ups. Every ready watch is still served, and one that is disabled
 * or closed meanwhile is not called. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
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

static pid_t owner;

static bool owner_waits_for_futex(void)
{
    char path[64];
    long number = -1;
    snprintf(path, sizeof path, "/proc/self/task/%d/syscall", (int)owner);
    FILE *file = fopen(path, "re");
    if (file == NULL) return true; /* The test is then less strict. */
    bool is_in_call = fscanf(file, "%ld", &number) == 1;
    fclose(file);
    return is_in_call && number == SYS_futex;
}

static void *enter_and_stay(void *arg)
{
    struct peers *all = arg;
    while (!loop_try_enter(all->loop)) sched_yield();
    make_readable(all, 0, 0);
    while (!owner_waits_for_futex()) sched_yield();
    make_readable(all, 1, 1);
    loop_leave(all->loop, ENV_NEVER);
    return NULL;
}

/* Otherwise a deadline could expire although its response has arrived. */
Test(loop, an_owner_that_has_waited_for_another_thread_polls_again, .timeout = 60)
{
    struct peers all;
    open_all(&all);
    for (int i = 0; i < PEERS; i++) watch_set_low_priority(all.of[i].watch, false);
    loop_share(all.loop);
    owner = gettid();
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, enter_and_stay, &all), 0);
    loop_wait(all.loop, ENV_NEVER);
    cr_expect_eq(served(&all), 2);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    close_all(&all);
}
