/* The life of a command's process, and its clock, randomness, environment, output and children. */
#include "tests/sim/command/process.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cli/base/clock.h"
#include "cli/base/interrupt.h"
#include "cli/base/wait_notice.h"
#include "cli/doctor/tasks.h"
#include "common/base/check.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/command/stand_ins.h"
#include "tests/sim/world/sim_guest.h"

#define LIFE_MAX_S 3600u
#define UPTIME_US 1000000000ull /* A real monotonic clock is never near 0. */
#define TASK_OUTPUT_MAX_BYTES (16u << 20)
#define LOGGED_SIZE 400 /* Of a line of output. */
#define BOOTSTRAP "JACKDAW_BOOTSTRAP"

/* From link.py. */
int command_main(int argc, char **argv);
extern char __start_command_state[], __stop_command_state[];

/* NULL without LeakSanitizer. */
__attribute__((weak)) void __lsan_disable(void);
__attribute__((weak)) void __lsan_enable(void);

/* The function that runs, main() or a task, and where it ends early. */
struct frame {
    jmp_buf end;
    int status;
    FILE *out;
    FILE *err;
    struct task *task; /* NULL: main(). */
    long out_size;     /* When the task's timeout began, ... */
    uint64_t due_us;   /* ... and its end. */
    struct frame *parent;
};

static struct process *current;
static struct frame *frame;
static uint64_t began_us;
static int main_argc;
static char **main_argv;
static char bootstrap[1024];
static char *variables[] = {bootstrap, NULL};

FILE *command_os_stdout, *command_os_stderr;
char **command_os_environ = variables;

struct process *process_current(void)
{
    CHECK(current != NULL);
    return current;
}

static struct sim *world(void)
{
    return process_current()->cluster->sim;
}

_Noreturn void process_forbid(const char *what)
{
    (void)fprintf(stderr, "the command has called %s, which the simulator does not have\n", what);
    UNREACHABLE();
}

/* A real process leaves its memory to exit(). Only the leaks of the world count. */
static void count_leaks(bool is_counted)
{
    if (__lsan_enable != NULL) (is_counted ? __lsan_enable : __lsan_disable)();
}

/* The first call saves the variables of the command, and the others restore them. The section
 * includes the red zones of AddressSanitizer. */
__attribute__((no_sanitize_address)) static void reset_variables(void)
{
    static char *initial;
    volatile char *state = __start_command_state;
    size_t size = (uintptr_t)__stop_command_state - (uintptr_t)__start_command_state;
    if (initial != NULL) {
        for (size_t i = 0; i < size; i++) state[i] = initial[i];
        return;
    }
    initial = malloc(size);
    CHECK(initial != NULL);
    for (size_t i = 0; i < size; i++) initial[i] = state[i];
}

/* ---- Waiting. ---- */

static _Noreturn void leave(int status)
{
    frame->status = status;
    longjmp(frame->end, 1);
}

static bool is_killed(void)
{
    return sim_node_state(current->node) == SIM_DOWN || sim_violated(world()) != NULL;
}

void process_watch_effect(void)
{
    if (current != NULL && current->has_effect != NULL && current->has_effect(current->effect_arg))
        current->has_effect = NULL;
}

struct condition {
    bool (*is_done)(void *arg);
    void *arg;
};

static bool is_over(void *condition)
{
    const struct condition *c = condition;
    process_watch_effect();
    return is_killed() || (c->is_done != NULL && c->is_done(c->arg));
}

static void maybe_extend_task(void)
{
    if (frame->task == NULL || ftell(frame->out) == frame->out_size) return;

    frame->out_size = ftell(frame->out);
    frame->due_us = sim_now_us(world()) + frame->task->timeout_ms * 1000ull;
}

bool process_wait(bool (*is_done)(void *arg), void *arg, uint64_t timeout_us)
{
    uint64_t end_us = sim_now_us(world()) + timeout_us;
    maybe_extend_task();
    bool is_cut = frame->due_us < end_us;
    count_leaks(true);
    bool has_happened = sim_run_while_not(world(), is_over, &(struct condition){is_done, arg},
                                          is_cut ? frame->due_us : end_us);
    count_leaks(false);
    if (!is_killed() && (has_happened || !is_cut)) return has_happened;

    if (!is_killed() && frame->task != NULL) frame->task->has_timed_out = true;
    if (!is_killed() && frame->task == NULL)
        sim_violation(world(), "[command] it has not ended after %u s", LIFE_MAX_S);
    leave(PROCESS_KILLED);
}

static void wait_us(uint64_t us)
{
    (void)process_wait(NULL, NULL, us);
}

struct fs *process_fs(void)
{
    return sim_guest_fs(process_current()->node, wait_us);
}

/* ---- main() and tasks. ---- */

static void enter(struct frame *f)
{
    frame = f;
    command_os_stdout = f != NULL ? f->out : NULL;
    command_os_stderr = f != NULL ? f->err : NULL;
}

static void call(void)
{
    if (setjmp(frame->end) != 0) return;

    const struct task *t = frame->task;
    int status = t != NULL ? t->run(t->arg) : command_main(main_argc, main_argv);
    frame->status = status;
}

static int run_frame(struct task *task, struct capture *out, struct capture *err)
{
    struct frame f = {.out = open_memstream(&out->text, &out->size),
                      .err = open_memstream(&err->text, &err->size),
                      .task = task,
                      .out_size = -1,
                      .due_us = began_us + LIFE_MAX_S * 1000000ull,
                      .parent = frame};
    CHECK(f.out != NULL && f.err != NULL);
    enter(&f);
    if (task == NULL) count_leaks(false);
    call();
    if (task == NULL) count_leaks(true);
    enter(f.parent);
    CHECK(fclose(f.out) == 0);
    CHECK(fclose(f.err) == 0);
    return f.status;
}

