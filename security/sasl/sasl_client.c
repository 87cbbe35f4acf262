#include "security/sasl/sasl_client.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/crypto/crypto.h"
#include "security/kerberos/kerberos.h"
#include "security/sasl/sasl_messages.h"

#define TEXT slice_of_text

__attribute__((format(printf, 2, 3))) static enum sasl_state fail(struct sasl_client *c,
                                                                  const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(c->cause, sizeof c->cause, format, args);
    va_end(args);
    return SASL_FAILED;
}

/* The key is the salted password, so that the check is no faster way to guess the password. */
static void compute_check(const struct scram_cache *cache, enum sasl_mechanism m,
                          struct slice password, struct slice salt, uint32_t iterations,
                          uint8_t out[SCRAM_KEY_MAX])
{
    uint64_t numbers[] = {m, iterations, salt.size};
    struct writer text = {0};
    SASL_JOIN(&text, slice_of(numbers, sizeof numbers), salt, password);
    crypto_hmac(CRYPTO_SHA_512, slice_of(cache->salted_password, SCRAM_KEY_MAX),
                writer_slice(&text), out);
    sasl_wipe(&text);
}

void scram_cache_fill(struct scram_cache *cache, enum sasl_mechanism m, struct slice password,
                      struct slice salt, uint32_t iterations)
{
    scram_salt_password(m, password, salt, iterations, cache->salted_password);
    compute_check(cache, m, password, salt, iterations, cache->check);
}

static enum sasl_state send_proof(struct sasl_client *c, const struct scram_server_first *m)
{
    struct scram_client_first first;
    CHECK(scram_parse_client_first(writer_slice(&c->first), &first));

    enum crypto_hash hash = scram_hash(c->mechanism);
    uint32_t size = scram_key_size(c->mechanism);
    struct slice salted = slice_of(c->cache.salted_password, size);
    struct scram_keys keys;
    uint8_t client_key[SCRAM_KEY_MAX];
    scram_derive_keys(c->mechanism, salted, &keys);
    scram_client_key(c->mechanism, salted, client_key);

    /* "biws" is the header "n,," in base64. */
    struct writer text = {0};
    SASL_JOIN(&text, first.bare, TEXT(","), writer_slice(&c->challenge), TEXT(",c=biws,r="),
              m->nonce);
    uint8_t proof[SCRAM_KEY_MAX];
    crypto_hmac(hash, slice_of(keys.stored_key, size), writer_slice(&text), proof);
    crypto_hmac(hash, slice_of(keys.server_key, size), writer_slice(&text), c->server_signature);
    for (uint32_t i = 0; i < size; i++) proof[i] ^= client_key[i];
    sasl_wipe(&text);
    crypto_wipe(client_key, sizeof client_key);
    crypto_wipe(&keys, sizeof keys);

    char encoded[BASE64_TEXT_SIZE(SCRAM_KEY_MAX)];
    (void)base64_encode(BASE64_STANDARD, slice_of(proof, size), encoded);
    SASL_JOIN(&c->output, TEXT("c=biws,r="), m->nonce, TEXT(",p="), TEXT(encoded));
    c->has_sent_proof = true;
    return SASL_CONTINUE;
}

static enum sasl_state on_server_first(struct sasl_client *c, struct slice input)
{
    struct scram_client_first first;
    CHECK(scram_parse_client_first(writer_slice(&c->first), &first));

