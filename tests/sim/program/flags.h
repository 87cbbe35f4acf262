/* flags.h -- the command line of sim, and the file of rare events. */
#ifndef TESTS_SIM_PROGRAM_FLAGS_H
#define TESTS_SIM_PROGRAM_FLAGS_H

#include "tests/sim/canaries.h"
#include "tests/sim/program/features.h"
#include "tests/sim/schedule/schedule.h"

#define JOBS_MAX 64
#define STATUS_VIOLATION 1
#define STATUS_USAGE 2

struct flags {
    uint64_t seed;
    uint64_t count;
    struct feature_choice features;
    const char *events_file;
    uint32_t search_count;
    struct flags *searches; /* One for each event that events_file names. */
    char event[48];         /* Of a search, which ends when it has occurred. */
    const char *schedule_path;
    const struct schedule *schedule; /* With it, `seed` is the timing. NULL: none. */
    struct schedule *record;         /* See struct run_steps. */
    const char *record_file;
    const char *shrink_file;
    bool is_dense;
    bool is_silent; /* A failure is expected, so a worker prints nothing. */
    bool lists_settings;
    bool has_seed;
    bool has_count;
    bool until_failure;
    bool wants_all_faults;
    bool wants_help;
    bool lists_canaries;
    bool runs_canaries;
    bool trusts_seeds; /* A canary's stored seed is not run without the bug. */
    bool makes_table;
    bool compares;
    bool verbose;
    bool prints_logs;
    uint64_t seconds;
    uint64_t mistake_kinds; /* A bit for each; 0: all. */
    uint64_t half;          /* 0: all canaries. */
    uint32_t jobs;
    const struct canary_case *canary; /* NULL: none. */
    bool is_drawn;                    /* The canary runs without its scenario. */
    bool is_canary_disabled;          /* The canary's scenario without its bug. */
};

/* Also reads the rare events. Prints what is wrong, and returns false. Close `f` in any case. */
bool flags_open(struct flags *f, int argc, char **argv);
void flags_close(struct flags *f);

/* Returns whether the run of f->seed is a dense one. */
bool flags_are_dense(const struct flags *f);
/* The options of the run of f->seed, if it has no schedule. */
struct cluster_options flags_options(const struct flags *f);

void flags_print_replay(const struct flags *f, FILE *to);
void flags_print_help(FILE *to);

#endif
