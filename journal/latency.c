#include "journal/latency.h"

void latencies_init(struct latencies *l, struct env *env)
{
    l->env = env->ops->clock_us != NULL ? env : NULL;
}

uint64_t latency_begin(const struct latencies *l)
{
    return l == NULL || l->env == NULL ? 0 : l->env->ops->clock_us(l->env);
}

void latency_end(struct latencies *l, enum latency_kind kind, uint64_t began_us)
{
    if (began_us == 0) return;

    uint64_t duration_us = l->env->ops->clock_us(l->env) - began_us;
    count_up(&l->buckets[kind][histogram_bucket(duration_us)]);
    (void)count_add(&l->sum_us[kind], duration_us);
}

struct histogram latencies_read(const struct latencies *l, enum latency_kind kind)
{
    struct histogram h = {.sum_us = count_get(&l->sum_us[kind])};
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) h.buckets[i] = count_get(&l->buckets[kind][i]);
    return h;
}
