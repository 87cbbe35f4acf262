/* One message of an exchange is replaced or edited. Both sides end in a valid state, and the server
 * accepts no changed proof. */
#include "security/sasl/sasl_client.h"
#include "security/sasl/sasl_server.h"
#include "tests/fuzz/edits.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct scram_cache cache;
static struct scram_keys keys;

static bool lookup(void *arg, enum sasl_mechanism m, struct slice name, bool is_token,
                   struct sasl_credential *out)
{
    (void)arg;
    (void)m;
    *out =
        (struct sasl_credential){.salt = slice_of_text("salt"), .iterations = 4096, .keys = keys};
    return !is_token && slice_equal(name, slice_of_text("a,n"));
}

/* Without `replacement`, it edits the message with the number `changed`. */
static void exchange(struct prng *p, enum sasl_mechanism m, uint64_t changed,
                     struct slice replacement)
{
    static const uint8_t random[SASL_RANDOM_SIZE];
    struct sasl_user user = {"a,n", "secret"};
    struct listener_security listener = {.plain_user_count = 1, .plain_users = &user};
    struct sasl_server_context context = {.lookup = lookup, .salt_key = slice_of_text("key")};
    struct sasl_login login = {.mechanism = m,
                               .name = slice_of_text("a,n"),
                               .password = slice_of_text("secret"),
                               .cache = &cache};
    struct sasl_server s;
    struct sasl_client c;
    sasl_server_begin(&s, m, &listener, false, random);
    (void)sasl_client_begin(&c, &login, random);
    for (uint64_t i = 0; (i % 2 == 0 ? s.state : c.state) == SASL_CONTINUE; i++) {
        struct slice sent = writer_slice(i % 2 == 0 ? &c.output : &s.output);
        struct slice got = sent;
        if (i == changed) got = replacement.data != NULL ? replacement : edited(p, sent);
        if (i % 2 == 1) {
            if (sasl_client_next(&c, got) != SASL_CONTINUE) break;
            continue;
        }
        if (sasl_server_next(&s, &context, got) == SASL_NEEDS_JOB) (void)sasl_server_work(&s);
        if (s.state == SASL_FAILED) break;
        /* The padding of the proof is optional. */
        if (s.state == SASL_DONE && m != SASL_PLAIN)
            CHECK(memcmp(got.data, sent.data, sent.size - 1) == 0);
    }
    CHECK(IMPLIES(s.state == SASL_DONE, strcmp(s.principal, "User:a,n") == 0));
    CHECK(IMPLIES(m == SASL_OAUTHBEARER, s.state != SASL_DONE));
    CHECK(IMPLIES(changed > 3 && m != SASL_OAUTHBEARER, c.state == SASL_DONE));
    CHECK(is_printable(s.cause));
    CHECK(is_printable(s.message));
    CHECK(is_printable(c.cause));
    sasl_client_close(&c);
    sasl_server_close(&s);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const enum sasl_mechanism MECHANISMS[] = {SASL_PLAIN, SASL_SCRAM_SHA_256,
                                                     SASL_OAUTHBEARER};
    if (keys.size == 0) {
        scram_cache_fill(&cache, SASL_SCRAM_SHA_256, slice_of_text("secret"), slice_of_text("salt"),
                         4096);
        scram_derive_keys(SASL_SCRAM_SHA_256, slice_of(cache.salted_password, 32), &keys);
    }
    if (size == 0) return 0;

    struct prng p = prng_from_bytes(data, size);
    enum sasl_mechanism m = MECHANISMS[data[0] % 3];
    exchange(&p, m, data[0] / 3 % 4, slice_of(data + 1, size - 1));
    exchange(&p, m, prng_range(&p, 0, 4), (struct slice){0});
    return 0;
}
