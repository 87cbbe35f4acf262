#include "cli/client/wire.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "cli/base/clock.h"
#include "cli/base/usage.h"
#include "cli/base/wait_notice.h"
#include "cli/client/command_config.h"
#include "cli/client/tcp.h"
#include "common/base/check.h"
#include "common/tls/tls_client.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/cluster/api_versions.h"
#include "proto/msg/cluster/describe_cluster.h"

#define ARENA_SIZE (32u << 20)
#define FRAME_SIZE_MAX (64u << 20)
#define HOST_SIZE 256
#define HANDSHAKE_MS 500u
#define LOGIN_MS 5000u /* A broker delays its response to a wrong password. */

static char *refusal;
static struct scram_cache cache; /* A command may connect to many brokers. */

void wire_init(struct wire *w, const char *bootstrap, uint32_t timeout_ms)
{
    *w = (struct wire){.config = command_config(), .timeout_ms = timeout_ms};
    w->client.id = w->config->client_id != NULL ? w->config->client_id : "jackdaw";
    strings_list(&w->servers, bootstrap);
    /* Few of its pages are ever used, but an allocator with checks would write to all. */
    void *base = mmap(NULL, ARENA_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (base == MAP_FAILED) exit(fail("out of memory: cannot map %u MiB", ARENA_SIZE >> 20));
    w->arena = (struct arena){.base = base, .size = ARENA_SIZE};
}

static void disconnect(struct wire *w)
{
    tls_client_close(w->tls);
    w->tls = NULL;
    if (w->fd != 0) tcp_close(w->fd - 1);
    w->fd = 0;
}

void wire_close(struct wire *w)
{
    disconnect(w);
    kafka_session_close(&w->client);
    strings_close(&w->servers);
    if (w->arena.base != NULL) (void)munmap(w->arena.base, w->arena.size);
    free(w->response);
    *w = (struct wire){0};
}

const char *wire_error_text(int rc)
{
    if (rc == -ERR_ABSENT) return "connection failed or was closed";
    if (rc == -ERR_AGAIN) return "request timed out";
    if (rc == -ERR_DENIED)
        return "connection closed by the broker, which may not have reached a controller yet";
    return rc == -ERR_INVALID && refusal != NULL ? refusal : err_text(rc);
}

/* Takes ownership of the cause, which may contain text from the broker. */
static int refuse(char *cause)
{
    free(refusal);
    refusal = without_controls(cause);
    return -ERR_INVALID;
}

static int wire_refuse(const char *cause)
{
    return refuse(copy_text(cause));
}

static const char *origin(const struct wire *w)
{
    return w->config->path != NULL ? w->config->path : "the -X options";
}

static int after_tls(const struct wire *w, int rc, const char *error)
{
    if (rc == -ERR_DENIED)
        return refuse(format_text("TLS failed: %s (the settings are in %s)", error, origin(w)));
    return rc == -ERR_IO ? -ERR_ABSENT : rc;
}

static void set_timeout(struct wire *w, uint32_t timeout_ms)
{
    tcp_set_timeout(w->fd - 1, timeout_ms);
    if (w->tls != NULL) tls_client_set_timeout(w->tls, (int)timeout_ms);
}

static int receive_tls(struct wire *w, void *to, size_t size)
{
    char error[TLS_ERROR_MAX];
    for (size_t done = 0, got = 0; done < size; done += got) {
        int rc = tls_client_read(w->tls, (uint8_t *)to + done, size - done, &got, error);
        if (rc != 0) return after_tls(w, rc, error);
        if (got == 0) return -ERR_ABSENT;
    }
    return 0;
}

static int receive(struct wire *w, void *to, size_t size)
{
    return w->tls != NULL ? receive_tls(w, to, size) : tcp_receive(w->fd - 1, to, size);
}

static int send_all(struct wire *w, struct slice bytes)
{
    char error[TLS_ERROR_MAX];
    if (w->tls != NULL)
        return after_tls(w, tls_client_write(w->tls, bytes.data, bytes.size, error), error);
    return tcp_send(w->fd - 1, bytes);
}

/* Receives a response into w->response. */
static int receive_frame(struct wire *w, struct slice *frame)
{
    uint8_t length_bytes[4];
    int rc = receive(w, length_bytes, sizeof length_bytes);
    if (rc != 0) return rc;

    struct reader r = reader_of(slice_of(length_bytes, sizeof length_bytes));
    uint32_t length = read_u32(&r);
    if (length > FRAME_SIZE_MAX) return -ERR_MALFORMED;

    w->response = grow_memory(w->response, length);
    *frame = slice_of(w->response, length);
    return receive(w, w->response, length);
}

static int exchange(struct wire *w, struct slice request, struct slice *frame)
{
    int rc = send_all(w, request);
    return rc != 0 ? rc : receive_frame(w, frame);
}

/* ---- Opening. ---- */

static int refuse_opening(const struct wire *w)
{
    const struct command_config *c = w->config;
    const struct kafka_session *k = &w->client;
    const char *cause = k->cause[0] != '\0' ? k->cause : kafka_error_text(k->error);
    if (k->is_malformed) return -ERR_MALFORMED;
    if (k->step.api->key == KAFKA_API_API_VERSIONS) return wire_refuse(cause);
    if (k->error == KAFKA_UNSUPPORTED_SASL_MECHANISM && c->is_msk)
        return refuse(format_text("the listener does not offer OAUTHBEARER, which a login with IAM "
                                  "uses here, but only %s; check the port",
                                  k->cause));
    if (k->error == KAFKA_UNSUPPORTED_SASL_MECHANISM)
        return refuse(
            format_text("the listener does not offer %s; set sasl.mechanism in %s to one of %s",
                        sasl_name_of(c->mechanism), origin(w), k->cause));
    if (k->error != KAFKA_NONE && k->step.api->key == KAFKA_API_SASL_HANDSHAKE)
        return refuse(format_text("the listener does not use SASL; set security.protocol=%s in %s",
                                  w->tls != NULL ? "SSL" : "PLAINTEXT", origin(w)));
    if (c->mechanism == SASL_GSSAPI)
        return refuse(format_text("the Kerberos login failed: %s%s", cause,
                                  k->error != KAFKA_NONE ? "; the node's log has the cause" : ""));
    if (c->is_msk)
        return refuse(format_text(
            "the login with IAM failed: %s; check the region, the AWS identity and its policy",
            cause));
    if (c->mechanism == SASL_OAUTHBEARER)
        return refuse(
            format_text("the login failed: %s; check the token in %s", cause, c->token_path));
    return refuse(
        format_text("the login as %s failed: %s; check the user name and the password in %s",
                    c->username, cause, origin(w)));
}

static void copy_host(const char *server, char host[HOST_SIZE])
{
    const char *port = NULL;
    bool is_valid = tcp_split_address(server, host, HOST_SIZE, &port);
    CHECK(is_valid); /* tcp_dial() has accepted it. */
}

static int begin_kerberos(const struct command_config *c, const char *server,
                          struct sasl_client *sasl)
{
    char host[HOST_SIZE];
    copy_host(server, host);
    struct sasl_login login = {
        .mechanism = SASL_GSSAPI, .name = slice_of_text(host), .kerberos = c->kerberos};
    (void)sasl_client_begin(sasl, &login, (const uint8_t[SASL_RANDOM_SIZE]){0});
    if (sasl_client_work(sasl) == SASL_CONTINUE) return 0;
    return refuse(format_text("the Kerberos login failed: %s", sasl->cause));
}

static int begin_login(const struct command_config *c, const char *server, struct sasl_client *sasl)
{
    if (c->mechanism == SASL_GSSAPI) return begin_kerberos(c, server, sasl);

    char error[TLS_ERROR_MAX], *token = NULL;
    if (c->mechanism == SASL_OAUTHBEARER && (token = command_config_token(server, error)) == NULL)
        return wire_refuse(error);

    const struct sasl_login login = {
        .mechanism = c->mechanism,
        .name = slice_of_text(token != NULL ? "" : c->username),
        .password = slice_of_text(token != NULL ? token : c->password),
        .is_token = c->is_delegation_token,
        .cache = &cache,
    };
    uint8_t nonce[SASL_RANDOM_SIZE];
    fill_random(nonce, sizeof nonce);
    sasl_client_begin(sasl, &login, nonce);
    free(token);
    return 0;
}

static int open_client(struct wire *w, struct sasl_client *sasl, bool *has_responded)
{
    (void)kafka_session_begin(&w->client, !w->skips_versions, w->config->has_sasl ? sasl : NULL);
    while (w->client.state == SASL_CONTINUE) {
        struct slice frame;
        int rc = exchange(w, writer_slice(&w->client.output), &frame);
        if (rc != 0) return rc;
        *has_responded = true;
        set_timeout(w, LOGIN_MS);
        if (kafka_session_on_frame(&w->client, frame) == SASL_NEEDS_JOB)
            (void)kafka_session_work(&w->client);
    }
    return w->client.state == SASL_DONE ? 0 : refuse_opening(w);
}

/* ---- Connections. ---- */

static int start_tls(struct wire *w, const char *server, uint32_t timeout_ms)
{
    char host[HOST_SIZE], error[TLS_ERROR_MAX];
    copy_host(server, host);
    int rc = tls_client_open(w->config->context, w->fd - 1, host, (int)timeout_ms, &w->tls, error);
    return after_tls(w, rc, error);
}

/* The kernel accepts connections for a broker that hangs. Brokers that do not answer ApiVersions in
 * time are skipped. *has_responded: this one has answered. */
static int dial(struct wire *w, uint32_t connect_ms, bool *has_responded)
{
    w->current = w->next;
    const char *server = w->servers.items[w->current];
    w->next = (w->next + 1) % w->servers.count;
    int fd = tcp_dial(server, connect_ms);
    if (fd < 0) return fd;

    w->fd = fd + 1;
    struct sasl_client sasl = {0};
    int rc = w->config->has_tls ? start_tls(w, server, connect_ms) : 0;
    if (rc == 0 && w->config->has_sasl) rc = begin_login(w->config, server, &sasl);
    if (rc == 0) rc = open_client(w, &sasl, has_responded);
    if (rc == 0 && w->config->has_sasl) cache = sasl.cache;
    sasl_client_close(&sasl);
    if (rc == 0) set_timeout(w, w->timeout_ms);
    return rc;
}

/* Apache Kafka logs two stack traces for a request that it does not know. It lists APIs that
 * Jackdaw lacks, or has removed versions that Jackdaw offers, but so may a later release of
 * Jackdaw. */
static bool withholds(const struct wire *w, int16_t api_key)
{
    const struct api_versions_response_api_key *listed = w->client.versions.items;
    if (api_key < KAFKA_API_OURS || w->peer == PEER_JACKDAW) return false;
    for (int32_t i = 0; i < w->client.versions.count; i++) {
        const struct kafka_api *api = kafka_api_find(listed[i].api_key);
        if (api == NULL || listed[i].min_version > api->version_min) return true;
    }
    return false;
}

/* Brokers pass these requests on. */
static const char FOR_CONTROLLER[] =
    "CreateTopics DeleteTopics RestoreTopics CreatePartitions ElectLeaders DescribeQuorum "
    "AlterPartitionReassignments UnregisterBroker UnregisterController "
    "CreateAcls DeleteAcls AlterClientQuotas AlterUserScramCredentials "
    "UpdateFeatures AddRaftVoter RemoveRaftVoter DescribeBalance AlterMirror DescribeFeatures "
    "DescribeEvents RestoreBackup CreateDelegationToken RenewDelegationToken ExpireDelegationToken";

/* wait_notice_end() must follow. */
static void begin_wait(const struct wire *w, const struct kafka_api *api)
{
    wait_notice_begin(clock_ms(), "%s to answer %s%s", w->servers.items[w->current], api->name,
                      usage_lists(FOR_CONTROLLER, api->name) ? ", which needs the active controller"
                                                             : "");
}

static int exchange_request(struct wire *w, int16_t api_key, struct slice request,
                            struct slice *frame)
{
    begin_wait(w, kafka_api_find(api_key));
    int rc = exchange(w, request, frame);
    wait_notice_end(rc == -ERR_AGAIN);
    return rc;
}

static int dial_next(struct wire *w, uint32_t connect_ms, bool *has_responded)
{
    wait_notice_begin(clock_ms(), "%s to answer a new connection", w->servers.items[w->next]);
    int rc = dial(w, connect_ms, has_responded);
    wait_notice_end(rc == -ERR_AGAIN);
    return rc;
}

/* Tries the brokers in turn until one answers. *was_sent: a broker may have executed the request.
 * -ERR_AGAIN: a broker did not answer. -ERR_DENIED: a broker accepted the connection and closed
 * it, or would do so. Another broker may have a better certificate, but all know the same users.
 * Without `frame`, it only connects. */
static int try_all(struct wire *w, int16_t api_key, struct slice request, uint32_t connect_ms,
                   bool *was_sent, struct slice *frame)
{
    bool timed_out = false, was_closed = false, was_refused = false;
    int rc = -ERR_ABSENT;
    for (size_t i = 0; i <= w->servers.count; i++) {
        bool is_new = w->fd == 0; /* An existing connection may end with its broker. */
        bool has_responded = false;
        rc = w->fd != 0 ? 0 : dial_next(w, connect_ms, &has_responded);
        if (rc == 0 && frame == NULL) return 0;
        if (rc == 0 && withholds(w, api_key)) return -ERR_DENIED;
        bool is_sent = rc == 0;
        w->resend_count += *was_sent && is_sent;
        *was_sent = *was_sent || is_sent;
        if (is_sent) rc = exchange_request(w, api_key, request, frame);
        if (rc == 0) return 0;
        was_closed = was_closed || (is_new && w->fd != 0 && rc == -ERR_ABSENT);
        was_refused = was_refused || rc == -ERR_INVALID;
        timed_out = timed_out || rc == -ERR_AGAIN;
        disconnect(w);
        if (rc == -ERR_INVALID && has_responded) return rc;
    }
    if (timed_out) return -ERR_AGAIN;
    if (was_refused) return -ERR_INVALID;
    return was_closed ? -ERR_DENIED : rc;
}

static int deliver(struct wire *w, int16_t api_key, struct slice request, struct slice *frame)
{
    if (w->config->unsupported != NULL) return wire_refuse(w->config->unsupported);
    if (w->servers.count == 0) return -ERR_ABSENT;

    bool was_sent = false;
    uint32_t connect_ms = w->timeout_ms < HANDSHAKE_MS ? w->timeout_ms : HANDSHAKE_MS;
    int rc = try_all(w, api_key, request, connect_ms, &was_sent, frame);
    if (rc == -ERR_AGAIN && !was_sent && connect_ms < w->timeout_ms && !w->skips_hung)
        rc = try_all(w, api_key, request, w->timeout_ms, &was_sent, frame);
    return rc;
}

int wire_connect(struct wire *w)
{
    return deliver(w, KAFKA_API_API_VERSIONS, (struct slice){0}, NULL);
}

static int call(struct wire *w, int16_t api_key, int16_t version, const void *request,
                void *response)
{
    struct writer out = writer_with(FRAME_SIZE_MAX);
    struct slice frame = {0};
    struct kafka_pending pending;
    int rc = kafka_session_encode(&w->client, api_key, version, request, &out, &pending);
    if (rc == 0) rc = deliver(w, api_key, writer_slice(&out), &frame);
    sasl_wipe(&out);
    w->arena.used = 0;
    if (rc == 0) rc = kafka_session_decode(&pending, frame, &w->arena, response);
    if (rc != 0) disconnect(w);
    return rc;
}

void wire_set_servers(struct wire *w, const char *servers)
{
    disconnect(w);
    strings_close(&w->servers);
    strings_list(&w->servers, servers);
    w->next = 0;
}

const char *wire_server(const struct wire *w)
{
    return w->fd != 0 ? w->servers.items[w->current] : NULL;
}

void wire_set_timeout(struct wire *w, uint32_t timeout_ms)
{
    if (w->fd != 0 && w->timeout_ms != timeout_ms) set_timeout(w, timeout_ms);
    w->timeout_ms = timeout_ms;
}

int wire_send(struct wire *w, int16_t api_key, int16_t version, const void *request,
              struct kafka_pending *pending)
{
    if (w->fd == 0 || withholds(w, api_key)) return -ERR_ABSENT;

    struct writer out = writer_with(FRAME_SIZE_MAX);
    int rc = kafka_session_encode(&w->client, api_key, version, request, &out, pending);
    begin_wait(w, kafka_api_find(api_key));
    if (rc == 0) rc = send_all(w, writer_slice(&out));
    wait_notice_end(rc == -ERR_AGAIN);
    sasl_wipe(&out);
    if (rc != 0) disconnect(w);
    return rc;
}

int wire_receive(struct wire *w, const struct kafka_pending *pending, void *response)
{
    CHECK(w->fd != 0);
    struct slice frame;
    begin_wait(w, pending->api);
    int rc = receive_frame(w, &frame);
    wait_notice_end(rc == -ERR_AGAIN);
    w->arena.used = 0;
    if (rc == 0) rc = kafka_session_decode(pending, frame, &w->arena, response);
    if (rc != 0) disconnect(w);
    return rc;
}

bool wire_is_foreign(struct wire *w)
{
    if (w->peer != PEER_UNKNOWN) return w->peer == PEER_FOREIGN;

    /* Only Jackdaw adds the epochs of the brokers. */
    struct describe_cluster_request request;
    struct describe_cluster_response response;
    kafka_defaults(&schema_describe_cluster_request, &request);
    int rc = call(w, KAFKA_API_DESCRIBE_CLUSTER, 2, &request, &response);
    if (rc == 0 && response.brokers.count > 0) {
        const struct describe_cluster_response_broker *first = response.brokers.items;
        w->peer = first->epoch < 0 ? PEER_FOREIGN : PEER_JACKDAW;
    }
    return w->peer == PEER_FOREIGN;
}

int wire_call(struct wire *w, int16_t api_key, int16_t version, const void *request, void *response)
{
    int rc = call(w, api_key, version, request, response);
    if (rc != -ERR_DENIED) return rc;
    bool was_withheld = withholds(w, api_key);
    if (api_key >= KAFKA_API_OURS && wire_is_foreign(w)) return wire_refuse(WIRE_FOREIGN);
    if (was_withheld) return call(w, api_key, version, request, response);

    /* Before a login, Apache Kafka answers ApiVersions only once, and dial() has asked. */
    if (api_key != KAFKA_API_API_VERSIONS || version != 0 || w->config->has_sasl ||
        w->client.state != SASL_DONE || w->client.versions.count == 0)
        return rc;
    *(struct api_versions_response *)response =
        (struct api_versions_response){.api_keys = w->client.versions};
    return 0;
}