static struct writer take_capture(struct capture c)
{
    struct writer w = writer_with(TASK_OUTPUT_MAX_BYTES);
    write_bytes(&w, c.text, c.size);
    free(c.text);
    return w;
}

/* One after the other, and with the variables of their parent. */
void tasks_run(struct task *tasks, size_t count)
{
    for (struct task *t = tasks; t < tasks + count; t++) {
        struct capture out, err;
        t->status = run_frame(t, &out, &err);
        t->output = take_capture(out);
        t->errors = take_capture(err);
        if (is_killed()) leave(PROCESS_KILLED);
    }
}

/* ---- The process. ---- */

static uint64_t turn(void *process, const struct env_event *events, uint32_t count)
{
    (void)process;
    for (uint32_t i = 0; i < count; i++) network_on_event(&events[i]);
    return ENV_NEVER;
}

static void open_process(void *process, struct sim_node *node, struct env *const *envs,
                         uint32_t actor_count, struct sim_process *out)
{
    struct process *p = process;
    CHECK(actor_count == 1);
    p->node = node;
    p->env = envs[0];
    *out = (struct sim_process){.turns = {turn}, .actors = {p}};
}

static void log_lines(struct env *env, const char *mark, const char *text)
{
    while (*text != '\0') {
        size_t size = strcspn(text, "\n");
        for (size_t at = 0; at < size; at += LOGGED_SIZE) {
            int part = (int)(size - at < LOGGED_SIZE ? size - at : LOGGED_SIZE);
            char line[LOGGED_SIZE + 8];
            (void)snprintf(line, sizeof line, "%s %.*s", mark, part, text + at);
            env->ops->log(env, LOG_INFO, line);
        }
        text += size + (text[size] == '\n');
    }
}

int process_run(struct process *p, int argc, char **argv, struct capture *out, struct capture *err)
{
    CHECK(current == NULL);
    CHECK(sim_in_turn(p->cluster->sim) == NULL);

    current = p;
    main_argc = argc;
    main_argv = argv;
    began_us = sim_now_us(world());
    (void)snprintf(bootstrap, sizeof bootstrap, BOOTSTRAP "=%s", p->bootstrap);
    reset_variables();
    sim_node_start(p->node, 1, open_process, p);
    process_watch_effect();
    log_lines(p->env, "$", p->line);
    int status = run_frame(NULL, out, err);
    log_lines(p->env, ">", out->text);
    log_lines(p->env, "!", err->text);
    log_info(p->env, "exit status %d", status);

    env_stop(p->env);
    if (!is_killed()) sim_node_wake(p->node);
    (void)sim_run_while_not(world(), is_over, &(struct condition){0}, UINT64_MAX);
    sim_node_kill(p->node);
    network_close();
    current = NULL;
    return status;
}

/* ---- cli/base/clock.c and interrupt.c ---- */

uint64_t clock_ns(void)
{
    return (UPTIME_US + sim_now_us(world())) * 1000;
}

uint64_t clock_ms(void)
{
    return clock_ns() / 1000000;
}

int64_t clock_wall_ms(void)
{
    return env_wall_ms(process_current()->env);
}

bool clock_cpu_ns(pid_t pid, uint64_t *out)
{
    (void)pid;
    (void)out;
    process_forbid("clock_cpu_ns");
}

void pause_us(uint32_t us)
{
    wait_us(us);
}

/* No signal arrives. */
void interrupt_note(const char *text)
{
    (void)text;
}

/* Nobody watches a command wait. */
void wait_notice_enable(void)
{
}

void wait_notice(uint64_t since_ms, const char *format, ...)
{
    (void)since_ms, (void)format;
}

void wait_notice_begin(uint64_t since_ms, const char *format, ...)
{
    (void)since_ms, (void)format;
}

void wait_notice_end(bool has_timed_out)
{
    (void)has_timed_out;
}

/* ---- The C library. ---- */

void command_os_exit(int status)
{
    leave(status);
}

char *command_os_getenv(const char *name)
{
    return strcmp(name, BOOTSTRAP) == 0 ? bootstrap + sizeof BOOTSTRAP : NULL;
}

ssize_t command_os_getrandom(void *to, size_t size, unsigned flags)
{
    (void)flags;
    env_random(process_current()->env, to, size);
    return (ssize_t)size;
}

/* `restore` then does the work of its threads itself. */
int command_os_pthread_create(void)
{
    return EAGAIN;
}

int command_os_isatty(int fd)
{
    (void)fd;
    return 0;
}

/* The time zone is UTC. */
void command_os_tzset(void)
{
}

struct tm *command_os_localtime_r(const time_t *seconds, struct tm *out)
{
    return gmtime_r(seconds, out);
}

int command_os_printf(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int size = vfprintf(command_os_stdout, format, args);
    va_end(args);
    return size;
}

int command_os___printf_chk(int level, const char *format, ...)
{
    (void)level;
    va_list args;
    va_start(args, format);
    int size = vfprintf(command_os_stdout, format, args);
    va_end(args);
    return size;
}

int command_os_puts(const char *text)
{
    return fprintf(command_os_stdout, "%s\n", text);
}

int command_os_putchar(int c)
{
    return fputc(c, command_os_stdout);
}
