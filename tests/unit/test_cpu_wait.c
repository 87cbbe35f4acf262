/* The time that a thread waits for a CPU (common/cpu_wait.h). */
#include <criterion/criterion.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/cpu_wait.h"
#include "common/loop.h"

static uint64_t read_text(const char *text)
{
    int fd = memfd_create("schedstat", 0);
    cr_assert_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    uint64_t us = cpu_wait_read_us(fd);
    close(fd);
    return us;
}

Test(cpu_wait, it_is_the_second_number_in_nanoseconds)
{
    cr_expect_eq(read_text("111000 222999 3\n"), 222);
    cr_expect_eq(read_text("18446744073709551615 18446744073709551615 1\n"), UINT64_MAX / 1000);
    cr_expect_eq(read_text(""), 0);
    cr_expect_eq(cpu_wait_read_us(-1), 0);
}

Test(cpu_wait, it_grows_while_another_process_has_the_cpu_and_ignores_a_new_threads_past)
{
    if (access("/proc/thread-self/schedstat", R_OK) != 0) cr_skip_test("there is no schedstat");
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    cr_assert_eq(sched_setaffinity(0, sizeof one, &one), 0);
    struct cpu_wait own = {0};
    cr_expect_eq(cpu_wait_total_us(&own), 0);

    pid_t other = fork();
    if (other == 0) {
        while (loop_thread_cpu_us() < 100000) continue;
        _exit(0);
    }
    cr_assert_gt(other, 0);
    while (waitpid(other, NULL, WNOHANG) == 0) continue;
    cr_expect_gt(cpu_wait_total_us(&own), 20000);

    struct cpu_wait moved = {.thread_id = gettid() + 1, .total_us = 7};
    cr_expect_eq(cpu_wait_total_us(&moved), 7);
}
