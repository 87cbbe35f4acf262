#include "broker/api/coordinated.h"

#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/requests.h"
#include "broker/net/request.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"

/* The state of a request: one part per owner. */
struct parts {
    const struct coordinated_service *service;
    struct joined_list joined;
    uint32_t count;
    uint32_t pending;
    max_align_t items[]; /* Each has service->request_size bytes. */
};

static void *member_at(void *object, size_t at)
{
    return (uint8_t *)object + at;
}

static struct coordinator_request *part_at(struct parts *parts, uint32_t index)
{
    return member_at(parts->items, index * parts->service->request_size);
}

static void free_parts(struct shard *s, void *state)
{
    (void)s;
    struct parts *parts = state;
    for (uint32_t i = 0; i < parts->count; i++) {
        buf_unref(part_at(parts, i)->response);
        free(part_at(parts, i)->read.from);
        if (parts->service->close != NULL) parts->service->close(part_at(parts, i));
    }
    free(parts);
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

static void *decode_response(struct shard *s, struct parts *parts, uint32_t index)
{
    const struct coordinator_request *req = part_at(parts, index);
    void *out = arena_take(&s->scratch, 1, req->api->response->size);
    if (out == NULL) return NULL;
    int rc =
        kafka_decode(req->api->response, req->version, buf_slice(req->response), &s->scratch, out);
    return rc == 0 ? out : NULL;
}

/* Returns the response struct, or NULL if the scratch arena is full. */
static void *join(struct shard *s, struct parts *parts)
{
    const struct joined_list *j = &parts->joined;
    CHECK(j->item_size > 0);

    s->scratch.used = 0;
    void *all = decode_response(s, parts, 0);
    for (uint32_t i = 1; all != NULL && i < parts->count; i++) {
        void *one = decode_response(s, parts, i);
        if (one == NULL) return NULL;
        if (!append(s, member_at(all, j->list_at), member_at(one, j->list_at), j->item_size))
            return NULL;
        if (!j->has_error) continue;
        int16_t *to = member_at(all, j->error_at), *from = member_at(one, j->error_at);
        if (*from != KAFKA_NONE) *to = *from;
    }
    return all;
}

struct coordinator_request *coordinated_part(const struct request *r)
{
    return part_at(r->state, 0);
}

void coordinated_send_again(struct shard *s, struct request *r)
{
    struct parts *parts = r->state;
    CHECK(parts->count == 1);
    CHECK(parts->pending == 0);

    struct coordinator_request *req = part_at(parts, 0);
    parts->pending = 1;
    if (req->owner == s->number) {
        parts->service->start(s, req);
    } else {
        shard_post(s, req->owner, &req->post);
    }
}

static void answer(struct shard *s, struct request *r, struct parts *parts)
{
    for (uint32_t i = 0; i < parts->count; i++) {
        if (part_at(parts, i)->response != NULL) continue;
        request_answer_nothing(s, r, true);
        return;
    }
    if (parts->count == 1) {
        if (parts->service->delays == NULL || !parts->service->delays(s, part_at(parts, 0)))
            request_answer_body(s, r, buf_slice(part_at(parts, 0)->response));
        return;
    }
    const void *joined = join(s, parts);
    if (joined != NULL) {
        request_answer(s, r, joined);
    } else {
        request_answer_nothing(s, r, true);
    }
}

void coordinated_on_back(struct shard *s, struct coordinator_request *req)
{
    struct request *r = req->request;
    struct parts *parts = r->state;
    CHECK(parts->pending > 0);

    if (--parts->pending == 0) answer(s, r, parts);
}

bool coordinated_send_finished(struct shard *s, struct coordinators *cs)
{
    struct coordinator_request *req;
    bool any = false;
    while ((req = coordinators_next_finished(cs)) != NULL) {
        if (req->post.home == s->number) {
            coordinated_on_back(s, req);
        } else {
            env_give_back(s->env, &req->post);
        }
        any = true;
    }
    return any;
}

/* ---- Splitting a request by owner ---- */

static uint32_t mark_owners(const struct shard *s, const struct coordinated_scope *scope,
                            const struct meta_topic *topic, bool owners[RPC_SHARDS_MAX + 1])
{
    bool is_joined = scope->joined.item_size > 0;
    const struct slice *keys = is_joined ? scope->keys.items : &scope->key;
    int32_t key_count = is_joined ? scope->keys.count : 1;
    for (int32_t i = 0; topic != NULL && topic->partition_count > 0 && i < key_count; i++) {
        owners[coordinator_owner(s->options, topic->name, keys[i], topic->partition_count)] = true;
    }
    const int32_t *numbers = scope->partitions.items;
    for (int32_t i = 0; topic != NULL && i < scope->partitions.count; i++)
        owners[coordinator_owner_at(s->options, topic->name, numbers[i])] = true;
    uint32_t count = 0;
    for (uint32_t n = 1; n <= s->options->shard_count; n++) {
        owners[n] = owners[n] || scope->is_all_shards || n == scope->owner;
        count += owners[n];
    }
    if (count > 0) return count;
    owners[s->number] = true; /* This shard creates the empty or error response. */
    return 1;
}

void coordinated_start(struct shard *s, struct request *r, struct slice body,
                       const struct coordinated_service *service,
                       const struct coordinated_scope *scope)
{
    CHECK(service->request_size >= sizeof(struct coordinator_request));

    bool owners[RPC_SHARDS_MAX + 1] = {0};
    const struct meta_topic *topic = meta_topic_by_name(&s->image, slice_of_text(service->topic));
    uint32_t count = mark_owners(s, scope, topic, owners);
    struct parts *parts = zeroed(sizeof *parts + count * service->request_size);
    parts->service = service;
    parts->joined = scope->joined;
    parts->pending = count;
    r->state = parts;
    r->free_state = free_parts;
    struct coordinator_request *local = NULL;
    for (uint32_t n = 1; n <= s->options->shard_count; n++) {
        if (!owners[n]) continue;
        struct coordinator_request *req = part_at(parts, parts->count++);
        *req = (struct coordinator_request){
            .request = r, .api = r->api, .version = r->version, .body = body, .owner = n};
        req->post.link.kind = service->post_kind;
        req->post.home = s->number;
        if (topic != NULL) {
            req->topic_id = topic->id;
            req->partition_count = topic->partition_count;
        }
        if (service->init != NULL) service->init(req);
        if (n == s->number) {
            local = req;
        } else {
            shard_post(s, n, &req->post);
        }
    }
    CHECK(parts->count == count);
    if (local != NULL) service->start(s, local);
}

void coordinated_respond_to_post(struct shard *s, struct post *post,
                                 void (*respond)(struct shard *s, struct coordinator_request *req))
{
    struct coordinator_request *req = (struct coordinator_request *)(void *)post;
    if (post->is_back) {
        coordinated_on_back(s, req);
    } else {
        respond(s, req);
        env_give_back(s->env, post);
    }
}
