/* The first requests on a connection: ApiVersions, and ReplicaHello from a follower. */
#include <stdio.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "broker/net/authorization/audit.h"
#include "proto/kafka_errors.h"
#include "proto/msg/api_versions.h"
#include "proto/msg/replica_hello.h"
#include "security/nodes/identity.h"

#define FIRST_VERSION_WITH_SOFTWARE 3
#define FIRST_VERSION_WITH_ZERO 4

struct features {
    struct api_versions_response_supported_feature supported[META_FEATURE_COUNT];
    struct api_versions_response_finalized_feature finalized[META_FEATURE_COUNT];
    int32_t supported_count;
    int32_t finalized_count;
};

/* Lists the features that clients know. metadata.version is omitted, because its levels differ from
 * Kafka's. As in Kafka, level 0 is not listed as finalized. */
static void list_features(const struct shard *s, struct features *out)
{
    for (size_t i = 0; i < META_FEATURE_COUNT; i++) {
        const struct meta_known_feature *f = &META_FEATURES[i];
        if (strcmp(f->name, META_FEATURE_METADATA) == 0) continue;

        struct slice name = slice_of_text(f->name);
        out->supported[out->supported_count++] = (struct api_versions_response_supported_feature){
            .name = name, .max_version = f->level_max};
        int16_t level = (int16_t)meta_feature_level(&s->image, f->name);
        if (level == 0) continue;
        out->finalized[out->finalized_count++] = (struct api_versions_response_finalized_feature){
            .name = name, .max_version_level = level, .min_version_level = level};
    }
}

static bool is_letter_or_digit(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/* KIP-511: letters, digits, dots and dashes; the first and the last one a letter or digit. */
static bool is_software(struct slice s)
{
    if (s.size == 0 || !is_letter_or_digit(s.data[0]) || !is_letter_or_digit(s.data[s.size - 1]))
        return false;
    for (size_t i = 0; i < s.size; i++) {
        if (!is_letter_or_digit(s.data[i]) && s.data[i] != '.' && s.data[i] != '-') return false;
    }
    return true;
}

/* KIP-1242: a client may name the broker and cluster that it expects, because an address can be
 * reassigned. */
static int16_t check_destination(const struct shard *s, const struct api_versions_request *q)
{
    bool names_cluster = q->cluster_id.data != NULL;
    if (names_cluster != (q->node_id != -1)) return KAFKA_INVALID_REQUEST;
    if (!names_cluster) return KAFKA_NONE;

    bool is_here = slice_equal(q->cluster_id, slice_of_text(s->image.cluster_id)) &&
                   q->node_id == s->options->id;
    return is_here ? KAFKA_NONE : KAFKA_REBOOTSTRAP_REQUIRED;
}

static int16_t check_versions_request(const struct shard *s, const struct request *r,
                                      const struct api_versions_request *q)
{
    if (r->version.number < FIRST_VERSION_WITH_SOFTWARE) return KAFKA_NONE;

    bool is_named = is_software(q->client_software_name) && is_software(q->client_software_version);
    return is_named ? check_destination(s, q) : KAFKA_INVALID_REQUEST;
}

bool handle_api_versions(struct shard *s, struct request *r, struct slice body)
{
    struct api_versions_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct api_versions_response response;
    kafka_defaults(&schema_api_versions_response, &response);
    response.error_code = check_versions_request(s, r, &q);
    if (response.error_code != KAFKA_NONE) {
        request_answer(s, r, &response);
        return true;
    }
    struct api_versions_response_api_key *keys =
        arena_take(&s->scratch, kafka_api_count, sizeof *keys);
    if (keys == NULL) return false;
    int32_t count = 0;
    for (size_t i = 0; i < kafka_api_count; i++) {
        const struct kafka_api *api = kafka_api_at(i);
        if (!kafka_api_is_listed(api) || handler_of(api->key) == NULL) continue;
        keys[count++] =
            (struct api_versions_response_api_key){.api_key = api->key,
                                                   .min_version = kafka_api_version_listed(api),
                                                   .max_version = api->version_max};
    }
    response.api_keys = (struct array){keys, count};
    response.finalized_features_epoch = (int64_t)s->image.index;
    struct features f = {0};
    list_features(s, &f);
    /* Java clients 3.3 to 3.7 use version 3 and fail on a feature with the minimum version 0
     * (KAFKA-17011). */
    bool is_shown = r->version.number >= FIRST_VERSION_WITH_ZERO;
    if (is_shown) response.supported_features = (struct array){f.supported, f.supported_count};
    response.finalized_features = (struct array){f.finalized, f.finalized_count};
    request_answer(s, r, &response);
    return true;
}

static bool is_authentic(const struct meta_broker *broker, const struct replica_hello_request *q)
{
    if (broker == NULL || broker->epoch != q->broker_epoch) return false;
    if (q->secret.size != sizeof broker->secret.bytes) return false;
    uint8_t difference = 0; /* In constant time. */
    for (size_t i = 0; i < sizeof broker->secret.bytes; i++) {
        difference |= (uint8_t)(broker->secret.bytes[i] ^ q->secret.data[i]);
    }
    return difference == 0 && uuid_equal(broker->incarnation, q->incarnation);
}

/* Every broker knows the secrets of all others, so only the principal tells them apart. */
static bool may_be_broker(const struct node_auth *auth, const struct listener_security *l,
                          const struct conn *c, int32_t id, char why[NODE_WHY_SIZE])
{
    if (auth->options == NULL) return true;
    /* A listener with optional certificates is no way around the inter-broker listener. */
    if (!security_authenticates(l) && !security_authenticates(auth->options->inter_broker_listener))
        return true;
    if (c->has_local_credential)
        return node_identity_allows(auth, l, c->principal, NODE_BROKER, id, why);

    (void)snprintf(why, NODE_WHY_SIZE,
                   "%.500s has neither a certificate nor a password of the listener's JAAS entry",
                   c->principal != NULL ? c->principal : PRINCIPAL_ANONYMOUS);
    return false;
}

static int16_t check_hello(struct shard *s, const struct request *r,
                           const struct replica_hello_request *q)
{
    const struct conn *c = r->conn;
    const struct node_auth *auth = &s->node_auth;
    const char *listener = s->options->listeners[c->listener].name;
    char why[NODE_WHY_SIZE];
    if (!may_be_broker(auth, security_of_listener(auth->options, listener), c, q->broker_id, why)) {
        audit_node_refusal(s, r, NODE_REFUSAL_PRINCIPAL, why);
        return KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    }
    const struct meta_broker *broker = meta_broker_find(&s->image, q->broker_id);
    /* It is not in the image yet, and retries. */
    if (broker == NULL || broker->epoch < q->broker_epoch) return KAFKA_BROKER_NOT_AVAILABLE;
    if (is_authentic(broker, q)) return KAFKA_NONE;

    (void)snprintf(why, sizeof why, "it does not have the current secret of broker %d",
                   q->broker_id);
    audit_node_refusal(s, r, NODE_REFUSAL_SECRET, why);
    return KAFKA_STALE_BROKER_EPOCH;
}

bool handle_replica_hello(struct shard *s, struct request *r, struct slice body)
{
    struct replica_hello_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct replica_hello_response response = {.error_code = check_hello(s, r, &q)};
    if (response.error_code == KAFKA_NONE) {
        r->conn->replica_id = q.broker_id;
        r->conn->replica_epoch = q.broker_epoch;
    }
    request_answer(s, r, &response);
    return true;
}
