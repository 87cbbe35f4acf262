/* sasl_client.h -- the client's side of one SASL exchange, for all mechanisms.
 *
 * Only GSSAPI does I/O. It does not know Kafka's requests. One thread uses a session at a time. The
 * states are those of sasl_server.h. If the server responds with an error code, the caller reports
 * that and closes the session.
 *
 * Invariants:
 *   (1) Only sasl_client_work() and scram_cache_fill() take more than microseconds.
 *   (2) With SCRAM, SASL_DONE means that the server has the keys of the password; with GSSAPI, that
 *       it has the key of the service on its host.
 *   (3) `cause` contains no secret and no control character.
 */
#ifndef SECURITY_SASL_SASL_CLIENT_H
#define SECURITY_SASL_SASL_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "security/options.h"
#include "security/sasl/sasl.h"
#include "security/sasl/scram_keys.h"

/* Four times Kafka's limit. More would let a server keep an I/O thread busy. */
#define SCRAM_CLIENT_ITERATIONS_MAX 65536

/* A salted password. It is as secret as the password. Zeroed: empty. */
struct scram_cache {
    uint8_t salted_password[SCRAM_KEY_MAX];
    uint8_t check[SCRAM_KEY_MAX]; /* Identifies the mechanism, password, salt and iterations. */
};

/* The session copies all of it. */
struct sasl_login {
    enum sasl_mechanism mechanism;
    struct slice name;     /* A user or the ID of a delegation token. GSSAPI: the server's host. */
    struct slice password; /* OAUTHBEARER: the token. */
    bool is_token;         /* SCRAM with a delegation token. */
    /* Optional. If it matches the password and what the server sends, no step needs a job. */
    const struct scram_cache *cache;
    struct kerberos *kerberos; /* GSSAPI. It is not copied. */
    struct slice extensions;   /* OAUTHBEARER: "\1name=value" for each (KIP-342). */
};

struct sasl_client {
    enum sasl_mechanism mechanism;
    enum sasl_state state;
    struct writer output;        /* CONTINUE: the bytes to send. */
    char cause[SASL_CAUSE_SIZE]; /* FAILED, or CONTINUE after the server has refused a token. */
    struct scram_cache cache;    /* DONE with SCRAM: copy it for the next session. */

    /* Private. */
    bool has_sent_proof;
    uint8_t server_signature[SCRAM_KEY_MAX];
    struct kerberos *kerberos;
    struct kerberos_context *context;
    enum gssapi_phase gssapi_phase;
    struct writer password;
    struct writer first;     /* SCRAM: the client's first message. GSSAPI: the host. */
    struct writer challenge; /* SCRAM: the server's first message. */
};

/* Starts a session. `random` comes from env_random(). Returns SASL_CONTINUE, SASL_NEEDS_JOB for
 * GSSAPI, or SASL_FAILED if the login cannot be sent. Close the session in all cases. */
enum sasl_state sasl_client_begin(struct sasl_client *c, const struct sasl_login *login,
                                  const uint8_t random[SASL_RANDOM_SIZE]);

/* Handles a response of the server, an empty one too. The state must be SASL_CONTINUE. */
enum sasl_state sasl_client_next(struct sasl_client *c, struct slice input);

/* Finishes a step that returned SASL_NEEDS_JOB, on any thread. Returns SASL_CONTINUE. GSSAPI
 * waits for the KDC, and can fail. */
enum sasl_state sasl_client_work(struct sasl_client *c);

/* The server has responded with an error. A node calls it, because it keeps its tickets. */
void sasl_client_on_refused(const struct sasl_client *c);

/* Wipes the session. No job may be using it. */
void sasl_client_close(struct sasl_client *c);

/* Fills a cache in advance, for a salt that the caller knows. It takes milliseconds. */
void scram_cache_fill(struct scram_cache *cache, enum sasl_mechanism m, struct slice password,
                      struct slice salt, uint32_t iterations);

#endif
