/* sim: runs simulated clusters from seeds. See --help. */
#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/check.h"
#include "tests/sim/canaries.h"
#include "tests/sim/mirror/mirror_run.h"
#include "tests/sim/run.h"
#include "tests/sim/scenarios/raft_sim.h"

#define JOBS_MAX 64
#define TALLIES_MAX 24
#define CANARY_SEEDS_MAX 3000
#define RAFT_DURATION_MS (10 * 1000)
#define STATUS_VIOLATION 1
#define STATUS_USAGE 2
#define KEPT_MAX_BYTES (32 * 1024 * 1024) /* The most that mallopt() takes. */
#define REPORT_MAX_BYTES 32768            /* Fits into a pipe, after the result. */

static const char USAGE[] =
    "usage: sim [--seed N] [--count K] [--seeds FILE] [--until-failure] [--canary NAME] ...\n"
    "\n"
    "Runs simulated clusters of brokers and controllers. The same seed produces the same run,\n"
    "byte for byte.\n"
    "\n"
    "  --seed N          the first seed (default: 1)\n"
    "  --count K         run K consecutive seeds and print totals\n"
    "  --seeds FILE      run the seeds in FILE first (one per line; # starts a comment)\n"
    "  --until-failure   run until a seed fails, or until --count is reached\n"
    "  --report          report failed seeds without failing\n"
    "  --all-faults      fail if a fault type or a counted event never occurred\n"
    "  --canary NAME     enable a deliberate bug (see --list-canaries)\n"
    "  --protocols       let the seed choose the classic or the consumer group protocol\n"
    "  --streams         make all groups streams groups\n"
    "                    (default: classic only)\n"
    "  --transactions    run transactions with every seed (default: with every third)\n"
    "  --security        run ACLs and logins with every seed (default: with one in five)\n"
    "  --no-security     do not draw them; the seeds of --seeds never do\n"
    "  --balancer        brokers join, stay away and return; the cluster must reach a balance\n"
    "  --share           run share groups instead of consumers and their groups\n"
    "  --tiered          tier all topics to a simulated S3 server\n"
    "  --mirror          run a second cluster that mirrors the first one, and takes over\n"
    "  --mistakes        end with mistakes beyond the guarantees, and their remedies\n"
    "  --whole           with --canary: run its scenario without the bug\n"
    "  --canaries        run each canary, or that of --canary; fail if one is not detected\n"
    "  --half 1|2        with --canaries: only those with an odd, or an even, stored seed\n"
    "  --table           with --count: show how many seeds detect each canary, by oracle\n"
    "  --same-trace      run each seed twice and compare the traces\n"
    "  --seconds S       length of the safety phase in simulated seconds (default: 60)\n"
    "  --jobs J          number of parallel processes (default: 1)\n"
    "  --verbose         write all log lines to standard error\n"
    "  --logs            on failure, print the last log lines of every node\n"
    "\n"
    "  sim --seed 42 --verbose\n"
    "  sim --seed 1000 --count 200 --until-failure\n";

struct flags {
    uint64_t seed;
    uint64_t count;
    uint32_t listed_count;
    uint64_t *listed;
    const char *seeds_file;
    bool has_count;
    bool until_failure;
    bool reports;
    bool wants_all_faults;
    bool runs_canaries;
    bool has_protocols;
    bool has_streams;
    bool has_transactions;
    bool has_balancer;
    bool has_share;
    bool has_tiers;
    bool has_mirror;
    bool has_mistakes;
    bool has_security;
    bool draws_no_security;
    bool makes_table;
    bool compares;
    bool verbose;
    bool prints_logs;
    uint64_t seconds;
    uint64_t half; /* 0: all canaries. */
    uint32_t jobs;
    const struct canary_case *canary; /* NULL: none. */
    bool is_canary_disabled;          /* The canary's scenario without its bug. */
};

/* ---- One seed. ---- */

