/* A broker in the simulator logs in to a source, which is the broker itself, through QuerySource.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "broker/mirror/source/types.h"
#include "broker/state/state.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/mirror/query_source.h"
#include "proto/msg/security/sasl_authenticate.h"
#include "proto/msg/security/sasl_handshake.h"
#include "tests/sim/scenarios/broker_rig.h"
#include "tests/sim/security/node_security.h"
#include "tests/sim/world/sim_http.h"
#include "tests/unit/security/sasl/signer.h"

#define TOKEN_URL "https://issuer.test/token"
#define SESSION_MS 4000
#define TEXT slice_of_text

static struct rig rig;
static struct sim_http_route keys, tokens;
static char token[512];

static void log_in(void)
{
    char message[1024];
    (void)snprintf(message, sizeof message, "n,,\1auth=Bearer %s\1\1", token);
    struct sasl_handshake_request hello = {TEXT("OAUTHBEARER")};
    struct sasl_authenticate_request login = {TEXT(message)};
    (void)rig_answer(&rig, rig_send(&rig, KAFKA_API_SASL_HANDSHAKE, 1, &hello),
                     KAFKA_API_SASL_HANDSHAKE, 1);
    const struct sasl_authenticate_response *a =
        rig_answer(&rig, rig_send(&rig, KAFKA_API_SASL_AUTHENTICATE, 1, &login),
                   KAFKA_API_SASL_AUTHENTICATE, 1);
    cr_assert(a->error_code == 0 && a->auth_bytes.size == 0);
}

/* The endpoint says that its token lasts 100 s. */
static void open_broker(uint64_t seed)
{
    static struct node_security security;
    static char key_set[1024], response[1024];
    node_security_init(&security, 9093, 0);
    security.broker.authorizer.is_enabled = false;
    struct listener_security *l = &security.broker_listeners[1];
    *l = security.broker_listeners[2];
    (void)snprintf(l->name, sizeof l->name, "PLAINTEXT");
    l->reauthentication_ms = l->mechanism_reauthentication_ms[SASL_OAUTHBEARER] = SESSION_MS;
    l->oauth.clock_skew_s = 30;
    security.broker.listener_count = 2;
    rig_open_with_security(&rig, &security.broker, seed);

    (void)snprintf(token, sizeof token, "%s",
                   signer_token("P-256", "ES256", "{'alg':'ES256'}",
                                TEXT("{\"sub\":\"ann\",\"iat\":1700000000,\"exp\":1700009000}")));
    (void)snprintf(key_set, sizeof key_set, "{\"keys\":[%s]}",
                   signer_json(signer_jwk("P-256", "")));
    (void)snprintf(response, sizeof response, "{\"access_token\":\"%s\",\"expires_in\":100}",
                   token);
    keys = (struct sim_http_route){.url = NODE_JWKS_URL, .status = 200, .body = TEXT(key_set)};
    tokens = (struct sim_http_route){.url = TOKEN_URL, .status = 200, .body = TEXT(response)};
    sim_http_serve(rig.sim, &keys);
    sim_http_serve(rig.sim, &tokens);
    rig_run_ms(&rig, 6000);
    log_in();
}

/* Sends ApiVersions. The simulated network ignores the TLS context. */
static uint32_t send_query(const char *mechanism)
{
    struct mirror_setting_entry settings[] = {
        {TEXT("bootstrap.servers"), TEXT("broker:9092")},
        {TEXT("security.protocol"), TEXT("SASL_SSL")},
        {TEXT("sasl.mechanism"), TEXT(mechanism)},
        {TEXT("sasl.username"), TEXT("nobody")},
        {TEXT("sasl.password"), TEXT("none")},
        {TEXT("sasl.oauthbearer.token.endpoint.url"), TEXT(TOKEN_URL)},
        {TEXT("sasl.oauthbearer.client.credentials.client.id"), TEXT("a")},
        {TEXT("sasl.oauthbearer.client.credentials.client.secret"), TEXT("b")},
    };
    struct query_source_request q = {.settings = {settings, sizeof settings / sizeof *settings},
                                     .timeout_ms = 3000,
                                     .broker_id = rig.options.id,
                                     .api_key = KAFKA_API_API_VERSIONS};
    return rig_send(&rig, KAFKA_API_QUERY_SOURCE, 0, &q);
}

static int16_t query_after_two_seconds(void)
{
    rig_run_ms(&rig, 2000);
    log_in();
    const struct query_source_response *a =
        rig_answer(&rig, send_query("OAUTHBEARER"), KAFKA_API_QUERY_SOURCE, 0);
    return a->error_code;
}

static void expect_service_for(uint64_t seconds)
{
    uint64_t end_us = sim_now_us(rig.sim) + seconds * 1000000;
    while (sim_now_us(rig.sim) < end_us) cr_assert_eq(query_after_two_seconds(), KAFKA_NONE);
}

Test(source_login, sessions_are_renewed_and_a_token_outlasts_a_failure_of_its_endpoint)
{
    open_broker(1);
    expect_service_for(50);
    cr_expect_eq(tokens.request_count, 1);

    tokens.status = 503;
    expect_service_for(26);
    cr_expect_eq(tokens.request_count, 3, "it asks every 10 s from 60 s on");
    tokens.status = 200;
    expect_service_for(30);
    cr_expect_eq(tokens.request_count, 4);

    tokens.status = 503;
    int count = 0;
    while (count < 60 && query_after_two_seconds() == KAFKA_NONE) count++;
    cr_expect_lt(count, 60, "an expired token is not used");
    tokens.status = 200;
    expect_service_for(4);

    rig_run_ms(&rig, 11000);
    cr_expect_null(rig.shards[0]->host.mirror.sources, "nothing is kept without requests");
    cr_expect_null(rig.shards[0]->host.mirror.queries);
    rig_close(&rig);
}

static bool has_sources(void *arg)
{
    (void)arg;
    return rig.shards[0]->host.mirror.sources != NULL;
}

/* The sanitizers find what is left behind. */
Test(source_login, a_broker_can_die_or_stop_at_any_step_of_a_login)
{
    uint32_t job_counts[2] = {0}; /* The ends during a job, of each kind. */
    for (uint64_t step = 0; step < 24; step++) {
        open_broker(step);
        tokens.delay_ms = 1;
        (void)send_query("OAUTHBEARER");
        (void)send_query("SCRAM-SHA-256");
        cr_assert(sim_run_while_not(rig.sim, has_sources, NULL, sim_now_us(rig.sim) + 1000000));
        rig_run_ms(&rig, step / 2);
        const struct mirror_sources *all = rig.shards[0]->host.mirror.sources;
        job_counts[step % 2] += all != NULL && !LIST_EMPTY(&all->jobs);
        if (step % 2 == 0) sim_node_kill(rig.broker);
        rig_close(&rig);
    }
    cr_expect(job_counts[0] > 1 && job_counts[1] > 1);
}
