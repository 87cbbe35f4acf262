/* The responses to a consumer that validates its position (KIP-320) after the leader has changed
 * and records were deleted, for each request that has an epoch. */
#include <criterion/criterion.h>

#include "broker/partition/steps/steps.h"
#include "broker/state/state.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/delete_records.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/data/list_offsets.h"
#include "proto/msg/data/offset_for_leader_epoch.h"
#include "tests/sim/scenarios/broker_rig.h"

#define END_VERSION 3
#define LIST_VERSION 5
#define DELETE_VERSION 1

struct result {
    int16_t error;
    int32_t epoch;
    int64_t offset;
};

static int32_t replica_id = OP_OF_CONSUMER; /* Of all requests. */

static void expect(const char *what, struct result found, struct result wanted)
{
    cr_expect(found.error == wanted.error && found.epoch == wanted.epoch &&
                  found.offset == wanted.offset,
              "%s: error %d, epoch %d, offset %lld", what, found.error, found.epoch,
              (long long)found.offset);
}

static struct slice topic_name(const struct rig *r)
{
    return slice_of_text(meta_topic_by_id(&r->shards[0]->image, r->topic_id)->name);
}

static struct result end_of(struct rig *r, int32_t epoch)
{
    struct offset_for_leader_epoch_request_partition part;
    kafka_defaults(&schema_offset_for_leader_epoch_request_partition, &part);
    part.leader_epoch = epoch;
    struct offset_for_leader_epoch_request_topic topic = {.topic = topic_name(r),
                                                          .partitions = {&part, 1}};
    struct offset_for_leader_epoch_request q;
    kafka_defaults(&schema_offset_for_leader_epoch_request, &q);
    q.replica_id = replica_id;
    q.topics = (struct offset_for_leader_epoch_request_topic_array){&topic, 1};
    uint32_t id = rig_send(r, KAFKA_API_OFFSET_FOR_LEADER_EPOCH, END_VERSION, &q);
    const struct offset_for_leader_epoch_response *a =
        rig_answer(r, id, KAFKA_API_OFFSET_FOR_LEADER_EPOCH, END_VERSION);
    const struct offset_for_leader_epoch_response_topic *topics = a->topics.items;
    const struct offset_for_leader_epoch_response_partition *p = topics[0].partitions.items;
    return (struct result){p->error_code, p->leader_epoch, p->end_offset};
}

static struct result offset_of(struct rig *r, int64_t timestamp)
{
    struct list_offsets_request_partition part;
    kafka_defaults(&schema_list_offsets_request_partition, &part);
    part.timestamp = timestamp;
    struct list_offsets_request_topic topic = {.name = topic_name(r), .partitions = {&part, 1}};
    struct list_offsets_request q;
    kafka_defaults(&schema_list_offsets_request, &q);
    q.replica_id = replica_id;
    q.topics = (struct list_offsets_request_topic_array){&topic, 1};
    uint32_t id = rig_send(r, KAFKA_API_LIST_OFFSETS, LIST_VERSION, &q);
    const struct list_offsets_response *a = rig_answer(r, id, KAFKA_API_LIST_OFFSETS, LIST_VERSION);
    const struct list_offsets_response_topic *topics = a->topics.items;
    const struct list_offsets_response_partition *p = topics[0].partitions.items;
    return (struct result){p->error_code, p->leader_epoch, p->offset};
}

/* Where the logs part: -1, -1, if they do not. */
static struct result fetch(struct rig *r, int64_t offset, int32_t last_epoch)
{
    struct fetch_request_partition part;
    kafka_defaults(&schema_fetch_request_partition, &part);
    part.fetch_offset = offset;
    part.last_fetched_epoch = last_epoch;
    part.partition_max_bytes = 1000;
    struct fetch_request_topic topic;
    kafka_defaults(&schema_fetch_request_topic, &topic);
    topic.topic = topic_name(r);
    topic.partitions = (struct fetch_request_partition_array){&part, 1};
    struct fetch_request q;
    kafka_defaults(&schema_fetch_request, &q);
    q.replica_id = replica_id;
    q.max_bytes = 1000;
    q.topics = (struct fetch_request_topic_array){&topic, 1};
    uint32_t id = rig_send(r, KAFKA_API_FETCH, RIG_FETCH_VERSION, &q);
    const struct fetch_response *a = rig_answer(r, id, KAFKA_API_FETCH, RIG_FETCH_VERSION);
    const struct fetch_response_topic *topics = a->responses.items;
    const struct fetch_response_partition *p = topics[0].partitions.items;
    return (struct result){p->error_code, p->diverging_epoch.epoch, p->diverging_epoch.end_offset};
}

static void write(struct rig *r, uint32_t count)
{
    static const int32_t first = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t id = rig_produce(r, 1, &first, 1, 100);
        (void)rig_answer(r, id, KAFKA_API_PRODUCE, RIG_PRODUCE_VERSION);
    }
}

static void delete_below(struct rig *r, int64_t offset)
{
    struct delete_records_request_partition part = {.offset = offset};
    struct delete_records_request_topic topic = {.name = topic_name(r), .partitions = {&part, 1}};
    struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = 1000};
    uint32_t id = rig_send(r, KAFKA_API_DELETE_RECORDS, DELETE_VERSION, &q);
    (void)rig_answer(r, id, KAFKA_API_DELETE_RECORDS, DELETE_VERSION);
}

