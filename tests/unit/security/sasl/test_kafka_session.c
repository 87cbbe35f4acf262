#include <criterion/criterion.h>

#include "common/text/strbuf.h"
#include "proto/msg/cluster/replica_hello.h"
#include "tests/unit/security/sasl/scripted_broker.h"

static struct scripted_broker b;
static struct kafka_session c;
static struct sasl_client sasl;
static char steps[200]; /* The requests and jobs of the last opening. */

static void set_up(void)
{
    b = (struct scripted_broker){.versions_max = 5, .authenticate_max = 2};
    c = (struct kafka_session){.id = "test"};
}

static void tear_down(void)
{
    scripted_close(&b);
    kafka_session_close(&c);
    sasl_client_close(&sasl);
}

TestSuite(kafka_session, .init = set_up, .fini = tear_down);

static struct sasl_client *login(enum sasl_mechanism m, const char *password)
{
    static const uint8_t random[SASL_RANDOM_SIZE];
    struct sasl_login l = {
        .mechanism = m, .name = slice_of_text("ann"), .password = slice_of_text(password)};
    sasl_client_close(&sasl);
    (void)sasl_client_begin(&sasl, &l, random);
    return &sasl;
}

static enum sasl_state run(bool asks_versions, struct sasl_client *s)
{
    struct strbuf text = {.to = steps, .size = sizeof steps};
    steps[0] = '\0';
    enum sasl_state state = kafka_session_begin(&c, asks_versions, s);
    while (state == SASL_CONTINUE) {
        strbuf_printf(&text, "%s %d,", c.step.api->name, c.step.version);
        state = kafka_session_on_frame(&c, scripted_answer(&b, &c.output));
        if (state != SASL_NEEDS_JOB) continue;
        strbuf_printf(&text, "job,");
        state = kafka_session_work(&c);
    }
    cr_assert_eq(state, c.state);
    cr_assert_eq(c.output.size, 0, "no secret is left");
    return state;
}

Test(kafka_session, sends_only_the_steps_that_are_wanted)
{
    cr_expect_eq(run(false, NULL), SASL_DONE);
    cr_expect_str_eq(steps, "");
    cr_expect_eq(run(false, login(SASL_PLAIN, "secret")), SASL_DONE);
    cr_expect_str_eq(steps, "SaslHandshake 1,SaslAuthenticate 2,");
    cr_expect_eq(run(true, NULL), SASL_DONE);
    cr_expect_str_eq(steps, "ApiVersions 0,");
    c.cluster_id = "cluster";
    cr_expect_eq(run(true, login(SASL_SCRAM_SHA_256, "secret")), SASL_DONE);
    cr_expect_str_eq(steps,
                     "ApiVersions 5,SaslHandshake 1,SaslAuthenticate 2,job,SaslAuthenticate 2,");
    cr_expect_eq(c.renew_ms, 0);
}

Test(kafka_session, names_the_broker_that_it_expects)
{
    struct api_versions_request q;
    c.cluster_id = "cluster";
    c.node_id = 7;
    (void)kafka_session_begin(&c, true, login(SASL_PLAIN, "secret"));
    struct slice body = scripted_read(&b, &c.output);
    cr_assert_eq(
        kafka_decode(b.header.api->request, b.header.version, body, &(struct arena){0}, &q), 0);
    cr_expect(slice_equal(b.header.client_id, slice_of_text("test")));
    cr_expect(slice_equal(q.cluster_id, slice_of_text("cluster")));
    cr_expect_eq(q.node_id, 7);

    struct api_versions_response r = {.error_code = KAFKA_REBOOTSTRAP_REQUIRED};
    cr_expect_eq(kafka_session_on_frame(&c, scripted_respond(&b, &r)), SASL_FAILED);
    cr_expect_eq(c.error, KAFKA_REBOOTSTRAP_REQUIRED);
}

