/* rule_check.h -- checks one rule of the table for one resource. Internal to this directory. */
#ifndef SECURITY_ACL_RULE_CHECK_H
#define SECURITY_ACL_RULE_CHECK_H

#include "security/acl/api_rules.h"

/* The error of a denial; zeroed: allowed. */
struct acl_denial {
    int16_t error;
    const char *message;
};

/* Does not test rule->when. An absent name is denied, except to super users. */
struct acl_denial rule_check(const struct acl_request *q, const struct acl_rule *rule,
                             const struct acl_resource *resource);

/* Looks up a topic ID, also among the deleted topics for RestoreTopics. In a request, an ID takes
 * precedence over a name, as in the handlers. */
struct acl_resource rule_resource(const struct acl_request *q, const struct entry_resource *named);

/* One decision, without an audit. */
bool rule_allows(const struct acl_request *q, enum acl_operation operation,
                 enum acl_resource_type type, struct slice name);

static inline bool rule_applies(const struct acl_request *q, const struct acl_rule *rule)
{
    return rule->when == NULL || rule->when(q);
}

static inline struct slice rule_message(struct acl_denial denial)
{
    return denial.message != NULL ? slice_of_text(denial.message) : (struct slice){0};
}

#endif