    struct scram_server_first m;
    if (!scram_parse_server_first(input, &m))
        return fail(c, "the server's first SCRAM message is malformed");
    if (m.nonce.size <= first.nonce.size ||
        memcmp(m.nonce.data, first.nonce.data, first.nonce.size) != 0)
        return fail(c, "the server's nonce does not extend the client's nonce");
    if (m.iterations < SCRAM_ITERATIONS_MIN || m.iterations > SCRAM_CLIENT_ITERATIONS_MAX) {
        return fail(c, "the server requests %" PRId64 " iterations; %d to %d are allowed",
                    m.iterations, SCRAM_ITERATIONS_MIN, SCRAM_CLIENT_ITERATIONS_MAX);
    }
    SASL_JOIN(&c->challenge, input);
    uint8_t check[SCRAM_KEY_MAX];
    compute_check(&c->cache, c->mechanism, writer_slice(&c->password),
                  slice_of(m.salt, m.salt_size), (uint32_t)m.iterations, check);
    bool is_cached =
        crypto_equal(slice_of(check, sizeof check), slice_of(c->cache.check, sizeof check));
    crypto_wipe(check, sizeof check);
    return is_cached ? send_proof(c, &m) : SASL_NEEDS_JOB;
}

static enum sasl_state on_server_final(struct sasl_client *c, struct slice input)
{
    struct scram_server_final m;
    if (!scram_parse_server_final(input, &m))
        return fail(c, "the server's final SCRAM message is malformed");
    if (m.error.data != NULL)
        return fail(c, "the server refuses the credentials: %s", SASL_QUOTE(m.error));
    if (!crypto_equal(slice_of(m.signature, m.signature_size),
                      slice_of(c->server_signature, scram_key_size(c->mechanism))))
        return fail(c, "the server's signature is wrong: it does not have the user's credential");
    return SASL_DONE;
}

static enum sasl_state on_bearer_response(struct sasl_client *c, struct slice input)
{
    if (c->cause[0] != '\0') return SASL_FAILED;
    if (input.size == 0) return SASL_DONE;

    /* RFC 7628, section 3.2.3: the client acknowledges an error. */
    (void)fail(c, "the server refuses the token: %s", SASL_QUOTE(input));
    SASL_JOIN(&c->output, TEXT("\1"));
    return SASL_CONTINUE;
}

_Static_assert(KERBEROS_WHY_SIZE <= SASL_CAUSE_SIZE, "the library writes into `cause`");

static enum sasl_state send_ticket(struct sasl_client *c)
{
    const char *host = (const char *)writer_slice(&c->first).data;
    bool is_sent = kerberos_initiate(c->kerberos, host, &c->context, &c->output, c->cause);
    return is_sent ? SASL_CONTINUE : SASL_FAILED;
}

/* RFC 4752, section 3.1. */
static enum sasl_state on_gssapi_response(struct sasl_client *c, struct slice input)
{
    if (c->gssapi_phase == GSSAPI_EMPTY)
        return input.size == 0 ? SASL_DONE : fail(c, "the last GSSAPI response is not empty");
    if (c->gssapi_phase == GSSAPI_CONTEXT) {
        c->gssapi_phase = GSSAPI_LAYER;
        return kerberos_verify(c->context, input, c->cause) ? SASL_CONTINUE : SASL_FAILED;
    }
    if (!kerberos_unwrap(c->context, input, &c->challenge, c->cause)) return SASL_FAILED;

    struct slice offered = writer_slice(&c->challenge);
    if (offered.size != GSSAPI_LAYERS.size || (offered.data[0] & GSSAPI_NO_LAYER) == 0)
        return fail(c, "the server requires a security layer of GSSAPI");
    c->gssapi_phase = GSSAPI_EMPTY;
    return kerberos_wrap(c->context, GSSAPI_LAYERS, &c->output, c->cause) ? SASL_CONTINUE
                                                                          : SASL_FAILED;
}

void sasl_client_on_refused(const struct sasl_client *c)
{
    if (c->mechanism == SASL_GSSAPI && c->gssapi_phase == GSSAPI_CONTEXT)
        kerberos_on_refused(c->kerberos);
}

