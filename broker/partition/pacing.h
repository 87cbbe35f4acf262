/* pacing.h -- decides how much a shard slows down work on old records, so that new ones do not wait
 * for a CPU. Such work is a consumer's backlog, or compaction. Pure.
 *
 *   (1) Work is paced only while the shard appends many small batches, and its thread waits for a
 *       CPU. The pauses grow with that wait, so they are no longer than the host needs.
 *   (2) The pauses allow at least the minimum rate, plus a multiple of the rate of all appends. So
 *       they alone never keep the work from catching up.
 */
#ifndef BROKER_PARTITION_PACING_H
#define BROKER_PARTITION_PACING_H

#include <stdbool.h>
#include <stdint.h>

#define PACING_SMALL_BATCH_BYTES 8192u
#define PACING_SAMPLE_MS 25u
/* The share of the time that the thread waits for a CPU: pauses begin, and reach their maximum. */
#define PACING_WAIT_MIN_PPM 10000u
#define PACING_WAIT_MAX_PPM 40000u
#define PACE_LEVEL_MAX 1000u

/* Of a shard. Zeroed: nothing is paced. */
struct pacing {
    uint64_t bytes_per_s_min; /* pacing.min.bytes.per.second; 0: no pacing. */
    uint32_t small_per_s_min; /* The rate of small batches that starts pacing. */
    uint64_t appended_bytes;  /* These two sums are halved twice a second, ... */
    uint64_t small_count;
    uint64_t halved_ms; /* ... last at this time. */
    uint64_t sampled_ms;
    uint64_t waited_us; /* The total at that time. */
    uint32_t wait_ppm;
};

/* The state of one shard at one time, or of several together. Zeroed: no pauses. */
struct pace {
    uint32_t level; /* Up to PACE_LEVEL_MAX. */
    uint64_t appended_bytes_per_s;
};

/* Batches of internal topics do not count as small, because a backlog's consumer causes them. */
void pacing_on_append(struct pacing *p, uint64_t size_bytes, bool is_internal, uint64_t now_ms);

/* Returns whether pacing_on_sample() should precede pacing_now(). A sample costs system calls. */
bool pacing_needs_sample(struct pacing *p, uint64_t now_ms);

/* `waited_us` is env_cpu_wait_us(). */
void pacing_on_sample(struct pacing *p, uint64_t waited_us, uint64_t now_ms);

struct pace pacing_now(struct pacing *p, uint64_t now_ms);

struct pace pace_join(struct pace a, struct pace b);

/* Returns the time of `size_bytes` at the paced rate. `factor` is the multiple of (2). */
uint64_t pacing_duration_us(const struct pacing *p, struct pace pace, uint32_t factor,
                            uint64_t size_bytes);

#endif
