#include "tests/sim/program/flags.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/mistakes/mistakes.h"
#include "tests/sim/program/totals.h"
#include "tests/sim/world/grown.h"

#define LINE_WORDS_MAX 32
#define SEARCH_SEEDS_MAX 500

static const char USAGE[] =
    "usage: sim [--seed N] [--count K] [--until-failure] [--canary NAME] ...\n"
    "\n"
    "Runs simulated clusters of brokers and controllers. The same seed produces the same run,\n"
    "byte for byte.\n"
    "\n"
    "  --seed N          the first seed (default: 1)\n"
    "  --count K         run K consecutive seeds and print totals\n"
    "  --until-failure   run until a seed fails, or until --count is reached\n"
    "  --dense           a seed draws a dense run: a small cluster, few records, many faults\n"
    "  --schedule PATH   check a schedule, or all below a directory; with --seed, run that timing\n"
    "  --record FILE     write the schedule of the run to FILE\n"
    "  --shrink FILE     write a short schedule that fails as the run does; --count limits the "
    "runs\n"
    "  --list-settings   print the settings of a schedule, with their plain values\n"
    "  --all-faults      fail if a fault type or a counted event never occurred\n"
    "  --events FILE     after the seeds, search for the events that they have missed; FILE has "
    "the\n"
    "                    flags for each\n"
    "  --mistake NAME    draw only this mistake beyond the guarantees; may be repeated;\n"
    "                    fail if no seed makes one of them\n"
    "  --canary NAME     enable a deliberate bug (see --list-canaries), in its own scenario\n"
    "  --whole           with --canary: run its scenario without the bug\n"
    "  --drawn           with --canary: let the seed draw the features, instead of the scenario\n"
    "  --canaries        run each canary, or that of --canary; fail if one is not detected\n"
    "  --half 1|2        with --canaries: only those with an odd, or an even, stored seed\n"
    "  --trust-seeds     with --canaries: do not check that a stored seed passes without the bug\n"
    "  --table           with --count: show how many seeds detect each canary, by oracle\n"
    "  --same-trace      run each seed twice and compare the traces\n"
    "  --seconds S       length of the safety phase in simulated seconds (default: 20 to 60)\n"
    "  --jobs J          number of parallel processes (default: 1)\n"
    "  --verbose         write all log lines to standard error\n"
    "  --logs            on failure, print the last log lines of every node\n"
    "\n";

static const char EXAMPLES[] =
    "\n"
    "  sim --seed 42 --verbose\n"
    "  sim --dense --count 10000 --until-failure\n"
    "  sim --dense --seed 77 --shrink failure.schedule\n"
    "  sim --schedule tests/sim/schedules\n"
    "  sim --seed 1000 --count 200 --tiered --no-share --until-failure\n";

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
        {"--dense", &f->is_dense},
        {"--list-settings", &f->lists_settings},
        {"--all-faults", &f->wants_all_faults},
        {"--canaries", &f->runs_canaries},
        {"--help", &f->wants_help},
        {"--list-canaries", &f->lists_canaries},
        {"--drawn", &f->is_drawn},
        {"--whole", &f->is_canary_disabled},
        {"--trust-seeds", &f->trusts_seeds},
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
    return features_take_flag(&f->features, arg);
}

static bool take_value(const char *arg, const char *value, struct flags *f)
{
    uint64_t jobs = 0;
    if (strcmp(arg, "--seed") == 0) {
        f->has_seed = true;
        return take_number(value, &f->seed);
    }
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
    if (strcmp(arg, "--mistake") == 0 && value != NULL) {
        enum mistake_kind kind = mistake_find(value);
        if (kind == MISTAKE_KIND_COUNT) return false;
        f->mistake_kinds |= UINT64_C(1) << kind;
        return features_take_flag(&f->features, "--mistakes");
    }
    const char **path = strcmp(arg, "--events") == 0     ? &f->events_file
                        : strcmp(arg, "--schedule") == 0 ? &f->schedule_path
                        : strcmp(arg, "--record") == 0   ? &f->record_file
                        : strcmp(arg, "--shrink") == 0   ? &f->shrink_file
                                                         : NULL;
    if (path != NULL) *path = value;
    return path != NULL && value != NULL;
}

static bool refuse(const char *arg)
{
    (void)fprintf(stderr, "sim: unknown option or invalid value: %s; see sim --help\n", arg);
    return false;
}

static bool take_words(struct flags *f, int count, char **words)
{
    for (int i = 0; i < count; i++) {
        if (take_switch(words[i], f)) continue;
        if (!take_value(words[i], i + 1 < count ? words[i + 1] : NULL, f)) return refuse(words[i]);
        i++;
    }
    return true;
}

/* A line has events, and then the flags of their searches. */
static bool take_line(struct flags *f, char *line, uint32_t *capacity)
{
    char *words[LINE_WORDS_MAX], *rest;
    int count = 0;
    line[strcspn(line, "#")] = '\0';
    for (char *word = strtok_r(line, " \t\n", &rest); word != NULL;
         word = strtok_r(NULL, " \t\n", &rest)) {
        if (count == LINE_WORDS_MAX) return refuse(word);
        words[count++] = word;
    }
    if (count == 0) return true;

    int event_count = 0;
    while (event_count < count && words[event_count][0] != '-') event_count++;
    if (event_count == 0) return refuse(words[0]);

    struct flags own = {.seed = 1, .count = SEARCH_SEEDS_MAX, .jobs = f->jobs};
    if (!take_words(&own, count - event_count, words + event_count)) return false;
    for (int i = 0; i < event_count; i++) {
        if (!totals_is_event(words[i])) return refuse(words[i]);
        (void)snprintf(own.event, sizeof own.event, "%s", words[i]);
        f->searches = grown32(f->searches, f->search_count, capacity, sizeof own);
        f->searches[f->search_count++] = own;
    }
    return true;
}

