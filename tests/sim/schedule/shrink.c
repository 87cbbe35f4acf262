#include "tests/sim/schedule/shrink.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "tests/sim/program/workers.h"
#include "tests/sim/schedule/dense.h"
#include "tests/sim/schedule/options.h"

#define RUNS_MAX 3000      /* Without --count. */
#define TRIES 4            /* Timings of one candidate. */
#define SAMPLE_TIMINGS 16u /* For the share of those that fail. */
#define TIMINGS_MAX 64u

struct shrinker {
    struct flags flags;
    char violation[RUN_VIOLATION_SIZE]; /* Of the best schedule. */
    struct schedule *best;              /* It fails in its first timing. */
    struct schedule *candidate;
    struct schedule *record; /* Shared with the children. */
    uint64_t runs_left;
    uint64_t run_count;
    bool is_robust; /* It fails in most timings, and so must each candidate. */
};

/* ---- Runs. ---- */

static struct run_result run(struct shrinker *k, const struct flags *f)
{
    struct worker w;
    k->runs_left -= k->runs_left > 0;
    k->run_count++;
    worker_start(f, &w);
    return worker_wait(&w, NULL);
}

static struct run_result play(struct shrinker *k, const struct schedule *s, uint64_t timing,
                              bool has_canary)
{
    struct flags f = {.seed = timing, .schedule = s, .record = k->record, .is_silent = true};
    if (has_canary && !k->flags.is_canary_disabled) f.canary = k->flags.canary;
    schedule_copy(k->record, s);
    k->record->step_count = 0;
    return run(k, &f);
}

/* The words before the first number name the oracle, and often what it has found. */
static bool is_same_failure(const struct shrinker *k, const char *violation)
{
    return strncmp(violation, k->violation, strcspn(k->violation, "0123456789")) == 0;
}

static bool write_file(const struct schedule *s, const char *path)
{
    FILE *file = fopen(path, "w");
    if (file != NULL) schedule_print(s, file);
    if (file != NULL && fclose(file) == 0) return true;

    (void)fprintf(stderr, "sim: cannot write %s\n", path);
    return false;
}

static bool save(struct shrinker *k)
{
    (void)snprintf(k->best->claim, sizeof k->best->claim, "# %.*s\n",
                   (int)strcspn(k->violation, "\n"), k->violation);
    schedule_copy(k->candidate, k->best);
    schedule_name_clients(k->candidate);
    return write_file(k->candidate, k->flags.shrink_file);
}

/* Makes the candidate the best schedule if it fails as that does. */
static bool try_timings(struct shrinker *k, uint32_t count)
{
    char why[SCHEDULE_WHY_SIZE], violation[RUN_VIOLATION_SIZE];
    struct schedule *c = k->candidate;
    uint32_t needed = k->is_robust ? TRIES - 1 : 1, failed = 0;
    uint64_t first = c->first_timing;
    if (k->runs_left == 0 || !schedule_check(c, why)) return false;

    for (uint32_t i = 0; failed < needed && failed + count - i >= needed; i++) {
        struct run_result r = play(k, c, first + i, true);
        if (!is_same_failure(k, r.violation) || failed++ > 0) continue;
        c->first_timing = first + i;
        memcpy(violation, r.violation, sizeof violation);
    }
    if (failed < needed) return false;

    memcpy(k->violation, violation, sizeof violation);
    schedule_copy(k->best, c);
    (void)save(k);
    return true;
}

static bool try_candidate(struct shrinker *k)
{
    return try_timings(k, TRIES);
}

static struct schedule *next_candidate(struct shrinker *k)
{
    schedule_copy(k->candidate, k->best);
    return k->candidate;
}

static uint32_t count_failures(struct shrinker *k, uint32_t count)
{
    uint32_t failed = 1;
    for (uint32_t i = 1; i < count; i++)
        failed += is_same_failure(k, play(k, k->best, k->best->first_timing + i, true).violation);
    return failed;
}

/* ---- Smaller candidates. ---- */

enum list { STEPS, SETTINGS, FEATURES };

static uint32_t *count_of(struct schedule *s, enum list list)
{
    return list == STEPS      ? &s->step_count
           : list == SETTINGS ? &s->setting_count
                              : &s->feature_count;
}

static void cut_out(struct schedule *s, enum list list, uint32_t from, uint32_t to)
{
    char *items = list == STEPS      ? (char *)s->steps
                  : list == SETTINGS ? (char *)s->settings
                                     : (char *)s->features;
    size_t size = list == STEPS      ? sizeof s->steps[0]
                  : list == SETTINGS ? sizeof s->settings[0]
                                     : sizeof s->features[0];
    memmove(items + from * size, items + to * size, (*count_of(s, list) - to) * size);
    *count_of(s, list) -= to - from;
}

static uint64_t sleep_us(const struct step *step)
{
    uint64_t us = 0;
    if (step->verb == VERB_sleep) CHECK(word_to_time(step->args[0], &us));
    return us;
}

