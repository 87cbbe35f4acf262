/* sasl.h -- what SASL servers and clients share: states, limits, names, and text for the log.
 *
 * Pure: any thread.
 */
#ifndef SECURITY_SASL_SASL_H
#define SECURITY_SASL_SASL_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "security/options.h"

/* The result of a step of a session. */
enum sasl_state {
    SASL_CONTINUE,  /* Send the output, and pass the peer's next message to a step. */
    SASL_NEEDS_JOB, /* The step is not finished: run its slow part in a job. */
    SASL_DONE,
    SASL_FAILED,
};

#define SASL_RANDOM_SIZE 24                            /* For the nonce of one session. */
#define SASL_NAME_MAX (PRINCIPAL_MAX - sizeof "User:") /* Bytes of a user's name. */
#define SASL_CAUSE_SIZE 512

/* RFC 4752: both sides sign a set of security layers and a buffer size. Kafka uses no layer. */
#define GSSAPI_NO_LAYER 1
#define GSSAPI_LAYERS slice_of("\1\0\0\0", 4)

/* What a side of GSSAPI waits for. */
enum gssapi_phase { GSSAPI_CONTEXT, GSSAPI_EMPTY, GSSAPI_LAYER };

/* "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER" or "GSSAPI". */
const char *sasl_name_of(enum sasl_mechanism m);

/* Letter case matters, as in a SaslHandshake request. */
bool sasl_mechanism_of(struct slice name, enum sasl_mechanism *out);

/* Replaces the content of `w` with the concatenation of slices, which must not point into `w`. It
 * leaves no copy of the old content in memory. */
#define SASL_JOIN(w, ...)                             \
    sasl_join(w, (const struct slice[]){__VA_ARGS__}, \
              sizeof((const struct slice[]){__VA_ARGS__}) / sizeof(struct slice))
void sasl_join(struct writer *w, const struct slice *parts, size_t count);

/* Wipes and closes a writer. */
void sasl_wipe(struct writer *w);

struct sasl_quoted {
    char text[104];
};

/* An argument for "%s": untrusted text in single quotes, truncated, with \xNN for each byte that is
 * not printable ASCII. It is valid until the end of the statement. */
#define SASL_QUOTE(untrusted) (sasl_quote(untrusted).text)
struct sasl_quoted sasl_quote(struct slice untrusted);

#endif
