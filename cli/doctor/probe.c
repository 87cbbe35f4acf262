#include "cli/doctor/probe.h"

#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/base/clock.h"
#include "cli/client/command_config.h"
#include "cli/client/diagnose.h"
#include "cli/client/http_get.h"
#include "cli/client/message_json.h"
#include "cli/client/tcp.h"
#include "cli/client/view.h"
#include "cli/doctor/tasks.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/admin/describe_configs.h"
#include "proto/msg/admin/describe_features.h"
#include "proto/msg/cluster/api_versions.h"
#include "proto/msg/cluster/describe_cluster.h"
#include "proto/msg/cluster/describe_log_dirs.h"
#include "proto/msg/cluster/describe_quorum.h"
#include "proto/msg/node/describe_node.h"

#define GREETING_MS 300u
#define CLOCK_SAMPLES 3
#define TIMED_OUT "the request timed out"

struct probe {
    const struct probe_target *target;
    struct wire wire;
    bool is_controller; /* By the APIs that it offers. */
    int16_t cluster_version, quorum_version;
};

/* ---- Output. ---- */

static void emit(const char *key, json_t *value)
{
    task_emit(json_pack("{s:o}", key, value));
}

/* Returns false, as a step does that has failed. */
static bool emit_problem(const char *problem, const char *detail)
{
    task_emit(json_pack("{s:s, s:o}", "problem", problem, "detail", text_json(detail)));
    return false;
}

/* Sends a request. Returns whether it has succeeded; otherwise `error_key` has the cause. */
static bool ask(struct probe *p, const char *error_key, int16_t api_key, int16_t version,
                const void *request, void *response, const int16_t *error_code)
{
    emit(error_key, json_string(TIMED_OUT));
    int rc = wire_call(&p->wire, api_key, version, request, response);
    if (api_key >= KAFKA_API_OURS && p->wire.peer == PEER_FOREIGN) {
        emit(error_key, json_string(WIRE_FOREIGN));
    } else if (rc == -ERR_DENIED && api_key >= KAFKA_API_OURS) {
        emit(error_key, json_sprintf("it does not know %s; it is an older release, or Apache Kafka",
                                     kafka_api_find(api_key)->name));
        if (api_key == KAFKA_API_DESCRIBE_NODE) emit("lacks_describe_node", json_true());
    } else if (rc != 0) {
        emit(error_key, text_json(wire_error_text(rc)));
    } else {
        emit(error_key,
             *error_code != KAFKA_NONE ? text_json(kafka_error_text(*error_code)) : json_null());
    }
    return rc == 0 && *error_code == KAFKA_NONE;
}

/* ---- The connection. ---- */

static void classify(const struct sockaddr *address, bool *is_loopback, bool *is_wildcard)
{
    if (address->sa_family == AF_INET) {
        uint32_t ip = ntohl(((const struct sockaddr_in *)(const void *)address)->sin_addr.s_addr);
        *is_loopback = ip >> 24 == IN_LOOPBACKNET;
        *is_wildcard = ip == INADDR_ANY;
    } else if (address->sa_family == AF_INET6) {
        const struct in6_addr *ip =
            &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr;
        *is_loopback = IN6_IS_ADDR_LOOPBACK(ip);
        *is_wildcard = IN6_IS_ADDR_UNSPECIFIED(ip);
    }
}

static bool resolve(const char *address)
{
    char host[256];
    const char *port = NULL;
    int64_t number = 0;
    if (!tcp_split_address(address, host, sizeof host, &port) ||
        !number_of(port, 1, UINT16_MAX, &number))
        return emit_problem("unresolvable", "it is not of the form HOST:PORT");

    (void)emit_problem("unresolvable", "the name lookup timed out");
    struct addrinfo want = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    int rc = getaddrinfo(host, port, &want, &found);
    if (rc != 0) return emit_problem("unresolvable", gai_strerror(rc));

    bool is_loopback = false, is_wildcard = false;
    classify(found->ai_addr, &is_loopback, &is_wildcard);
    freeaddrinfo(found);
    task_emit(json_pack("{s:b, s:b}", "is_loopback", is_loopback, "is_wildcard", is_wildcard));
    return true;
}

