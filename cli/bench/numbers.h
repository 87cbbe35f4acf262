/* numbers.h -- a set of the numbers of records, one bit each. Zeroed memory is empty. */
#ifndef CLI_BENCH_NUMBERS_H
#define CLI_BENCH_NUMBERS_H

#include <stdbool.h>
#include <stdint.h>

struct numbers {
    uint64_t *words;
    uint64_t word_count;
};

/* False: the number was in the set already. */
bool numbers_add(struct numbers *n, uint64_t number);

void numbers_merge(struct numbers *n, const struct numbers *other);

/* Counts the numbers of `n` that are not in `other`. */
uint64_t numbers_missing(const struct numbers *n, const struct numbers *other);

void numbers_close(struct numbers *n);

#endif