static bool read_events(struct flags *f)
{
    FILE *file = fopen(f->events_file, "r");
    if (file == NULL) {
        (void)fprintf(stderr, "sim: cannot read %s\n", f->events_file);
        return false;
    }
    char *line = NULL;
    size_t size = 0;
    uint32_t capacity = 0, number = 0;
    bool is_valid = true;
    for (; is_valid && getline(&line, &size, file) >= 0; number++)
        is_valid = take_line(f, line, &capacity);
    if (!is_valid) (void)fprintf(stderr, "sim: in line %u of %s\n", number, f->events_file);
    free(line);
    (void)fclose(file);
    return is_valid;
}

/* Returns NULL, or why the flags do not go together. */
static const char *find_conflict(const struct flags *f)
{
    bool has_steps = f->is_dense || f->schedule_path != NULL;
    bool writes = f->record_file != NULL || f->shrink_file != NULL;
    bool shapes_run = f->features.forced != 0 || f->features.forbidden != 0 || f->seconds > 0;
    if (f->is_dense && f->schedule_path != NULL) return "--dense and --schedule exclude each other";
    if (has_steps && (shapes_run || f->is_drawn || f->events_file != NULL || f->wants_all_faults))
        return "--dense and --schedule take no features, --seconds, --drawn, --events or "
               "--all-faults";
    if (writes &&
        (f->until_failure || f->events_file != NULL || f->runs_canaries || f->makes_table))
        return "--record and --shrink take a single run";
    if (f->record_file != NULL && (f->shrink_file != NULL || f->has_count))
        return "--record takes neither --shrink nor --count";
    if (writes && !has_steps && f->canary != NULL && f->canary->scenario == SCENARIO_RAFT)
        return "the runs of Raft alone have no schedule";
    return NULL;
}

bool flags_open(struct flags *f, int argc, char **argv)
{
    *f = (struct flags){.seed = 1, .count = 1, .jobs = 1};
    if (!take_words(f, argc - 1, argv + 1)) return false;
    const char *conflict = find_conflict(f);
    if (conflict != NULL) {
        (void)fprintf(stderr, "sim: %s\n", conflict);
        return false;
    }
    if (f->has_count && f->count == 0 && f->events_file == NULL) return refuse("--count 0");
    if (f->until_failure && !f->has_count) f->count = UINT32_MAX;
    return f->events_file == NULL || read_events(f);
}

void flags_close(struct flags *f)
{
    free(f->searches);
    *f = (struct flags){0};
}

bool flags_are_dense(const struct flags *f)
{
    if (f->schedule != NULL) return false;
    return f->is_dense ||
           (f->canary != NULL && !f->is_drawn && f->canary->scenario == SCENARIO_DENSE);
}

struct cluster_options flags_options(const struct flags *f)
{
    struct cluster_options o;
    if (f->canary != NULL && !f->is_drawn) {
        o = cluster_options_draw(f->seed);
        canary_set_scenario(f->canary->scenario, &o);
    } else {
        o = features_options(f->features, f->seed);
    }
    if (f->mistake_kinds != 0) o.mistake_kinds = f->mistake_kinds;
    o.world.verbose = f->verbose;
    if (f->seconds > 0) o.duration_ms = f->seconds * 1000;
    if (o.duration_max_ms < o.duration_ms) o.duration_max_ms = o.duration_ms;
    return o;
}

static void print_run(const struct flags *f, FILE *to)
{
    bool has_steps = f->is_dense || f->schedule_path != NULL;
    (void)fprintf(to, "build/sim --seed %llu", (unsigned long long)f->seed);
    if (f->is_dense) (void)fprintf(to, " --dense");
    if (f->schedule_path != NULL) (void)fprintf(to, " --schedule %s", f->schedule_path);
    if (f->canary != NULL) {
        (void)fprintf(to, " --canary %s%s", f->canary->name,
                      f->is_canary_disabled ? " --whole" : "");
    }
    if (f->is_drawn) (void)fprintf(to, " --drawn");
    if (!has_steps && (f->canary == NULL || f->is_drawn))
        features_print_flags(f->features, f->seed, to);
    for (enum mistake_kind kind = 0; kind < MISTAKE_KIND_COUNT; kind++) {
        if (f->mistake_kinds >> kind & 1) (void)fprintf(to, " --mistake %s", mistake_name(kind));
    }
    if (f->seconds > 0) (void)fprintf(to, " --seconds %llu", (unsigned long long)f->seconds);
}

void flags_print_replay(const struct flags *f, FILE *to)
{
    (void)fprintf(to, "replay: ");
    print_run(f, to);
    (void)fprintf(to, "\nshrink: ");
    print_run(f, to);
    (void)fprintf(to, " --shrink failure.schedule\n");
}

void flags_print_help(FILE *to)
{
    (void)fputs(USAGE, to);
    features_print_help(to);
    (void)fputs(EXAMPLES, to);
}