static void join_sleeps(struct schedule *s)
{
    for (uint32_t i = s->step_count; i-- > 1;) {
        uint64_t us = sleep_us(&s->steps[i - 1]) + sleep_us(&s->steps[i]);
        if (s->steps[i - 1].verb != VERB_sleep || s->steps[i].verb != VERB_sleep) continue;
        if (us > STEP_TIME_MAX_US) continue;
        time_to_word(us, s->steps[i - 1].args[0]);
        cut_out(s, STEPS, i, i + 1);
    }
}

/* Tries to remove ever smaller parts of the list, from its end to its start. */
static bool remove_items(struct shrinker *k, enum list list)
{
    uint32_t before = *count_of(k->best, list);
    for (uint32_t size = before; size > 0; size = size == 1 ? 0 : (size + 1) / 2) {
        for (uint32_t to = *count_of(k->best, list); to > 0; to -= to < size ? to : size) {
            cut_out(next_candidate(k), list, to < size ? 0 : to - size, to);
            (void)try_candidate(k);
        }
    }
    return *count_of(k->best, list) < before;
}

/* Removes the steps that were left out, and those after the failure. */
static void keep_played_steps(struct shrinker *k)
{
    (void)play(k, k->best, k->best->first_timing, true);
    schedule_copy(k->candidate, k->record);
    /* The failure may have come during a step. */
    schedule_add(k->candidate, "sleep 2s");
    join_sleeps(k->candidate);
    if (k->candidate->step_count < k->best->step_count) (void)try_candidate(k);
}

static void reduce_sizes(struct shrinker *k)
{
    for (uint32_t i = 0; schedule_reduce(next_candidate(k), i);) {
        size_t size = k->candidate->setting_count * sizeof k->best->settings[0];
        bool is_new = k->candidate->setting_count != k->best->setting_count ||
                      memcmp(k->candidate->settings, k->best->settings, size) != 0;
        if (!is_new || !try_candidate(k)) i++;
    }
}

static bool spell_out(struct shrinker *k)
{
    if (!k->best->is_drawn) return false;

    schedule_spell_out(next_candidate(k));
    return try_timings(k, TIMINGS_MAX / 2); /* Each is another run, and the failure may be rare. */
}

/* Rounds up to one digit: 1234us becomes 2ms. */
static uint64_t round_up(uint64_t us)
{
    uint64_t unit = 1000;
    while (us > 10 * unit) unit *= 10;
    return (us + unit - 1) / unit * unit;
}

/* Returns false if the step is that simple already. */
static bool simplify(struct step *step, uint32_t way)
{
    struct step before = *step;
    if (way == 0 && step->verb == VERB_produce) memcpy(step->args[1], "1", 2);
    if (way == 0 && step->verb == VERB_sleep) time_to_word(round_up(sleep_us(step)), step->args[0]);
    if (way == 0 && verb_time(step->verb) != TIME_LASTS) step->time_us = 0;
    if (way == 1 && step->time_us > 0) step->time_us = round_up(step->time_us);
    if (way == 1 && step->verb == VERB_power_cut) step->verb = VERB_kill;
    return step->verb != before.verb || step->time_us != before.time_us ||
           strcmp(step->args[0], before.args[0]) != 0 || strcmp(step->args[1], before.args[1]) != 0;
}

static void simplify_steps(struct shrinker *k)
{
    for (uint32_t i = 0; i < 2 * k->best->step_count; i++) {
        if (simplify(&next_candidate(k)->steps[i / 2], i % 2)) (void)try_candidate(k);
    }
}

/* A step loses its `try` only if it can also be carried out without the canary. */
static void require_steps(struct shrinker *k)
{
    for (uint32_t i = 0; i < k->best->step_count && k->runs_left > 0; i++) {
        struct schedule *c = next_candidate(k);
        if (!c->steps[i].is_try) continue;
        c->steps[i].is_try = false;
        if (c->canary[0] == '\0' || play(k, c, c->first_timing, false).violation[0] == '\0')
            (void)try_candidate(k);
    }
}

/* ---- The first schedule. ---- */

static void describe_drawn(const struct flags *f, struct schedule *s)
{
    s->seed = f->seed;
    s->is_drawn = true;
    if (f->seconds > 0)
        schedule_add(s, "set duration_ms %llu", (unsigned long long)f->seconds * 1000);
    if (f->canary != NULL && !f->is_drawn) {
        schedule_add(s, "drawn %s", f->canary->name);
        return;
    }
    char *flags, *rest;
    size_t size;
    FILE *text = open_memstream(&flags, &size);
    CHECK(text != NULL);
    features_print_flags(f->features, f->seed, text);
    CHECK(fclose(text) == 0);
    for (char *w = strtok_r(flags, " ", &rest); w != NULL; w = strtok_r(NULL, " ", &rest)) {
        if (strcmp(w, "--only") != 0) schedule_add(s, "features %s", w + 2);
    }
    free(flags);
}

