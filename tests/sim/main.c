/* sim: runs simulated clusters from seeds. See --help. */
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "tests/sim/program/totals.h"
#include "tests/sim/program/workers.h"
#include "tests/sim/schedule/options.h"
#include "tests/sim/schedule/shrink.h"
#include "tests/sim/schedule/stored.h"

#define TALLIES_MAX 24
#define CANARY_SEEDS_MAX 3000
#define KEPT_MAX_BYTES (32 * 1024 * 1024) /* The most that mallopt() takes. */

/* The run with the minimum of a counter. */
struct least {
    uint64_t value;
    uint64_t seed;
};

static void take_least(struct least *least, uint64_t value, uint64_t seed, bool is_first)
{
    if (is_first || value < least->value) *least = (struct least){.value = value, .seed = seed};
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
    uint64_t with_power_cut;     /* Runs in which a broker loses power, ... */
    uint64_t with_any_power_cut; /* ... or any host. */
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
    if (f->trusts_seeds && seed == f->canary->seed) return false;

    for (size_t i = 0; i < passed_count; i++) {
        if (passed[i].scenario == f->canary->scenario && passed[i].seed == seed) return false;
    }
    struct flags plain = *f;
    plain.is_canary_disabled = true;
    struct worker w;
    plain.seed = seed;
    worker_start(&plain, &w);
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
    totals_add(&m->sum, &r);
    m->with_power_cut += r.faults[FAULT_power_cut] + r.faults[FAULT_power_cut_any] > 0;
    m->with_any_power_cut += r.world.power_failures > 0;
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
    flags_print_replay(&w->flags, stdout);
    (void)fflush(stdout);
}

/* Returns whether `f` is a search that has reached its event. */
static bool is_found(const struct many *m, const struct flags *f)
{
    return f->event[0] != '\0' && totals_have_event(&m->sum, m->f->features, f->event);
}

/* Takes the results in order. Later seeds start meanwhile, because their times differ widely. */
static void run_seeds_of(struct many *m, const struct flags *f)
{
    struct worker *workers = zeroed(WORKERS_MAX * sizeof *workers);
    uint64_t started = 0;
    uint64_t taken = 0;
    uint32_t running = 0;
    while (taken < f->count) {
        bool is_over = (f->until_failure && m->failed > 0) || is_found(m, f);
        while (!is_over && started < f->count && running < f->jobs &&
               started - taken < WORKERS_MAX) {
            struct flags one = *f;
            one.seed += started;
            worker_start(&one, &workers[started++ % WORKERS_MAX]);
            running++;
        }
        if (taken == started) break;

        running -= workers_await_any(workers);
        for (; taken < started && !workers[taken % WORKERS_MAX].is_running; taken++) {
            /* The result of a search must not depend on how many seeds have started meanwhile. */
            if (is_found(m, f)) {
                (void)worker_wait(&workers[taken % WORKERS_MAX], NULL);
            } else {
                take(m, &workers[taken % WORKERS_MAX]);
            }
        }
    }
    free(workers);
}

static void run_many(struct many *m)
{
    run_seeds_of(m, m->f);
    for (uint32_t i = 0; i < m->f->search_count; i++) {
        const struct flags *search = &m->f->searches[i];
        uint64_t before = m->done;
        run_seeds_of(m, search);
        if (m->done == before) continue;

        (void)printf("%s: %s in %llu seeds\n", search->event,
                     is_found(m, search) ? "reached" : "NOT REACHED",
                     (unsigned long long)(m->done - before));
        (void)fflush(stdout);
    }
}

static void print_density(const struct many *m)
{
    struct rusage usage;
    CHECK(getrusage(RUSAGE_CHILDREN, &usage) == 0);
    uint64_t cpu_ms = (uint64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000 +
                      (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1000 + 1;
    uint64_t faults = 0;
    for (uint32_t i = 0; i < FAULT_KIND_COUNT; i++) faults += m->sum.faults[i];
    (void)printf("%llu faults in %llu ms of CPU time: %llu per CPU second\n",
                 (unsigned long long)faults, (unsigned long long)cpu_ms,
                 (unsigned long long)(faults * 1000 / cpu_ms));
    (void)printf("%llu runs with a power failure; %llu with the fault power_cut or power_cut_any\n",
                 (unsigned long long)m->with_any_power_cut, (unsigned long long)m->with_power_cut);
}

static int many(const struct flags *f)
{
    struct many m = {.f = f};
    run_many(&m);
    totals_print(&m.sum, stdout);
    (void)printf(
        "minimum: %llu.%03llu s simulated (seed %llu), %llu records acknowledged (seed %llu)\n",
        (unsigned long long)(m.simulated_ms.value / 1000),
        (unsigned long long)(m.simulated_ms.value % 1000), (unsigned long long)m.simulated_ms.seed,
        (unsigned long long)m.acked.value, (unsigned long long)m.acked.seed);
    print_density(&m);
    (void)printf("%llu seeds, %llu failed\n", (unsigned long long)m.done,
                 (unsigned long long)m.failed);
    if (f->wants_all_faults && !totals_have_all(&m.sum, f->features, stdout))
        return STATUS_VIOLATION;
    if (m.failed == 0 && !totals_have_mistake(&m.sum, f->mistake_kinds, stdout))
        return STATUS_VIOLATION;
    return m.failed > 0 ? STATUS_VIOLATION : EXIT_SUCCESS;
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

/* Simulated processes restart often and allocate large arenas. Freed memory is retained, because
 * the kernel clears every page that it hands out again. */
static void keep_memory(void)
{
    /* Other allocators, such as a sanitizer's, ignore these settings. */
    (void)mallopt(M_MMAP_THRESHOLD, KEPT_MAX_BYTES);
    (void)mallopt(M_TRIM_THRESHOLD, INT_MAX);
}

static int run_seeds(const struct flags *f)
{
    if (f->record_file != NULL) return shrink_record(f);
    if (f->shrink_file != NULL) return shrink(f);
    if (f->makes_table) return table(f);
    if (f->runs_canaries) return canaries(f);

    bool is_one = !f->has_count && f->search_count == 0 && !f->until_failure && !f->compares;
    return is_one ? worker_run_here(f) : many(f);
}

/* With a flag that chooses runs, the seeds are timings of the schedule. */
static int run_schedule(const struct flags *f)
{
    static struct schedule s;
    bool chooses = f->has_seed || f->has_count || f->until_failure || f->canary != NULL ||
                   f->verbose || f->compares || f->makes_table || f->runs_canaries ||
                   f->record_file != NULL || f->shrink_file != NULL;
    if (!chooses) return stored_check(f);
    if (!stored_read(f->schedule_path, &s)) return STATUS_USAGE;

    struct flags own = *f;
    own.schedule = &s;
    if (!f->has_seed && s.timing_count > 0) own.seed = s.first_timing;
    return run_seeds(&own);
}

static int carry_out(const struct flags *f)
{
    if (f->wants_help) {
        flags_print_help(stdout);
        return EXIT_SUCCESS;
    }
    if (f->lists_canaries) {
        for (const struct canary_case *c = canary_cases; c->name != NULL; c++)
            (void)printf("%-24s %s\n", c->name, c->text);
        return EXIT_SUCCESS;
    }
    if (f->lists_settings) {
        schedule_print_settings(stdout);
        return EXIT_SUCCESS;
    }
    return f->schedule_path != NULL ? run_schedule(f) : run_seeds(f);
}

int main(int argc, char **argv)
{
    struct flags f;
    keep_memory();
    int status = flags_open(&f, argc, argv) ? carry_out(&f) : STATUS_USAGE;
    flags_close(&f);
    return status;
}
