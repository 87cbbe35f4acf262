/* thread_load.h -- decides how many threads run a group of actors, from the load of the threads.
 *
 * A busy thread gives half of its work to another one. Two threads that have had little work for a
 * second or two become one. The caller (shard_thread.c) measures the loads, moves the actors and
 * holds a lock. Sets of threads and of actors are bit masks; thread i always runs actor i.
 *
 *   (1) There are at least count_min threads, until actors stop.
 *   (2) There are more threads than CPUs only if one was above THREAD_LOAD_HIGH and the CPUs were
 * not. (3) A thread only merges into one with a lower number.
 */
#ifndef COMMON_THREAD_LOAD_H
#define COMMON_THREAD_LOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "common/env.h"

/* Loads are thousandths of a core. Two threads need more CPU time than one for the same work, so
 * the limits are far apart. */
#define THREAD_LOAD_FULL 1000
#define THREAD_LOAD_SPLIT 500     /* A thread with more divides its actors. */
#define THREAD_LOAD_HIGH 800      /* Nearly full. */
#define THREAD_LOAD_MERGE 300     /* Two threads whose peaks add up to less become one. */
#define THREAD_LOAD_DECAY_MS 2000 /* A peak falls from THREAD_LOAD_FULL to 0 in this time. */

struct thread_loads {
    uint32_t count_min;
    uint32_t cpu_count;
    uint64_t running; /* The threads that run actors which have not stopped. */
    uint32_t peaks[ENV_ACTORS_MAX];
};

/* Records the CPU time that a thread has used in its last interval. Returns its load. */
uint32_t thread_load_report(struct thread_loads *l, uint32_t thread, uint64_t cpu_us,
                            uint64_t interval_us);

/* Returns whether a thread with this load should divide its actors. */
bool thread_load_should_split(const struct thread_loads *l, uint32_t load);

/* Returns how many CPUs have no thread. */
uint32_t thread_load_spare(const struct thread_loads *l);

/* A new thread counts as fully loaded, so it lasts for some time. */
void thread_load_start(struct thread_loads *l, uint32_t thread);

/* Returns the thread that takes all actors of `thread`, which then no longer runs; or -1. */
int thread_load_maybe_merge(struct thread_loads *l, uint32_t thread);

/* Divides two or more actors into two sets with similar sums of busy_us[actor]. Returns the set
 * without `kept`, which is not empty. */
uint64_t thread_load_split(uint64_t actors, uint32_t kept, const uint64_t busy_us[]);

/* Divides actors into `count` sets of similar size. Returns the set with this index. */
uint64_t thread_load_part(uint64_t actors, uint32_t index, uint32_t count);

#endif
