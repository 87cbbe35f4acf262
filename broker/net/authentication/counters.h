/* counters.h -- what the authentication of one shard has counted since the start. */
#ifndef BROKER_NET_AUTHENTICATION_COUNTERS_H
#define BROKER_NET_AUTHENTICATION_COUNTERS_H

#include <stdint.h>

/* clang-format off */
#define LOGIN_FAILURES(X)                                                                     \
    X(CREDENTIALS, "credentials", "A password or token was refused.")                         \
    X(MECHANISM,   "mechanism",   "The listener does not offer the mechanism.")               \
    X(PROTOCOL,    "protocol",    "The client sent something other than the next SASL step.") \
    X(CERTIFICATE, "certificate", "The subject of a certificate gives no principal.")         \
    X(TIMEOUT,     "timeout",     "The authentication did not end in time.")                  \
    X(EVICTED,     "evicted",     "Too many connections were not authenticated.")             \
    X(ABANDONED,   "abandoned",   "The connection ended during the SASL exchange.")           \
    X(EXPIRED,     "expired",     "A request came after the end of the session.")             \
    X(UNAVAILABLE, "unavailable", "The broker had no current metadata or no signing keys.")
/* clang-format on */

enum login_failure {
#define X(name, label, doc) LOGIN_##name,
    LOGIN_FAILURES(X)
#undef X
        LOGIN_FAILURE_COUNT
};

struct authentication_counters {
    uint64_t logins; /* With SASL or a certificate. */
    uint64_t reauthentications;
    uint64_t failures[LOGIN_FAILURE_COUNT]; /* common/ counts failed TLS handshakes. */
    uint64_t pending;                       /* Now: connections that have not authenticated. */
    uint64_t key_loads;                     /* Of a JWKS. */
    uint64_t key_load_failures;
    uint64_t renewals; /* Of TLS settings from the metadata; only the first shard has them. */
    uint64_t renewal_failures;
};

#endif
