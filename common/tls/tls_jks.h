/* tls_jks.h -- reads the entries of a key store in Java's format JKS. Pure.
 *
 * The slices of an entry point into the store. A password is in UTF-8. */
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

/* Without a password, the store is read unchecked, as in Java. Returns 0, -ERR_MALFORMED, or
 * -ERR_DENIED if the password is wrong or the store is changed. */
MUST_USE int tls_jks_open(struct tls_jks *jks, struct slice bytes, const char *password);

/* Returns 0 and the next item in DER, -ERR_ABSENT at the end, or -ERR_MALFORMED. */
MUST_USE int tls_jks_next(struct tls_jks *jks, enum tls_jks_kind *kind, struct slice *der);

/* Decrypts a TLS_JKS_KEY to PKCS#8. `to` has space for der.size bytes. Returns 0, -ERR_MALFORMED,
 * or -ERR_DENIED if the password is wrong. */
MUST_USE int tls_jks_decrypt(struct slice der, const char *password, uint8_t *to, size_t *size);

#endif
