#include "common/tls/tls_jks.h"

#define MAGIC 0xfeedfeedu
#define HASH_BYTES 20
#define TAG_KEY 1
#define TAG_TRUSTED 2

int tls_jks_open(struct tls_jks *jks, struct slice bytes)
{
    if (bytes.size < HASH_BYTES) return -ERR_MALFORMED;

    struct slice content = slice_of(bytes.data, bytes.size - HASH_BYTES);
    *jks = (struct tls_jks){.in = reader_of(content)};
    uint32_t magic = read_u32(&jks->in);
    jks->version = read_u32(&jks->in);
    jks->entries_left = read_u32(&jks->in);
    if (!reader_ok(&jks->in) || magic != MAGIC || jks->version < 1 || jks->version > 2)
        return -ERR_MALFORMED;
    return 0;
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