/* Sends ApiVersions without a login. */
static int greet(struct probe *p, uint32_t timeout_ms)
{
    struct command_config config = *command_config();
    struct api_versions_request request = {0};
    struct api_versions_response response = {0};
    struct wire w;
    config.has_sasl = false;
    wire_init(&w, p->target->address, timeout_ms);
    w.config = &config;
    int rc = wire_call(&w, KAFKA_API_API_VERSIONS, 0, &request, &response);
    const struct api_versions_response_api_key *apis = response.api_keys.items;
    p->is_controller = true;
    for (int32_t i = 0; rc == 0 && i < response.api_keys.count; i++) {
        int16_t version = apis[i].max_version < 2 ? apis[i].max_version : 2;
        if (version < 0) continue;
        if (apis[i].api_key == KAFKA_API_PRODUCE) p->is_controller = false;
        if (apis[i].api_key == KAFKA_API_DESCRIBE_CLUSTER) p->cluster_version = version;
        if (apis[i].api_key == KAFKA_API_DESCRIBE_QUORUM) p->quorum_version = version;
    }
    wire_close(&w);
    return rc;
}

static bool is_http(const struct probe *p)
{
    return http_get(p->target->address, "/health", GREETING_MS, NULL) > 0;
}

/* `refusal` is the problem if TLS or the login was refused for another cause than a mismatch. */
static bool explain(const struct probe *p, int rc, const char *refusal)
{
    const char *settings = NULL;
    if (rc == -ERR_AGAIN) return emit_problem("silent", "");

    (void)emit_problem(rc == -ERR_INVALID ? refusal : "closed", wire_error_text(rc));
    char *cause = diagnose_mismatch(p->target->address, &settings);
    if (cause == NULL) return false;

    emit("settings", json_string(settings));
    (void)emit_problem("protocol", cause);
    free(cause);
    return false;
}

static bool connect_and_greet(struct probe *p)
{
    (void)emit_problem("timeout", "");
    int fd = tcp_dial(p->target->address, p->target->timeout_ms);
    if (fd < 0) return emit_problem(fd == -ERR_AGAIN ? "timeout" : "refused", "");
    tcp_close(fd);

    if (p->target->is_inter_broker) return true;

    /* A controller logs a client that leaves after ApiVersions. */
    if (p->target->is_controller) return true;

    /* An HTTP server may wait for the end of a line, so the first attempt is short. */
    (void)emit_problem("silent", "");
    int rc = greet(p, GREETING_MS);
    if (rc != 0 && is_http(p)) return emit_problem("http", "");
    if (rc == -ERR_AGAIN) rc = greet(p, p->target->timeout_ms);
    if (rc != 0) return explain(p, rc, "tls");
    return !p->is_controller || emit_problem("controller", "");
}

/* ---- The node. ---- */

static json_t *clock_json(int64_t sent_ms, int64_t their_ms, int64_t received_ms)
{
    int64_t half_ms = (received_ms - sent_ms) / 2;
    if (their_ms < 0 || half_ms < 0) return json_null();
    return json_pack("{s:I, s:I}", "offset_ms", (json_int_t)(their_ms - (sent_ms + half_ms)),
                     "error_ms", (json_int_t)half_ms + 1);
}

static bool ask_node(struct probe *p, bool include_disks, struct describe_node_response *a)
{
    struct describe_node_request q = {.include_disks = include_disks};
    if (!ask(p, "node_error", KAFKA_API_DESCRIBE_NODE, 0, &q, a, &a->error_code)) return false;

    emit("node", message_json(&schema_describe_node_response, a));
    return true;
}

