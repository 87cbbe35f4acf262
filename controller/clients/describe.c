#include "controller/clients/describe.h"

#include "common/base/check.h"
#include "common/text/text.h"
#include "controller/clients/client.h"
#include "controller/clients/node.h"
#include "controller/net/members.h"
#include "proto/config/config.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/voter_ids.h"
#include "proto/msg/shared.h"
#include "security/describe/configs.h"
#include "security/describe/partitions.h"

/* describe_configs.h and topic_configs.h declare the same names, so the latter's macros go. */
#undef CONFIG_RESOURCE_TOPIC
#undef CONFIG_RESOURCE_BROKER
#undef CONFIG_RESOURCE_GROUP
#define config_type wire_config_type
#define config_source wire_config_source
#include "proto/msg/admin/describe_configs.h"
#undef config_type
#undef config_source

/* A request can name only this node and the cluster, and no more keys exist. */
#define NODE_RESOURCES_MAX 8
#define KEYS_MAX 1024
/* A topic takes up to 4 KB of the response, and heartbeats wait until the response is complete. */
#define RESOURCES_MAX 200

/* ---- DescribeCluster. ---- */

/* The log has one address per member, that of the quorum's listener. On another listener, a member
 * is listed if it seems to be configured like this one: on another host, with the same port. */
static bool find_endpoint(struct controller *c, const struct controller_conn *conn, uint32_t id,
                          struct describe_cluster_response_broker *out)
{
    const struct listener_security *l = conn->listener;
    const struct node_voter *at = members_dial_address(c, id);
    if (at == NULL) return false;

    kafka_defaults(&schema_describe_cluster_response_broker, out);
    out->broker_id = (int32_t)node_of_voter(id);
    out->host = slice_of_text(at->host);
    out->port = at->port;
    if (l == NULL || l->port == c->options.listen_port) return true;

    out->port = l->port;
    if (id != c->options.node_id) return at->port == c->options.listen_port;
    if (!node_host_is_any(l->host)) out->host = slice_of_text(l->host);
    return true;
}

static bool describe_controllers(struct controller *c, const struct controller_conn *conn,
                                 const struct described_node *node, const struct acl_request *q,
                                 struct describe_cluster_response *response)
{
    if (!describe_cluster_begin(node, q->version, q->message, response)) {
        if (response->error_code != KAFKA_UNSUPPORTED_ENDPOINT_TYPE)
            client_warn(c, conn, "the client expects a broker, but this is a controller");
        return true;
    }
    const struct raft_members *set = raft_members(&c->raft);
    struct describe_cluster_response_broker *items =
        arena_take(node->arena, set->count, sizeof *items);
    if (items == NULL) return false;

    int32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        if (!find_endpoint(c, conn, set->items[i].id, &items[count])) continue;
        if (set->items[i].id == known_leader(c)) response->controller_id = items[count].broker_id;
        count++;
    }
    /* The image is empty until the first decision after a start is committed. */
    response->cluster_id = slice_of_text(c->cluster_id);
    response->brokers = (struct describe_cluster_response_broker_array){items, count};
    return true;
}

/* Only Jackdaw's clients ask for the brokers that lack the request's listener. Here, all do. */
static bool asks_for_brokers(const struct describe_cluster_request *q)
{
    return q->endpoint_type == ENDPOINTS_OF_BROKERS && q->include_brokers_elsewhere;
}

static bool describe_brokers(const struct described_node *node,
                             const struct describe_cluster_request *q,
                             struct describe_cluster_response *response)
{
    const struct meta_image *image = node->image;
    struct describe_cluster_response_broker *items =
        arena_take(node->arena, HASH_COUNT(image->brokers) + 1, sizeof *items);
    if (items == NULL) return false;

    int32_t count = 0;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        if (b->fenced && !q->include_fenced_brokers) continue;
        struct describe_cluster_response_broker *out = &items[count++];
        kafka_defaults(&schema_describe_cluster_response_broker, out);
        out->broker_id = b->id;
        if (b->rack[0] != '\0') out->rack = slice_of_text(b->rack);
        describe_broker_state(image, b, out);
    }
    kafka_defaults(&schema_describe_cluster_response, response);
    response->cluster_id = slice_of_text(image->cluster_id);
    response->brokers = (struct describe_cluster_response_broker_array){items, count};
    return true;
}

/* ---- Configurations. ---- */

static void add_own_rows(struct config_rows *rows, const void *options)
{
    const struct controller_options *o = options;
    bool is_set = o->config != NULL && config_is_set(o->config, "metadata.log.dir");
    config_rows_add(rows, "metadata.log.dir", o->log_dir, is_set);
}

