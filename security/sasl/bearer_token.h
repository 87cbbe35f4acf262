/* bearer_token.h -- gets the token with which a client logs in with OAUTHBEARER.
 *
 * Any thread. Only bearer_token_request() does I/O. No cause contains a secret, a part of the URL,
 * or more of a response than an error code of RFC 6749. */
#ifndef SECURITY_SASL_BEARER_TOKEN_H
#define SECURITY_SASL_BEARER_TOKEN_H

#include "common/base/count.h"
#include "common/fs.h"
#include "security/config/jaas.h"
#include "security/sasl/sasl.h"

#define BEARER_LIFETIME_DEFAULT_MS 300000u /* If neither the response nor the token has one. */
#define BEARER_LIFETIME_MAX_MS 86400000u

struct token_endpoint {
    const char *url;
    const char *client_id;
    const char *client_secret;
    const char *scope;        /* Or NULL. */
    const char *certificates; /* The trusted ones, in PEM. NULL: those of the system. */
    bool encodes;             /* The ID, the secret and the scope are percent-encoded. */
};

/* Zeroed: there is none. */
struct bearer_token {
    struct writer text;
    uint64_t lifetime_ms;
};

/* Requests a token with client credentials (RFC 6749, section 4.4), in a job. Another thread may
 * set `cancel`. Returns 0, -ERR_DENIED if the endpoint refuses the request, or another error. */
MUST_USE int bearer_token_request(struct fs *fs, const struct token_endpoint *endpoint,
                                  const struct count *cancel, struct bearer_token *out,
                                  char cause[SASL_CAUSE_SIZE]);

/* Reads the endpoint's response, with the same results. */
MUST_USE int bearer_token_parse(int status, struct slice body, int64_t wall_ms,
                                struct bearer_token *out, char cause[SASL_CAUSE_SIZE]);

/* Makes an unsecured token from the unsecuredLogin* options of KIP-255. Returns NULL, or what is
 * wrong with them. */
const char *bearer_token_make(const struct jaas_entry *entry, int64_t wall_ms,
                              struct bearer_token *out);

void bearer_token_close(struct bearer_token *token);

#endif
