#include "security/sasl/sasl.h"

#include "common/base/check.h"
#include "common/crypto/crypto.h"
#include "common/text/strbuf.h"

static const char *const NAMES[SASL_MECHANISM_COUNT] = {
    [SASL_PLAIN] = "PLAIN",
    [SASL_SCRAM_SHA_256] = "SCRAM-SHA-256",
    [SASL_SCRAM_SHA_512] = "SCRAM-SHA-512",
    [SASL_OAUTHBEARER] = "OAUTHBEARER",
    [SASL_GSSAPI] = "GSSAPI",
};

const char *sasl_name_of(enum sasl_mechanism m)
{
    CHECK(m < SASL_MECHANISM_COUNT);
    return NAMES[m];
}

bool sasl_mechanism_of(struct slice name, enum sasl_mechanism *out)
{
    for (enum sasl_mechanism m = 0; m < SASL_MECHANISM_COUNT; m++) {
        if (!slice_equal(name, slice_of_text(NAMES[m]))) continue;

        *out = m;
        return true;
    }
    return false;
}

void sasl_wipe(struct writer *w)
{
    crypto_wipe(w->base, w->size);
    writer_close(w);
}

void sasl_join(struct writer *w, const struct slice *parts, size_t count)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) size += parts[i].size;

    sasl_wipe(w);
    *w = writer_with(size);
    /* One allocation, because realloc() would leave copies. */
    (void)writer_grow(w, size);
    writer_reset(w);
    for (size_t i = 0; i < count; i++) write_slice(w, parts[i]);
    CHECK(writer_ok(w));
}

struct sasl_quoted sasl_quote(struct slice untrusted)
{
    struct sasl_quoted quoted;
    struct strbuf out = {.to = quoted.text, .size = sizeof quoted.text};
    strbuf_printf(&out, "'");
    size_t i = 0;
    for (; i < untrusted.size && out.used + sizeof "\\x00...'" <= out.size; i++) {
        uint8_t c = untrusted.data[i];
        if (c < ' ' || c > '~' || c == '\'' || c == '\\')
            strbuf_printf(&out, "\\x%02x", c);
        else
            strbuf_printf(&out, "%c", c);
    }
    strbuf_printf(&out, "%s'", i < untrusted.size ? "..." : "");
    return quoted;
}
