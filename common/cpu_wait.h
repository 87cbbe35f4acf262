/* cpu_wait.h -- the time that a thread has waited for a CPU.
 *
 * Private to the real implementation of env.h (world.h).
 */
#ifndef COMMON_CPU_WAIT_H
#define COMMON_CPU_WAIT_H

#include <stdint.h>

/* The sum for an actor, whose thread can change. All zero at first. */
struct cpu_wait {
    int thread_id;      /* Of the last call, ... */
    uint64_t thread_us; /* ... and its time then. */
    uint64_t total_us;
};

/* Implements env_cpu_wait_us(). It keeps no descriptor. */
uint64_t cpu_wait_total_us(struct cpu_wait *w);

/* Returns a descriptor for the calling thread, or -1. */
int cpu_wait_open(void);

/* Returns the time since that thread began; 0 if it is unknown. */
uint64_t cpu_wait_read_us(int fd);

#endif
