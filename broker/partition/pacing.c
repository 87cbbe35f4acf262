#include "broker/partition/pacing.h"

#include "common/canary.h"
#include "common/check.h"

/* With this, a sum holds between half a second and a second of a steady rate. */
#define HALF_LIFE_MS 500u
#define RISE_MS 200u
#define FALL_MS 1000u

static void decay(struct pacing *p, uint64_t now_ms)
{
    CHECK(now_ms >= p->halved_ms);

    uint64_t periods = (now_ms - p->halved_ms) / HALF_LIFE_MS;
    p->appended_bytes = periods < 64 ? p->appended_bytes >> periods : 0;
    p->small_count = periods < 64 ? p->small_count >> periods : 0;
    p->halved_ms += periods * HALF_LIFE_MS;
}

void pacing_on_append(struct pacing *p, uint64_t size_bytes, bool is_internal, uint64_t now_ms)
{
    decay(p, now_ms);
    p->appended_bytes += size_bytes;
    /* The sum has a limit, so that pacing ends soon after any rate. */
    bool is_small = size_bytes < PACING_SMALL_BATCH_BYTES && !is_internal;
    if (is_small && p->small_count < p->small_per_s_min) p->small_count++;
}

static bool applies(const struct pacing *p)
{
    return p->bytes_per_s_min > 0 && 2 * p->small_count >= p->small_per_s_min;
}

bool pacing_needs_sample(struct pacing *p, uint64_t now_ms)
{
    decay(p, now_ms);
    return applies(p) && now_ms >= p->sampled_ms + PACING_SAMPLE_MS;
}

/* The share rises faster than it falls, because the pauses themselves shorten the wait. */
void pacing_on_sample(struct pacing *p, uint64_t waited_us, uint64_t now_ms)
{
    CHECK(now_ms > p->sampled_ms);
    CHECK(waited_us >= p->waited_us);

    uint64_t passed_ms = now_ms - p->sampled_ms;
    uint64_t ppm = (waited_us - p->waited_us) * 1000 / passed_ms;
    uint64_t span_ms = ppm > p->wait_ppm ? RISE_MS : FALL_MS;
    if (passed_ms < span_ms)
        ppm = (ppm * passed_ms + p->wait_ppm * (span_ms - passed_ms)) / span_ms;
    p->wait_ppm = ppm < PACING_WAIT_MAX_PPM ? (uint32_t)ppm : PACING_WAIT_MAX_PPM;
    p->waited_us = waited_us;
    p->sampled_ms = now_ms;
}

struct pace pacing_now(struct pacing *p, uint64_t now_ms)
{
    decay(p, now_ms);
    struct pace pace = {.appended_bytes_per_s = 2 * p->appended_bytes};
    if (applies(p) && p->wait_ppm > PACING_WAIT_MIN_PPM && !CANARY(pacing_never)) {
        pace.level = (p->wait_ppm - PACING_WAIT_MIN_PPM) * PACE_LEVEL_MAX /
                     (PACING_WAIT_MAX_PPM - PACING_WAIT_MIN_PPM);
    }
    return pace;
}

struct pace pace_join(struct pace a, struct pace b)
{
    return (struct pace){.level = a.level > b.level ? a.level : b.level,
                         .appended_bytes_per_s = a.appended_bytes_per_s + b.appended_bytes_per_s};
}

uint64_t pacing_duration_us(const struct pacing *p, struct pace pace, uint32_t factor,
                            uint64_t size_bytes)
{
    CHECK(pace.level <= PACE_LEVEL_MAX);
    CHECK(size_bytes < UINT64_MAX / 1000000);
    if (p->bytes_per_s_min == 0) return 0;

    uint64_t bytes_per_s = p->bytes_per_s_min;
    if (!CANARY(pacing_ignores_appends)) bytes_per_s += factor * pace.appended_bytes_per_s;
    return size_bytes * pace.level * (1000000 / PACE_LEVEL_MAX) / bytes_per_s;
}
