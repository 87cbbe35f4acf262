#include "broker/replication/throttles.h"

#include "common/base/canary.h"
#include "proto/config/topic_configs.h"

/* NULL: the rate is the balancer's. */
static const char *const rate_keys[THROTTLE_KINDS] = {
    [THROTTLE_LEADING] = "leader.replication.throttled.rate",
    [THROTTLE_FOLLOWING] = "follower.replication.throttled.rate",
    [THROTTLE_MOVING] = "replica.alter.log.dirs.io.max.bytes.per.second",
};

void throttles_begin(struct shard *s, struct throttle_pool *pools)
{
    for (uint32_t i = 0; i < THROTTLE_KINDS; i++) {
        struct throttle_pool *pool = CANARY(throttle_per_shard) ? NULL : &pools[i];
        s->host.throttles[i] = (struct throttle){.rate = THROTTLE_NONE, .pool = pool};
    }
}

struct throttle_pool *throttles_of_mirrors(const struct shard *s)
{
    struct throttle_pool *pools = s->host.throttles[0].pool;
    return pools != NULL ? pools + THROTTLE_KINDS : NULL;
}

static int64_t tier_rate(const struct shard *s, bool is_copy)
{
    const struct broker_options *o = s->options;
    if (o->tier.store == NULL) return INT64_MAX;

    const char *key = is_copy ? "remote.log.manager.copy.max.bytes.per.second"
                              : "remote.log.manager.fetch.max.bytes.per.second";
    return broker_config_or(&s->image, o->id, key,
                            is_copy ? o->tier.copy_bytes_per_s : o->tier.fetch_bytes_per_s);
}

void throttles_on_image(struct shard *s)
{
    int64_t automatic = balancer_rate(&s->image);
    for (uint32_t i = 0; i < THROTTLE_KINDS; i++) {
        const char *key = rate_keys[i];
        int64_t rate =
            key != NULL ? broker_config_number(&s->image, s->options->id, key) : automatic;
        if (i == THROTTLE_TIER_FETCH) rate = tier_rate(s, false);
        if (i == THROTTLE_TIER_COPY) rate = tier_rate(s, true);
        throttle_set(&s->host.throttles[i], (uint64_t)rate, env_now_ms(s->env));
    }
}