Test(kafka_session, an_older_broker_gets_its_versions_also_at_the_next_login)
{
    b = (struct scripted_broker){.versions_max = 3, .authenticate_max = 1, .lifetime_ms = 4000};
    c.cluster_id = "cluster";
    cr_expect_eq(run(true, login(SASL_PLAIN, "secret")), SASL_DONE);
    cr_expect_str_eq(steps, "ApiVersions 5,ApiVersions 0,SaslHandshake 1,SaslAuthenticate 1,");
    cr_expect_eq(c.renew_ms, 3001);
    cr_expect_eq(run(false, login(SASL_PLAIN, "secret")), SASL_DONE);
    cr_expect_str_eq(steps, "SaslHandshake 1,SaslAuthenticate 1,");
    cr_expect_eq(b.header.correlation_id, 5);
}

Test(kafka_session, chooses_the_highest_common_version)
{
    const int16_t metadata_max = kafka_api_find(KAFKA_API_METADATA)->version_max;
    const int16_t cases[][4] = {
        {KAFKA_API_FETCH, 0, INT16_MAX, 12}, {KAFKA_API_FETCH, 4, 11, 11},
        {KAFKA_API_FETCH, 13, 17, -1},       {KAFKA_API_METADATA, 0, INT16_MAX, metadata_max},
        {KAFKA_API_METADATA, 0, 3, -1},      {KAFKA_API_PRODUCE, 0, INT16_MAX, -1},
        {KAFKA_API_LIST_GROUPS, 0, 5, -1},   {KAFKA_API_REPLICA_HELLO, 0, INT16_MAX, 0},
    };
    cr_expect_eq(kafka_session_version(&c, KAFKA_API_FETCH, 13, 17), 17);
    cr_assert_eq(run(true, NULL), SASL_DONE);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const int16_t *k = cases[i];
        cr_expect_eq(kafka_session_version(&c, k[0], k[1], k[2]), k[3], "case %zu", i);
    }
}

Test(kafka_session, a_failure_has_its_step_and_cause)
{
    const struct {
        enum sasl_mechanism mechanism;
        const char *password;
        int16_t key, error;
        const char *cause;
    } cases[] = {
        {SASL_SCRAM_SHA_512, "secret", KAFKA_API_SASL_HANDSHAKE, KAFKA_UNSUPPORTED_SASL_MECHANISM,
         "GSSAPI, PLAIN, SCRAM-SHA-256"},
        {SASL_PLAIN, "other", KAFKA_API_SASL_AUTHENTICATE, KAFKA_SASL_AUTHENTICATION_FAILED,
         "wrong"},
        {SASL_PLAIN, "", KAFKA_API_SASL_HANDSHAKE, KAFKA_NONE, "the password is empty"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cr_expect_eq(run(true, login(cases[i].mechanism, cases[i].password)), SASL_FAILED);
        cr_expect_eq(c.step.api->key, cases[i].key);
        cr_expect_eq(c.error, cases[i].error);
        cr_expect_str_eq(c.cause, cases[i].cause);
        cr_expect_eq(c.mechanisms, 1u << SASL_GSSAPI | 1u << SASL_PLAIN | 1u << SASL_SCRAM_SHA_256);
        cr_expect_not(c.is_malformed);
    }
    (void)kafka_session_begin(&c, true, NULL);
    struct slice frame = scripted_answer(&b, &c.output);
    cr_expect_eq(kafka_session_on_frame(&c, slice_of(frame.data, frame.size - 1)), SASL_FAILED);
    cr_expect(c.is_malformed);
}

Test(kafka_session, a_response_fits_only_its_request_also_when_the_ids_wrap_around)
{
    struct kafka_pending pending[2];
    struct writer out = writer_with(1024);
    c.correlation = INT32_MAX;
    for (int i = 0; i < 2; i++) {
        writer_reset(&out);
        cr_assert_eq(kafka_session_encode(&c, KAFKA_API_REPLICA_HELLO, 0,
                                          &(struct replica_hello_request){0}, &out, &pending[i]),
                     0);
    }
    (void)scripted_read(&b, &out);
    writer_close(&out);
    struct replica_hello_response r = {0};
    struct slice frame = scripted_respond(&b, &(struct replica_hello_response){.error_code = 7});
    cr_expect_eq(kafka_session_correlation_of(frame), INT32_MIN);
    cr_expect_eq(kafka_session_decode(&pending[0], frame, &(struct arena){0}, &r), -ERR_MALFORMED);
    cr_expect_eq(kafka_session_decode(&pending[1], frame, &(struct arena){0}, &r), 0);
    cr_expect_eq(r.error_code, 7);
}