static bool is_bounded(const struct describe_configs_request *q)
{
    const struct describe_configs_request_resource *all = q->resources.items;
    uint32_t node_count = 0;
    if (q->resources.count > RESOURCES_MAX) return false;

    for (int32_t i = 0; i < q->resources.count; i++) {
        node_count += all[i].resource_type == CONFIG_RESOURCE_BROKER;
        if (all[i].configuration_keys.count > KEYS_MAX) return false;
    }
    return node_count <= NODE_RESOURCES_MAX;
}

void describe_read_only_nodes(const struct controller *c, struct altered_resource_array results)
{
    struct altered_resource *all = results.items;
    for (int32_t i = 0; i < results.count; i++) {
        int64_t id;
        if (all[i].error_code != KAFKA_BROKER_ID_NOT_REGISTERED) continue;
        if (!text_to_i64(all[i].resource_name, &id) || id < 0 || id > INT32_MAX) continue;
        if (members_address(c, voter_of_node((int32_t)id)) == NULL) continue;
        all[i].error_code = KAFKA_INVALID_REQUEST;
        all[i].error_message = slice_of_text(
            "the configuration of a controller is read-only: change its file and restart it");
    }
}

/* ---- All requests. ---- */

bool describe_is_served(int16_t api_key)
{
    return api_key == KAFKA_API_DESCRIBE_CLUSTER || api_key == KAFKA_API_DESCRIBE_NODE ||
           api_key == KAFKA_API_DESCRIBE_CONFIGS || api_key == KAFKA_API_DESCRIBE_ACLS ||
           api_key == KAFKA_API_DESCRIBE_USER_SCRAM_CREDENTIALS ||
           api_key == KAFKA_API_DESCRIBE_DELEGATION_TOKEN ||
           api_key == KAFKA_API_DESCRIBE_TOPIC_PARTITIONS ||
           api_key == KAFKA_API_LIST_PARTITION_REASSIGNMENTS;
}

static bool fill(struct controller *c, const struct controller_conn *conn,
                 const struct described_node *node, const struct acl_request *q, void *response)
{
    struct config_extras extras = {add_own_rows, &c->options};
    bool is_authenticated = conn->client->origin == RPC_ORIGIN_AUTHENTICATED;
    switch (q->api->key) {
    case KAFKA_API_DESCRIBE_CLUSTER:
        if (asks_for_brokers(q->message)) return describe_brokers(node, q->message, response);
        return describe_controllers(c, conn, node, q, response);
    case KAFKA_API_DESCRIBE_TOPIC_PARTITIONS:
        return describe_partitions(node, q->message, response);
    case KAFKA_API_DESCRIBE_CONFIGS:
        return is_bounded(q->message) && describe_configs(node, extras, q->message, response);
    case KAFKA_API_DESCRIBE_NODE: return node_describe(c, q->message, node->arena, response);
    case KAFKA_API_DESCRIBE_ACLS: return describe_acls(node, q->message, response);
    case KAFKA_API_DESCRIBE_USER_SCRAM_CREDENTIALS:
        return describe_scram(node, q->message, response);
    case KAFKA_API_DESCRIBE_DELEGATION_TOKEN:
        return describe_tokens(node, is_authenticated ? conn->principal : NULL,
                               q->client->options->is_enabled ? q->client : NULL, q->message,
                               response);
    case KAFKA_API_LIST_PARTITION_REASSIGNMENTS:
        describe_reassignments(node, q->message, response);
        return true;
    default: UNREACHABLE();
    }
}

int describe_for_client(struct controller *c, const struct controller_conn *conn,
                        const struct acl_request *q, struct arena *arena, void *response)
{
    CHECK(conn->client != NULL);
    CHECK(describe_is_served(q->api->key));

    /* Scratch memory is as large as its largest use so far. */
    struct arena bounded = *arena;
    if (bounded.size - bounded.used > DESCRIBE_ARENA_BYTES)
        bounded.size = bounded.used + DESCRIBE_ARENA_BYTES;
    struct described_node node = {.id = (int32_t)node_of_voter(c->options.node_id),
                                  .is_controller = true,
                                  .image = &c->committed,
                                  .config = c->options.config,
                                  .security = c->options.node.security,
                                  .arena = &bounded};
    bool fits = fill(c, conn, &node, q, response);
    arena->used = bounded.used;
    return fits ? 0 : -ERR_LIMIT;
}