/* Runs what the flags say. k->best becomes its schedule. */
static void record(struct shrinker *k)
{
    struct flags f = k->flags;
    struct schedule *s = k->best;
    bool is_drawn = f.schedule == NULL && !flags_are_dense(&f);
    if (f.schedule != NULL) schedule_copy(s, f.schedule);
    if (flags_are_dense(&f)) dense_draw(f.seed, s);
    if (is_drawn) describe_drawn(&f, s);
    if (f.canary != NULL && !f.is_canary_disabled)
        (void)snprintf(s->canary, sizeof s->canary, "%s", f.canary->name);
    s->first_timing = f.seed;
    s->timing_count = 1;
    schedule_copy(k->record, s);
    f.record = is_drawn ? k->record : NULL;
    memcpy(k->violation, run(k, &f).violation, sizeof k->violation);
    schedule_copy(s, k->record);
}

static void shrinker_init(struct shrinker *k, const struct flags *f)
{
    *k = (struct shrinker){.flags = *f, .runs_left = f->has_count ? f->count : RUNS_MAX};
    k->best = zeroed(sizeof *k->best);
    k->candidate = zeroed(sizeof *k->candidate);
    k->record =
        mmap(NULL, sizeof *k->record, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    CHECK(k->record != MAP_FAILED);
    record(k);
}

static void shrinker_close(struct shrinker *k)
{
    free(k->best);
    free(k->candidate);
    CHECK(munmap(k->record, sizeof *k->record) == 0);
}

int shrink_record(const struct flags *f)
{
    struct shrinker k;
    shrinker_init(&k, f);
    (void)snprintf(k.best->claim, sizeof k.best->claim, "# %.*s\n", (int)strcspn(k.violation, "\n"),
                   k.violation[0] != '\0' ? k.violation : "");
    bool is_written = write_file(k.best, f->record_file);
    if (is_written) (void)printf("%s: %u steps\n", f->record_file, k.best->step_count);
    shrinker_close(&k);
    return is_written ? EXIT_SUCCESS : STATUS_USAGE;
}

/* ---- Shrinking. ---- */

/* A size adds a setting that the same round may remove, so neither is a reason for another. */
static void shrink_rounds(struct shrinker *k)
{
    for (bool has_found = true; has_found && k->runs_left > 0;) {
        if (!k->is_robust) k->is_robust = count_failures(k, 2 * TRIES) >= 2 * TRIES - 1;
        keep_played_steps(k);
        has_found = remove_items(k, FEATURES);
        has_found |= spell_out(k);
        reduce_sizes(k);
        has_found |= remove_items(k, STEPS);
        if (!k->best->is_drawn) (void)remove_items(k, SETTINGS);
        join_sleeps(k->best);
        if (!has_found || k->best->step_count < 50) simplify_steps(k);
        (void)printf("after %llu runs: %u steps, %u settings, %u features\n",
                     (unsigned long long)k->run_count, k->best->step_count, k->best->setting_count,
                     k->best->feature_count);
        (void)fflush(stdout);
    }
    reduce_sizes(k); /* Again, because a size whose setting is removed may have grown. */
    require_steps(k);
}

/* After a change of the product, each timing is a new draw. About five of them should fail. */
static void choose_timings(struct shrinker *k)
{
    uint32_t count = k->runs_left < SAMPLE_TIMINGS ? TRIES : SAMPLE_TIMINGS;
    uint32_t failed = count_failures(k, count), wanted = 5 * count / failed;
    k->best->timing_count = failed == count ? TRIES : wanted < TIMINGS_MAX ? wanted : TIMINGS_MAX;
    (void)printf("%s fails in %u of %u timings: %s\n", k->flags.shrink_file, failed, count,
                 k->violation);
}

static int shrink_recorded(struct shrinker *k)
{
    if (k->violation[0] == '\0') {
        (void)fprintf(stderr, "sim: the run does not fail, so there is nothing to shrink\n");
        return STATUS_USAGE;
    }
    if (!save(k)) return STATUS_USAGE;

    (void)next_candidate(k);
    if (!try_timings(k, 2 * TRIES)) {
        (void)fprintf(stderr, "sim: %s has the run's steps, but does not fail as the run did\n",
                      k->flags.shrink_file);
        return STATUS_VIOLATION;
    }
    shrink_rounds(k);
    choose_timings(k);
    if (k->best->is_drawn)
        (void)printf("it keeps `drawn`, so a change of the simulator can change its options\n");
    if (k->runs_left == 0)
        (void)printf("the runs are used up; to go on: --schedule %s --shrink %s\n",
                     k->flags.shrink_file, k->flags.shrink_file);
    return save(k) ? EXIT_SUCCESS : STATUS_USAGE;
}

int shrink(const struct flags *f)
{
    struct shrinker k;
    shrinker_init(&k, f);
    /* A file that passes as it is may fail with its own canary. */
    if (k.violation[0] == '\0' && f->canary == NULL && k.best->canary[0] != '\0') {
        k.flags.canary = canary_find(k.best->canary);
        record(&k);
    }
    int status = shrink_recorded(&k);
    shrinker_close(&k);
    return status;
}
