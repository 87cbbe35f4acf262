/* options.h -- the security settings of a node, as its configuration gives them.
 *
 * security/config/ creates them at startup. All actors read them; they do not change afterwards.
 * Zeroed means no security. Texts that are not set are NULL.
 */
#ifndef SECURITY_OPTIONS_H
#define SECURITY_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/tls.h"

#define PRINCIPAL_MAX 1024 /* Bytes of "User:name". */
#define PRINCIPAL_ANONYMOUS "User:ANONYMOUS"

enum sasl_mechanism {
    SASL_PLAIN,
    SASL_SCRAM_SHA_256,
    SASL_SCRAM_SHA_512,
    SASL_OAUTHBEARER,
    SASL_MECHANISM_COUNT
};

struct sasl_user {
    const char *name;
    const char *password;
};

/* sasl.oauthbearer.* */
struct oauth_options {
    const char *jwks_url; /* file:, http: or https: */
    uint32_t jwks_refresh_ms;
    uint32_t jwks_backoff_ms;
    uint32_t jwks_backoff_max_ms;
    const char *issuer;
    const char *audiences; /* Separated by commas. */
    const char *subject_claim;
    const char *scope_claim;
    uint32_t clock_skew_s;
};

struct principal_rules;

struct listener_security {
    char name[64];
    bool has_tls;
    bool has_sasl;
    struct tls_settings tls;
    struct principal_rules *principal_rules; /* ssl.principal.mapping.rules */
    uint32_t mechanisms;                     /* Bits of enum sasl_mechanism. */
    uint32_t plain_user_count;
    struct sasl_user *plain_users; /* user_NAME="password" of its JAAS entry. */
    struct sasl_user login;        /* username and password: this node as a client of others. */
    struct oauth_options oauth;
    uint32_t reauthentication_ms; /* connections.max.reauth.ms; 0: none. */
    uint32_t receive_max_bytes;   /* sasl.server.max.receive.size */
    uint32_t failure_delay_ms;    /* connection.failed.authentication.delay.ms */
};

struct authorizer_options {
    bool is_enabled;      /* authorizer.class.name */
    bool allows_everyone; /* allow.everyone.if.no.acl.found */
    uint32_t super_user_count;
    const char **super_users;
    uint64_t staleness_max_ms; /* authorizer.max.staleness.ms; 0: no limit. */
    const char *audit_path;    /* audit.log.file; NULL: the text log. */
};

/* An entry of node.principals. */
struct node_principal {
    int32_t id;
    const char *principal;
};

struct token_options {
    const char *secret; /* delegation.token.secret.key; NULL: tokens are disabled. */
    int64_t lifetime_max_ms;
    int64_t expiry_ms;
    int64_t check_interval_ms;
};

struct security_options {
    /* Those of `listeners`, and those that the node only connects to. */
    uint32_t listener_count;
    struct listener_security *listeners;
    struct authorizer_options authorizer;
    uint32_t node_principal_count;
    struct node_principal *node_principals;
    struct token_options tokens;
    uint32_t bootstrap_user_count; /* The lines of sasl.bootstrap.users.file. */
    struct sasl_user *bootstrap_users;
    uint32_t handshake_timeout_ms; /* connection.handshake.timeout.ms */
    uint32_t quota_window_count;   /* quota.window.num */
    uint32_t quota_window_ms;
    uint32_t mutation_window_count; /* controller.quota.window.num */
    uint32_t mutation_window_ms;
    uint32_t connection_rate_max; /* max.connection.creation.rate; 0: no limit. */
};

/* Returns NULL if `o` is NULL or has no such listener. */
const struct listener_security *security_of_listener(const struct security_options *o,
                                                     const char *name);

#endif
