/* api_rules.h -- which API needs which operations on which resources, and what a denial causes.
 *
 * api_rules.c has the table. An API without a row is denied. */
#ifndef SECURITY_ACL_API_RULES_H
#define SECURITY_ACL_API_RULES_H

#include "security/acl/access.h"
#include "security/acl/error_response.h"

/* What a rule checks. The first ones are the resources that a message marks. */
enum acl_target {
    ACL_ON_TOPIC = RESOURCE_TOPIC,
    ACL_ON_GROUP = RESOURCE_GROUP,
    ACL_ON_TRANSACTIONAL_ID = RESOURCE_TRANSACTIONAL_ID,
    ACL_ON_CONFIG = RESOURCE_CONFIG,
    ACL_ON_COORDINATOR = RESOURCE_COORDINATOR,
    ACL_ON_CLUSTER,
    ACL_ON_ANY_TOPIC,
    ACL_ON_TOKEN,
    ACL_ON_TOKEN_OWNER,
    ACL_ON_TOPOLOGY, /* The topics of a streams group. */
};

enum acl_effect {
    ACL_END, /* Not a rule: it ends the list. */
    /* Before the handler: */
    ACL_FAILS_REQUEST,
    ACL_FAILS_ENTRY, /* The handler serves the others. At the top level, the request fails. */
    /* After the handler: */
    ACL_HIDES_RESULT,
    ACL_HIDES_CONFIGS,     /* Of a created topic. */
    ACL_FAILS_GROUP,       /* The description of a group to which the topic is assigned. */
    ACL_LIMITS_OPERATIONS, /* The fields with the mark OPERATIONS. */
};

/* A resource of a message, with the name that ACLs have for it. */
struct acl_resource {
    enum acl_resource_type type;
    struct slice name; /* Absent: an unknown topic ID, or a null name. */
    bool is_by_id;
    const void *entry; /* The struct of the request that names it, or NULL. */
};

struct acl_rule {
    enum acl_effect effect;
    enum acl_operation operation;
    enum acl_target target;
    enum acl_operation unless; /* This operation on the cluster is sufficient, too; 0: none. */
    /* NULL: the rule always applies. */
    bool (*when)(const struct acl_request *q);
    bool (*when_resource)(const struct acl_request *q, const struct acl_resource *resource);
    int16_t error;       /* 0: the AUTHORIZATION_FAILED of the resource type. */
    const char *message; /* NULL: null, unless has_standard_message. */
    bool has_standard_message;
};

struct acl_api {
    const struct acl_rule *rules; /* In the order in which they are checked. */
    enum error_place place;       /* Of the error of a failed request. */
    /* The handler runs even if no entry is left: it has more to report. */
    bool needs_handler;
    /* The handler looks topic IDs up at once, in the same image, and reports unknown ones.
     * Otherwise the walker reports them: a later image might know the topic. */
    bool reports_unknown_ids;
    /* If an entry is denied, the others get OPERATION_NOT_ATTEMPTED. */
    bool is_atomic;
};

/* Returns NULL for an API without a row. */
const struct acl_api *acl_api_find(int16_t api_key);

#endif
