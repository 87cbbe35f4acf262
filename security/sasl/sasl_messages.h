/* sasl_messages.h -- parses the messages of PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER
 * (RFC 7628).
 *
 * Only for the sessions in this directory. Pure. The slices of a result point into the message. A
 * parser returns false if the message is malformed.
 */
#ifndef SECURITY_SASL_SASL_MESSAGES_H
#define SECURITY_SASL_SASL_MESSAGES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "common/base/err.h"
#include "security/sasl/sasl.h"
#include "security/sasl/scram_keys.h"

#define SCRAM_MESSAGE_MAX 8192

struct plain_message {
    struct slice authorization_id;
    struct slice name;
    struct slice password;
};

struct scram_client_first {
    struct slice header;           /* The GS2 header, with its last comma. */
    struct slice authorization_id; /* Escaped, or empty. */
    struct slice bare;             /* Everything after the header. */
    struct slice name;             /* Escaped. */
    struct slice nonce;
    bool is_token; /* tokenauth=true */
};

struct scram_server_first {
    struct slice nonce;
    uint8_t salt[SCRAM_SALT_MAX];
    size_t salt_size;
    int64_t iterations;
};

struct scram_client_final {
    struct slice binding; /* Base64. */
    struct slice nonce;
    struct slice without_proof;
    uint8_t proof[SCRAM_KEY_MAX];
    size_t proof_size;
};

struct scram_server_final {
    struct slice error; /* Absent if there is a signature. */
    uint8_t signature[SCRAM_KEY_MAX];
    size_t signature_size;
};

struct bearer_message {
    struct slice authorization_id; /* Escaped, or empty. */
    struct slice token;
};

/* Returns the number of parts, at most 4. A valid message has 3. */
uint32_t plain_parse(struct slice message, struct plain_message *out);

MUST_USE bool scram_parse_client_first(struct slice message, struct scram_client_first *out);
MUST_USE bool scram_parse_server_first(struct slice message, struct scram_server_first *out);
MUST_USE bool scram_parse_client_final(struct slice message, struct scram_client_final *out);
MUST_USE bool scram_parse_server_final(struct slice message, struct scram_server_final *out);

/* It checks the syntax of extensions, and otherwise ignores them. */
MUST_USE bool bearer_parse(struct slice message, struct bearer_message *out);

/* Returns true if the text has only the characters of a token (RFC 6750, section 2.1). */
bool bearer_is_token(struct slice text);

/* Returns true if a client may send this extension (KIP-342). */
bool bearer_is_extension(struct slice name, struct slice value);

/* Replaces "=2C" and "=3D" in a name that a parser has accepted. Returns false if the name has more
 * than SASL_NAME_MAX bytes. */
MUST_USE bool sasl_unescape_name(struct slice escaped, char out[SASL_NAME_MAX + 1]);

/* The reverse, for a name of at most SASL_NAME_MAX bytes. Returns a slice of `out`. */
struct slice sasl_escape_name(struct slice name, char out[3 * SASL_NAME_MAX]);

#endif
