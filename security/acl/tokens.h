/* tokens.h -- access to delegation tokens, whose resources are principals. Internal to this
 * directory. */
#ifndef SECURITY_ACL_TOKENS_H
#define SECURITY_ACL_TOKENS_H

#include "security/acl/rule_check.h"

/* CreateDelegationToken: the rule applies if the owner is not the client. */
struct acl_denial tokens_check_owner(const struct acl_request *q, const struct acl_rule *rule);

/* Its error response names the owner and the requester. */
void tokens_name_principals(const struct acl_request *q, void *response);

/* DescribeDelegationToken: keeps a token if the client is its owner, requester or renewer, may
 * describe it, or has DescribeTokens on its owner. */
void tokens_hide(const struct acl_request *q, const struct acl_rule *rule, void *response);

#endif