/* The sample with the shortest round trip is the most precise. */
static bool read_clock(struct probe *p)
{
    int64_t shortest_ms = INT64_MAX;
    for (int i = 0; i < CLOCK_SAMPLES; i++) {
        struct describe_node_response a = {0};
        int64_t sent_ms = clock_wall_ms();
        if (!ask_node(p, false, &a)) return false;

        int64_t received_ms = clock_wall_ms();
        if (received_ms - sent_ms >= shortest_ms) continue;
        shortest_ms = received_ms - sent_ms;
        emit("clock", clock_json(sent_ms, a.wall_ms, received_ms));
    }
    return true;
}

static void read_log_dirs(struct probe *p)
{
    struct describe_log_dirs_request q = {0};
    struct describe_log_dirs_response a = {0};
    if (!ask(p, "log_dirs_error", KAFKA_API_DESCRIBE_LOG_DIRS, 4, &q, &a, &a.error_code)) return;

    json_t *all = message_json(&schema_describe_log_dirs_response, &a);
    emit("log_dirs", json_incref(json_object_get(all, "results")));
    json_decref(all);
}

/* ---- The cluster. ---- */

/* This is the first request after the login. */
static bool read_cluster(struct probe *p, json_t **brokers)
{
    bool is_recent = p->cluster_version >= 2;
    struct describe_cluster_request q = {.endpoint_type = 1,
                                         .include_fenced_brokers = is_recent,
                                         .include_brokers_elsewhere = is_recent};
    struct describe_cluster_response a = {0};
    int rc = wire_call(&p->wire, KAFKA_API_DESCRIBE_CLUSTER, p->cluster_version, &q, &a);
    if (rc != 0) return explain(p, rc, "login");
    if (a.error_code != KAFKA_NONE) return emit_problem("failed", kafka_error_text(a.error_code));

    const struct describe_cluster_response_broker *b = a.brokers.items;
    *brokers = json_array();
    for (int32_t i = 0; i < a.brokers.count; i++, b++) {
        json_array_append_new(*brokers,
                              json_pack("{s:i, s:o, s:i, s:o, s:b, s:b, s:b}", "id", b->broker_id,
                                        "host", slice_json(b->host), "port", b->port, "rack",
                                        slice_json(b->rack), "fenced", b->is_fenced, "stopping",
                                        b->stopping, "drained", b->drained));
    }
    task_emit(json_pack("{s:n, s:n, s:o, s:O}", "problem", "detail", "cluster_id",
                        slice_json(a.cluster_id), "brokers", *brokers));
    return true;
}

static void read_configs(struct probe *p, json_int_t id)
{
    static const int16_t no_error = KAFKA_NONE;
    char name[24];
    (void)snprintf(name, sizeof name, "%lld", (long long)id);
    struct describe_configs_request_resource resource = {
        CONFIG_RESOURCE_BROKER, slice_of_text(name), {.count = -1}};
    struct describe_configs_request q = {.resources = {&resource, 1}};
    struct describe_configs_response a = {0};
    if (!ask(p, "configs_error", KAFKA_API_DESCRIBE_CONFIGS, 1, &q, &a, &no_error)) return;

    const struct describe_configs_response_result *r = a.results.items;
    int16_t error = a.results.count == 1 ? r->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    if (error != KAFKA_NONE) {
        emit("configs_error", text_json(kafka_error_text(error)));
        return;
    }
    json_t *configs = json_object();
    const struct describe_configs_response_config *c = r->configs.items;
    for (int32_t i = 0; i < r->configs.count; i++) {
        char *key = copy_slice(c[i].name);
        json_object_set_new(configs, key, c[i].is_sensitive ? json_null() : slice_json(c[i].value));
        free(key);
    }
    emit("configs", configs);
}

static void emit_quorum(const struct describe_quorum_response *a,
                        const struct describe_quorum_response_partition *part, int64_t sent_ms,
                        int64_t received_ms)
{
    json_t *quorum = message_json(&schema_describe_quorum_response_partition, part);
    json_t *all = message_json(&schema_describe_quorum_response, a);
    json_object_set(quorum, "nodes", json_object_get(all, "nodes"));
    json_decref(all);

    /* The leader gives the current time as that of its own last fetch. */
    const struct describe_quorum_response_replica *v = part->current_voters.items;
    for (int32_t i = 0; i < part->current_voters.count; i++) {
        if (v[i].replica_id != part->leader_id) continue;
        json_object_set_new(quorum, "clock",
                            clock_json(sent_ms, v[i].last_fetch_timestamp, received_ms));
    }
    task_emit(
        json_pack("{s:o, s:n, s:b}", "quorum", quorum, "quorum_error", "has_no_controller", false));
}

