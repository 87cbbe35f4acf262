/* crypto.h -- hashes, HMAC, PBKDF2, handling of secrets, and base64: the wrapper for OpenSSL.
 *
 * Pure: no I/O, any thread. Nothing here is random; callers get random bytes from env_random().
 * An absent slice counts as an empty one.
 */
#ifndef COMMON_CRYPTO_CRYPTO_H
#define COMMON_CRYPTO_CRYPTO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "common/base/err.h"

#define CRYPTO_HASH_MAX 64

enum crypto_hash { CRYPTO_SHA_256, CRYPTO_SHA_512 };

/* Returns 32 or 64: the number of bytes that the next three functions write to `out`. */
uint32_t crypto_hash_size(enum crypto_hash hash);

void crypto_digest(enum crypto_hash hash, struct slice data, uint8_t *out);
void crypto_hmac(enum crypto_hash hash, struct slice key, struct slice data, uint8_t *out);

/* For protocols that use MD5 as a checksum. Returns false if OpenSSL does not offer it (FIPS). */
#define CRYPTO_MD5_BYTES 16
MUST_USE bool crypto_md5(struct slice data, uint8_t out[CRYPTO_MD5_BYTES]);

/* PBKDF2 with HMAC (RFC 8018), for 1 to INT32_MAX iterations. It takes milliseconds: use a job. */
void crypto_pbkdf2(enum crypto_hash hash, struct slice password, struct slice salt,
                   uint32_t iterations, uint8_t *out);

/* The time depends on the sizes only. If the size is a secret too, compare digests. */
bool crypto_equal(struct slice a, struct slice b);

/* Fills memory with zeros. The compiler does not remove this, unlike a memset() before free(). */
void crypto_wipe(void *memory, size_t size);

/* RFC 4648. */
enum base64_alphabet {
    BASE64_STANDARD, /* With "+" and "/", and with padding. */
    BASE64_URL,      /* With "-" and "_", and without padding. */
};

/* The size of a buffer for the text of `size` bytes, including the terminating zero. */
#define BASE64_TEXT_SIZE(size) (((size) + 2) / 3 * 4 + 1)

/* `out` has BASE64_TEXT_SIZE(data.size) bytes. Returns the length of the text. */
size_t base64_encode(enum base64_alphabet alphabet, struct slice data, char *out);

/* Padding is optional in both alphabets. Returns false for any other character (white space too),
 * for unused bits that are not zero, and if the result has more than `capacity` bytes. */
MUST_USE bool base64_decode(enum base64_alphabet alphabet, struct slice text, uint8_t *out,
                            size_t capacity, size_t *size);

#endif
