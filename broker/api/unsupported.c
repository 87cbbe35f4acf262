/* APIs of unsupported features: SASL, ACLs, client quotas, SCRAM credentials and delegation tokens.
 * Admin tools send these requests to any cluster and fail without a response. They
 * get the response of an Apache Kafka broker on which the feature is not configured. */
#include <stdlib.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "proto/kafka_errors.h"
#include "proto/msg/describe_acls.h"
#include "proto/msg/describe_client_quotas.h"
#include "proto/msg/describe_scram.h"
#include "proto/msg/describe_tokens.h"
#include "proto/msg/sasl_handshake.h"

/* Compares two slices, or two structs that begin with one. */
static int compare_names(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Sorting makes duplicates adjacent. */
static void sort_names(struct array *names, size_t size)
{
    if (names->count > 1) qsort(names->items, (size_t)names->count, size, compare_names);
}

/* A client that is configured for SASL learns that this listener is not. */
bool handle_sasl_handshake(struct shard *s, struct request *r, struct slice body)
{
    struct sasl_handshake_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct sasl_handshake_response response = {.error_code = KAFKA_ILLEGAL_SASL_STATE};
    request_answer(s, r, &response);
    return true;
}

bool handle_describe_acls(struct shard *s, struct request *r, struct slice body)
{
    struct describe_acls_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct describe_acls_response response;
    kafka_defaults(&schema_describe_acls_response, &response);
    response.error_code = KAFKA_SECURITY_DISABLED;
    response.error_message = slice_of_text("no authorizer is configured on this broker");
    request_answer(s, r, &response);
    return true;
}

/* ---- DescribeClientQuotas ---- */

enum quota_match { QUOTA_MATCH_EXACT, QUOTA_MATCH_DEFAULT, QUOTA_MATCH_ANY };

enum quota_entity { QUOTA_USER = 1, QUOTA_CLIENT_ID = 2, QUOTA_IP = 4 };

struct refusal {
    int16_t error;
    const char *why;
};

/* Returns 0 for an unknown entity type. */
static unsigned entity_of(struct slice type)
{
    if (slice_equal(type, slice_of_text("user"))) return QUOTA_USER;
    if (slice_equal(type, slice_of_text("client-id"))) return QUOTA_CLIENT_ID;
    if (slice_equal(type, slice_of_text("ip"))) return QUOTA_IP;
    return 0;
}

static struct refusal check_match(const struct describe_client_quotas_request_component *c)
{
    bool is_named = c->match.data != NULL;
    switch (c->match_type) {
    case QUOTA_MATCH_EXACT:
        if (is_named) return (struct refusal){0};
        return (struct refusal){KAFKA_INVALID_REQUEST, "an exact match needs a name"};
    case QUOTA_MATCH_DEFAULT:
    case QUOTA_MATCH_ANY:
        if (!is_named) return (struct refusal){0};
        return (struct refusal){KAFKA_INVALID_REQUEST, "only an exact match has a name"};
    default:
        return (struct refusal){KAFKA_INVALID_REQUEST,
                                "the match types are exact (0), default (1) and any (2)"};
    }
}

/* Checks in Kafka's order, because a filter may have several errors. There are three entity types,
 * so the loop ends at the fourth component at the latest. */
static struct refusal check_filter(const struct describe_client_quotas_request *q)
{
    const struct describe_client_quotas_request_component *components = q->components.items;
    unsigned seen = 0;
    for (int32_t i = 0; i < q->components.count; i++) {
        unsigned entity = entity_of(components[i].entity_type);
        if (components[i].entity_type.size == 0)
            return (struct refusal){KAFKA_INVALID_REQUEST, "an entity type is empty"};
        if ((seen & entity) != 0)
            return (struct refusal){KAFKA_INVALID_REQUEST, "an entity type is named twice"};
        if (entity == 0)
            return (struct refusal){KAFKA_UNSUPPORTED_VERSION,
                                    "the entity types are user, client-id and ip"};
        struct refusal refusal = check_match(&components[i]);
        if (refusal.error != KAFKA_NONE) return refusal;
        seen |= entity;
    }
    if ((seen & QUOTA_IP) != 0 && seen != QUOTA_IP)
        return (struct refusal){KAFKA_INVALID_REQUEST,
                                "the entity type ip cannot be combined with user or client-id"};
    return (struct refusal){0};
}

bool handle_describe_client_quotas(struct shard *s, struct request *r, struct slice body)
{
    struct describe_client_quotas_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct describe_client_quotas_response response;
    kafka_defaults(&schema_describe_client_quotas_response, &response);
    struct refusal refusal = check_filter(&q);
    if (refusal.error != KAFKA_NONE) {
        response.error_code = refusal.error;
        response.error_message = slice_of_text(refusal.why);
        response.entries.count = -1;
    }
    request_answer(s, r, &response);
    return true;
}

/* ---- DescribeUserScramCredentials ---- */

/* Longer names are omitted from the message; the result has them in another field. */
#define MESSAGE_NAME_MAX_BYTES 255

/* Appends the name to the text: clients show only the message. Absent if the arena is full. */
static struct slice message_with_name(struct shard *s, const char *text, struct slice name)
{
    size_t text_size = strlen(text);
    size_t name_size = name.size > MESSAGE_NAME_MAX_BYTES ? 0 : name.size;
    char *message = arena_take(&s->scratch, text_size + name_size, 1);
    if (message == NULL) return (struct slice){0};
    memcpy(message, text, text_size);
    if (name_size > 0) memcpy(message + text_size, name.data, name_size);
    return slice_of(message, text_size + name_size);
}

static bool fill_user(struct shard *s, struct slice name, bool is_repeated,
                      struct describe_scram_response_result *out)
{
    kafka_defaults(&schema_describe_scram_response_result, out);
    out->user = name;
    out->error_code = is_repeated ? KAFKA_DUPLICATE_RESOURCE : KAFKA_RESOURCE_NOT_FOUND;
    out->error_message = message_with_name(
        s, is_repeated ? "requested more than once: user " : "no SCRAM credentials: user ", name);
    return out->error_message.data != NULL;
}

bool handle_describe_scram(struct shard *s, struct request *r, struct slice body)
{
    struct describe_scram_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct describe_scram_response response;
    kafka_defaults(&schema_describe_scram_response, &response);
    int32_t count = q.users.count > 0 ? q.users.count : 0; /* Null means all users. */
    struct describe_scram_response_result *results =
        arena_take(&s->scratch, (size_t)count, sizeof *results);
    if (results == NULL && count > 0) return false;

    sort_names(&q.users, sizeof(struct describe_scram_request_user));
    const struct describe_scram_request_user *users = q.users.items;
    int32_t next;
    for (int32_t i = 0; i < count; i = next) {
        next = i + 1;
        while (next < count && slice_equal(users[next].name, users[i].name)) next++;
        if (!fill_user(s, users[i].name, next - i > 1, &results[response.results.count++]))
            return false;
    }
    response.results.items = results;
    request_answer(s, r, &response);
    return true;
}

/* ---- DescribeDelegationToken ---- */

bool handle_describe_tokens(struct shard *s, struct request *r, struct slice body)
{
    struct describe_tokens_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    /* Not DELEGATION_TOKEN_AUTH_DISABLED: Kafka first checks whether the listener authenticates
     * clients, and no listener here does. */
    struct describe_tokens_response response;
    kafka_defaults(&schema_describe_tokens_response, &response);
    response.error_code = KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    request_answer(s, r, &response);
    return true;
}
