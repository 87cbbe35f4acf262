#include "broker/state/state.h"

#include "broker/partition/storage/directory.h"

uint32_t shard_of_partition(const struct broker_options *o, const char *topic, int32_t number)
{
    return 1 + directory_hash(topic, number) % o->shard_count;
}

void shard_post(struct shard *s, uint32_t to, struct post *post)
{
    s->posts_out++;
    env_post(s->env, to, post);
}

bool shard_has_stale_metadata(const struct shard *s)
{
    return !s->is_current && env_now_ms(s->env) - s->opened_ms > SHARD_BEHIND_MS;
}

uint64_t shard_confirmed_ms(const struct shard *s)
{
    return s->host.confirmed_ms != 0 ? s->host.confirmed_ms : s->opened_ms;
}

bool shard_is_starting(const struct shard *s)
{
    bool is_ready = s->is_current && s->has_served && !s->awaits_unfencing;
    return !is_ready && env_now_ms(s->env) - s->waits_since_ms <= SHARD_BEHIND_MS;
}

struct partition *shard_partition(const struct shard *s, struct uuid topic_id, int32_t number)
{
    struct partition_key key = {.topic_id = topic_id, .partition = number};
    struct partition *found = NULL;
    HASH_FIND(hh, s->partitions, &key, sizeof key, found);
    return found;
}
