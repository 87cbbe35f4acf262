#include "cli/records/consume_output.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/text.h"
#include "common/base/check.h"

#define BUFFER_BYTES 65536
#define WAIT_MS 100
#define STALL_MS 3000

static volatile sig_atomic_t interrupted;

/* The alarm repeats. It ends a write() to a terminal that begins to block after the signal. */
static void on_signal(int signal_number)
{
    (void)signal_number;
    interrupted = 1;
    alarm(1);
}

bool consume_is_interrupted(void)
{
    return interrupted != 0;
}

void consume_output_init(struct consume_output *out, bool catches_hangup)
{
    struct stat st;
    struct sigaction action = {.sa_handler = on_signal}; /* Without SA_RESTART. */
    out->stream = open_memstream(&out->bytes, &out->size);
    CHECK(out->stream != NULL);
    out->is_file = fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode);
    out->ignored_sigpipe = signal(SIGPIPE, SIG_IGN) == SIG_IGN;
    signal(SIGXFSZ, SIG_IGN);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGALRM, &action, NULL);
    if (catches_hangup && signal(SIGHUP, SIG_IGN) != SIG_IGN) sigaction(SIGHUP, &action, NULL);
}

bool consume_output_add(struct consume_output *out, int64_t *position, int64_t next)
{
    CHECK(out->count < OUTPUT_RECORDS_MAX);
    CHECK(fflush(out->stream) == 0 && !ferror(out->stream)); /* Only an allocation can fail. */

    out->records[out->count].end = out->size;
    out->records[out->count].position = position;
    out->records[out->count++].next = next;
    return out->count == OUTPUT_RECORDS_MAX || out->size >= BUFFER_BYTES;
}

static void give_up(struct consume_output *out, int error)
{
    out->is_over = true;
    out->error = error;
}

/* A pipe that is ready takes PIPE_BUF bytes whole and without blocking. */
static size_t next_size(const struct consume_output *out)
{
    if (out->is_file) return out->size - out->written_size;

    size_t size = PIPE_BUF;
    for (size_t i = out->written_count; i < out->count; i++) {
        if (out->records[i].end - out->written_size > PIPE_BUF) break;
        size = out->records[i].end - out->written_size;
    }
    return size;
}

/* False: nothing was written within WAIT_MS. */
static bool write_some(struct consume_output *out)
{
    struct pollfd ready = {.fd = STDOUT_FILENO, .events = POLLOUT};
    if (!out->is_file && poll(&ready, 1, WAIT_MS) <= 0) return false;

    ssize_t size = write(STDOUT_FILENO, out->bytes + out->written_size, next_size(out));
    if (size < 0 && errno != EINTR && errno != EAGAIN) give_up(out, errno);
    if (size <= 0) return false;
    out->written_size += (size_t)size;
    out->stalled_since_ms = 0;
    return true;
}

/* Returns whether a part of the next record is written. */
static bool count_written(struct consume_output *out)
{
    size_t i = out->written_count;
    for (; i < out->count && out->records[i].end <= out->written_size; i++)
        *out->records[i].position = out->records[i].next;
    out->written_count = i;
    return out->written_size > (i == 0 ? 0 : out->records[i - 1].end);
}

bool consume_output_write(struct consume_output *out)
{
    if (out->count == 0) return true;

    uint64_t until_ms = clock_ms() + WAIT_MS;
    while (!out->is_over) {
        bool is_inside = count_written(out);
        if (out->written_count == out->count) break;
        if (interrupted && !is_inside) {
            give_up(out, 0);
        } else if (clock_ms() >= until_ms) {
            return false;
        } else if (!write_some(out) && interrupted && is_inside) {
            if (out->stalled_since_ms == 0) out->stalled_since_ms = clock_ms();
            if (clock_ms() - out->stalled_since_ms > STALL_MS) give_up(out, ETIMEDOUT);
        }
    }
    rewind(out->stream);
    out->count = out->written_count = out->written_size = 0;
    return true;
}

void consume_output_probe(struct consume_output *out)
{
    struct pollfd state = {.fd = STDOUT_FILENO};
    if (!out->is_over && poll(&state, 1, 0) > 0 && (state.revents & POLLERR)) give_up(out, EPIPE);
}

_Noreturn void consume_output_exit(struct consume_output *out, int status)
{
    if (out->error == EPIPE && status == EXIT_OK && !out->ignored_sigpipe) {
        signal(SIGPIPE, SIG_DFL);
        raise(SIGPIPE);
    }
    if (out->error == ETIMEDOUT) {
        status = fail("the last record is incomplete: nothing has read standard output for %d s",
                      STALL_MS / 1000);
    } else if (out->error != 0) {
        status = fail("standard output could not be written: %s", strerror(out->error));
    }
    _exit(status);
}