static enum sasl_state send_first(struct sasl_client *c, const struct sasl_login *login,
                                  const uint8_t random[SASL_RANDOM_SIZE])
{
    struct slice name = login->name;
    struct slice password = login->password;
    if (c->mechanism == SASL_GSSAPI) {
        CHECK(login->kerberos != NULL);
        c->kerberos = login->kerberos;
        SASL_JOIN(&c->first, name, slice_of("", 1));
        return SASL_NEEDS_JOB;
    }
    if (c->mechanism == SASL_OAUTHBEARER) {
        if (!bearer_is_token(password))
            return fail(c, "the token is empty, or has a blank or another invalid character");

        SASL_JOIN(&c->output, TEXT("n,,\1auth=Bearer "), password,
                  slice_or_empty(login->extensions), TEXT("\1\1"));
        return SASL_CONTINUE;
    }
    if (name.size == 0 || name.size > SASL_NAME_MAX || memchr(name.data, 0, name.size) != NULL)
        return fail(c, "the user name must have 1 to %zu bytes, and no zero byte", SASL_NAME_MAX);
    if (password.size == 0) return fail(c, "the password is empty");
    if (c->mechanism == SASL_PLAIN) {
        if (memchr(password.data, 0, password.size) != NULL)
            return fail(c, "a password for PLAIN must not have a zero byte");

        SASL_JOIN(&c->output, slice_of("", 1), name, slice_of("", 1), password);
        return SASL_CONTINUE;
    }
    char escaped[3 * SASL_NAME_MAX];
    struct slice escaped_name = sasl_escape_name(name, escaped);
    char nonce[BASE64_TEXT_SIZE(SASL_RANDOM_SIZE)];
    (void)base64_encode(BASE64_URL, slice_of(random, SASL_RANDOM_SIZE), nonce);
    SASL_JOIN(&c->first, TEXT("n,,n="), escaped_name, TEXT(",r="), TEXT(nonce),
              TEXT(login->is_token ? ",tokenauth=true" : ""));
    SASL_JOIN(&c->output, writer_slice(&c->first));
    SASL_JOIN(&c->password, password);
    if (login->cache != NULL) c->cache = *login->cache;
    return SASL_CONTINUE;
}

void sasl_client_close(struct sasl_client *c)
{
    sasl_wipe(&c->output);
    sasl_wipe(&c->password);
    sasl_wipe(&c->first);
    sasl_wipe(&c->challenge);
    kerberos_context_free(c->context);
    crypto_wipe(c, sizeof *c);
}

enum sasl_state sasl_client_begin(struct sasl_client *c, const struct sasl_login *login,
                                  const uint8_t random[SASL_RANDOM_SIZE])
{
    CHECK(login->mechanism < SASL_MECHANISM_COUNT);

    *c = (struct sasl_client){.mechanism = login->mechanism};
    c->state = send_first(c, login, random);
    return c->state;
}

enum sasl_state sasl_client_work(struct sasl_client *c)
{
    CHECK(c->state == SASL_NEEDS_JOB);
    if (c->mechanism == SASL_GSSAPI) return c->state = send_ticket(c);

    struct scram_server_first m;
    CHECK(scram_parse_server_first(writer_slice(&c->challenge), &m));
    scram_cache_fill(&c->cache, c->mechanism, writer_slice(&c->password),
                     slice_of(m.salt, m.salt_size), (uint32_t)m.iterations);
    c->state = send_proof(c, &m);
    return c->state;
}

enum sasl_state sasl_client_next(struct sasl_client *c, struct slice input)
{
    CHECK(c->state == SASL_CONTINUE);
    CHECK(c->mechanism < SASL_MECHANISM_COUNT);

    sasl_wipe(&c->output);
    if (c->mechanism == SASL_PLAIN)
        c->state = input.size == 0 ? SASL_DONE : fail(c, "the response to PLAIN is not empty");
    else if (c->mechanism == SASL_OAUTHBEARER)
        c->state = on_bearer_response(c, input);
    else if (c->mechanism == SASL_GSSAPI)
        c->state = on_gssapi_response(c, input);
    else
        c->state = c->has_sent_proof ? on_server_final(c, input) : on_server_first(c, input);
    return c->state;
}
