/* audit.h -- the broker's audit log: logins, denials and administrative changes.
 *
 * Each shard calls these functions on its thread. They never block.
 */
#ifndef BROKER_NET_AUTHORIZATION_AUDIT_H
#define BROKER_NET_AUTHORIZATION_AUDIT_H

#include "broker/state/state.h"
#include "security/nodes/node_auth.h"

/* Records a login or a failed login. After a login, c->principal must be set. `text` is the cause
 * of a failure or a detail, and may be NULL. It may contain any bytes of the client, but no secret.
 */
void audit_login(struct shard *s, const struct conn *c, bool succeeded, const char *mechanism,
                 const char *text);

/* Records that the broker ends a session whose credential or token is no longer valid. */
void audit_session_end(struct shard *s, const struct conn *c, const char *mechanism,
                       const char *why);

/* Handles the event ENV_UNTRUSTED. */
void audit_untrusted(struct shard *s, const struct env_event *e);

/* Records, counts and logs a request whose client is not the node that it claims to be. */
void audit_node_refusal(struct shard *s, const struct request *r, enum node_refusal cause,
                        const char *why);

/* Of one shard, since its start. */
struct audit_counters {
    uint64_t logins;
    uint64_t failed_logins;
    uint64_t changes;           /* Allowed administrative changes, per resource. */
    uint64_t denials;           /* Per resource. */
    uint64_t dropped;           /* Events that are missing in audit.log.file. */
    uint64_t outdated_requests; /* Refused because the ACLs were not current (staleness.h). */
};

struct audit_counters audit_counters(const struct shard *s);

#endif
