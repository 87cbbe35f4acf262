/* Draws which of the permanent topics are compacted, and which have a retention limit. */
#include "tests/sim/cluster/options_draw.h"

/* Returns a bit for each of one or more topics. */
static uint32_t draw_some(const struct cluster_options *o, struct prng *p)
{
    if (prng_chance(p, 2, 3)) return 1u << pick32(p, 0, o->topic_count - 1);
    return pick32(p, 1, (1u << o->topic_count) - 1);
}

void cluster_options_no_compaction(struct cluster_options *o)
{
    memset(o->topic_compacts, 0, sizeof o->topic_compacts);
}

void cluster_options_compaction(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x636f6d70616374u);
    uint32_t topics = draw_some(o, &p);
    for (uint32_t i = 0; i < o->topic_count; i++) {
        o->topic_compacts[i] = topics >> i & 1;
        o->topic_never_deletes[i] = o->topic_compacts[i] && prng_chance(&p, 1, 3);
    }
    o->has_tombstones = prng_chance(&p, 2, 3);
    o->delete_retention_ms = (uint32_t)PICK(&p, 1, 1000, 5000, 5000, 86400000);
    o->broker.cleaner_backoff_ms = PICK(&p, 500, 1000, 5000, 15000);
}

void cluster_options_no_retention(struct cluster_options *o)
{
    o->retention_bytes = 0;
    o->retention_ms = 0;
}

void cluster_options_retention(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x726574656e74u);
    uint32_t topics = draw_some(o, &p);
    o->size_limited_topics = o->time_limited_topics = 0;
    for (uint32_t i = 0; i < o->topic_count; i++) {
        if ((topics >> i & 1) == 0) continue;
        uint64_t limits = PICK(&p, 1, 1, 2, 2, 3);
        if (limits & 1) o->size_limited_topics |= 1u << i;
        if (limits & 2) o->time_limited_topics |= 1u << i;
        o->topic_never_deletes[i] = false;
    }
    /* Neither is below the local retention of a tiered topic. */
    o->retention_bytes = (uint32_t)PICK(&p, 2000, 5000, 20000);
    o->retention_ms = (int64_t)PICK(&p, 5000, 15000);
    o->broker.retention_first_ms = o->broker.retention_check_ms = 1000;
}

static void print_cleanup(const struct cluster_options *o, uint32_t index, FILE *to)
{
    char name[] = {'t', (char)('0' + index), '\0'};
    struct topic_limits limits = cluster_options_limits(o, name);
    if (o->topic_compacts[index]) {
        (void)fprintf(to, ", %s, %s %u ms",
                      o->topic_never_deletes[index] ? "compact" : "compact+delete",
                      o->has_tombstones ? "tombstones and markers stay" : "markers stay",
                      o->delete_retention_ms);
    }
    if (limits.bytes > 0) (void)fprintf(to, ", retention %u bytes", limits.bytes);
    if (limits.ms > 0) (void)fprintf(to, ", retention %lld ms", (long long)limits.ms);
}

void print_topics(const struct cluster_options *o, FILE *to)
{
    (void)fprintf(to, "topics: min.insync.replicas %u, segments of %u bytes", o->min_isr,
                  o->segment_bytes);
    for (uint32_t i = 0; i < o->topic_count; i++) {
        (void)fprintf(to, "; t%u: %u partitions x %u", i, o->partition_count[i],
                      o->replication_factor[i]);
        if (o->topic_min_isr[i] != 0) (void)fprintf(to, ", min %u", o->topic_min_isr[i]);
        if (o->topic_flushes[i]) (void)fprintf(to, ", flushed");
        if (o->tier.is_on && (o->tier.untiered_topics >> i & 1) == 0) (void)fprintf(to, ", tiered");
        print_cleanup(o, i, to);
    }
    (void)fprintf(to, "\n");
}
