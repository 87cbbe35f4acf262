#include "common/crypto/crypto.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "common/base/check.h"

/* With valid arguments, these functions of OpenSSL fail only if there is no memory. */

static const char *const ALPHABETS[] = {
    [BASE64_STANDARD] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/",
    [BASE64_URL] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_",
};

size_t base64_encode(enum base64_alphabet alphabet, struct slice data, char *out)
{
    const char *digits = ALPHABETS[alphabet];
    size_t length = 0;
    uint32_t bits = 0;
    uint32_t bit_count = 0;
    for (size_t i = 0; i < data.size; i++) {
        bits = bits << 8 | data.data[i];
        for (bit_count += 8; bit_count >= 6; bit_count -= 6)
            out[length++] = digits[bits >> (bit_count - 6) & 63];
    }
    if (bit_count > 0) out[length++] = digits[bits << (6 - bit_count) & 63];
    while (alphabet == BASE64_STANDARD && length % 4 != 0) out[length++] = '=';
    out[length] = '\0';
    CHECK(length < BASE64_TEXT_SIZE(data.size));
    return length;
}

static int digit_value(enum base64_alphabet alphabet, uint8_t c)
{
    if (c >= 'A' && c <= 'Z') return c - 'A';
    if (c >= 'a' && c <= 'z') return c - 'a' + 26;
    if (c >= '0' && c <= '9') return c - '0' + 52;
    if (c == (uint8_t)ALPHABETS[alphabet][62]) return 62;
    return c == (uint8_t)ALPHABETS[alphabet][63] ? 63 : -1;
}

bool base64_decode(enum base64_alphabet alphabet, struct slice text, uint8_t *out, size_t capacity,
                   size_t *size)
{
    *size = 0;
    size_t length = text.size;
    if (length % 4 == 0) {
        while (length > 0 && text.size - length < 2 && text.data[length - 1] == '=') length--;
    }
    if (length % 4 == 1 || length / 4 * 3 + length % 4 * 3 / 4 > capacity) return false;

    size_t used = 0;
    uint32_t bits = 0;
    uint32_t bit_count = 0;
    for (size_t i = 0; i < length; i++) {
        int value = digit_value(alphabet, text.data[i]);
        if (value < 0) return false;

        bits = bits << 6 | (uint32_t)value;
        bit_count += 6;
        if (bit_count < 8) continue;

        bit_count -= 8;
        out[used++] = (uint8_t)(bits >> bit_count);
    }
    CHECK(used <= capacity);
    if ((bits & ((1u << bit_count) - 1)) != 0) return false;

    *size = used;
    return true;
}

void crypto_wipe(void *memory, size_t size)
{
    if (size > 0) OPENSSL_cleanse(memory, size);
}

bool crypto_equal(struct slice a, struct slice b)
{
    return a.size == b.size && (a.size == 0 || CRYPTO_memcmp(a.data, b.data, a.size) == 0);
}

static const EVP_MD *method_of(enum crypto_hash hash)
{
    return hash == CRYPTO_SHA_256 ? EVP_sha256() : EVP_sha512();
}

uint32_t crypto_hash_size(enum crypto_hash hash)
{
    CHECK(hash == CRYPTO_SHA_256 || hash == CRYPTO_SHA_512);
    return hash == CRYPTO_SHA_256 ? 32 : 64;
}

void crypto_digest(enum crypto_hash hash, struct slice data, uint8_t *out)
{
    unsigned size = 0;
    CHECK(EVP_Digest(slice_or_empty(data).data, data.size, out, &size, method_of(hash), NULL) == 1);
    CHECK(size == crypto_hash_size(hash));
}

bool crypto_md5(struct slice data, uint8_t out[CRYPTO_MD5_BYTES])
{
    if (EVP_Digest(slice_or_empty(data).data, data.size, out, NULL, EVP_md5(), NULL) == 1)
        return true;
    ERR_clear_error();
    return false;
}

void crypto_hmac(enum crypto_hash hash, struct slice key, struct slice data, uint8_t *out)
{
    CHECK(key.size <= INT_MAX);

    unsigned size = 0;
    CHECK(HMAC(method_of(hash), slice_or_empty(key).data, (int)key.size, slice_or_empty(data).data,
               data.size, out, &size) != NULL);
    CHECK(size == crypto_hash_size(hash));
}

void crypto_pbkdf2(enum crypto_hash hash, struct slice password, struct slice salt,
                   uint32_t iterations, uint8_t *out)
{
    CHECK(password.size <= INT_MAX);
    CHECK(salt.size <= INT_MAX);
    CHECK(iterations >= 1);
    CHECK(iterations <= INT_MAX);

    CHECK(PKCS5_PBKDF2_HMAC((const char *)slice_or_empty(password).data, (int)password.size,
                            slice_or_empty(salt).data, (int)salt.size, (int)iterations,
                            method_of(hash), (int)crypto_hash_size(hash), out) == 1);
}
