#include "cli/client/store_pem.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "common/base/check.h"
#include "common/tls/tls_store.h"

/* OpenSSL takes the first certificate of a file as the key's. */
static bool write_identity(BIO *to, const struct tls_store *store)
{
    for (uint32_t k = 0; k < store->key_count; k++) {
        for (int i = 0; i < sk_X509_num(store->certificates); i++) {
            X509 *certificate = sk_X509_value(store->certificates, i);
            if (X509_check_private_key(certificate, store->keys[k]) != 1) continue;
            bool good = PEM_write_bio_PrivateKey(to, store->keys[k], NULL, NULL, 0, NULL, NULL) &&
                        PEM_write_bio_X509(to, certificate);
            for (int j = 0; good && j < sk_X509_num(store->certificates); j++)
                good = j == i || PEM_write_bio_X509(to, sk_X509_value(store->certificates, j));
            return good;
        }
    }
    return false;
}

static bool write_trust(BIO *to, const struct tls_store *store)
{
    bool good = store->certificates != NULL;
    for (int i = 0; good && i < sk_X509_num(store->certificates); i++)
        good = PEM_write_bio_X509(to, sk_X509_value(store->certificates, i));
    return good;
}

static char *convert(const struct tls_source *sources, size_t count,
                     bool (*write_store)(BIO *, const struct tls_store *), const char *lack)
{
    struct tls_store store = {0};
    char error[TLS_ERROR_MAX], *text = NULL, *bytes = NULL;
    int rc = 0;
    for (size_t i = 0; i < count && rc == 0; i++) {
        struct tls_source source = sources[i];
        source.reads_jks = true;
        rc = tls_store_read(&store, &source, error);
    }
    BIO *to = BIO_new(BIO_s_secmem());
    CHECK(to != NULL);
    if (rc == 0 && !write_store(to, &store)) rc = tls_store_error(sources, error, "%s", lack);
    long size = BIO_get_mem_data(to, &bytes);
    if (rc == 0)
        text = copy_slice(slice_of(bytes, (size_t)size));
    else
        fail("%s", error);
    BIO_free(to);
    tls_store_close(&store);
    ERR_clear_error();
    return text;
}

/* Frees the text, which may be NULL. */
static char *file_of(char *text)
{
    if (text == NULL) return NULL;

    size_t size = strlen(text);
    int fd = memfd_create("store", MFD_CLOEXEC);
    bool is_written = fd >= 0 && write(fd, text, size) == (ssize_t)size;
    if (!is_written) fail("a store cannot be passed to librdkafka: %s", strerror(errno));
    if (!is_written && fd >= 0) close(fd);
    OPENSSL_cleanse(text, size);
    free(text);
    return is_written ? format_text("/proc/self/fd/%d", fd) : NULL;
}

char *store_pem_identity_text(const struct tls_settings *s)
{
    const struct tls_source sources[] = {
        {.key = "ssl.keystore.location",
         .path = s->keystore_location,
         .password_key = "ssl.keystore.password",
         .password = s->keystore_password,
         .key_password = s->key_password},
        {.key = "ssl.keystore.key",
         .text = s->keystore_key,
         .password_key = "ssl.key.password",
         .key_password = s->key_password},
        {.key = "ssl.keystore.certificate.chain",
         .text = s->keystore_certificate_chain,
         .is_for_trust = true},
    };
    bool is_inline = s->keystore_key != NULL;
    return convert(sources + is_inline, is_inline ? 2 : 1, write_identity,
                   "it has no private key with a matching certificate");
}

char *store_pem_trust_text(const struct tls_settings *s)
{
    const struct tls_source source = {
        .key = "ssl.truststore.location",
        .path = s->truststore_certificates == NULL ? s->truststore_location : NULL,
        .text = s->truststore_certificates,
        .password_key = "ssl.truststore.password",
        .password = s->truststore_password,
        .is_for_trust = true};
    return convert(&source, 1, write_trust, "it contains no trusted certificate");
}

char *store_pem_identity(const struct tls_settings *s)
{
    return file_of(store_pem_identity_text(s));
}

char *store_pem_trust(const struct tls_settings *s)
{
    return file_of(store_pem_trust_text(s));
}
