#include "common/ring/crash_dump.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/base/priority.h"
#include "common/env.h"
#include "common/ring/crash_line.h"
#include "common/ring/ring_file.h"

#define STACK_BYTES (128u * 1024) /* Only a crash touches its pages. */
#define READER_WAIT_MS 200
#define STEP_TIMEOUT_S 10
#define PATH_SIZE (FS_PATH_MAX + 32)
#define SIGNAL_STATUS_BASE 128 /* As shells and container engines report a signal. */

struct block {
    char path[FS_PATH_MAX];
    const uint8_t *_Atomic base; /* NULL: the entry is free. */
    size_t size;
};

static const struct {
    int number;
    const char *name;
} SIGNALS[] = {{SIGABRT, "SIGABRT"},
               {SIGSEGV, "SIGSEGV"},
               {SIGBUS, "SIGBUS"},
               {SIGFPE, "SIGFPE"},
               {SIGILL, "SIGILL"}};
#define SIGNAL_COUNT (sizeof SIGNALS / sizeof SIGNALS[0])

static struct block blocks[ENV_ACTORS_MAX]; /* By actor; only its thread changes an entry. */
static struct sigaction handlers_before[SIGNAL_COUNT];
static bool is_installed;
static pthread_key_t stack_key;
static char node_name[32];
static char node_directory[FS_PATH_MAX]; /* "": not known yet. */
static struct crash_report report;
static atomic_int crashed_thread; /* 0: none. */
static volatile sig_atomic_t crash_number;

/* ---- Files. ---- */

static const char *path_of(char out[PATH_SIZE], const char *directory, const char *name)
{
    struct crash_text path = {.to = out, .size = PATH_SIZE};
    crash_text_add(&path, directory);
    crash_text_add(&path, "/");
    crash_text_add(&path, name);
    return out;
}

static bool write_file(const char *path, int flags, const void *bytes, size_t size)
{
    flags |= O_WRONLY | O_CREAT | O_CLOEXEC;
    int fd = open(path, flags, 0600);
    if (fd < 0 && errno == EMFILE && close(STDIN_FILENO) == 0) fd = open(path, flags, 0600);
    if (fd < 0) return false;

    size_t done = 0;
    while (done < size) {
        ssize_t n = pwrite(fd, (const uint8_t *)bytes + done, size - done, (off_t)done);
        if (n <= 0) break;
        done += (size_t)n;
    }
    (void)close(fd);
    return done == size;
}

#ifdef __SANITIZE_THREAD__
void AnnotateIgnoreReadsBegin(const char *file, int line);
void AnnotateIgnoreReadsEnd(const char *file, int line);
#else
#define AnnotateIgnoreReadsBegin(file, line) ((void)0)
#define AnnotateIgnoreReadsEnd(file, line) ((void)0)
#endif

/* The owner may be changing the ring. The format allows that, so it is no race to report. */
static bool write_ring(const struct block *b, const char *path, int flags)
{
    AnnotateIgnoreReadsBegin(__FILE__, __LINE__);
    const uint8_t *base = b->base;
    bool is_written = base != NULL && write_file(path, flags, base, b->size);
    AnnotateIgnoreReadsEnd(__FILE__, __LINE__);
    return is_written;
}

static void write_block(uint32_t actor)
{
    (void)write_ring(&blocks[actor], blocks[actor].path, 0);
}

void crash_dump_write(void)
{
    for (uint32_t actor = 0; actor < ENV_ACTORS_MAX; actor++) write_block(actor);
}

/* Also removes the ring of an earlier series if this run has none. */
static void keep_block(uint32_t actor)
{
    char name[32], path[PATH_SIZE];
    struct crash_text text = {.to = name, .size = sizeof name};
    crash_text_add(&text, RING_FILE_PREFIX);
    crash_text_add_number(&text, actor, 10, 1);
    crash_text_add(&text, RING_FILE_CRASH_SUFFIX);
    path_of(path, node_directory, name);
    if (!write_ring(&blocks[actor], path, O_TRUNC)) (void)unlink(path);
}