/* A listed seed reproduces a failure that was found without the further clients. */
static bool draws_security(const struct flags *f, uint64_t seed)
{
    for (uint32_t i = 0; i < f->listed_count; i++) {
        if (f->listed[i] == seed) return false;
    }
    return !f->draws_no_security && cluster_options_draws_security(seed);
}

static struct cluster_options options_of(const struct flags *f, uint64_t seed)
{
    struct cluster_options o = cluster_options_draw(seed);
    if (!f->has_protocols) o.consumer_groups = 0;
    if (f->has_streams) cluster_options_streams(&o);
    if (f->canary != NULL) {
        canary_set_scenario(f->canary->scenario, &o);
    } else {
        if (f->has_balancer) cluster_options_balancer(&o);
        if (f->has_transactions || cluster_options_draws_transactions(seed))
            cluster_options_transactions(&o);
        if (f->has_mirror) cluster_options_mirror(&o);
        if (f->has_security || (!f->has_mirror && draws_security(f, seed)))
            cluster_options_security(&o);
        if (f->has_share) cluster_options_share(&o);
        if (f->has_tiers) cluster_options_tiered(&o);
        if (f->has_mistakes) cluster_options_mistakes(&o);
    }
    o.world.verbose = f->verbose;
    if (f->seconds > 0) o.duration_ms = f->seconds * 1000;
    if (o.duration_max_ms < o.duration_ms) o.duration_max_ms = o.duration_ms;
    return o;
}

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

static struct run_result run_any(const struct flags *f, uint64_t seed,
                                 const struct run_print *print)
{
    canary_active = f->canary == NULL || f->is_canary_disabled ? CANARY_NONE : f->canary->id;
    if (f->canary != NULL && f->canary->scenario == SCENARIO_RAFT)
        return run_raft(seed, print->failure_report);

    struct cluster_options o = options_of(f, seed);
    return o.mirror.is_on ? mirror_run_seed(&o, print) : run_seed(&o, print);
}

static void print_replay(const struct flags *f, uint64_t seed, FILE *to)
{
    (void)fprintf(to, "replay: build/sim --seed %llu%s%s%s", (unsigned long long)seed,
                  f->has_streams     ? " --streams"
                  : f->has_protocols ? " --protocols"
                                     : "",
                  f->canary != NULL ? " --canary " : "", f->canary != NULL ? f->canary->name : "");
    if (f->has_transactions) (void)fprintf(to, " --transactions");
    if (f->has_balancer) (void)fprintf(to, " --balancer");
    if (f->has_share) (void)fprintf(to, " --share");
    if (f->has_tiers) (void)fprintf(to, " --tiered");
    if (f->has_mirror) (void)fprintf(to, " --mirror");
    if (f->has_mistakes) (void)fprintf(to, " --mistakes");
    if (f->has_security) (void)fprintf(to, " --security");
    if (draws_security(f, seed) != cluster_options_draws_security(seed))
        (void)fprintf(to, " --no-security");
    if (f->seconds > 0) (void)fprintf(to, " --seconds %llu", (unsigned long long)f->seconds);
    (void)fprintf(to, "\n");
}

