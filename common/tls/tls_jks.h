/* tls_jks.h -- reads the entries of a key store in Java's format JKS. Pure.
 *
 * The slices of an entry point into the store. Certificates need no password. Private keys have a
 * cipher of Java's own, which OpenSSL lacks, so they cannot be used. */
#ifndef COMMON_TLS_TLS_JKS_H
#define COMMON_TLS_TLS_JKS_H

#include "common/base/bytes.h"
#include "common/base/err.h"

enum tls_jks_kind {
    TLS_JKS_TRUSTED,     /* A certificate that is an entry of its own. */
    TLS_JKS_KEY,         /* An encrypted private key. Its chain follows: */
    TLS_JKS_CERTIFICATE, /* its own certificate, ... */
    TLS_JKS_ISSUER,      /* ... and those of its CAs. */
};

struct tls_jks {
    struct reader in;
    uint32_t version;
    uint32_t entries_left;
    uint32_t chain_left;
    bool is_chain_begun;
};

/* Returns 0 or -ERR_MALFORMED. It does not check the digest, like Java without a password. */
MUST_USE int tls_jks_open(struct tls_jks *jks, struct slice bytes);

/* Returns 0 and the next item in DER, -ERR_ABSENT at the end, or -ERR_MALFORMED. */
MUST_USE int tls_jks_next(struct tls_jks *jks, enum tls_jks_kind *kind, struct slice *der);

#endif
