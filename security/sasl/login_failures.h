/* login_failures.h -- why an authentication can fail, with the labels of the broker's metric. */
#ifndef SECURITY_SASL_LOGIN_FAILURES_H
#define SECURITY_SASL_LOGIN_FAILURES_H

/* clang-format off */
#define LOGIN_FAILURES(X)                                                                     \
    X(CREDENTIALS, "credentials", "A password, token or ticket was refused.")                 \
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

#endif
