/* pool.h -- threads that share one queue of jobs, for jobs that wait long and need no order.
 *
 * Any actor may use a pool. A thread starts when a job finds no idle one, and runs until the pool
 * is closed. Jobs begin in the order of submission.
 */
#ifndef COMMON_DISK_POOL_H
#define COMMON_DISK_POOL_H

#include "common/env.h"

struct pool;

/* The threads are named `name`-N. A completed job signals the eventfd wake_fds[actor] of its actor.
 * The name and the array must outlive the pool. */
struct pool *pool_open(const char *name, uint32_t thread_count_max, const int *wake_fds);

void pool_put(struct pool *pool, uint32_t actor, struct job *job);

/* Returns a completed job of the actor, or NULL. */
struct job *pool_get(struct pool *pool, uint32_t actor);

/* Runs the remaining jobs and ends the threads. The actors free their jobs. NULL is allowed. */
void pool_close(struct pool *pool);

#endif
