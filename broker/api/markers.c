/* WriteTxnMarkers, from a transaction coordinator or an administrator. */
#include "broker/api/handlers.h"
#include "broker/net/router.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/transactions/write_txn_markers.h"

/* Returns false if the scratch arena is full. */
static bool fill_result(struct shard *s, const struct request *r,
                        const struct write_txn_marker *marker, uint32_t *slot,
                        struct write_txn_marker_result *out)
{
    const struct txn_topic *named = marker->topics.items;
    struct txn_topic_result *topics =
        arena_take(&s->scratch, (size_t)marker->topics.count, sizeof *topics);
    if (topics == NULL) return false;
    int64_t end_offset = 0;
    for (int32_t i = 0; i < marker->topics.count; i++) {
        int32_t count = named[i].partitions.count;
        struct txn_partition_result *results =
            arena_take(&s->scratch, (size_t)count, sizeof *results);
        if (results == NULL) return false;
        for (int32_t j = 0; j < count; j++) {
            const struct op *op = route_op(r, (*slot)++);
            results[j] = (struct txn_partition_result){op->partition, op->error};
            if (op->error == KAFKA_NONE && marker->leader_epoch >= 0)
                end_offset = op->produce.end_offset;
        }
        topics[i] = (struct txn_topic_result){named[i].name, {results, count}};
    }
    *out = (struct write_txn_marker_result){
        marker->producer_id, {topics, marker->topics.count}, end_offset};
    return true;
}

static bool fill_results(struct shard *s, struct request *r,
                         struct write_txn_marker_result_array *out)
{
    struct write_txn_markers_request q;
    if (!request_decode_again(s, r, &q)) return false;
    const struct write_txn_marker *markers = q.markers.items;
    struct write_txn_marker_result *results =
        arena_take(&s->scratch, (size_t)q.markers.count, sizeof *results);
    if (results == NULL) return false;

    *out = (struct write_txn_marker_result_array){results, q.markers.count};
    uint32_t slot = 0;
    for (int32_t i = 0; i < q.markers.count; i++) {
        if (!fill_result(s, r, &markers[i], &slot, &results[i])) return false;
    }
    return true;
}

static void join(struct shard *s, struct request *r)
{
    struct write_txn_markers_response response;
    if (fill_results(s, r, &response.markers)) {
        request_answer(s, r, &response);
    } else {
        request_answer_nothing(s, r, true);
    }
}

static int16_t check_marker(const struct shard *s, const struct write_txn_marker *marker)
{
    if (!meta_has_transactions(&s->image)) return KAFKA_UNSUPPORTED_VERSION;
    if (marker->producer_id < 0) return KAFKA_INVALID_REQUEST;
    return marker->producer_epoch < 0 ? KAFKA_INVALID_PRODUCER_EPOCH : KAFKA_NONE;
}

static void add_ops(const struct shard *s, struct route *route,
                    const struct write_txn_marker *marker, struct marker_request *kept)
{
    *kept = (struct marker_request){.marker = {.producer_id = marker->producer_id,
                                               .producer_epoch = marker->producer_epoch,
                                               .coordinator_epoch = marker->coordinator_epoch,
                                               .is_commit = marker->transaction_result},
                                    .transaction_version = marker->transaction_version,
                                    .leader_epoch = marker->leader_epoch,
                                    .sequence = marker->sequence};
    int16_t error = check_marker(s, marker);
    const struct txn_topic *named = marker->topics.items;
    for (int32_t i = 0; i < marker->topics.count; i++) {
        const struct meta_topic *topic = meta_topic_by_name(&s->image, named[i].name);
        /* The coordinator must see a deletion before it gives up a marker (outcomes.h). */
        if (topic != NULL && !uuid_is_zero(marker->topic_id) &&
            !uuid_equal(marker->topic_id, topic->id))
            topic = NULL;
        const int32_t *numbers = named[i].partitions.items;
        for (int32_t j = 0; j < named[i].partitions.count; j++) {
            bool exists = topic != NULL && (uint32_t)numbers[j] < topic->partition_count;
            struct op *op = route_add(route, exists ? topic->id : (struct uuid){0}, numbers[j]);
            op->produce.marker = kept;
            op->error = exists ? error : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        }
    }
}

static void free_markers(struct shard *s, void *state)
{
    (void)s;
    free(state);
}

bool handle_write_txn_markers(struct shard *s, struct request *r, struct slice body)
{
    struct write_txn_markers_request q;
    if (request_decode(s, r, body, &q) != 0) return false;
    const struct write_txn_marker *markers = q.markers.items;
    uint32_t count = 0;
    for (int32_t i = 0; i < q.markers.count; i++) {
        const struct txn_topic *named = markers[i].topics.items;
        for (int32_t j = 0; j < markers[i].topics.count; j++)
            count += (uint32_t)named[j].partitions.count;
    }
    struct route route;
    if (!route_begin(s, r, OP_PRODUCE, count, &route)) return false;

    struct marker_request *kept = zeroed(((size_t)q.markers.count + 1) * sizeof *kept);
    for (int32_t i = 0; i < q.markers.count; i++) add_ops(s, &route, &markers[i], &kept[i]);
    r->state = kept;
    r->free_state = free_markers;
    r->join = join;
    route_start(s, &route,
                &(struct route_limits){.wait_ms = CALL_RESPONSE_MS, .acks = -1, .replica_id = -1});
    return true;
}
