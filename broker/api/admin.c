/* Forwards admin requests to the active controller, through the controller link. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/api/common.h"
#include "broker/api/handlers.h"
#include "common/check.h"
#include "proto/kafka_errors.h"
#include "proto/msg/alter_scram.h"
#include "proto/msg/elect_leaders.h"

#define FORWARD_TIMEOUT_MS 30000
#define OWN_REQUEST_MAX_BYTES (1024u * 1024)
#define NO_CONTROLLER "no active controller is reachable: is a majority of the controllers up?"

/* The request and the response are passed on unchanged, in Kafka's wire format. */
struct post_admin *forward_to_controllers(struct shard *s, struct request *r, int16_t api_key,
                                          int16_t version, const char *listener, struct buf *body)
{
    struct post_admin *post = calloc(1, sizeof *post);
    CHECK(post != NULL);
    post->post.link.kind = POST_ADMIN;
    post->request = r;
    post->api_key = api_key;
    post->api_version = version;
    (void)snprintf(post->listener, sizeof post->listener, "%s", listener);
    struct client_identity client = identity_of(r);
    post->origin = client.origin;
    (void)snprintf(post->principal, sizeof post->principal, "%s", client.principal);
    (void)snprintf(post->address, sizeof post->address, "%s", client.address);
    post->body = body;
    post->timeout_ms = FORWARD_TIMEOUT_MS;
    shard_post(s, BROKER_LINK_ACTOR, &post->post);
    return post;
}

struct post_admin *request_from_controllers(struct shard *s, int16_t api_key, int16_t version,
                                            const void *request)
{
    struct post_admin *post = NULL;
    const struct kafka_api *api = kafka_api_find(api_key);
    struct writer out = writer_with(OWN_REQUEST_MAX_BYTES);
    if (kafka_encode(api->request, kafka_api_version(api, version), request, &out) == 0) {
        post = forward_to_controllers(s, NULL, api_key, version, s->options->listeners[0].name,
                                      buf_of(writer_slice(&out)));
    }
    writer_close(&out);
    return post;
}

bool handle_forward(struct shard *s, struct request *r, struct slice body)
{
    (void)forward_to_controllers(s, r, r->api->key, r->version.number,
                                 s->options->listeners[r->conn->listener].name, buf_of(body));
    return true;
}

/* ---- Error responses, built from the API's schemas ---- */

/* The fields that identify a topic or resource, in a request and in its response. */
static const struct {
    const char *name;
    size_t size;
} KEYS[] = {
    {"name", sizeof(struct slice)},    {"topic_id", sizeof(struct uuid)},
    {"resource_type", sizeof(int8_t)}, {"resource_name", sizeof(struct slice)},
    {"entity", sizeof(struct array)},
};

static const struct field *find_field(const struct schema *schema, const char *name)
{
    for (size_t i = 0; i < schema->field_count; i++) {
        if (strcmp(schema->fields[i].name, name) == 0) return &schema->fields[i];
    }
    return NULL;
}

static const struct field *first_array(const struct schema *schema, int16_t version)
{
    for (size_t i = 0; i < schema->field_count; i++) {
        const struct field *f = &schema->fields[i];
        bool is_array = f->kind == FIELD_ARRAY || f->kind == FIELD_ITEMS;
        if (is_array && f->since <= version && version <= f->until) return f;
    }
    return NULL;
}

/* Does nothing if the schema has no such field. */
static void set_field(const struct schema *schema, uint8_t *message, const char *name,
                      const void *value, size_t size)
{
    const struct field *f = find_field(schema, name);
    if (f != NULL) memcpy(message + f->offset, value, size);
}

static void init_with_error(const struct schema *schema, uint8_t *message, int16_t error)
{
    struct slice text =
        slice_of_text(error == KAFKA_NOT_CONTROLLER ? NO_CONTROLLER : kafka_error_text(error));
    kafka_defaults(schema, message);
    set_field(schema, message, "error_code", &error, sizeof error);
    set_field(schema, message, "error_message", &text, sizeof text);
}

/* Adds a result with the error for each topic or resource of the request. */
static bool add_results(struct shard *s, struct request *r, const struct post_admin *post,
                        uint8_t *response)
{
    const struct field *from = first_array(r->api->request, r->version.number);
    const struct field *to = first_array(r->api->response, r->version.number);
    if (from == NULL || to == NULL || to->kind != FIELD_ARRAY) return false;
    uint8_t *request = arena_take(&s->scratch, 1, r->api->request->size);
    if (request == NULL || request_decode(s, r, buf_slice(post->body), request) != 0) return false;

    struct array items;
    memcpy(&items, request + from->offset, sizeof items);
    size_t count = items.count > 0 ? (size_t)items.count : 0;
    uint8_t *results = arena_take(&s->scratch, count, to->item->size);
    if (results == NULL && count > 0) return false;

    for (size_t i = 0; i < count; i++) {
        uint8_t *result = results + i * to->item->size;
        init_with_error(to->item, result, post->error);
        if (from->kind == FIELD_ITEMS) { /* A list of names: DeleteTopics before version 6. */
            const struct slice *names = items.items;
            CHECK(from->element == FIELD_STR);
            set_field(to->item, result, "name", &names[i], sizeof names[i]);
            continue;
        }
        const uint8_t *item = (const uint8_t *)items.items + i * from->item->size;
        for (size_t k = 0; k < sizeof KEYS / sizeof KEYS[0]; k++) {
            const struct field *f = find_field(from->item, KEYS[k].name);
            if (f != NULL) set_field(to->item, result, f->name, item + f->offset, KEYS[k].size);
        }
    }
    memcpy(response + to->offset, &(struct array){results, (int32_t)count}, sizeof items);
    return true;
}

