#include "tests/sim/program/workers.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/check.h"
#include "tests/sim/program/totals.h"
#include "tests/sim/scenarios/raft_sim.h"
#include "tests/sim/schedule/dense.h"
#include "tests/sim/schedule/options.h"

#define RAFT_DURATION_MS (10 * 1000)

static struct run_result run_raft(uint64_t seed, FILE *failure_report)
{
    struct raft_sim_options o = {.seed = seed, .duration_ms = RAFT_DURATION_MS};
    struct raft_sim_result r = raft_sim_run(&o);
    struct run_result out = {.seed = seed,
                             .trace_hash = r.history_hash,
                             .simulated_ms = o.duration_ms,
                             .terms = r.leaders,
                             .decisions = r.commits};
    if (r.violation == NULL) return out;
    (void)snprintf(out.violation, sizeof out.violation, "[raft] %s", r.violation);
    if (failure_report != NULL) (void)fprintf(failure_report, "violation: %s\n", out.violation);
    return out;
}

static struct run_result run_schedule(const struct flags *f, const struct schedule *s,
                                      const struct run_print *print)
{
    struct cluster_options o = schedule_options(s, f->seed);
    o.world.verbose = f->verbose;
    struct run_result r = run_seed(&o, (struct run_steps){s, f->record}, print);
    r.seed = f->seed;
    return r;
}

static struct run_result run_dense(const struct flags *f, const struct run_print *print)
{
    static struct schedule s;
    dense_draw(f->seed, &s);
    return run_schedule(f, &s, print);
}

static struct run_result run_any(const struct flags *f, const struct run_print *print)
{
    canary_active = f->canary == NULL || f->is_canary_disabled ? CANARY_NONE : f->canary->id;
    if (f->schedule != NULL) return run_schedule(f, f->schedule, print);
    if (flags_are_dense(f)) return run_dense(f, print);
    if (f->canary != NULL && f->canary->scenario == SCENARIO_RAFT)
        return run_raft(f->seed, print->failure_report);

    struct cluster_options o = flags_options(f);
    return run_seed(&o, (struct run_steps){.record = f->record}, print);
}

/* A failure's output, buffered until it can be printed in order. */
struct reporting {
    char *text;
    size_t size;
    FILE *to;
};

static void reporting_open(struct reporting *t)
{
    t->to = open_memstream(&t->text, &t->size);
    CHECK(t->to != NULL);
}

static void reporting_close(struct reporting *t)
{
    if (t->to == NULL) return;
    (void)fclose(t->to);
    t->to = NULL;
    if (t->size > REPORT_MAX_BYTES) t->size = REPORT_MAX_BYTES;
}

/* The one run of this process, if there is one. */
static struct {
    const struct flags *flags;
    int to; /* A pipe for the result; -1: it is printed. */
} running;

static void report(const struct run_result *r, struct reporting *failure_report)
{
    const struct flags *f = running.flags;
    reporting_close(failure_report);
    if (running.to >= 0) {
        bool ok = write(running.to, r, sizeof *r) == (ssize_t)sizeof *r &&
                  write(running.to, failure_report->text, failure_report->size) ==
                      (ssize_t)failure_report->size;
        _exit(ok ? 0 : STATUS_USAGE);
    }
    totals_print(r, stdout);
    (void)printf("trace %016llx\n", (unsigned long long)r->trace_hash);
    (void)fwrite(failure_report->text, 1, failure_report->size, stdout);
    free(failure_report->text);
    if (r->violation[0] != '\0') flags_print_replay(f, stdout);
    (void)fflush(stdout);
}

/* The program under test failed a CHECK or crashed. The failure report may explain why. */
static void on_crash(int signal)
{
    (void)signal;
    struct run_result r = {.seed = running.flags->seed};
    struct reporting failure_report = {0};
    reporting_open(&failure_report);
    FILE *logs = running.flags->prints_logs ? stdout : NULL;
    run_report_crash(r.violation, sizeof r.violation, logs, failure_report.to);
    report(&r, &failure_report);
    _exit(STATUS_VIOLATION);
}

