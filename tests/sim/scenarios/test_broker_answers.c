/* A broker's responses, byte for byte, in cases that client libraries hide. */
#include <criterion/criterion.h>

#include "broker/partition/state/holes_state.h"
#include "broker/state/state.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_holes.h"
#include "proto/msg/admin/describe_configs.h"
#include "proto/msg/cluster/api_versions.h"
#include "proto/msg/cluster/describe_cluster.h"
#include "proto/msg/cluster/describe_topic_partitions.h"
#include "proto/msg/cluster/find_coordinator.h"
#include "proto/msg/cluster/metadata.h"
#include "proto/msg/data/delete_records.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/data/init_producer_id.h"
#include "proto/msg/data/list_offsets.h"
#include "proto/msg/data/produce.h"
#include "proto/msg/security/sasl_handshake.h"
#include "tests/sim/scenarios/broker_rig.h"

#define TOPIC "t" /* These two match the rig's values. */
#define CLUSTER_ID "0123456789012345678901"
#define TOPIC_CONFIG 2

/* ---- Requests wait until the broker has metadata. ---- */

static uint32_t request_versions(struct rig *r)
{
    struct api_versions_request q = {.client_software_name = slice_of_text("rig"),
                                     .client_software_version = slice_of_text("1")};
    return rig_send(r, KAFKA_API_API_VERSIONS, 3, &q);
}

static uint32_t request_partitions(struct rig *r)
{
    struct describe_topic_partitions_request_topic topic = {.name = slice_of_text(TOPIC)};
    struct describe_topic_partitions_request q;
    kafka_defaults(&schema_describe_topic_partitions_request, &q);
    q.topics = (struct describe_topic_partitions_request_topic_array){&topic, 1};
    return rig_send(r, KAFKA_API_DESCRIBE_TOPIC_PARTITIONS, 0, &q);
}

static uint32_t request_configs(struct rig *r)
{
    struct describe_configs_request_resource resource;
    kafka_defaults(&schema_describe_configs_request_resource, &resource);
    resource.resource_type = TOPIC_CONFIG;
    resource.resource_name = slice_of_text(TOPIC);
    resource.configuration_keys.count = -1;
    struct describe_configs_request q;
    kafka_defaults(&schema_describe_configs_request, &q);
    q.resources = (struct describe_configs_request_resource_array){&resource, 1};
    return rig_send(r, KAFKA_API_DESCRIBE_CONFIGS, 4, &q);
}

static uint32_t request_cluster(struct rig *r)
{
    struct describe_cluster_request q;
    kafka_defaults(&schema_describe_cluster_request, &q);
    return rig_send(r, KAFKA_API_DESCRIBE_CLUSTER, 1, &q);
}

static uint32_t request_offsets(struct rig *r)
{
    struct list_offsets_request_partition partition;
    kafka_defaults(&schema_list_offsets_request_partition, &partition);
    partition.timestamp = -1;
    struct list_offsets_request_topic topic = {.name = slice_of_text(TOPIC),
                                               .partitions = {&partition, 1}};
    struct list_offsets_request q;
    kafka_defaults(&schema_list_offsets_request, &q);
    q.topics = (struct list_offsets_request_topic_array){&topic, 1};
    return rig_send(r, KAFKA_API_LIST_OFFSETS, 7, &q);
}

static uint32_t request_metadata(struct rig *r)
{
    struct metadata_request q;
    kafka_defaults(&schema_metadata_request, &q);
    q.topics.count = -1;
    return rig_send(r, KAFKA_API_METADATA, 12, &q);
}

/* An early response would report an unknown topic or cluster. */
static void check_answers(struct rig *r, uint32_t first)
{
    const struct describe_topic_partitions_response *partitions =
        rig_answer(r, first, KAFKA_API_DESCRIBE_TOPIC_PARTITIONS, 0);
    const struct describe_topic_partitions_response_topic *topic = partitions->topics.items;
    cr_assert_eq(partitions->topics.count, 1);
    cr_expect_eq(topic->error_code, KAFKA_NONE);
    cr_expect_eq(topic->partitions.count, RIG_PARTITIONS);

    const struct describe_configs_response *configs =
        rig_answer(r, first + 1, KAFKA_API_DESCRIBE_CONFIGS, 4);
    const struct describe_configs_response_result *config = configs->results.items;
    cr_assert_eq(configs->results.count, 1);
    cr_expect_eq(config->error_code, KAFKA_NONE);

    const struct describe_cluster_response *cluster =
        rig_answer(r, first + 2, KAFKA_API_DESCRIBE_CLUSTER, 1);
    cr_expect_gt(cluster->cluster_id.size, 0);
    cr_expect_eq(cluster->brokers.count, 1);

    const struct list_offsets_response *offsets =
        rig_answer(r, first + 3, KAFKA_API_LIST_OFFSETS, 7);
    const struct list_offsets_response_topic *listed = offsets->topics.items;
    const struct list_offsets_response_partition *end = listed->partitions.items;
    /* The log may still be opening; clients retry in that case. */
    if (end->error_code != KAFKA_NOT_LEADER_OR_FOLLOWER) cr_expect_eq(end->error_code, KAFKA_NONE);

    const struct metadata_response *metadata = rig_answer(r, first + 4, KAFKA_API_METADATA, 12);
    cr_expect_eq(metadata->topics.count, 1);
}

