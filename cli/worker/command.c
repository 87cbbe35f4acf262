#include "cli/worker/command.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "common/base/check.h"

#define STATUS_NOT_FOUND 127

/* Unlike a pipe, a file does not make the worker wait for a command that reads little. */
static int open_input(struct slice input)
{
    int fd = memfd_create("record", MFD_CLOEXEC);
    for (size_t done = 0; fd >= 0 && done < input.size;) {
        ssize_t size = pwrite(fd, input.data + done, input.size - done, (off_t)done);
        if (size > 0) done += (size_t)size;
        if (size > 0 || errno == EINTR) continue;
        close(fd);
        return -1;
    }
    return fd;
}

static void set_number(const char *name, long long value)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%lld", value);
    setenv(name, text, 1);
}

/* The record of a worker that dies goes to another one, so the command must not continue. */
static _Noreturn void become_command(const char *line, int input, pid_t worker)
{
    sigset_t none;
    sigemptyset(&none);
    signal(SIGPIPE, SIG_DFL);
    signal(SIGXFSZ, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == worker &&
        dup2(input, STDIN_FILENO) == STDIN_FILENO)
        execl("/bin/sh", "sh", "-c", line, (char *)NULL);
    _exit(STATUS_NOT_FOUND);
}

static sigset_t child_signal(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    return set;
}

pid_t command_start(const char *line, const struct held_item *record, struct slice input)
{
    sigset_t set = child_signal();
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGCHLD, SIG_DFL); /* If it is ignored, the status is lost. */
    setenv("RECORD_TOPIC", record->topic, 1);
    set_number("RECORD_PARTITION", record->partition);
    set_number("RECORD_OFFSET", record->first_offset);
    set_number("RECORD_DELIVERY_COUNT", record->delivery_count);

    int fd = open_input(input);
    pid_t worker = getpid(), pid = fd >= 0 ? fork() : -1;
    if (pid == 0) become_command(line, fd, worker);
    if (pid < 0) fail("cannot start the command: %s", strerror(errno));
    if (fd >= 0) close(fd);
    return pid;
}

bool command_wait(pid_t pid, uint32_t wait_ms, int *status)
{
    sigset_t set = child_signal();
    struct timespec wait = {wait_ms / 1000, (long)(wait_ms % 1000) * 1000000};
    (void)sigtimedwait(&set, NULL, &wait);
    pid_t ended = waitpid(pid, status, WNOHANG);
    CHECK(ended >= 0);
    return ended == pid;
}
