/* options.h -- the security settings of a node, as its configuration gives them.
 *
 * security/config/ creates them at startup. All actors read them; they do not change afterwards.
 * Zeroed means no security. Texts that are not set are NULL. The daemons always have them, also
 * without security; most runs of the simulator have none.
 */
#ifndef SECURITY_OPTIONS_H
#define SECURITY_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/tls/tls.h"

#define PRINCIPAL_MAX 1024 /* Bytes of "User:name". */
#define PRINCIPAL_ANONYMOUS "User:ANONYMOUS"
#define HTTP_LISTENER_NAME "HTTP" /* For keys such as listener.name.http.ssl.keystore.location. */

enum sasl_mechanism {
    SASL_PLAIN,
    SASL_SCRAM_SHA_256,
    SASL_SCRAM_SHA_512,
    SASL_OAUTHBEARER,
    SASL_GSSAPI,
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
    uint32_t clock_skew_s;
    struct tls_settings jwks_tls; /* For an https: URL: the ssl.* options of the JAAS entry. */
};

/* The numbers are Kafka's. */
enum security_protocol {
    SECURITY_PLAINTEXT,
    SECURITY_SSL,
    SECURITY_SASL_PLAINTEXT,
    SECURITY_SASL_SSL,
    SECURITY_PROTOCOL_COUNT
};

struct kerberos;        /* security/kerberos/kerberos.h */
struct principal_rules; /* security/config/principal_rules.h */

struct listener_security {
    char name[64];
    bool has_tls;
    bool has_sasl;
    struct tls_settings tls;
    struct tls_context *tls_context; /* contexts.h; NULL without TLS, and in the simulator. */
    struct principal_rules *principal_rules; /* ssl.principal.mapping.rules */
    uint32_t mechanisms;                     /* Bits of enum sasl_mechanism. */
    uint32_t plain_user_count;
    struct sasl_user *plain_users; /* user_NAME="password" of its JAAS entry. */
    struct sasl_user login;        /* username and password: this node as a client of others. */
    struct kerberos *kerberos;     /* For GSSAPI, as server and as client; or NULL. */
    struct principal_rules *kerberos_rules; /* sasl.kerberos.principal.to.local.rules */
    bool admits_kerberos_nodes;             /* Other nodes may log in with GSSAPI. */
    struct oauth_options oauth;
    struct shared_keys
        *shared_keys;             /* contexts.h; NULL without OAUTHBEARER, and in the simulator. */
    uint32_t reauthentication_ms; /* connections.max.reauth.ms; 0: none. */
    uint32_t receive_max_bytes;   /* sasl.server.max.receive.size */
    uint32_t failure_delay_ms;    /* connection.failed.authentication.delay.ms */
    /* Kafka can set connections.max.reauth.ms per mechanism. `reauthentication_ms` is the shortest
     * of these that is not 0. */
    uint32_t mechanism_reauthentication_ms[SASL_MECHANISM_COUNT];
    enum sasl_mechanism login_mechanism; /* GSSAPI, or that of `login`, if that has a name. */
    uint32_t connection_rate_max;        /* Its own max.connection.creation.rate; 0: no limit. */
    bool is_served;                      /* False: this process only connects to it. */
    const char *host;                    /* If it is served. "": all addresses. */
    uint16_t port;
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
    int32_t id; /* -1: any. */
    const char *principal;
};

struct token_options {
    const char *secret; /* delegation.token.secret.key; NULL: tokens are disabled. */
    int64_t lifetime_max_ms;
    int64_t expiry_ms;
    int64_t check_interval_ms;
};

struct security_options {
    /* Those of `listeners` that this process serves, and the one that it only connects to. */
    uint32_t listener_count;
    struct listener_security *listeners;
    /* The https:// entries of http.listeners; web/configure.h fills it in. Without one, it has no
     * TLS. NULL in the simulator. */
    struct listener_security *https;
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
    /* The settings for connections to other nodes. Both point into `listeners`. */
    const struct listener_security *controller_listener;
    const struct listener_security *inter_broker_listener; /* NULL on a controller. */
    /* The listeners that are open to a network without authentication, and that
     * allow.unauthenticated.listeners does not cover, separated by commas. NULL: none. Otherwise
     * the node must not take part in creating a cluster, and `open_refusal` is the message. */
    const char *open_listeners;
    const char *open_refusal;
};

/* Returns NULL if `o` is NULL or has no such listener. */
const struct listener_security *security_of_listener(const struct security_options *o,
                                                     const char *name);

/* Returns the listeners that have a TLS context, HTTPS last; NULL after them. `o` may be NULL. */
const struct listener_security *security_tls_listener_at(const struct security_options *o,
                                                         uint32_t index);

/* Returns when the listener's certificate expires; 0 if it has none to report. */
int64_t security_expiry_ms(const struct security_options *o, const struct listener_security *l);

/* Returns PLAINTEXT for NULL. */
enum security_protocol security_protocol_of(const struct listener_security *l);

/* Whether every client must authenticate: with SASL or with a certificate. False for NULL. */
bool security_authenticates(const struct listener_security *l);

const char *security_protocol_name(enum security_protocol protocol); /* "SASL_SSL" */
const char *security_mechanism_name(enum sasl_mechanism mechanism);  /* "SCRAM-SHA-256" */

#endif
