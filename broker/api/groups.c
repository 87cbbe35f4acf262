/* The routing of group requests to the shards that own the groups. */
#include <stdlib.h>
#include <string.h>

#include "broker/api/common.h"
#include "broker/api/handlers.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/responses.h"
#include "common/check.h"
#include "common/zeroed.h"
#include "proto/kafka_errors.h"
#include "proto/msg/consumer_group_describe.h"
#include "proto/msg/consumer_group_heartbeat.h"
#include "proto/msg/delete_groups.h"
#include "proto/msg/describe_groups.h"
#include "proto/msg/heartbeat.h"
#include "proto/msg/join_group.h"
#include "proto/msg/leave_group.h"
#include "proto/msg/list_groups.h"
#include "proto/msg/offset_commit.h"
#include "proto/msg/offset_delete.h"
#include "proto/msg/offset_fetch.h"
#include "proto/msg/sync_group.h"

static const struct meta_topic *offsets_topic(const struct shard *s)
{
    return meta_topic_by_name(&s->image, slice_of_text(OFFSETS_TOPIC));
}

/* ---- Splitting a request by owner ---- */

/* The groups that a request names. */
struct scope {
    bool is_all_shards;  /* Sent to every shard. */
    struct array groups; /* struct slice: their ids. */
    struct slice one;
};

static bool copy_ids(struct shard *s, const struct offset_fetch_request *q, struct array *out)
{
    const struct offset_fetch_request_group *groups = q->groups.items;
    struct slice *ids = arena_take(&s->scratch, (size_t)q->groups.count, sizeof *ids);
    if (ids == NULL) return false;
    for (int32_t i = 0; i < q->groups.count; i++) ids[i] = groups[i].group_id;
    *out = (struct array){ids, q->groups.count};
    return true;
}

static bool read_scope(struct shard *s, struct request *r, struct slice body, struct scope *out)
{
    union {
        struct join_group_request join;
        struct sync_group_request sync;
        struct heartbeat_request heartbeat;
        struct leave_group_request leave;
        struct offset_commit_request commit;
        struct offset_fetch_request fetch;
        struct offset_delete_request offset_delete;
        struct list_groups_request list;
        struct describe_groups_request describe;
        struct delete_groups_request delete;
        struct consumer_group_heartbeat_request beat;
        struct consumer_group_describe_request consumers;
    } q;
    *out = (struct scope){0};
    if (request_decode(s, r, body, &q) != 0) return false;
    switch (r->api->key) {
    case KAFKA_API_JOIN_GROUP: out->one = q.join.group_id; break;
    case KAFKA_API_SYNC_GROUP: out->one = q.sync.group_id; break;
    case KAFKA_API_HEARTBEAT: out->one = q.heartbeat.group_id; break;
    case KAFKA_API_LEAVE_GROUP: out->one = q.leave.group_id; break;
    case KAFKA_API_OFFSET_COMMIT: out->one = q.commit.group_id; break;
    case KAFKA_API_OFFSET_DELETE: out->one = q.offset_delete.group_id; break;
    case KAFKA_API_LIST_GROUPS: out->is_all_shards = true; return true;
    case KAFKA_API_DESCRIBE_GROUPS: out->groups = q.describe.groups; return true;
    case KAFKA_API_CONSUMER_GROUP_HEARTBEAT: out->one = q.beat.group_id; break;
    case KAFKA_API_CONSUMER_GROUP_DESCRIBE: out->groups = q.consumers.group_ids; return true;
    case KAFKA_API_DELETE_GROUPS: out->groups = q.delete.groups_names; return true;
    case KAFKA_API_OFFSET_FETCH:
        if (r->version.number >= 8) return copy_ids(s, &q.fetch, &out->groups);
        out->one = q.fetch.group_id;
        break;
    default: UNREACHABLE();
    }
    out->groups = (struct array){&out->one, 1};
    return true;
}

/* The state of a request: one group_request per owner. */
struct reqs {
    uint32_t count;
    uint32_t pending;
    struct group_request items[];
};

static void free_reqs(struct shard *s, void *state)
{
    (void)s;
    struct reqs *reqs = state;
    for (uint32_t i = 0; i < reqs->count; i++) {
        buf_unref(reqs->items[i].response);
        free(reqs->items[i].errors);
    }
    free(reqs);
}

/* As Kafka writes it: a slash before the address. */
static void write_host(const struct conn *c, char out[ENV_ADDRESS_MAX])
{
    out[0] = '/';
    memcpy(out + 1, c->address, ENV_ADDRESS_MAX - 2);
    out[ENV_ADDRESS_MAX - 1] = '\0';
}

static void fill_req(struct shard *s, struct request *r, const struct kafka_request_header *h,
                     struct slice body, const struct meta_topic *topic, struct group_request *out)
{
    out->post.link.kind = POST_GROUP_REQUEST;
    out->post.home = s->number;
    out->request = r;
    out->api = r->api;
    out->version = r->version;
    out->body = body;
    out->client_id = h->client_id;
    write_host(r->conn, out->client_host);
    if (topic == NULL) return;
    out->topic_id = topic->id;
    out->partition_count = topic->partition_count;
}

