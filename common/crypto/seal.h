/* seal.h -- authenticated encryption: AES-256-GCM. Pure; any thread.
 *
 * A nonce must not be used twice with a key. */
#ifndef COMMON_CRYPTO_SEAL_H
#define COMMON_CRYPTO_SEAL_H

#include "common/base/bytes.h"
#include "common/base/err.h"

#define SEAL_KEY_SIZE 32
#define SEAL_NONCE_SIZE 12
#define SEAL_TAG_SIZE 16

struct seal {
    const uint8_t *key;
    const uint8_t *nonce;
    struct slice associated; /* Authenticated, but not encrypted. */
};

/* Writes plain.size + SEAL_TAG_SIZE bytes. Sizes are at most INT_MAX. */
void seal_encrypt(const struct seal *s, struct slice plain, uint8_t *out);

/* Writes sealed.size - SEAL_TAG_SIZE bytes. Returns false, and wipes them, if the key is wrong or
 * any input was changed. */
MUST_USE bool seal_decrypt(const struct seal *s, struct slice sealed, uint8_t *out);

#endif