/* On a full disk, the new report takes the space of the old one. */
static void write_report(void)
{
    static char text[CRASH_TEXT_SIZE];
    char path[PATH_SIZE], temporary[PATH_SIZE];
    size_t size = crash_report_format(&report, text);
    path_of(path, node_directory, CRASH_FILE_NAME);
    path_of(temporary, node_directory, CRASH_FILE_NAME ".tmp");
    if (write_file(temporary, O_TRUNC, text, size) && rename(temporary, path) == 0) return;

    (void)unlink(temporary);
    if (write_file(path, 0, text, size)) (void)!truncate(path, (off_t)size);
}

bool crash_dump_read(const char *directory, struct crash_report *out)
{
    char path[PATH_SIZE], text[CRASH_TEXT_SIZE];
    int fd = open(path_of(path, directory, CRASH_FILE_NAME), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t size = fd >= 0 ? read(fd, text, sizeof text) : 0;
    if (fd >= 0) (void)close(fd);
    return crash_report_parse(slice_of(text, size > 0 ? (size_t)size : 0), out);
}

/* ---- The end of the process. ---- */

static void set_handler(int number, void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = SA_ONSTACK};
    (void)sigaction(number, &action, NULL);
}

static void set_blocked(int number, bool is_blocked)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, number);
    (void)pthread_sigmask(is_blocked ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
}

/* The kernel discards the signals that process 1 of a container sends to itself. So a copy of this
 * thread takes the signal and leaves the core dump, and the exit status stands for the signal. */
static _Noreturn void end_now(void)
{
    set_handler(crash_number, SIG_DFL);
    set_blocked(crash_number, false);
    pid_t copy = getpid() == 1 ? _Fork() : 0;
    if (copy == 0) (void)kill(getpid(), crash_number);
    if (copy > 0) (void)waitpid(copy, NULL, 0);
    _exit(SIGNAL_STATUS_BASE + crash_number);
}

static void on_timeout(int number)
{
    (void)number;
    end_now();
}

/* The signal arrives when the handler has returned, so that a core dump shows the original state.
 * In process 1 the instruction faults again, which the kernel does not discard. */
static void end_after_return(const siginfo_t *info)
{
    if (getpid() == 1 && info->si_code <= 0) end_now();

    if (getpid() == 1) (void)alarm(STEP_TIMEOUT_S);
    set_handler(crash_number, SIG_DFL);
    set_blocked(crash_number, true);
    (void)raise(crash_number);
}

/* ---- The handler. ---- */

/* The process ends even if nobody reads its log: it waits for the reader only briefly. */
static void write_line(const char *line)
{
    static char bytes[PRIORITY_PREFIX_SIZE + CRASH_LINE_SIZE + 1];
    struct crash_text text = {.to = bytes, .size = sizeof bytes};
    crash_text_add(&text, priority_prefix(PRIORITY_CRITICAL));
    crash_text_add(&text, line);
    crash_text_add(&text, "\n");
    struct pollfd p = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&p, 1, READER_WAIT_MS) == 1) (void)!write(STDERR_FILENO, bytes, text.used);
}

static void write_evidence(const struct crash_signal *signal)
{
    static char line[CRASH_LINE_SIZE];
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    int64_t wall_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    crash_line_write(signal, node_name, wall_ms,
                     &(struct crash_text){.to = line, .size = sizeof line});
    write_line(line);
    if (node_directory[0] == '\0') return;

    crash_report_add(&report, wall_ms, line);
    write_report();
    for (uint32_t actor = 0; actor < ENV_ACTORS_MAX; actor++) {
        (void)alarm(STEP_TIMEOUT_S);
        if (report.count == 1) keep_block(actor);
        write_block(actor);
    }
}

static void call_handler_before(const struct sigaction *before, siginfo_t *info, void *context)
{
    if (before->sa_handler == SIG_DFL || before->sa_handler == SIG_IGN) return;

    (void)sigaction(crash_number, before, NULL);
    if (before->sa_flags & SA_SIGINFO)
        before->sa_sigaction(crash_number, info, context);
    else
        before->sa_handler(crash_number);
}

