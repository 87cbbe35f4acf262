#include "common/crypto/seal.h"

#include <limits.h>
#include <openssl/evp.h>

#include "common/base/check.h"
#include "common/crypto/crypto.h"

/* Processes all input. With valid arguments, OpenSSL fails here only if there is no memory. */
static EVP_CIPHER_CTX *process(const struct seal *s, bool encrypts, struct slice in, uint8_t *out)
{
    CHECK(in.size <= INT_MAX);
    CHECK(s->associated.size <= INT_MAX);

    int size = 0;
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    CHECK(c != NULL);
    CHECK(EVP_CipherInit_ex(c, EVP_aes_256_gcm(), NULL, s->key, s->nonce, encrypts) == 1);
    if (s->associated.size > 0)
        CHECK(EVP_CipherUpdate(c, NULL, &size, s->associated.data, (int)s->associated.size) == 1);
    if (in.size > 0) CHECK(EVP_CipherUpdate(c, out, &size, in.data, (int)in.size) == 1);
    return c;
}

void seal_encrypt(const struct seal *s, struct slice plain, uint8_t *out)
{
    int size = 0;
    uint8_t *tag = out + plain.size;
    EVP_CIPHER_CTX *c = process(s, true, plain, out);
    CHECK(EVP_CipherFinal_ex(c, tag, &size) == 1);
    CHECK(EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_GET_TAG, SEAL_TAG_SIZE, tag) == 1);
    EVP_CIPHER_CTX_free(c);
}

bool seal_decrypt(const struct seal *s, struct slice sealed, uint8_t *out)
{
    if (sealed.size < SEAL_TAG_SIZE) return false;

    int size = 0;
    uint8_t tag[SEAL_TAG_SIZE];
    struct slice text = slice_of(sealed.data, sealed.size - SEAL_TAG_SIZE);
    memcpy(tag, text.data + text.size, sizeof tag);
    EVP_CIPHER_CTX *c = process(s, false, text, out);
    CHECK(EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_TAG, SEAL_TAG_SIZE, tag) == 1);
    bool is_authentic = EVP_CipherFinal_ex(c, tag, &size) == 1;
    EVP_CIPHER_CTX_free(c);
    if (!is_authentic) crypto_wipe(out, text.size);
    return is_authentic;
}