static uint32_t mark_owners(struct shard *s, const struct scope *scope,
                            const struct meta_topic *topic, bool owners[RPC_SHARDS_MAX + 1])
{
    const struct slice *ids = scope->groups.items;
    for (uint32_t n = 1; scope->is_all_shards && n <= s->options->shard_count; n++)
        owners[n] = true;
    for (int32_t i = 0; topic != NULL && i < scope->groups.count; i++) {
        owners[group_owner(s->options, ids[i], topic->partition_count)] = true;
    }
    uint32_t count = 0;
    for (uint32_t n = 1; n <= s->options->shard_count; n++) count += owners[n];
    if (count > 0) return count;
    owners[s->number] = true; /* This shard creates the empty or error response. */
    return 1;
}

bool handle_group(struct shard *s, struct request *r, struct slice body)
{
    struct scope scope;
    struct kafka_request_header h;
    struct slice again;
    if (!read_scope(s, r, body, &scope)) return false;
    if (kafka_request_open(buf_slice(r->frame), &h, &again) != FRAME_OK) return false;

    bool owners[RPC_SHARDS_MAX + 1] = {0};
    const struct meta_topic *topic = offsets_topic(s);
    uint32_t count = mark_owners(s, &scope, topic, owners);
    struct reqs *reqs = zeroed(sizeof *reqs + count * sizeof reqs->items[0]);
    for (uint32_t n = 1; n <= s->options->shard_count; n++) {
        if (!owners[n]) continue;
        struct group_request *req = &reqs->items[reqs->count++];
        fill_req(s, r, &h, body, topic, req);
        req->owner = n;
    }
    CHECK(reqs->count == count);
    reqs->pending = count;
    r->state = reqs;
    r->free_state = free_reqs;
    struct group_request *local = NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct group_request *req = &reqs->items[i];
        if (req->owner == s->number) {
            local = req;
        } else {
            shard_post(s, req->owner, &req->post);
        }
    }
    if (local != NULL) groups_start(&s->groups, local);
    return true;
}

/* ---- Joining the responses ---- */

/* Appends one response's list to another's. */
static bool append(struct shard *s, struct array *to, const struct array *from, size_t item_size)
{
    if (from->count <= 0) return true;
    uint8_t *items = arena_take(&s->scratch, (size_t)to->count + (size_t)from->count, item_size);
    if (items == NULL) return false;
    if (to->count > 0) memcpy(items, to->items, (size_t)to->count * item_size);
    memcpy(items + (size_t)to->count * item_size, from->items, (size_t)from->count * item_size);
    *to = (struct array){items, to->count + from->count};
    return true;
}

/* Returns the list in a response to which several shards contribute. */
static struct array *list_of(const struct request *r, void *response, size_t *item_size)
{
    switch (r->api->key) {
    case KAFKA_API_LIST_GROUPS:
        *item_size = sizeof(struct list_groups_response_group);
        return &((struct list_groups_response *)response)->groups;
    case KAFKA_API_DESCRIBE_GROUPS:
        *item_size = sizeof(struct describe_groups_response_group);
        return &((struct describe_groups_response *)response)->groups;
    case KAFKA_API_CONSUMER_GROUP_DESCRIBE:
        *item_size = sizeof(struct consumer_group_describe_group);
        return &((struct consumer_group_describe_response *)response)->groups;
    case KAFKA_API_DELETE_GROUPS:
        *item_size = sizeof(struct delete_groups_response_result);
        return &((struct delete_groups_response *)response)->results;
    case KAFKA_API_OFFSET_FETCH:
        *item_size = sizeof(struct offset_fetch_response_group);
        return &((struct offset_fetch_response *)response)->groups;
    default: UNREACHABLE();
    }
    return NULL;
}

union joined_response {
    struct list_groups_response list;
    struct describe_groups_response describe;
    struct consumer_group_describe_response consumers;
    struct delete_groups_response delete;
    struct offset_fetch_response fetch;
};

static bool join(struct shard *s, struct request *r, const struct reqs *reqs,
                 union joined_response *out)
{
    s->scratch.used = 0;
    kafka_defaults(r->api->response, out);
    size_t item_size = 0;
    struct array *list = list_of(r, out, &item_size);
    for (uint32_t i = 0; i < reqs->count; i++) {
        union joined_response part;
        int rc = kafka_decode(r->api->response, r->version, buf_slice(reqs->items[i].response),
                              &s->scratch, &part);
        if (rc != 0) return false;
        if (!append(s, list, list_of(r, &part, &item_size), item_size)) return false;
        if (r->api->key == KAFKA_API_LIST_GROUPS && part.list.error_code != KAFKA_NONE) {
            out->list.error_code = part.list.error_code;
        }
    }
    return true;
}

static void answer(struct shard *s, struct request *r, const struct reqs *reqs)
{
    for (uint32_t i = 0; i < reqs->count; i++) {
        if (reqs->items[i].response != NULL) continue;
        request_answer_nothing(s, r, true);
        return;
    }
    if (reqs->count == 1) {
        request_answer_body(s, r, buf_slice(reqs->items[0].response));
        return;
    }
    union joined_response joined;
    if (join(s, r, reqs, &joined)) {
        request_answer(s, r, &joined);
    } else {
        request_answer_nothing(s, r, true);
    }
}

void groups_on_request_back(struct shard *s, struct group_request *req)
{
    struct request *r = req->request;
    struct reqs *reqs = r->state;
    CHECK(reqs->pending > 0);

    req->is_home = true;
    if (--reqs->pending == 0) answer(s, r, reqs);
}
