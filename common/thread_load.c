#include "common/thread_load.h"

#include "common/bit_set.h"
#include "common/check.h"

uint32_t thread_load_report(struct thread_loads *l, uint32_t thread, uint64_t cpu_us,
                            uint64_t interval_us)
{
    CHECK((l->running >> thread & 1) != 0);
    CHECK(interval_us > 0);

    uint64_t load = (cpu_us < interval_us ? cpu_us : interval_us) * THREAD_LOAD_FULL / interval_us;
    uint64_t decay = interval_us / 1000 * THREAD_LOAD_FULL / THREAD_LOAD_DECAY_MS;
    uint32_t *peak = &l->peaks[thread];
    *peak = (uint32_t)(*peak > load + decay ? *peak - decay : load);
    return (uint32_t)load;
}

uint32_t thread_load_spare(const struct thread_loads *l)
{
    uint32_t count = bit_set_count(l->running);
    return count < l->cpu_count ? l->cpu_count - count : 0;
}

/* Actors do not move between running threads. If their loads are uneven, a further thread lets the
 * kernel balance them. */
bool thread_load_should_split(const struct thread_loads *l, uint32_t load)
{
    if (thread_load_spare(l) > 0) return load > THREAD_LOAD_SPLIT;

    uint32_t sum = 0;
    BIT_SET_EACH (thread, l->running) sum += l->peaks[thread];
    return load > THREAD_LOAD_HIGH && sum < l->cpu_count * THREAD_LOAD_HIGH;
}

void thread_load_start(struct thread_loads *l, uint32_t thread)
{
    CHECK((l->running >> thread & 1) == 0);

    l->running |= 1ull << thread;
    l->peaks[thread] = THREAD_LOAD_FULL;
}

int thread_load_maybe_merge(struct thread_loads *l, uint32_t thread)
{
    CHECK((l->running >> thread & 1) != 0);

    if (bit_set_count(l->running) <= l->count_min) return -1;
    for (uint32_t to = 0; to < thread; to++) {
        uint32_t sum = l->peaks[to] + l->peaks[thread];
        if ((l->running >> to & 1) == 0 || sum >= THREAD_LOAD_MERGE) continue;
        l->peaks[to] = sum;
        l->running &= ~(1ull << thread);
        return (int)to;
    }
    return -1;
}

static uint32_t busiest(uint64_t actors, const uint64_t busy_us[])
{
    uint32_t best = bit_set_first(actors);
    BIT_SET_EACH (actor, actors) {
        if (busy_us[actor] > busy_us[best]) best = actor;
    }
    return best;
}

uint64_t thread_load_split(uint64_t actors, uint32_t kept, const uint64_t busy_us[])
{
    CHECK((actors >> kept & 1) != 0);
    CHECK(bit_set_count(actors) >= 2);

    uint64_t sets[2] = {0}, sums_us[2] = {0};
    while (actors != 0) {
        uint32_t actor = busiest(actors, busy_us);
        int lighter = sums_us[1] < sums_us[0];
        sets[lighter] |= 1ull << actor;
        sums_us[lighter] += busy_us[actor] + 1; /* Idle actors are divided, too. */
        actors &= ~(1ull << actor);
    }
    return sets[sets[0] >> kept & 1];
}

uint64_t thread_load_part(uint64_t actors, uint32_t index, uint32_t count)
{
    CHECK(index < count);

    uint64_t part = 0;
    uint32_t n = 0;
    BIT_SET_EACH (actor, actors) {
        if (n++ % count == index) part |= 1ull << actor;
    }
    return part;
}
