/* Automatic topic creation: topics that a client requests by name (auto.create.topics.enable), and
 * the internal topics. */
#include <stdio.h>

#include "broker/api/handlers.h"
#include "proto/msg/create_topics.h"
#include "proto/txn_records.h"

#define CREATE_VERSION 7
#define CREATE_AGAIN_MS 1000
#define CREATE_MAX_BYTES (1024u * 1024)

static struct post_admin *forward_create(struct shard *s,
                                         struct create_topics_request_topic *topics, uint32_t count)
{
    struct post_admin *post = NULL;
    const struct kafka_api *api = kafka_api_find(KAFKA_API_CREATE_TOPICS);
    struct create_topics_request q;
    kafka_defaults(api->request, &q);
    q.topics = (struct array){topics, (int32_t)count};
    struct writer out = writer_with(CREATE_MAX_BYTES);
    if (kafka_encode(api->request, kafka_api_version(api, CREATE_VERSION), &q, &out) == 0) {
        post = forward_to_controllers(s, NULL, api->key, CREATE_VERSION,
                                      s->options->listeners[0].name, buf_of(writer_slice(&out)));
    }
    writer_close(&out);
    return post;
}

uint64_t auto_create_topics(struct shard *s, const struct slice *names, uint32_t count)
{
    struct create_topics_request_topic *topics = arena_take(&s->scratch, count, sizeof *topics);
    if (topics == NULL) return 0;
    for (uint32_t i = 0; i < count; i++) {
        kafka_defaults(&schema_create_topics_request_topic, &topics[i]);
        topics[i].name = names[i];
        topics[i].num_partitions = -1;
        topics[i].replication_factor = -1;
    }
    struct post_admin *post = forward_create(s, topics, count);
    if (post == NULL) return 0;
    post->create = ++s->creates;
    return post->create;
}

struct array auto_create_results(struct shard *s, const struct buf *response)
{
    const struct kafka_api *api = kafka_api_find(KAFKA_API_CREATE_TOPICS);
    struct create_topics_response created;
    if (response == NULL) return (struct array){0};
    int rc = kafka_decode(api->response, kafka_api_version(api, CREATE_VERSION),
                          buf_slice(response), &s->scratch, &created);
    return rc == 0 && created.topics.count > 0 ? created.topics : (struct array){0};
}

struct internal_topic {
    const char *name;
    uint32_t partitions;
    uint32_t replication;
    uint32_t segment_bytes;
    uint32_t min_isr; /* 0: the cluster's default, also for unclean elections. */
};

static struct create_topics_request_config config_of(const char *name, const char *value)
{
    return (struct create_topics_request_config){.name = slice_of_text(name),
                                                 .value = slice_of_text(value)};
}

static void create_internal(struct shard *s, const struct internal_topic *t, uint64_t *asked_ms)
{
    uint64_t now_ms = env_now_ms(s->env);
    if (*asked_ms != 0 && now_ms - *asked_ms < CREATE_AGAIN_MS) return;

    *asked_ms = now_ms;
    char segment_bytes[24], min_isr[24];
    (void)snprintf(segment_bytes, sizeof segment_bytes, "%u", t->segment_bytes);
    (void)snprintf(min_isr, sizeof min_isr, "%u", t->min_isr);
    struct create_topics_request_config configs[5];
    int32_t count = 0;
    configs[count++] = config_of("cleanup.policy", "compact");
    configs[count++] = config_of("compression.type", "producer");
    configs[count++] = config_of("segment.bytes", segment_bytes);
    if (t->min_isr != 0) {
        configs[count++] = config_of("min.insync.replicas", min_isr);
        configs[count++] = config_of("unclean.leader.election.enable", "false");
    }
    struct create_topics_request_topic topic;
    kafka_defaults(&schema_create_topics_request_topic, &topic);
    topic.name = slice_of_text(t->name);
    topic.num_partitions = (int32_t)t->partitions;
    topic.replication_factor = (int16_t)t->replication;
    topic.configs = (struct array){configs, count};
    (void)forward_create(s, &topic, 1);
}

void auto_create_offsets_topic(struct shard *s)
{
    const struct groups_options *o = &s->options->groups;
    struct internal_topic t = {.name = OFFSETS_TOPIC,
                               .partitions = o->topic_partitions,
                               .replication = o->topic_replication,
                               .segment_bytes = o->topic_segment_bytes};
    create_internal(s, &t, &s->offsets_topic_asked_ms);
}

void auto_create_transactions_topic(struct shard *s)
{
    const struct transactions_options *o = &s->options->transactions;
    struct internal_topic t = {.name = TRANSACTIONS_TOPIC,
                               .partitions = o->topic_partitions,
                               .replication = o->topic_replication,
                               .segment_bytes = o->topic_segment_bytes,
                               .min_isr = o->topic_min_isr};
    create_internal(s, &t, &s->transactions_topic_asked_ms);
}