int worker_run_here(const struct flags *f)
{
    running.flags = f;
    running.to = -1;
    if (f->canary == NULL && f->schedule == NULL && !f->is_dense) {
        (void)printf("features:");
        features_print_flags(f->features, f->seed, stdout);
        (void)printf("\n");
    }
    (void)signal(SIGABRT, on_crash);
    struct reporting failure_report = {0};
    reporting_open(&failure_report);
    struct run_result r = run_any(f, &(struct run_print){.out = stdout,
                                                         .logs = f->prints_logs ? stdout : NULL,
                                                         .failure_report = failure_report.to});
    report(&r, &failure_report);
    if (r.violation[0] != '\0') return STATUS_VIOLATION;
    return totals_have_mistake(&r, f->mistake_kinds, stdout) ? EXIT_SUCCESS : STATUS_VIOLATION;
}

/* ---- Many seeds, each in its own process, so that a crash is a result. ---- */

static _Noreturn void run_in_worker(const struct flags *f)
{
    struct reporting failure_report = {0};
    reporting_open(&failure_report);
    running.flags = f;
    if (f->is_silent) CHECK(freopen("/dev/null", "w", stderr) != NULL);
    (void)signal(SIGABRT, on_crash);
    FILE *to = f->is_silent ? NULL : failure_report.to;
    struct run_result r = run_any(f, &(struct run_print){.failure_report = to});
    struct run_result again = r;
    if (f->compares) again = run_any(f, &(struct run_print){0});
    if (r.violation[0] == '\0' && again.trace_hash != r.trace_hash) {
        (void)snprintf(r.violation, sizeof r.violation,
                       "[trace] the same seed produced different traces: %016llx and %016llx",
                       (unsigned long long)r.trace_hash, (unsigned long long)again.trace_hash);
    }
    report(&r, &failure_report);
    UNREACHABLE();
}

void worker_start(const struct flags *f, struct worker *w)
{
    int ends[2];
    CHECK(pipe(ends) == 0);
    (void)fflush(stdout);
    w->pid = fork();
    CHECK(w->pid >= 0);
    if (w->pid == 0) {
        (void)close(ends[0]);
        running.to = ends[1];
        run_in_worker(f);
    }
    (void)close(ends[1]);
    w->from = ends[0];
    w->flags = *f;
    w->is_running = true;
}

uint32_t workers_await_any(struct worker workers[WORKERS_MAX])
{
    struct pollfd pipes[WORKERS_MAX];
    for (uint32_t i = 0; i < WORKERS_MAX; i++)
        pipes[i] = (struct pollfd){workers[i].is_running ? workers[i].from : -1, POLLIN, 0};
    int count;
    while ((count = poll(pipes, WORKERS_MAX, -1)) < 0) CHECK(errno == EINTR);

    for (uint32_t i = 0; i < WORKERS_MAX; i++) workers[i].is_running &= pipes[i].revents == 0;
    return (uint32_t)count;
}

struct run_result worker_wait(struct worker *w, char *failure_report)
{
    struct run_result r = {0};
    size_t got = 0;
    ssize_t part;
    while (got < sizeof r && (part = read(w->from, (uint8_t *)&r + got, sizeof r - got)) > 0) {
        got += (size_t)part;
    }
    size_t report_size = 0;
    while (failure_report != NULL && report_size < REPORT_MAX_BYTES &&
           (part = read(w->from, failure_report + report_size, REPORT_MAX_BYTES - report_size)) >
               0) {
        report_size += (size_t)part;
    }
    if (failure_report != NULL) failure_report[report_size] = '\0';
    int status = 0;
    (void)waitpid(w->pid, &status, 0);
    (void)close(w->from);
    if (got < sizeof r) {
        r = (struct run_result){0};
        (void)snprintf(r.violation, sizeof r.violation,
                       "[crash] the program under test has crashed (status %d)", status);
    }
    r.seed = w->flags.seed;
    w->pid = 0;
    return r;
}
