/* raft_term_map.h -- the term of each index of the log, without the log itself.
 *
 * Terms never decrease along a log, so the mapping from index to term is a short list of runs:
 * (first index, term). The map begins after `start_index`. Entries up to there are in a snapshot,
 * and only the term at start_index itself is known (Raft §7: "last included index and term").
 *
 * Invariants:
 *   1. start_index <= last_index.
 *   2. Runs have rising first indexes, all in (start_index, last_index], and rising terms.
 *   3. The first run begins at start_index + 1 if last_index > start_index; otherwise there is no
 *      run.
 *   4. There are at most RAFT_RUNS_MAX runs. A snapshot drops old ones. raft.h describes what a
 *      node refuses when the map is full.
 */
#ifndef CONTROLLER_RAFT_RAFT_TERM_MAP_H
#define CONTROLLER_RAFT_RAFT_TERM_MAP_H

#include <stdbool.h>
#include <stdint.h>

#define RAFT_RUNS_MAX 1024

struct raft_run {
    uint64_t first_index;
    uint64_t term;
};

struct raft_term_map {
    uint64_t start_index; /* 0: the log has never been compacted. */
    uint64_t start_term;
    uint64_t last_index;
    uint32_t count;
    struct raft_run runs[RAFT_RUNS_MAX];
};

/* Initializes the map of an empty log that follows a snapshot at start_index (0, 0: no
 * snapshot). */
void raft_term_map_init(struct raft_term_map *t, uint64_t start_index, uint64_t start_term);

/* Is the term of `index` known, that is: start_index <= index <= last_index? */
bool raft_term_map_has(const struct raft_term_map *t, uint64_t index);
uint64_t raft_term_map_term(const struct raft_term_map *t, uint64_t index);
uint64_t raft_term_map_last_term(const struct raft_term_map *t);

/* The last index that has the same term as `index`, which must be an entry of the log. */
uint64_t raft_term_map_run_last(const struct raft_term_map *t, uint64_t index);

/* The largest index <= `index` whose term is <= `term`; start_index if there is none above. */
uint64_t raft_term_map_floor(const struct raft_term_map *t, uint64_t index, uint64_t term);

/* Does the map have space for entries of `term` from index `from` on, after a truncation there? */
bool raft_term_map_has_space(const struct raft_term_map *t, uint64_t from, uint64_t term);

void raft_term_map_append(struct raft_term_map *t, uint64_t last_index, uint64_t term);
void raft_term_map_truncate(struct raft_term_map *t, uint64_t from_index);
void raft_term_map_compact(struct raft_term_map *t, uint64_t start_index);

/* Asserts the invariants that cost O(1). */
void raft_term_map_check(const struct raft_term_map *t);

#endif
