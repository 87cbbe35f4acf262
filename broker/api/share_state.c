/* Routes requests for the state of share-partitions to the shards that coordinate them. */
#include "broker/api/coordinated.h"
#include "broker/api/handlers.h"
#include "broker/share/state/coordinator.h"
#include "broker/share/state/requests.h"

static void start_request(struct shard *s, struct coordinator_request *req)
{
    struct coordinators *cs = share_states_coordinators(s->share_states);
    cs->ops->start(cs, req);
}

static const struct coordinated_service SERVICE = {
    .topic = SHARE_STATE_TOPIC,
    .request_size = sizeof(struct coordinator_request),
    .post_kind = POST_SHARE_STATE,
    .start = start_request,
};

bool handle_share_state(struct shard *s, struct request *r, struct slice body)
{
    const struct meta_topic *topic = meta_topic_by_name(&s->image, slice_of_text(SERVICE.topic));
    struct coordinated_scope scope = {
        .joined = JOINED_LIST(share_write_response, results, share_state_results)};
    if (!share_states_partitions(r->api, r->version, body,
                                 topic != NULL ? topic->partition_count : 0, &s->scratch,
                                 &scope.partitions))
        return false;

    coordinated_start(s, r, body, &SERVICE, &scope);
    return true;
}