Test(broker_answers, early_requests_wait_for_the_metadata)
{
    struct rig r;
    rig_open_without_metadata(&r, 2, 1);
    (void)request_versions(&r);
    uint32_t first = request_partitions(&r);
    (void)request_configs(&r);
    (void)request_cluster(&r);
    (void)request_offsets(&r);
    (void)request_metadata(&r);
    rig_run_ms(&r, SHARD_BEHIND_MS / 2);
    cr_expect_eq(r.client.frame_count, 0);

    rig_send_metadata(&r);
    check_answers(&r, first);
    rig_close(&r);
}

Test(broker_answers, the_wait_for_metadata_times_out)
{
    struct rig r;
    rig_open_without_metadata(&r, 1, 2);
    (void)request_cluster(&r);
    rig_run_ms(&r, SHARD_BEHIND_MS);
    cr_expect_eq(r.client.frame_count, 0);
    cr_expect(r.client.is_closed);

    rig_send_metadata(&r);
    rig_close(&r);
}

/* ---- Versions. ---- */

static const struct api_versions_response_api_key *
find_key(const struct api_versions_response *answer, int16_t key)
{
    const struct api_versions_response_api_key *keys = answer->api_keys.items;
    for (int32_t i = 0; i < answer->api_keys.count; i++) {
        if (keys[i].api_key == key) return &keys[i];
    }
    return NULL;
}

Test(broker_answers, produce_0_to_2_are_listed_and_close_the_connection)
{
    struct rig r;
    rig_open(&r, 1, 3);
    const struct api_versions_response *answer =
        rig_answer(&r, request_versions(&r), KAFKA_API_API_VERSIONS, 3);
    const struct api_versions_response_api_key *listed = find_key(answer, KAFKA_API_PRODUCE);
    cr_assert_not_null(listed);
    cr_expect_eq(listed->min_version, 0);
    cr_expect_eq(listed->max_version, 13);

    struct produce_request q;
    kafka_defaults(&schema_produce_request, &q);
    q.acks = 1;
    (void)rig_send(&r, KAFKA_API_PRODUCE, 2, &q);
    rig_run_ms(&r, 100);
    cr_expect(r.client.is_closed);
    cr_expect_eq(r.client.frame_count, 1);
    rig_close(&r);
}

static int16_t send_api_versions(struct rig *r, const char *cluster_id, int32_t node_id)
{
    struct api_versions_request q = {.client_software_name = slice_of_text("rig"),
                                     .client_software_version = slice_of_text("1"),
                                     .node_id = node_id};
    if (cluster_id != NULL) q.cluster_id = slice_of_text(cluster_id);
    uint32_t sent = rig_send(r, KAFKA_API_API_VERSIONS, 5, &q);
    const struct api_versions_response *answer = rig_answer(r, sent, KAFKA_API_API_VERSIONS, 5);
    cr_expect_eq(answer->api_keys.count > 0, answer->error_code == KAFKA_NONE);
    return answer->error_code;
}

Test(broker_answers, a_client_that_expects_another_broker_must_bootstrap_again)
{
    struct rig r;
    rig_open(&r, 1, 4);
    cr_expect_eq(send_api_versions(&r, NULL, -1), KAFKA_NONE);
    cr_expect_eq(send_api_versions(&r, CLUSTER_ID, 1), KAFKA_NONE);
    cr_expect_eq(send_api_versions(&r, CLUSTER_ID, 2), KAFKA_REBOOTSTRAP_REQUIRED);
    cr_expect_eq(send_api_versions(&r, "another", 1), KAFKA_REBOOTSTRAP_REQUIRED);
    cr_expect_eq(send_api_versions(&r, CLUSTER_ID, -1), KAFKA_INVALID_REQUEST);
    cr_expect_eq(send_api_versions(&r, NULL, 1), KAFKA_INVALID_REQUEST);
    rig_close(&r);
}

/* ---- SASL. ---- */