static struct partition *first_partition(struct rig *r)
{
    return shard_partition(r->shards[0], r->topic_id, 0);
}

/* Epoch 0 has ten records, epoch 2 begins where they end. */
static void open_with_two_epochs(struct rig *r, uint64_t seed)
{
    rig_open(r, 1, seed);
    write(r, 10);
    struct partition *p = first_partition(r);
    struct meta_partition state =
        meta_topic_by_id(&r->shards[0]->image, r->topic_id)->partitions[0];
    state.leader_epoch = 2;
    state.partition_epoch++;
    struct replica_event event = {.kind = REPLICA_ASSIGN};
    event.assign.state = &state;
    event.assign.min_isr = 1;
    partition_step(p, &event);
    rig_run_ms(r, 5000);
    cr_assert_eq(p->replica.role, REPLICA_LEADER);
    cr_assert_eq(p->replica.leader_epoch, 2);
}

Test(broker_positions, an_epoch_ends_where_the_next_one_begins_with_records_or_without)
{
    struct rig r;
    open_with_two_epochs(&r, 1);
    expect("the epoch of the records", end_of(&r, 0), (struct result){0, 0, 10});
    expect("one that had none", end_of(&r, 1), (struct result){0, 0, 10});
    expect("the current one, without records", end_of(&r, 2), (struct result){0, 2, 10});
    expect("one that is still to come", end_of(&r, 3), (struct result){0, -1, -1});
    expect("none", end_of(&r, -1), (struct result){0, -1, -1});
    expect("the end, by ListOffsets", offset_of(&r, LIST_OFFSETS_LATEST),
           (struct result){0, 2, 10});
    rig_close(&r);
}

Test(broker_positions, a_position_at_the_end_of_deleted_records_is_valid)
{
    struct rig r;
    open_with_two_epochs(&r, 2);
    delete_below(&r, 10);
    expect("the start, by ListOffsets", offset_of(&r, LIST_OFFSETS_EARLIEST),
           (struct result){0, 2, 10});
    write(&r, 5);
    expect("the epoch whose records are deleted", end_of(&r, 0), (struct result){0, 0, 10});
    expect("one that had none", end_of(&r, 1), (struct result){0, 1, 10});
    expect("the current one", end_of(&r, 2), (struct result){0, 2, 15});
    expect("Fetch with it as the last epoch", fetch(&r, 10, 0), (struct result){0, -1, -1});
    expect("... below the start", fetch(&r, 9, 0),
           (struct result){KAFKA_OFFSET_OUT_OF_RANGE, -1, -1});
    rig_close(&r);
}

Test(broker_positions, an_outdated_leader_redirects_a_consumer_that_has_read_more)
{
    struct rig r;
    open_with_two_epochs(&r, 3);
    struct replica *replica = &first_partition(&r)->replica;
    for (int has_lease = 1; has_lease >= 0; has_lease--) {
        int16_t error = has_lease ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_NOT_LEADER_OR_FOLLOWER;
        /* Another broker could lead, and no word of a controller is younger than the lease. */
        replica->replicas.count = has_lease ? 1 : 2;
        r.shards[0]->host.session_ms = UINT64_MAX / 2; /* The rig's link does not renew that. */
        expect("an offset beyond the end", fetch(&r, 11, -1), (struct result){error, -1, -1});
        expect("a later epoch", fetch(&r, 10, 3), (struct result){error, -1, -1});
        cr_expect_eq(fetch(&r, 11, 0).error, has_lease ? KAFKA_NONE : error, "a divergence");
        expect("where it ends", end_of(&r, 3),
               (struct result){has_lease ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER, -1, -1});
        expect("an earlier epoch", end_of(&r, 0), (struct result){0, 0, 10});
    }
    replica->replicas.count = 1;
    rig_close(&r);
}

Test(broker_positions, a_replica_that_does_not_lead_validates_the_position_of_a_debugger)
{
    struct rig r;
    rig_open(&r, 1, 4);
    write(&r, 10);
    r.stays_here = r.comes_back_unled = true;
    rig_move_away_and_back(&r, 0);
    rig_run_ms(&r, 2000);
    cr_assert_neq(first_partition(&r)->replica.role, REPLICA_LEADER);

    replica_id = OP_OF_DEBUGGER;
    expect("OffsetForLeaderEpoch", end_of(&r, 0),
           (struct result){KAFKA_NOT_LEADER_OR_FOLLOWER, -1, -1});
    expect("earliest", offset_of(&r, LIST_OFFSETS_EARLIEST), (struct result){0, 0, 0});
    expect("latest", offset_of(&r, LIST_OFFSETS_LATEST), (struct result){0, 2, 10});
    expect("by timestamp", offset_of(&r, 0), (struct result){0, 0, 0});
    expect("a valid position", fetch(&r, 5, 0), (struct result){0, -1, -1});
    expect("past the end of the epoch", fetch(&r, 11, 0), (struct result){0, 0, 10});
    expect("an epoch without records", fetch(&r, 10, 1), (struct result){0, 0, 10});
    replica_id = OP_OF_CONSUMER;
    rig_close(&r);
}
