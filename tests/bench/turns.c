/* A library for LD_PRELOAD that measures how long the event loops of a broker go without polling
 * their sockets. It adds these turns to a histogram in the file $TURNS_DIR/PID.
 *
 * A turn counts with its CPU time, so other programs on the host change it little. A turn that has
 * blocked, for example on the disk, or that another thread has continued, counts with its real
 * time. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

/* scenario_turns.py has the same. The last bucket includes all longer turns. */
#define BUCKET_US 20
#define BUCKET_COUNT 16384
#define EPOLLS_MAX 1024
#define FILE_BYTES (BUCKET_COUNT * sizeof(uint64_t))

typedef int wait_fn(int, struct epoll_event *, int, int);

struct moment {
    uint64_t cpu_us;
    uint64_t real_us;
    long sleep_count;
    pid_t thread;
};

static wait_fn *real_wait;
static uint64_t *buckets; /* NULL: this is no broker. */
static struct moment
    turn_began[EPOLLS_MAX]; /* By descriptor; only for those that a loop sleeps in. */

static uint64_t clock_us(clockid_t clock)
{
    struct timespec t;
    if (clock_gettime(clock, &t) != 0) abort();
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static struct moment now(void)
{
    struct rusage usage;
    if (getrusage(RUSAGE_THREAD, &usage) != 0) abort();
    return (struct moment){.cpu_us = clock_us(CLOCK_THREAD_CPUTIME_ID),
                           .real_us = clock_us(CLOCK_MONOTONIC),
                           .sleep_count = usage.ru_nvcsw,
                           .thread = gettid()};
}

static void count_turn(const struct moment *began)
{
    struct moment end = now();
    bool has_blocked = end.thread != began->thread || end.sleep_count != began->sleep_count;
    uint64_t took_us = has_blocked ? end.real_us - began->real_us : end.cpu_us - began->cpu_us;
    uint64_t i = took_us / BUCKET_US;
    (void)__atomic_fetch_add(&buckets[i < BUCKET_COUNT ? i : BUCKET_COUNT - 1], 1,
                             __ATOMIC_RELAXED);
}

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    struct moment *began = buckets != NULL && epfd < EPOLLS_MAX ? &turn_began[epfd] : NULL;
    if (began == NULL || (began->thread == 0 && timeout == 0))
        return real_wait(epfd, events, maxevents, timeout);

    if (began->thread != 0) count_turn(began);
    int count = real_wait(epfd, events, maxevents, timeout);
    int error = errno;
    *began = now();
    errno = error;
    return count;
}

__attribute__((constructor)) static void start(void)
{
    real_wait = __extension__(wait_fn *) dlsym(RTLD_NEXT, "epoll_wait");
    const char *dir = getenv("TURNS_DIR");
    if (dir == NULL || strcmp(program_invocation_short_name, "jackdaw-broker") != 0) return;

    char path[4096];
    (void)snprintf(path, sizeof path, "%s/%d", dir, getpid());
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, FILE_BYTES) != 0) abort();
    buckets = mmap(NULL, FILE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, fd, 0);
    if (buckets == MAP_FAILED) abort();
    (void)close(fd);
}
