/* mirror_login.h -- reads from a mirror's settings how it connects and logs in to its source.
 *
 * Pure: any thread. As in Kafka, a key takes precedence over the JAAS option of the same meaning.
 * No error text contains a value. */
#ifndef SECURITY_SASL_MIRROR_LOGIN_H
#define SECURITY_SASL_MIRROR_LOGIN_H

#include "proto/mirror/settings.h"
#include "security/config/jaas.h"
#include "security/sasl/bearer_token.h"
#include "security/sasl/sasl_client.h"

/* The texts belong to the settings or to `jaas`. */
struct mirror_login {
    bool has_tls;
    bool has_sasl;
    struct tls_settings tls;
    struct sasl_login sasl;         /* With OAUTHBEARER, without the token. */
    struct token_endpoint endpoint; /* OAUTHBEARER. Without a URL, tokens are unsecured. */
    struct jaas jaas;
    struct writer extensions;
};

/* Checks all settings. Returns 0, or -ERR_INVALID with a text that names the key. */
MUST_USE int mirror_login_check(struct mirror_settings settings, char why[MIRROR_WHY_SIZE]);

/* The same, and keeps the result. Close it in all cases. */
MUST_USE int mirror_login_open(struct mirror_login *login, struct mirror_settings settings,
                               char why[MIRROR_WHY_SIZE]);
void mirror_login_close(struct mirror_login *login);

#endif