static void print_ledger(const struct run_result *r, FILE *to)
{
    (void)fprintf(to, "\nledger:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->ledger.name);
    LEDGER_COUNTS(X)
#undef X
    (void)fprintf(to, "\nmistakes:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->mistakes.name);
    MISTAKE_COUNTS(X)
#undef X
}

static void print_result(const struct run_result *r, FILE *to)
{
    (void)fprintf(to, "simulated %llu.%03llu s: ", (unsigned long long)(r->simulated_ms / 1000),
                  (unsigned long long)(r->simulated_ms % 1000));
    (void)fprintf(
        to, "%llu records acknowledged, %llu of them with acks=1; %llu sent with acks=0; ",
        (unsigned long long)r->acked, (unsigned long long)r->acked1, (unsigned long long)r->sent0);
    (void)fprintf(to, "%llu abandoned; %llu read; %llu acks=1 lost to faults\n",
                  (unsigned long long)r->abandoned, (unsigned long long)r->read,
                  (unsigned long long)r->lost_explained);
    (void)fprintf(to, "%llu reads from followers, ", (unsigned long long)r->follower_reads);
    (void)fprintf(to, "%llu leader changes, %llu terms, %llu decisions\nfaults:",
                  (unsigned long long)r->leader_changes, (unsigned long long)r->terms,
                  (unsigned long long)r->decisions);
    for (uint32_t i = 0; i < FAULT_KIND_COUNT; i++) {
        (void)fprintf(to, " %s %llu", fault_name((enum fault_kind)i),
                      (unsigned long long)r->faults[i]);
    }
    static const char *const actions[] = {
#define X(name) #name,
        ADMIN_ACTIONS(X)
#undef X
    };
    (void)fprintf(to, "\nadmin:");
    for (uint32_t i = 0; i < ACTION_COUNT; i++)
        (void)fprintf(to, " %s %llu", actions[i], (unsigned long long)r->actions[i]);
    (void)fprintf(to, "\ntransactions:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->txns.name);
    TXN_COUNTS(X)
#undef X
    (void)fprintf(to, "\nsecurity:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->access.name);
    ACCESS_COUNTS(X)
#undef X
    (void)fprintf(to, "\nshare:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->share.name);
    SHARE_COUNTS(X)
#undef X
    (void)fprintf(to, "\ntiers:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->tiers.name);
    TIER_COUNTS(X)
#undef X
    (void)fprintf(to, "\nstore:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->store.name);
    SIM_S3_COUNTS(X)
#undef X
    (void)fprintf(to, "\nmirror:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->mirror.name);
    MIRROR_COUNTS(X)
#undef X
    print_ledger(r, to);
    (void)fprintf(to, "\nworld:");
#define X(name) (void)fprintf(to, " %s %llu", #name, (unsigned long long)r->world.name);
    SIM_COUNTS(X)
#undef X
    (void)fprintf(to, "\n");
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
    uint64_t seed;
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
    print_result(r, stdout);
    (void)printf("trace %016llx\n", (unsigned long long)r->trace_hash);
    (void)fwrite(failure_report->text, 1, failure_report->size, stdout);
    free(failure_report->text);
    if (r->violation[0] != '\0') print_replay(f, running.seed, stdout);
    (void)fflush(stdout);
}

/* The program under test failed a CHECK or crashed. The failure report may explain why. */
static void on_crash(int signal)
{
    (void)signal;
    struct run_result r = {.seed = running.seed};
    struct reporting failure_report = {0};
    reporting_open(&failure_report);
    FILE *logs = running.flags->prints_logs ? stdout : NULL;
    run_report_crash(r.violation, sizeof r.violation, logs, failure_report.to);
    report(&r, &failure_report);
    _exit(STATUS_VIOLATION);
}

static int run_one(const struct flags *f)
{
    running.flags = f;
    running.seed = f->seed;
    running.to = -1;
    (void)signal(SIGABRT, on_crash);
    struct reporting failure_report = {0};
    reporting_open(&failure_report);
    struct run_result r = run_any(f, f->seed,
                                  &(struct run_print){.out = stdout,
                                                      .logs = f->prints_logs ? stdout : NULL,
                                                      .failure_report = failure_report.to});
    report(&r, &failure_report);
    return r.violation[0] == '\0' ? EXIT_SUCCESS : STATUS_VIOLATION;
}

/* ---- Many seeds, each in its own process, so that a crash is a result. ---- */

struct worker {
    pid_t pid;
    int from; /* A pipe. */
    uint64_t seed;
};

static _Noreturn void run_in_worker(const struct flags *f, uint64_t seed)
{
    struct reporting failure_report = {0};
    reporting_open(&failure_report);
    running.flags = f;
    running.seed = seed;
    (void)signal(SIGABRT, on_crash);
    struct run_result r =
        run_any(f, seed, &(struct run_print){.failure_report = failure_report.to});
    struct run_result again = r;
    if (f->compares) again = run_any(f, seed, &(struct run_print){0});
    if (r.violation[0] == '\0' && again.trace_hash != r.trace_hash) {
        (void)snprintf(r.violation, sizeof r.violation,
                       "[trace] the same seed produced different traces: %016llx and %016llx",
                       (unsigned long long)r.trace_hash, (unsigned long long)again.trace_hash);
    }
    report(&r, &failure_report);
    UNREACHABLE();
}

static void worker_start(const struct flags *f, uint64_t seed, struct worker *w)
{
    int ends[2];
    CHECK(pipe(ends) == 0);
    (void)fflush(stdout);
    w->pid = fork();
    CHECK(w->pid >= 0);
    if (w->pid == 0) {
        (void)close(ends[0]);
        running.to = ends[1];
        run_in_worker(f, seed);
    }
    (void)close(ends[1]);
    w->from = ends[0];
    w->seed = seed;
}

/* `failure_report` holds REPORT_MAX_BYTES + 1 bytes, or is NULL. */
static struct run_result worker_wait(struct worker *w, char *failure_report)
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
    r.seed = w->seed;
    w->pid = 0;
    return r;
}

/* The run with the minimum of a counter. */
struct least {
    uint64_t value;
    uint64_t seed;
};

static void take_least(struct least *least, uint64_t value, uint64_t seed, bool is_first)
{
    if (is_first || value < least->value) *least = (struct least){.value = value, .seed = seed};
}

static void add_up(struct run_result *sum, const struct run_result *r)
{
    sum->simulated_ms += r->simulated_ms;
    sum->sent0 += r->sent0;
    sum->acked1 += r->acked1;
    sum->acked += r->acked;
    sum->abandoned += r->abandoned;
    sum->read += r->read;
    sum->follower_reads += r->follower_reads;
    sum->lost_explained += r->lost_explained;
    sum->leader_changes += r->leader_changes;
    sum->terms += r->terms;
    sum->decisions += r->decisions;
    for (uint32_t i = 0; i < FAULT_KIND_COUNT; i++) sum->faults[i] += r->faults[i];
    for (uint32_t i = 0; i < ACTION_COUNT; i++) sum->actions[i] += r->actions[i];
#define X(name) sum->txns.name += r->txns.name;
    TXN_COUNTS(X)
#undef X
#define X(name) sum->access.name += r->access.name;
    ACCESS_COUNTS(X)
#undef X
#define X(name) sum->share.name += r->share.name;
    SHARE_COUNTS(X)
#undef X
#define X(name) sum->tiers.name += r->tiers.name;
    TIER_COUNTS(X)
#undef X
#define X(name) sum->store.name += r->store.name;
    SIM_S3_COUNTS(X)
#undef X
#define X(name) sum->mirror.name += r->mirror.name;
    MIRROR_COUNTS(X)
#undef X
#define X(name) sum->ledger.name += r->ledger.name;
    LEDGER_COUNTS(X)
#undef X
#define X(name) sum->mistakes.name += r->mistakes.name;
    MISTAKE_COUNTS(X)
#undef X
#define X(name) sum->world.name += r->world.name;
    SIM_COUNTS(X)
#undef X
}

struct tally {
    char tag[24];
    uint64_t count;
};

struct many {
    const struct flags *f;
    struct run_result sum;
    struct least simulated_ms;
    struct least acked;
    uint64_t done;
    uint64_t failed;
    uint64_t first_failed;
    char violation[RUN_VIOLATION_SIZE]; /* Of the first that failed. */
    struct tally tallies[TALLIES_MAX];
};

/* Returns the oracle that reported the violation. */
static void count_tag(struct many *m, const char *violation)
{
    int size = (int)strcspn(violation, " ");
    for (uint32_t i = 0; i < TALLIES_MAX; i++) {
        struct tally *t = &m->tallies[i];
        if (t->count == 0) (void)snprintf(t->tag, sizeof t->tag, "%.*s", size, violation);
        if (strncmp(t->tag, violation, (size_t)size) != 0 || t->tag[size] != '\0') continue;
        t->count++;
        return;
    }
}

/* A seed that fails without the canary as well proves nothing. Many canaries share a scenario and
 * a seed, and so that run. */
static bool fails_without_canary(const struct flags *f, uint64_t seed)
{
    static struct {
        enum canary_scenario scenario;
        uint64_t seed;
    } passed[256];
    static size_t passed_count;
    for (size_t i = 0; i < passed_count; i++) {
        if (passed[i].scenario == f->canary->scenario && passed[i].seed == seed) return false;
    }
    struct flags plain = *f;
    plain.is_canary_disabled = true;
    struct worker w;
    worker_start(&plain, seed, &w);
    if (worker_wait(&w, NULL).violation[0] != '\0') return true;

    if (passed_count < sizeof passed / sizeof passed[0]) {
        passed[passed_count].scenario = f->canary->scenario;
        passed[passed_count++].seed = seed;
    }
    return false;
}

static void take(struct many *m, struct worker *w)
{
    static char failure_report[REPORT_MAX_BYTES + 1];
    struct run_result r = worker_wait(w, failure_report);
    m->done++;
    if (m->f->runs_canaries && r.violation[0] != '\0' && fails_without_canary(m->f, r.seed)) return;
    add_up(&m->sum, &r);
    take_least(&m->simulated_ms, r.simulated_ms, r.seed, m->done == 1);
    take_least(&m->acked, r.acked, r.seed, m->done == 1);
    if (r.violation[0] == '\0') return;

    count_tag(m, r.violation);
    if (m->failed++ == 0) {
        m->first_failed = r.seed;
        memcpy(m->violation, r.violation, sizeof m->violation);
    }
    if (m->f->runs_canaries || m->f->makes_table) return;
    (void)printf("seed %llu: %s\n", (unsigned long long)r.seed, r.violation);
    if (m->failed == 1)
        (void)fputs(failure_report, stdout); /* Replay the other seeds for their reports. */
    print_replay(m->f, r.seed, stdout);
    (void)fflush(stdout);
}

static uint64_t seed_at(const struct flags *f, uint64_t index)
{
    if (index < f->listed_count) return f->listed[index];
    return f->seed + (index - f->listed_count);
}

static void run_many(struct many *m)
{
    const struct flags *f = m->f;
    uint64_t total = f->listed_count + (f->has_count || f->listed_count == 0 ? f->count : 0);
    struct worker workers[JOBS_MAX] = {{0}};
    uint64_t started = 0;
    uint64_t taken = 0;
    while (taken < total) {
        bool is_over = f->until_failure && m->failed > 0;
        while (!is_over && started < total && started - taken < f->jobs) {
            worker_start(f, seed_at(f, started), &workers[started % f->jobs]);
            started++;
        }
        if (taken == started) return;
        take(m, &workers[taken % f->jobs]);
        taken++;
    }
}

/* Counters of fault effects and random events: writes torn by kills and power failures, unsynced
 * names, full disks, I/O errors and flipped bits. */
/* clang-format off */
#define WORLD_FAULTS(X)                                                               \
    X(jobs_torn) X(files_torn) X(names_dropped) X(full_errors) X(io_errors) X(bits_flipped) \
    X(net_resets) X(net_losses) X(heal_resets) X(freezes) X(stalls) X(cold_reads)    \
    X(wall_jumps)
/* clang-format on */

static bool has_occurred(const char *event, uint64_t count)
{
    if (count == 0) (void)printf("an event never occurred: %s\n", event);
    return count > 0;
}

static int check_share_events(const struct many *m)
{
    bool has_all = true;
#define X(name) has_all &= has_occurred(#name, m->sum.share.name);
    SHARE_COUNTS(X)
#undef X
    return has_all ? EXIT_SUCCESS : STATUS_VIOLATION;
}

static int check_tier_events(const struct many *m)
{
    bool has_all = true;
#define X(name) has_all &= has_occurred(#name, m->sum.tiers.name);
    TIER_COUNTS(X)
#undef X
#define X(name) has_all &= has_occurred(#name, m->sum.store.name);
    SIM_S3_COUNTS(X)
#undef X
    return has_all ? EXIT_SUCCESS : STATUS_VIOLATION;
}

static int check_mirror_events(const struct many *m)
{
    bool has_all = true;
#define X(name) has_all &= has_occurred(#name, m->sum.mirror.name);
    MIRROR_COUNTS(X)
#undef X
    return has_all ? EXIT_SUCCESS : STATUS_VIOLATION;
}

static int check_mistake_events(const struct many *m)
{
    bool has_all = has_occurred("records_lost", m->sum.ledger.records_lost);
    has_all &= has_occurred("records_reported", m->sum.ledger.records_reported);
#define X(name) has_all &= has_occurred(#name, m->sum.mistakes.name);
    MISTAKE_COUNTS(X)
#undef X
    return has_all ? EXIT_SUCCESS : STATUS_VIOLATION;
}

static int check_faults(const struct many *m)
{
    if (m->f->has_mistakes) return check_mistake_events(m);
    if (m->f->has_mirror) return check_mirror_events(m);
    if (m->f->has_tiers) return check_tier_events(m);
    if (m->f->has_share) return check_share_events(m);

    int status = EXIT_SUCCESS;
    for (uint32_t i = 0; i < FAULT_KIND_COUNT; i++) {
        if (m->sum.faults[i] > 0) continue;
        (void)printf("the fault %s never occurred: %s\n", fault_name((enum fault_kind)i),
                     fault_text((enum fault_kind)i));
        status = STATUS_VIOLATION;
    }
    const struct {
        const char *name;
        uint64_t count;
    } events[] = {{"follower_reads", m->sum.follower_reads},
#define X(name) {#name, m->sum.world.name},
                  WORLD_FAULTS(X)
#undef X
#define X(name) {#name, m->sum.txns.name},
                      TXN_COUNTS(X)
#undef X
#define X(name) {#name, m->sum.access.name},
                          ACCESS_COUNTS(X)
#undef X
    };
    for (size_t i = 0; i < sizeof events / sizeof events[0]; i++) {
        if (!has_occurred(events[i].name, events[i].count)) status = STATUS_VIOLATION;
    }
    for (uint32_t i = 0; i < ACTION_COUNT; i++) {
        if (m->sum.actions[i] > 0) continue;
        (void)printf("admin action %u was never requested\n", i + 1);
        status = STATUS_VIOLATION;
    }
    return status;
}

static int many(const struct flags *f)
{
    struct many m = {.f = f};
    run_many(&m);
    print_result(&m.sum, stdout);
    (void)printf(
        "minimum: %llu.%03llu s simulated (seed %llu), %llu records acknowledged (seed %llu)\n",
        (unsigned long long)(m.simulated_ms.value / 1000),
        (unsigned long long)(m.simulated_ms.value % 1000), (unsigned long long)m.simulated_ms.seed,
        (unsigned long long)m.acked.value, (unsigned long long)m.acked.seed);
    (void)printf("%llu seeds, %llu failed\n", (unsigned long long)m.done,
                 (unsigned long long)m.failed);
    int status = f->wants_all_faults ? check_faults(&m) : EXIT_SUCCESS;
    return m.failed > 0 && !f->reports ? STATUS_VIOLATION : status;
}

/* One row for each canary, or for the one that is named. */
static int table(const struct flags *f)
{
    for (const struct canary_case *c = canary_cases; c->name != NULL; c++) {
        if (f->canary != NULL && f->canary != c) continue;
        struct flags one = *f;
        one.canary = c;
        one.has_count = true;
        struct many m = {.f = &one};
        run_many(&m);
        (void)printf("| `%s` | %llu of %llu |", one.canary->name, (unsigned long long)m.failed,
                     (unsigned long long)m.done);
        for (uint32_t k = 0; k < TALLIES_MAX && m.tallies[k].count > 0; k++) {
            (void)printf("%s %s %llu", k == 0 ? "" : ",", m.tallies[k].tag,
                         (unsigned long long)m.tallies[k].count);
        }
        (void)printf(" |\n");
        (void)fflush(stdout);
    }
    return EXIT_SUCCESS;
}

static int canaries(const struct flags *f)
{
    int status = EXIT_SUCCESS;
    for (const struct canary_case *c = canary_cases; c->name != NULL; c++) {
        if (f->canary != NULL && f->canary != c) continue;
        /* Split by seed, because canaries with the same seed share the run without the bug. */
        if (f->half != 0 && c->seed % 2 != f->half % 2) continue;
        struct flags one = *f;
        one.canary = c;
        one.seed = one.canary->seed;
        one.count = 1;
        one.has_count = true;
        one.until_failure = true;
        struct many m = {.f = &one};
        run_many(&m);
        /* Tries the table's seed first. After any change to the program, another may be needed. */
        if (m.failed == 0) {
            one.seed = 1;
            one.count = f->has_count ? f->count : CANARY_SEEDS_MAX;
            m = (struct many){.f = &one};
            run_many(&m);
        }
        if (m.failed == 0) status = STATUS_VIOLATION;
        (void)printf("%-24s %s %llu: %s\n", one.canary->name,
                     m.failed > 0 ? "caught by seed" : "NOT CAUGHT up to seed",
                     (unsigned long long)(m.failed > 0 ? m.first_failed : one.seed + one.count - 1),
                     m.failed > 0 ? m.violation : one.canary->text);
        (void)fflush(stdout);
    }
    return status;
}

/* ---- The command line. ---- */

static int read_seeds(struct flags *f)
{
    FILE *file = fopen(f->seeds_file, "r");
    if (file == NULL) {
        (void)fprintf(stderr, "sim: cannot read %s\n", f->seeds_file);
        return STATUS_USAGE;
    }
    char line[512];
    uint32_t capacity = 0;
    while (fgets(line, sizeof line, file) != NULL) {
        char *end;
        unsigned long long seed = strtoull(line, &end, 10);
        if (end == line) continue;
        if (f->listed_count == capacity) {
            capacity = capacity == 0 ? 64 : capacity * 2;
            f->listed = realloc(f->listed, capacity * sizeof f->listed[0]);
            CHECK(f->listed != NULL);
        }
        f->listed[f->listed_count++] = seed;
    }
    (void)fclose(file);
    return 0;
}

static bool take_number(const char *text, uint64_t *out)
{
    char *end;
    if (text == NULL || *text < '0' || *text > '9') return false;
    errno = 0;
    *out = strtoull(text, &end, 10);
    return errno == 0 && *end == '\0';
}

static bool take_switch(const char *arg, struct flags *f)
{
    const struct {
        const char *name;
        bool *to;
    } switches[] = {
        {"--until-failure", &f->until_failure},
        {"--report", &f->reports},
        {"--all-faults", &f->wants_all_faults},
        {"--canaries", &f->runs_canaries},
        {"--protocols", &f->has_protocols},
        {"--streams", &f->has_streams},
        {"--transactions", &f->has_transactions},
        {"--balancer", &f->has_balancer},
        {"--share", &f->has_share},
        {"--tiered", &f->has_tiers},
        {"--mirror", &f->has_mirror},
        {"--mistakes", &f->has_mistakes},
        {"--security", &f->has_security},
        {"--no-security", &f->draws_no_security},
        {"--whole", &f->is_canary_disabled},
        {"--table", &f->makes_table},
        {"--same-trace", &f->compares},
        {"--verbose", &f->verbose},
        {"--logs", &f->prints_logs},
    };
    for (size_t i = 0; i < sizeof switches / sizeof switches[0]; i++) {
        if (strcmp(arg, switches[i].name) != 0) continue;
        *switches[i].to = true;
        return true;
    }
    return false;
}

static bool take_value(const char *arg, const char *value, struct flags *f)
{
    uint64_t jobs = 0;
    if (strcmp(arg, "--seed") == 0) return take_number(value, &f->seed);
    if (strcmp(arg, "--seconds") == 0) return take_number(value, &f->seconds);
    if (strcmp(arg, "--half") == 0)
        return take_number(value, &f->half) && (f->half == 1 || f->half == 2);
    if (strcmp(arg, "--count") == 0) {
        f->has_count = true;
        return take_number(value, &f->count);
    }
    if (strcmp(arg, "--jobs") == 0) {
        bool ok = take_number(value, &jobs) && jobs >= 1 && jobs <= JOBS_MAX;
        f->jobs = (uint32_t)jobs;
        return ok;
    }
    if (strcmp(arg, "--canary") == 0 && value != NULL) {
        f->canary = canary_find(value);
        if (f->canary == NULL)
            (void)fprintf(stderr, "sim: unknown canary %s; see sim --list-canaries\n", value);
        return f->canary != NULL;
    }
    if (strcmp(arg, "--seeds") == 0) {
        f->seeds_file = value;
        return value != NULL;
    }
    return false;
}

static int refuse(const char *arg)
{
    (void)fprintf(stderr, "sim: unknown option or invalid value: %s; see sim --help\n", arg);
    return STATUS_USAGE;
}

/* Simulated processes restart often and allocate large arenas. Freed memory is retained, because
 * the kernel clears every page that it hands out again. */
static void keep_memory(void)
{
    /* Other allocators, such as a sanitizer's, ignore these settings. */
    (void)mallopt(M_MMAP_THRESHOLD, KEPT_MAX_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, INT_MAX);
}

int main(int argc, char **argv)
{
    struct flags f = {.seed = 1, .count = 1, .jobs = 1};
    keep_memory();
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0) {
            (void)fputs(USAGE, stdout);
            return EXIT_SUCCESS;
        }
        if (strcmp(argv[i], "--list-canaries") == 0) {
            for (const struct canary_case *c = canary_cases; c->name != NULL; c++) {
                (void)printf("%-24s %s\n", c->name, c->text);
            }
            return EXIT_SUCCESS;
        }
        if (take_switch(argv[i], &f)) continue;
        if (!take_value(argv[i], i + 1 < argc ? argv[i + 1] : NULL, &f)) return refuse(argv[i]);
        i++;
    }
    if (f.has_count && f.count == 0 && f.seeds_file == NULL) return refuse("--count 0");
    if (f.has_mirror && (f.has_balancer || f.has_share || f.has_tiers || f.has_security))
        return refuse("--mirror with --balancer, --share, --tiered or --security");
    if (f.seeds_file != NULL && read_seeds(&f) != 0) return STATUS_USAGE;
    if (f.until_failure && !f.has_count) f.count = UINT32_MAX;
    bool is_one = !f.has_count && f.listed_count == 0 && !f.until_failure && !f.compares;
    int status = f.makes_table     ? table(&f)
                 : f.runs_canaries ? canaries(&f)
                 : is_one          ? run_one(&f)
                                   : many(&f);
    free(f.listed);
    return status;
}