static void on_crash(int number, siginfo_t *info, void *context)
{
    int first = 0;
    if (!atomic_compare_exchange_strong(&crashed_thread, &first, gettid())) {
        while (first != gettid()) (void)pause();
        if (info->si_code <= 0 && info->si_pid != getpid()) return; /* It was sent once more. */
        crash_line_on_fault();
        end_now();
    }
    size_t index = 0;
    while (index + 1 < SIGNAL_COUNT && SIGNALS[index].number != number) index++;
    crash_number = number;
    /* ThreadSanitizer calls a handler with all signals blocked. */
    for (size_t i = 0; i < SIGNAL_COUNT; i++) set_blocked(SIGNALS[i].number, false);
    set_handler(SIGPIPE, SIG_IGN);
    set_handler(SIGXFSZ, SIG_IGN);
    set_handler(SIGALRM, on_timeout);
    (void)alarm(STEP_TIMEOUT_S);
    write_evidence(&(struct crash_signal){number, SIGNALS[index].name, info, context});
    (void)alarm(0);
    call_handler_before(&handlers_before[index], info, context);
    end_after_return(info);
}

/* ---- Preparation. ---- */

static void free_stack(void *stack)
{
    stack_t current;
    CHECK(sigaltstack(NULL, &current) == 0);
    if (current.ss_sp == stack) CHECK(sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL) == 0);
    CHECK(munmap(stack, STACK_BYTES) == 0);
}

/* Without the memory, the thread runs all the same. A sanitizer has given it a stack already. */
void crash_dump_on_thread_start(void)
{
    stack_t current;
    if (!is_installed) return;
    CHECK(sigaltstack(NULL, &current) == 0);
    if ((current.ss_flags & SS_DISABLE) == 0) return;

    void *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    if (stack == MAP_FAILED) return;
    CHECK(pthread_setspecific(stack_key, stack) == 0);
    CHECK(sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = STACK_BYTES}, NULL) == 0);
}

void crash_dump_register(uint32_t actor, const char *path, const void *base, size_t size)
{
    CHECK(actor < ENV_ACTORS_MAX);

    struct block *b = &blocks[actor];
    b->base = NULL;
    if (base == NULL) return;
    crash_text_add(&(struct crash_text){.to = b->path, .size = sizeof b->path}, path);
    b->size = size;
    b->base = base;
}

static void count_start(const char *directory)
{
    char path[PATH_SIZE], digit = (char)('0' + ++report.starts);
    int fd = open(path_of(path, directory, CRASH_FILE_NAME), O_WRONLY | O_CLOEXEC);
    if (fd < 0) return;

    (void)!pwrite(fd, &digit, 1, CRASH_STARTS_AT);
    (void)close(fd);
}

struct slice crash_dump_open(const char *directory, bool is_controller, int32_t node_id)
{
    static char text[CRASH_TEXT_SIZE];
    CHECK(is_installed);
    CHECK(node_directory[0] == '\0');

    if (!crash_dump_read(directory, &report) || report.is_controller != is_controller ||
        report.node_id != node_id)
        report = (struct crash_report){.is_controller = is_controller, .node_id = node_id};
    if (report.count > 0 && report.starts < CRASH_STARTS_MAX) count_start(directory);
    (void)snprintf(node_name, sizeof node_name, "%s-%d", is_controller ? "controller" : "broker",
                   node_id);
    (void)snprintf(node_directory, sizeof node_directory, "%s", directory);
    if (report.count == 0) return (struct slice){0};
    return slice_of(text, crash_report_format(&report, text));
}

void crash_dump_install(const char *program)
{
    CHECK(!is_installed);

    (void)snprintf(node_name, sizeof node_name, "%s", program);
    crash_line_prepare(program);
    CHECK(pthread_key_create(&stack_key, free_stack) == 0);
    is_installed = true;
    crash_dump_on_thread_start();
    /* SA_NODEFER: a fault in the handler must reach the handler. */
    struct sigaction action = {.sa_sigaction = on_crash,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        CHECK(sigaction(SIGNALS[i].number, &action, &handlers_before[i]) == 0);
        set_blocked(SIGNALS[i].number, false);
    }
}
