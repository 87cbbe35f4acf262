/* configure.h -- reads the http.* keys. The main programs call it at startup. */
#ifndef WEB_CONFIGURE_H
#define WEB_CONFIGURE_H

#include "proto/config/node_config.h"
#include "web/listeners.h"

/* Of HTTP connections, and of connections to brokers, until applications come. A node's reserve of
 * file descriptors covers both. */
#define WEB_CONNS_MIN 128

struct env;

/* What only a broker links: the routes for applications, and the parsers of schemas. */
extern const struct web_applications WEB_APPLICATIONS;

/* The limits from the first request of an application. Zeroed: they stay as they are. */
struct web_growth {
    uint32_t conns_max;   /* HTTP connections, ... */
    uint32_t sockets_max; /* ... with those in a handshake and those that are closing. */
    uint32_t peers_max;   /* Connections to brokers. */
    uint32_t clients_max; /* The file descriptors that remain for Kafka's clients. */
};

/* Texts point into the configuration. */
struct web_options {
    const struct node_options *node;
    /* Those of node->http, and then those of the registry. Without one, there is no web actor. */
    struct node_http_listener listeners[2 * NODE_HTTP_MAX];
    uint32_t listener_count;
    /* A broker sets these three. `lend` is world_lend_to_web(). */
    const struct web_applications *applications;
    struct web_growth growth;
    bool (*lend)(struct env *env, uint32_t sockets_max, uint32_t clients_max);
    int32_t node_id;
    bool is_broker;
    bool allows_plaintext_login;
    bool allows_produce;
    bool allows_open_records;      /* Without a login, to other hosts. */
    bool allows_open_changes;      /* Of schemas: the same. */
    bool may_request_certificates; /* listener.name.http.ssl.client.auth is not set. */
    bool metrics_need_login;
    bool names_need_login;  /* Those of topics and groups, in /metrics. */
    const char *host_names; /* Those of this node and http.allowed.hosts, separated by commas. */
    struct web_rules rules;
    struct tls_settings client_tls;  /* For connections to brokers. It has no certificate. */
    struct listener_security *https; /* That of node->security. */
};

/* Returns 0, or -ERR_INVALID with c->error. `node` must outlive `o`. */
MUST_USE int web_configure(struct server_config *c, const struct node_options *node, int32_t id,
                           bool is_broker, struct web_options *o);

/* A broker adds each of its listeners. */
void web_add_own_listener(struct web_options *o, const char *name, const char *advertised_host,
                          bool is_internal);

/* Sets o->growth, as far as a broker's resources allow. `client_count` of the file descriptors are
 * for Kafka's clients. */
void web_plan_growth(struct web_options *o, uint32_t descriptor_count, uint32_t client_count,
                     uint64_t memory_bytes);

void web_warn_open(const struct node_program *program, const struct web_options *o);

/* Loads the certificate of the https:// listeners. Returns 0, or -ERR_X with a message. */
MUST_USE int web_open_context(struct web_options *o, char error[TLS_ERROR_MAX]);
void web_close_context(struct web_options *o);

/* The last step of --check-config: loads the keys and certificates of all listeners, as a start
 * does. Closes `c`, and returns the exit status. */
int web_finish_check(const struct node_program *program, struct server_config *c,
                     const struct security_options *security, struct web_options *o);

#endif
