/* report.h -- the progress and the result of `jackdaw bench`. */
#ifndef CLI_BENCH_REPORT_H
#define CLI_BENCH_REPORT_H

#include "cli/bench/processes.h"
#include "cli/bench/types.h"

/* The counters of all producers, or of all consumers. */
struct totals {
    uint64_t sent;
    uint64_t records;
    uint64_t bytes;
    uint64_t failed;
    uint32_t running;
};

struct totals totals_of(const struct worker *workers, uint32_t count);

struct reading {
    uint64_t at_ns;
    struct totals produced;
    struct totals consumed;
};

struct reading reading_of(const struct run *run);

/* Prints the rates between two readings on standard error. */
void bench_print_progress(const struct run *run, const struct reading *from,
                          const struct reading *to);

/* Prints the result after all threads have ended, and returns the exit status. `first` is the
 * reading at the end of the warm-up. */
int bench_print_result(const struct run *run, const struct reading *first,
                       const struct processes *p);

#endif
