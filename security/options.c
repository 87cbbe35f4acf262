#include "security/options.h"

#include <string.h>

#include "common/base/check.h"

const struct listener_security *security_of_listener(const struct security_options *o,
                                                     const char *name)
{
    for (uint32_t i = 0; o != NULL && i < o->listener_count; i++) {
        if (strcmp(o->listeners[i].name, name) == 0) return &o->listeners[i];
    }
    return NULL;
}

const struct listener_security *security_tls_listener_at(const struct security_options *o,
                                                         uint32_t index)
{
    for (uint32_t i = 0; o != NULL && i <= o->listener_count; i++) {
        const struct listener_security *l = i < o->listener_count ? &o->listeners[i] : o->https;
        if (l != NULL && l->tls_context != NULL && index-- == 0) return l;
    }
    return NULL;
}

int64_t security_expiry_ms(const struct security_options *o, const struct listener_security *l)
{
    /* A Kafka listener with the name HTTP has the same keys. */
    const struct listener_security *named = security_of_listener(o, l->name);
    return named != NULL && named != l && named->has_tls ? 0 : tls_expiry_ms(l->tls_context);
}

enum security_protocol security_protocol_of(const struct listener_security *l)
{
    if (l == NULL) return SECURITY_PLAINTEXT;
    if (l->has_sasl) return l->has_tls ? SECURITY_SASL_SSL : SECURITY_SASL_PLAINTEXT;
    return l->has_tls ? SECURITY_SSL : SECURITY_PLAINTEXT;
}

bool security_authenticates(const struct listener_security *l)
{
    if (l == NULL) return false;
    return l->has_sasl || (l->has_tls && l->tls.client_auth == TLS_CLIENT_AUTH_REQUIRED);
}

const char *security_protocol_name(enum security_protocol protocol)
{
    static const char *const names[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    CHECK(protocol < SECURITY_PROTOCOL_COUNT);
    return names[protocol];
}

const char *security_mechanism_name(enum sasl_mechanism mechanism)
{
    static const char *const names[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER",
                                        "GSSAPI"};
    CHECK(mechanism < SASL_MECHANISM_COUNT);
    return names[mechanism];
}
