#include "cli/doctor/tasks.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/text.h"
#include "cli/base/wait_notice.h"
#include "common/base/check.h"

#define RUNNING_MAX 64
#define OUTPUT_MAX_BYTES (256u << 20)
#define ERRORS_MAX_BYTES (1u << 20)

static void run_child(const struct task *t, pid_t parent, int output, int errors)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGPIPE, SIG_IGN);
    if (getppid() != parent) _exit(EXIT_FAILED);
    if (dup2(output, STDOUT_FILENO) < 0 || dup2(errors, STDERR_FILENO) < 0) _exit(EXIT_FAILED);
    _exit(after_output(t->run(t->arg)));
}

static void close_descriptor(int *fd)
{
    if (*fd >= 0) (void)close(*fd);
    *fd = -1;
}

static bool start(struct task *t)
{
    int output[2] = {-1, -1}, errors[2] = {-1, -1};
    pid_t parent = getpid(), pid = -1;
    t->output = writer_with(OUTPUT_MAX_BYTES);
    t->errors = writer_with(ERRORS_MAX_BYTES);
    t->status = -1;
    (void)fflush(NULL); /* The child would repeat buffered output. */
    if (pipe2(output, O_CLOEXEC) == 0 && pipe2(errors, O_CLOEXEC) == 0) pid = fork();
    if (pid == 0) run_child(t, parent, output[1], errors[1]);
    if (pid < 0) {
        write_slice(&t->errors, slice_of_text(strerror(errno)));
        close_descriptor(&output[0]);
        close_descriptor(&errors[0]);
    }
    close_descriptor(&output[1]);
    close_descriptor(&errors[1]);
    t->pid = pid > 0 ? pid : 0;
    t->fds[0] = output[0];
    t->fds[1] = errors[0];
    t->began_ms = clock_ms();
    t->due_ms = t->began_ms + t->timeout_ms;
    return pid > 0;
}

static void receive(struct task *t, int stream)
{
    uint8_t bytes[65536];
    ssize_t got = read(t->fds[stream], bytes, sizeof bytes);
    if (got < 0 && errno == EINTR) return;
    if (got <= 0) {
        close_descriptor(&t->fds[stream]);
        return;
    }
    write_bytes(stream == 0 ? &t->output : &t->errors, bytes, (size_t)got);
    if (stream == 0) t->due_ms = clock_ms() + t->timeout_ms;
}

/* Returns whether the task has ended. */
static bool maybe_finish(struct task *t)
{
    CHECK(t->pid > 0);
    bool is_open = t->fds[0] >= 0 || t->fds[1] >= 0;
    t->has_timed_out = is_open && clock_ms() >= t->due_ms;
    if (is_open && !t->has_timed_out && writer_ok(&t->output)) return false;

    int status = 0;
    if (is_open) (void)kill(t->pid, SIGKILL);
    while (waitpid(t->pid, &status, 0) < 0 && errno == EINTR) continue;
    if (!is_open && WIFEXITED(status) && writer_ok(&t->output)) t->status = WEXITSTATUS(status);
    close_descriptor(&t->fds[0]);
    close_descriptor(&t->fds[1]);
    t->pid = 0;
    return true;
}

static void wait_for_output(struct task *const *running, size_t count)
{
    struct pollfd polled[2 * RUNNING_MAX];
    uint64_t now_ms = clock_ms(), due_ms = UINT64_MAX;
    CHECK(count > 0 && count <= RUNNING_MAX);
    for (size_t i = 0; i < 2 * count; i++) {
        polled[i] = (struct pollfd){.fd = running[i / 2]->fds[i % 2], .events = POLLIN};
        if (running[i / 2]->due_ms < due_ms) due_ms = running[i / 2]->due_ms;
    }
    const struct task *oldest = running[0];
    for (size_t i = 1; i < count; i++) {
        if (running[i]->began_ms < oldest->began_ms) oldest = running[i];
    }
    wait_notice_begin(oldest->began_ms, "%s",
                      oldest->subject != NULL ? oldest->subject : "an answer from the nodes");
    int ready = poll(polled, 2 * count, due_ms > now_ms ? (int)(due_ms - now_ms) : 0);
    wait_notice_end(ready == 0);
    if (ready <= 0) return;

    for (size_t i = 0; i < 2 * count; i++) {
        if (polled[i].revents != 0) receive(running[i / 2], (int)(i % 2));
    }
}

void tasks_run(struct task *tasks, size_t count)
{
    struct task *running[RUNNING_MAX];
    size_t running_count = 0, next = 0;
    (void)signal(SIGCHLD, SIG_DFL); /* If it is ignored, waitpid() has no status. */
    for (;;) {
        for (; next < count && running_count < RUNNING_MAX; next++) {
            if (start(&tasks[next])) running[running_count++] = &tasks[next];
        }
        if (running_count == 0) return;

        wait_for_output(running, running_count);
        for (size_t i = running_count; i-- > 0;) {
            if (maybe_finish(running[i])) running[i] = running[--running_count];
        }
    }
}
