#include "common/tls/tls_jks.h"

#include <openssl/crypto.h>
#include <openssl/x509.h>

#include "common/base/check.h"
#include "common/text/text.h"

#define MAGIC 0xfeedfeedu
#define HASH_BYTES 20
#define TAG_KEY 1
#define TAG_TRUSTED 2

static void add_unit(EVP_MD_CTX *digest, uint32_t unit)
{
    CHECK(EVP_DigestUpdate(digest, (uint8_t[]){(uint8_t)(unit >> 8), (uint8_t)unit}, 2) == 1);
}

/* SHA-1 of the password in UTF-16, `text` and `data`. */
static void hash(const char *password, const char *text, struct slice data, uint8_t out[HASH_BYTES])
{
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    CHECK(digest != NULL && EVP_DigestInit_ex(digest, EVP_sha1(), NULL) == 1);
    const uint8_t *at = (const uint8_t *)password, *end = at + strlen(password);
    while (at < end) {
        uint32_t c = text_next_character(&at, end);
        if (c > 0xffff) add_unit(digest, 0xd800 + ((c - 0x10000) >> 10));
        add_unit(digest, c > 0xffff ? 0xdc00 + (c & 0x3ff) : c);
    }
    CHECK(EVP_DigestUpdate(digest, text, strlen(text)) == 1);
    CHECK(EVP_DigestUpdate(digest, data.data, data.size) == 1);
    CHECK(EVP_DigestFinal_ex(digest, out, NULL) == 1);
    EVP_MD_CTX_free(digest);
}

int tls_jks_open(struct tls_jks *jks, struct slice bytes, const char *password)
{
    if (bytes.size < HASH_BYTES) return -ERR_MALFORMED;

    struct slice content = slice_of(bytes.data, bytes.size - HASH_BYTES);
    *jks = (struct tls_jks){.in = reader_of(content)};
    uint32_t magic = read_u32(&jks->in);
    jks->version = read_u32(&jks->in);
    jks->entries_left = read_u32(&jks->in);
    if (!reader_ok(&jks->in) || magic != MAGIC || jks->version < 1 || jks->version > 2)
        return -ERR_MALFORMED;
    if (password == NULL) return 0;

    uint8_t expected[HASH_BYTES];
    hash(password, "Mighty Aphrodite", content, expected);
    return CRYPTO_memcmp(expected, content.data + content.size, HASH_BYTES) == 0 ? 0 : -ERR_DENIED;
}

static struct slice read_certificate(struct tls_jks *jks)
{
    if (jks->version == 2) (void)read_slice(&jks->in, read_u16(&jks->in)); /* "X.509" */
    return read_slice(&jks->in, read_u32(&jks->in));
}

int tls_jks_next(struct tls_jks *jks, enum tls_jks_kind *kind, struct slice *der)
{
    struct reader *in = &jks->in;
    if (jks->chain_left > 0) {
        *kind = jks->is_chain_begun ? TLS_JKS_ISSUER : TLS_JKS_CERTIFICATE;
        *der = read_certificate(jks);
        jks->is_chain_begun = true;
        jks->chain_left--;
        return reader_ok(in) ? 0 : -ERR_MALFORMED;
    }
    if (jks->entries_left == 0) return -ERR_ABSENT;

    jks->entries_left--;
    uint32_t tag = read_u32(in);
    (void)read_slice(in, read_u16(in)); /* The alias. */
    (void)read_u64(in);                 /* The time of its creation. */
    *kind = tag == TAG_KEY ? TLS_JKS_KEY : TLS_JKS_TRUSTED;
    *der = tag == TAG_KEY ? read_slice(in, read_u32(in)) : read_certificate(jks);
    jks->chain_left = tag == TAG_KEY ? read_u32(in) : 0;
    jks->is_chain_begun = false;
    return reader_ok(in) && (tag == TAG_KEY || tag == TAG_TRUSTED) ? 0 : -ERR_MALFORMED;
}

/* `sealed` is a salt, the key XOR a chain of hashes that begins with the salt, and a checksum. */
static int unseal(struct slice sealed, const char *password, uint8_t *to, size_t *size)
{
    if (sealed.size <= 2 * HASH_BYTES) return -ERR_MALFORMED;

    uint8_t pad[HASH_BYTES];
    *size = sealed.size - 2 * HASH_BYTES;
    memcpy(pad, sealed.data, HASH_BYTES);
    for (size_t i = 0; i < *size; i++) {
        if (i % HASH_BYTES == 0) hash(password, "", slice_of(pad, HASH_BYTES), pad);
        to[i] = sealed.data[HASH_BYTES + i] ^ pad[i % HASH_BYTES];
    }
    hash(password, "", slice_of(to, *size), pad);
    return CRYPTO_memcmp(pad, sealed.data + HASH_BYTES + *size, HASH_BYTES) == 0 ? 0 : -ERR_DENIED;
}

int tls_jks_decrypt(struct slice der, const char *password, uint8_t *to, size_t *size)
{
    const uint8_t *at = der.data;
    X509_SIG *info = d2i_X509_SIG(NULL, &at, (long)der.size);
    if (info == NULL) return -ERR_MALFORMED;

    const ASN1_OCTET_STRING *sealed;
    X509_SIG_get0(info, NULL, &sealed);
    int rc = unseal(slice_of(ASN1_STRING_get0_data(sealed), (size_t)ASN1_STRING_length(sealed)),
                    password, to, size);
    X509_SIG_free(info);
    return rc;
}
