/* types.h -- the data of this directory. Only its files include it. The shard owns all of it. */
#ifndef BROKER_NET_AUTHORIZATION_TYPES_H
#define BROKER_NET_AUTHORIZATION_TYPES_H

#include "broker/state/state.h"
#include "security/acl/audit_request.h"

/* A shard has it only with an authorizer, or with a listener that has TLS or SASL. */
struct authorization {
    const struct authorizer_options *options;
    bool audits_anonymous; /* The node has an authorizer, or a listener that authenticates. */
    struct audit_log audit;
    struct arena arena; /* Separate from the scratch arena, which may be full with a response. */

    uint64_t outdated_count;
    bool has_logged_stale;
    bool has_logged_level;
};

/* The client of a connection. Its requests may outlive the connection, so they share it. */
struct conn_access {
    uint32_t refs;
    struct acl_client client; /* It does not change: other shards may read it. */
    const char *listener;
    char address[ENV_ADDRESS_MAX];
    char principal[];
};

struct request_access {
    struct conn_access *sender;
    struct slice client_id;
    uint64_t security_index; /* The acls_index when the request was checked. */
    bool only_reads;         /* It is checked again before its response. */
    bool is_filtered;
    struct writer denials;
    struct buf *original; /* The frame that had the denied entries; or NULL. */
};

#endif
