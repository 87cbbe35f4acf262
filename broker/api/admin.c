/* Forwards admin requests to the active controller, through the controller link. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/api/common.h"
#include "broker/api/handlers.h"
#include "broker/net/authentication/sessions.h"
#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"
#include "security/acl/error_response.h"

#define FORWARD_TIMEOUT_MS 30000
#define OWN_REQUEST_MAX_BYTES (1024u * 1024)
#define NO_CONTROLLER "no active controller is reachable: is a majority of the controllers up?"

static void set_client_id(struct post_admin *post, const struct request *r)
{
    struct kafka_request_header h;
    struct slice body;
    if (r == NULL || kafka_request_open(buf_slice(r->frame), &h, &body) != FRAME_OK) return;

    size_t size = h.client_id.size < RPC_CLIENT_ID_MAX ? h.client_id.size : RPC_CLIENT_ID_MAX;
    if (size > 0) memcpy(post->client_id, h.client_id.data, size);
    post->client_id_size = (uint32_t)size;
}

/* `r` gets the response. The controller sees the client of `cause`. Both may be NULL. */
static struct post_admin *forward(struct shard *s, struct request *r, const struct request *cause,
                                  int16_t api_key, int16_t version, const char *listener,
                                  struct buf *body, uint32_t timeout_ms)
{
    struct post_admin *post = calloc(1, sizeof *post);
    CHECK(post != NULL);
    post->post.link.kind = POST_ADMIN;
    post->request = r;
    post->api_key = api_key;
    post->api_version = version;
    (void)snprintf(post->listener, sizeof post->listener, "%s", listener);
    struct client_identity client = identity_of(cause);
    set_client_id(post, cause);
    post->origin = client.origin;
    (void)snprintf(post->principal, sizeof post->principal, "%s", client.principal);
    (void)snprintf(post->address, sizeof post->address, "%s", client.address);
    if (client.origin != RPC_ORIGIN_BROKER) post->login = sessions_login_of(cause->conn);
    post->login_index = s->image.index;
    post->body = body;
    post->timeout_ms = timeout_ms;
    shard_post(s, BROKER_LINK_ACTOR, &post->post);
    return post;
}

/* The request and the response are passed on unchanged, in Kafka's wire format. */
struct post_admin *forward_to_controllers(struct shard *s, struct request *r, int16_t api_key,
                                          int16_t version, const char *listener, struct buf *body)
{
    return forward(s, r, r, api_key, version, listener, body, FORWARD_TIMEOUT_MS);
}

void forward_for_request(struct shard *s, struct request *r, int16_t api_key, int16_t version,
                         struct buf *body, uint32_t timeout_ms)
{
    CHECK(api_key != r->api->key);
    (void)forward(s, r, r, api_key, version, s->options->listeners[0].name, body, timeout_ms);
}

struct post_admin *request_from_controllers(struct shard *s, const struct request *cause,
                                            int16_t api_key, int16_t version, const void *request)
{
    struct post_admin *post = NULL;
    const struct kafka_api *api = kafka_api_find(api_key);
    struct writer out = writer_with(OWN_REQUEST_MAX_BYTES);
    if (kafka_encode(api->request, kafka_api_version(api, version), request, &out) == 0) {
        post = forward(s, NULL, cause, api_key, version, s->options->listeners[0].name,
                       buf_of(writer_slice(&out)), FORWARD_TIMEOUT_MS);
    }
    writer_close(&out);
    return post;
}

bool handle_forward(struct shard *s, struct request *r, struct slice body)
{
    const char *listener = s->options->listeners[r->is_local ? 0 : r->conn->listener].name;
    (void)forward_to_controllers(s, r, r->api->key, r->version.number, listener, buf_of(body));
    return true;
}

void forward_refuse(struct shard *s, struct request *r, struct slice body, int16_t code,
                    const char *message)
{
    s->scratch.used = 0;
    void *request = arena_take(&s->scratch, 1, r->api->request->size);
    struct error_report error = {
        .code = code, .message = slice_of_text(message), .image = &s->image};
    const void *response = NULL;
    if (code != KAFKA_NONE && request != NULL && request_decode(s, r, body, request) == 0)
        response = error_response(r->api, r->version.number, request, &error, &s->scratch);
    /* If no error response is possible, the connection is closed and the client retries. */
    if (response != NULL)
        request_answer(s, r, response);
    else
        request_answer_nothing(s, r, true);
}

void forward_on_back(struct shard *s, struct post_admin *post)
{
    struct request *r = post->request;
    if (r != NULL) r->throttle_ms = post->throttle_ms;
    if (r != NULL && post->response != NULL) {
        request_answer_body(s, r, buf_slice(post->response));
    } else if (r != NULL) {
        log_warn(s->env, "%s cannot be answered: %s. Is a majority of the controllers up?",
                 r->api->name, kafka_error_name(post->error));
        const char *message =
            post->error == KAFKA_NOT_CONTROLLER ? NO_CONTROLLER : kafka_error_text(post->error);
        forward_refuse(s, r, buf_slice(post->body), post->error, message);
    }
    buf_unref(post->body);
    buf_unref(post->response);
    free(post);
}
