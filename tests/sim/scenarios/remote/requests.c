#include "tests/sim/scenarios/remote/requests.h"

#include "proto/kafka/kafka_batch.h"
#include "proto/msg/data/produce.h"

#define LIST_VERSION 11
#define END_VERSION 3

struct list_offsets_response_partition list_offset(struct rig *r, int64_t timestamp_ms,
                                                   int32_t timeout_ms)
{
    struct list_offsets_request_partition part = {.current_leader_epoch = -1,
                                                  .timestamp = timestamp_ms};
    struct list_offsets_request_topic topic = {.name = slice_of_text("t"),
                                               .partitions = {&part, 1}};
    struct list_offsets_request q = {
        .replica_id = -1, .topics = {&topic, 1}, .timeout_ms = timeout_ms};
    uint32_t id = rig_send(r, KAFKA_API_LIST_OFFSETS, LIST_VERSION, &q);
    const struct list_offsets_response *a = rig_answer(r, id, KAFKA_API_LIST_OFFSETS, LIST_VERSION);
    const struct list_offsets_response_topic *topics = a->topics.items;
    return *topics->partitions.items;
}

struct offset_for_leader_epoch_response_partition end_of_epoch(struct rig *r, int32_t epoch)
{
    struct offset_for_leader_epoch_request_partition part = {.current_leader_epoch = -1,
                                                             .leader_epoch = epoch};
    struct offset_for_leader_epoch_request_topic topic = {.topic = slice_of_text("t"),
                                                          .partitions = {&part, 1}};
    struct offset_for_leader_epoch_request q = {.replica_id = -1, .topics = {&topic, 1}};
    uint32_t id = rig_send(r, KAFKA_API_OFFSET_FOR_LEADER_EPOCH, END_VERSION, &q);
    const struct offset_for_leader_epoch_response *a =
        rig_answer(r, id, KAFKA_API_OFFSET_FOR_LEADER_EPOCH, END_VERSION);
    const struct offset_for_leader_epoch_response_topic *topics = a->topics.items;
    return *topics->partitions.items;
}

void produce_at(struct rig *r, int64_t timestamp_ms)
{
    struct record_spec record = {.value = slice_of_text("v"), .timestamp_ms = timestamp_ms};
    struct batch_spec spec = batch_spec_of(&record, 1);
    struct writer batch = writer_with(1000);
    kafka_batch_build(&spec, &batch);
    struct produce_request_partition part = {
        .records = {.data = batch.base, .size_bytes = batch.size}};
    struct produce_request_topic topic = {.name = slice_of_text("t"), .partition_data = {&part, 1}};
    struct produce_request q = {.acks = 1, .timeout_ms = 60000, .topic_data = {&topic, 1}};
    uint32_t id = rig_send(r, KAFKA_API_PRODUCE, RIG_PRODUCE_VERSION, &q);
    (void)rig_answer(r, id, KAFKA_API_PRODUCE, RIG_PRODUCE_VERSION);
    writer_close(&batch);
}