/* Without an active controller, a broker holds the request for longer than the task waits. */
static bool read_quorum(struct probe *p)
{
    struct describe_quorum_request_partition partition = {0};
    struct describe_quorum_request_topic topic = {slice_of_text("__cluster_metadata"),
                                                  {&partition, 1}};
    struct describe_quorum_request q = {.topics = {&topic, 1}};
    struct describe_quorum_response a = {0};
    task_emit(json_pack("{s:s, s:b}", "quorum_error", TIMED_OUT, "has_no_controller", true));
    int64_t sent_ms = clock_wall_ms();
    int rc = wire_call(&p->wire, KAFKA_API_DESCRIBE_QUORUM, p->quorum_version, &q, &a);
    int64_t received_ms = clock_wall_ms();
    if (rc != 0) {
        task_emit(json_pack("{s:o, s:b}", "quorum_error", text_json(wire_error_text(rc)),
                            "has_no_controller", rc == -ERR_AGAIN));
        return false;
    }
    const struct describe_quorum_response_topic *t = a.topics.items;
    const struct describe_quorum_response_partition *part =
        a.topics.count == 1 && t->partitions.count == 1 ? t->partitions.items : NULL;
    int16_t error = a.error_code;
    if (error == KAFKA_NONE) error = part != NULL ? part->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    if (error == KAFKA_NONE && part != NULL) {
        emit_quorum(&a, part, sent_ms, received_ms);
        return true;
    }
    task_emit(json_pack("{s:s, s:b}", "quorum_error", kafka_error_text(error), "has_no_controller",
                        error == KAFKA_NOT_CONTROLLER || error == KAFKA_REQUEST_TIMED_OUT));
    return false;
}

static void read_features(struct probe *p)
{
    struct describe_features_request q = {.include_nodes = true};
    struct describe_features_response a = {0};
    if (ask(p, "features_error", KAFKA_API_DESCRIBE_FEATURES, 0, &q, &a, &a.error_code))
        emit("features", message_json(&schema_describe_features_response, &a));
}

/* Returns the id of the broker that advertises this address; -1: none. */
static json_int_t advertised_id(const json_t *brokers, const char *address)
{
    char host[256];
    const char *port = NULL;
    if (!tcp_split_address(address, host, sizeof host, &port)) return -1;

    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const json_t *b = json_array_get(brokers, i);
        if (strcmp(text_in(b, "host"), host) == 0 && number_in(b, "port") == atoll(port))
            return number_in(b, "id");
    }
    return -1;
}

static void examine_broker(struct probe *p)
{
    struct describe_node_response node = {0};
    json_t *brokers = NULL;
    (void)emit_problem("silent", "");
    if (!read_cluster(p, &brokers)) return;

    bool has_node = read_clock(p) && ask_node(p, true, &node);
    json_int_t id = has_node ? node.node_id : advertised_id(brokers, p->target->address);
    read_log_dirs(p);
    if (id >= 0) read_configs(p, id);
    if (read_quorum(p)) read_features(p);
    json_decref(brokers);
}

int probe_run(const void *target)
{
    struct probe p = {.target = target};
    struct describe_node_response node = {0};
    if (!resolve(p.target->address) || !connect_and_greet(&p)) return EXIT_OK;

    wire_init(&p.wire, p.target->address, p.target->timeout_ms);
    if (p.target->is_inter_broker) {
        emit("problem", json_null());
    } else if (p.target->is_controller) {
        emit("problem", json_null());
        if (read_clock(&p)) (void)ask_node(&p, true, &node);
    } else {
        examine_broker(&p);
    }
    wire_close(&p.wire);
    return EXIT_OK;
}
