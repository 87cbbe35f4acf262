/* A library for LD_PRELOAD that stops a node's monotonic clock, so that no periodic work adds to
 * the counts of tests/e2e/support/request_counts.py, however slow the machine is. The file
 * $STOPPED_CLOCK holds the time in seconds, as 64 bits. While that is 0, the clock runs. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

static const int64_t running;
static const volatile int64_t *stopped_s = &running;
static int (*real_gettime)(clockid_t, struct timespec *);
static int (*real_settime)(int, int, const struct itimerspec *, struct itimerspec *);

int clock_gettime(clockid_t clock, struct timespec *out)
{
    if (real_gettime == NULL) return (int)syscall(SYS_clock_gettime, clock, out);
    if (clock != CLOCK_BOOTTIME || *stopped_s == 0) return real_gettime(clock, out);

    *out = (struct timespec){.tv_sec = *stopped_s};
    return 0;
}

int timerfd_settime(int fd, int flags, const struct itimerspec *when, struct itimerspec *old)
{
    static const struct itimerspec never;
    return real_settime(fd, flags, *stopped_s == 0 ? when : &never, old);
}

__attribute__((constructor)) static void map_time(void)
{
    real_gettime = __extension__(__typeof__(real_gettime)) dlsym(RTLD_NEXT, "clock_gettime");
    real_settime = __extension__(__typeof__(real_settime)) dlsym(RTLD_NEXT, "timerfd_settime");
    const char *path = getenv("STOPPED_CLOCK");
    if (path == NULL) return;

    int fd = open(path, O_RDONLY | O_CLOEXEC);
    void *shared = mmap(NULL, sizeof *stopped_s, PROT_READ, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED) abort();
    stopped_s = shared;
    (void)close(fd);
}
