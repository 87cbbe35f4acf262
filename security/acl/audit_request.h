/* audit_request.h -- turns the decisions on a request into audit events: every denial, and every
 * allowed administrative change. The owner of the audit log calls it. */
#ifndef SECURITY_ACL_AUDIT_REQUEST_H
#define SECURITY_ACL_AUDIT_REQUEST_H

#include "security/acl/access.h"
#include "security/acl/audit_log.h"

/* The `audit_context` of a struct acl_request. */
struct audit_source {
    struct audit_log *log;
    struct slice listener;  /* Absent: unknown. */
    struct slice client_id; /* Absent: unknown. */
};

/* The `audit` of a struct acl_request. */
void audit_on_decision(const struct acl_request *q, const struct acl_decision *decision);

/* Records the changes of a request on a node without an authorizer. */
void audit_without_authorizer(const struct acl_request *q);

/* Records the result of a request that creates, renews or expires a delegation token. Its handler
 * decides on tokens, also without an ACL. `token_id` may be absent. */
void audit_token(const struct acl_request *q, struct slice token_id, int16_t error);

/* For a handler that decides by itself: a decision, and a change of a resource that has no ACLs of
 * its own. `name` may be absent. */
void audit_decision(const struct acl_request *q, const struct acl_decision *d, struct slice detail);
void audit_change(const struct acl_request *q, const char *type, struct slice name,
                  struct slice detail);

/* Returns true if the requests of this API are administrative changes. */
bool audit_is_change(int16_t api_key);

#endif