/* If numbers.items is NULL, the partitions are numbered from 0. */
static bool fail_elections(struct shard *s, struct slice topic, struct array numbers, int16_t error,
                           struct elect_leaders_response_topic *out)
{
    struct elect_leaders_response_partition *results =
        arena_take(&s->scratch, (size_t)numbers.count, sizeof *results);
    if (results == NULL && numbers.count > 0) return false;

    const int32_t *ids = numbers.items;
    for (int32_t i = 0; i < numbers.count; i++) {
        init_with_error(&schema_elect_leaders_response_partition, (uint8_t *)&results[i], error);
        results[i].partition_id = ids != NULL ? ids[i] : i;
    }
    *out = (struct elect_leaders_response_topic){.topic = topic,
                                                 .partition_result = {results, numbers.count}};
    return true;
}

/* ElectLeaders version 0 has error codes only per partition. A request for all partitions gets an
 * error for each known one, because an empty result means success. */
static bool answer_elections(struct shard *s, struct request *r, const struct post_admin *post)
{
    struct elect_leaders_request q;
    if (request_decode(s, r, buf_slice(post->body), &q) != 0) return false;
    bool is_all = q.topic_partitions.count < 0;
    int32_t count =
        is_all ? (int32_t)HASH_CNT(by_name, s->image.topics_by_name) : q.topic_partitions.count;
    struct elect_leaders_response_topic *results =
        arena_take(&s->scratch, (size_t)count, sizeof *results);
    if (results == NULL && count > 0) return false;

    const struct elect_leaders_request_topic *requested = q.topic_partitions.items;
    const struct meta_topic *known = s->image.topics_by_name;
    for (int32_t i = 0; i < count; i++) {
        struct slice name = is_all ? slice_of_text(known->name) : requested[i].topic;
        struct array numbers = is_all ? (struct array){NULL, (int32_t)known->partition_count}
                                      : requested[i].partitions;
        if (!fail_elections(s, name, numbers, post->error, &results[i])) return false;
        if (is_all) known = known->by_name.next;
    }
    struct elect_leaders_response response = {.replica_election_results = {results, count}};
    request_answer(s, r, &response);
    return true;
}

/* AlterUserScramCredentials names users in two lists. A user without a result may look changed. */
static bool answer_credentials(struct shard *s, struct request *r, const struct post_admin *post)
{
    struct alter_scram_request q;
    if (request_decode(s, r, buf_slice(post->body), &q) != 0) return false;
    int32_t count = q.deletions.count + q.upsertions.count;
    struct alter_scram_response_result *results =
        arena_take(&s->scratch, (size_t)count, sizeof *results);
    if (results == NULL) return false;

    const struct alter_scram_request_deletion *deletions = q.deletions.items;
    const struct alter_scram_request_upsertion *upsertions = q.upsertions.items;
    for (int32_t i = 0; i < count; i++) {
        init_with_error(&schema_alter_scram_response_result, (uint8_t *)&results[i], post->error);
        results[i].user =
            i < q.deletions.count ? deletions[i].name : upsertions[i - q.deletions.count].name;
    }
    struct alter_scram_response response = {.results = {results, count}};
    request_answer(s, r, &response);
    return true;
}

/* Answers any forwarded request with post->error: at the top level if the response has an
 * error_code there, otherwise per topic or resource. Returns false if the version has no error
 * code, the request is malformed, or the scratch arena is full. */
static bool answer_with_error(struct shard *s, struct request *r, const struct post_admin *post)
{
    const struct schema *schema = r->api->response;
    const struct field *code = find_field(schema, "error_code");
    s->scratch.used = 0;
    if (r->api->key == KAFKA_API_ELECT_LEADERS && r->version.number == 0)
        return answer_elections(s, r, post);
    if (r->api->key == KAFKA_API_ALTER_USER_SCRAM_CREDENTIALS)
        return answer_credentials(s, r, post);
    uint8_t *response = arena_take(&s->scratch, 1, schema->size);
    if (response == NULL || (code != NULL && r->version.number < code->since)) return false;

    init_with_error(schema, response, post->error);
    if (code == NULL && !add_results(s, r, post, response)) return false;
    request_answer(s, r, response);
    return true;
}

void forward_on_back(struct shard *s, struct post_admin *post)
{
    struct request *r = post->request;
    if (r != NULL && post->response != NULL) {
        request_answer_body(s, r, buf_slice(post->response));
    } else if (r != NULL) {
        log_warn(s->env, "%s cannot be answered: %s. Is a majority of the controllers up?",
                 r->api->name, kafka_error_name(post->error));
        /* If no error response is possible, the connection is closed and the client retries. */
        bool is_answered = post->error != KAFKA_NONE && answer_with_error(s, r, post);
        if (!is_answered) request_answer_nothing(s, r, true);
    }
    buf_unref(post->body);
    buf_unref(post->response);
    free(post);
}
