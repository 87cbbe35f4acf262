#include "common/cpu_wait.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int cpu_wait_open(void)
{
    return open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
}

/* It is the second number, in nanoseconds (Linux, Documentation/scheduler/sched-stats.rst). */
uint64_t cpu_wait_read_us(int fd)
{
    char text[80] = {0};
    const char *blank = pread(fd, text, sizeof text - 1, 0) > 0 ? strchr(text, ' ') : NULL;
    return blank == NULL ? 0 : strtoull(blank, NULL, 10) / 1000;
}

uint64_t cpu_wait_total_us(struct cpu_wait *w)
{
    int fd = cpu_wait_open();
    if (fd < 0) return w->total_us;
    uint64_t thread_us = cpu_wait_read_us(fd);
    (void)close(fd);

    int thread_id = gettid();
    if (thread_id == w->thread_id) {
        if (thread_us < w->thread_us) return w->total_us; /* The read has failed. */
        w->total_us += thread_us - w->thread_us;
    }
    w->thread_id = thread_id;
    w->thread_us = thread_us;
    return w->total_us;
}
