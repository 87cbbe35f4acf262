#include "common/crypto/hasher.h"

#include <openssl/evp.h>

#include "common/base/check.h"

/* These functions of OpenSSL fail only if there is no memory. */

void hasher_add(struct hasher *h, struct slice data)
{
    if (h->context == NULL) {
        h->context = EVP_MD_CTX_new();
        CHECK(h->context != NULL);
        CHECK(EVP_DigestInit_ex(h->context, EVP_sha256(), NULL) == 1);
    }
    if (data.size > 0) CHECK(EVP_DigestUpdate(h->context, data.data, data.size) == 1);
}

void hasher_finish(struct hasher *h, uint8_t out[HASHER_BYTES])
{
    hasher_add(h, (struct slice){0});
    CHECK(EVP_DigestFinal_ex(h->context, out, NULL) == 1);
    CHECK(EVP_DigestInit_ex(h->context, NULL, NULL) == 1);
}

void hasher_close(struct hasher *h)
{
    EVP_MD_CTX_free(h->context);
    h->context = NULL;
}