Test(broker_answers, sasl_is_reported_as_unsupported)
{
    struct rig r;
    rig_open(&r, 1, 8);
    struct sasl_handshake_request q = {.mechanism = slice_of_text("PLAIN")};
    for (int16_t version = 0; version <= 1; version++) {
        uint32_t sent = rig_send(&r, KAFKA_API_SASL_HANDSHAKE, version, &q);
        const struct sasl_handshake_response *answer =
            rig_answer(&r, sent, KAFKA_API_SASL_HANDSHAKE, version);
        cr_expect_eq(answer->error_code, KAFKA_ILLEGAL_SASL_STATE);
        cr_expect_eq(answer->mechanisms.count, 0);
    }
    rig_close(&r);
}

/* ---- kafka-replica-verification. ---- */

/* Fetches one partition. Returns the number of bytes. */
static uint64_t fetch_one(struct rig *r, int32_t partition, bool is_debugger, int16_t *error)
{
    struct rig_fetch f = {.min_bytes = 1,
                          .wait_ms = 100,
                          .max_bytes = 100000,
                          .partition_max_bytes = 100000,
                          .partitions = &partition,
                          .count = 1,
                          .is_debugger = is_debugger};
    const struct fetch_response *a =
        rig_answer(r, rig_fetch(r, &f), KAFKA_API_FETCH, RIG_FETCH_VERSION);
    const struct fetch_response_topic *topic = a->responses.items;
    const struct fetch_response_partition *one = topic->partitions.items;
    *error = one->error_code;
    return one->records.size_bytes;
}

Test(broker_answers, replica_verification_reads_any_replica)
{
    struct rig r;
    int32_t partition = 3;
    int16_t error;
    rig_open(&r, 1, 6);
    (void)rig_answer(&r, rig_produce(&r, 1, &partition, 1, 100), KAFKA_API_PRODUCE,
                     RIG_PRODUCE_VERSION);
    uint64_t size = fetch_one(&r, partition, false, &error);
    cr_assert_gt(size, 100);
    cr_expect_eq(fetch_one(&r, partition, true, &error), size);

    r.stays_here = r.comes_back_unled = true; /* The partition has no leader now. */
    rig_move_away_and_back(&r, partition);
    rig_run_ms(&r, 2000);
    cr_expect_eq(fetch_one(&r, partition, false, &error), 0);
    cr_expect_eq(error, KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_expect_eq(fetch_one(&r, partition, true, &error), size);
    cr_expect_eq(error, KAFKA_NONE);
    rig_close(&r);
}

/* ---- Producer expiry. ---- */

static uint32_t producers_of(const struct rig *r, int32_t partition)
{
    const struct partition *p = shard_partition(r->shards[0], r->topic_id, partition);
    cr_assert_not_null(p);
    return HASH_COUNT(p->producers.by_id);
}

static void delete_all(struct rig *r, int32_t partition)
{
    struct delete_records_request_partition one = {.partition_index = partition, .offset = -1};
    struct delete_records_request_topic topic = {.name = slice_of_text(TOPIC),
                                                 .partitions = {&one, 1}};
    struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = 1000};
    (void)rig_answer(r, rig_send(r, KAFKA_API_DELETE_RECORDS, 2, &q), KAFKA_API_DELETE_RECORDS, 2);
}

Test(broker_answers, a_producer_expires_only_after_its_records_are_deleted)
{
    struct rig r;
    int32_t partition = 0;
    rig_open(&r, 1, 7);
    r.options.producer_expiry_ms = 1000;
    r.options.producer_check_ms = 500;
    r.shards[0]->next_expiry_ms = 0;
    r.producer_id = 9;
    (void)rig_answer(&r, rig_produce(&r, 1, &partition, 1, 100), KAFKA_API_PRODUCE,
                     RIG_PRODUCE_VERSION);
    rig_run_ms(&r, 10000);
    cr_expect_eq(producers_of(&r, partition), 1, "its batch is in the log (DESIGN 6.14)");

    delete_all(&r, partition);
    cr_expect_eq(producers_of(&r, partition), 1);
    rig_run_ms(&r, 2000);
    cr_expect_eq(producers_of(&r, partition), 0);
    rig_close(&r);
}

/* ---- Holes. ---- */

/* Sets an entry of partition 0. Its leader and leader epoch stay. */
static void decide_holes(struct rig *r, int32_t entry, struct holes holes)
{
    const struct meta_partition *old = meta_partition_find(&r->shards[0]->image, r->topic_id, 0);
    struct meta_record records[] = {
        {META_HOLES, .holes = {r->topic_id, 0, entry, holes}},
        {META_PARTITION, .partition = {.topic_id = r->topic_id,
                                       .leader = old->leader,
                                       .partition_epoch = old->partition_epoch + 1,
                                       .replicas = old->replicas,
                                       .isr = old->isr}},
    };
    rig_apply(r, records, 2);
}

Test(broker_answers, a_fetch_before_a_hole_ends_when_the_hole_becomes_a_known_loss)
{
    struct rig r;
    int32_t partition = 0;
    struct holes hole = {1, {{1, 2}}};
    rig_open(&r, 1, 9);
    struct meta_record level = {
        META_FEATURE, .feature = {slice_of_text(META_FEATURE_METADATA), META_LEVEL_HISTORY}};
    rig_apply(&r, &level, 1);
    for (int i = 0; i < 3; i++) {
        (void)rig_answer(&r, rig_produce(&r, 1, &partition, 1, 100), KAFKA_API_PRODUCE,
                         RIG_PRODUCE_VERSION);
    }
    struct partition *p = shard_partition(r.shards[0], r.topic_id, partition);
    p->holes = zeroed(sizeof *p->holes);
    p->holes->statement.holes = hole;
    decide_holes(&r, r.options.id, hole);

    struct rig_fetch f = rig_fetch_of_all(50000, 1000000);
    f.count = 1;
    f.offset = 1;
    uint32_t id = rig_fetch(&r, &f), answered = r.client.frame_count;
    rig_run_ms(&r, 1000);
    cr_assert_eq(r.client.frame_count, answered);

    decide_holes(&r, META_HOLES_LOST, hole);
    rig_run_ms(&r, 100);
    cr_expect_eq(r.client.frame_count, answered + 1, "the fetch still waits");
    cr_expect_eq(rig_fetched_set(rig_fetch_answer(&r, id)), 1);
    rig_close(&r);
}

/* ---- Encoding errors. ---- */

Test(broker_answers, a_fetch_response_that_cannot_be_encoded_releases_its_files)
{
    struct rig r;
    int32_t partition = 0;
    rig_open(&r, 1, 8);
    /* Large, because small ranges are copied into the response. */
    (void)rig_answer(&r, rig_produce(&r, 1, &partition, 1, 100000), KAFKA_API_PRODUCE,
                     RIG_PRODUCE_VERSION);
    rig_run_ms(&r, 1000);
    struct shard *s = r.shards[0];
    struct journal *journal = shard_partition(s, r.topic_id, partition)->journal;
    struct journal_range range;
    cr_assert_eq(journal_read(journal, 0, 1, 1000, true, &range), JOURNAL_READ_OK);
    uint32_t refs = range.file->refs;

    writer_close(&s->out);
    s->out = writer_with(16);
    struct rig_fetch f = {
        .max_bytes = 1000, .partition_max_bytes = 1000, .partitions = &partition, .count = 1};
    (void)rig_fetch(&r, &f);
    rig_run_ms(&r, 1000);
    cr_assert(r.client.is_closed);
    cr_assert_eq(range.file->refs, refs);
    env_file_unref(s->env, range.file);
    rig_close(&r);
}

/* The error is Kafka's in either case. */
static bool is_unconfirmed(struct rig *r, int16_t version)
{
    struct metadata_request_topic absent = {.name = slice_of_text("absent")};
    struct metadata_request q = {.topics = {&absent, 1}};
    const struct metadata_response *response =
        rig_answer(r, rig_send(r, KAFKA_API_METADATA, version, &q), KAFKA_API_METADATA, version);
    const struct metadata_response_topic *topic = response->topics.items;
    cr_assert_eq(response->topics.count, 1);
    cr_expect_eq(topic->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    return response->is_unconfirmed;
}

/* The topic may have been created since. A mirror would stop its copy as deleted. */
Test(broker_answers, a_broker_without_controllers_says_that_its_metadata_are_unconfirmed)
{
    struct rig r;
    rig_open(&r, 1, 1);
    cr_expect_not(is_unconfirmed(&r, 12));

    r.session_due_ms = ENV_NEVER;
    rig_run_ms(&r, 2 * r.options.session_ms);
    cr_expect(is_unconfirmed(&r, 9) && is_unconfirmed(&r, 13));
    cr_expect_not(is_unconfirmed(&r, 8), "it has no tags");

    r.session_due_ms = 0;
    rig_run_ms(&r, r.options.heartbeat_ms);
    cr_expect_not(is_unconfirmed(&r, 12));
    rig_close(&r);
}

static void let_the_clock_run(struct rig *r)
{
    rig_run_ms(r, 60000);
}

/* It serves when its image shows it as unfenced. The reply to a heartbeat tells that later. */
Test(broker_answers, a_broker_that_has_just_started_counts_as_confirmed)
{
    struct rig r;
    rig_open_prepared(&r, 1, let_the_clock_run);
    r.session_due_ms = ENV_NEVER;
    rig_run_ms(&r, 10);
    r.shards[0]->confirmations = (struct confirmations){0};
    r.shards[0]->host.confirmed_ms = 0;
    cr_expect_not(is_unconfirmed(&r, 12));
    rig_close(&r);
}
