/* meta_security.h -- ACLs, credentials, delegation tokens and quotas in a metadata image.
 *
 * They are part of struct meta_image and follow the rules of meta.h. Numbers are Kafka's.
 */
#ifndef PROTO_META_SECURITY_H
#define PROTO_META_SECURITY_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "common/bytes.h"

enum acl_resource_type {
    ACL_RESOURCE_ANY = 1, /* Only in filters. */
    ACL_RESOURCE_TOPIC = 2,
    ACL_RESOURCE_GROUP = 3,
    ACL_RESOURCE_CLUSTER = 4,
    ACL_RESOURCE_TRANSACTIONAL_ID = 5,
    ACL_RESOURCE_DELEGATION_TOKEN = 6,
    ACL_RESOURCE_USER = 7,
};

enum acl_pattern_type {
    ACL_PATTERN_ANY = 1,   /* Only in filters. */
    ACL_PATTERN_MATCH = 2, /* Only in filters. */
    ACL_PATTERN_LITERAL = 3,
    ACL_PATTERN_PREFIXED = 4,
};

enum acl_permission { ACL_PERMISSION_ANY = 1, ACL_PERMISSION_DENY = 2, ACL_PERMISSION_ALLOW = 3 };

#define ACL_CLUSTER_NAME "kafka-cluster"

struct meta_acl {
    char *principal;  /* "User:alice", "User:*" */
    char *host;       /* An address, or "*". */
    int8_t operation; /* The number of its bit in acl_operations.h; 2: all. */
    int8_t permission;
    struct meta_acl *prev, *next; /* utlist */
};

/* The ACLs of one resource pattern. It has at least one. */
struct meta_acl_resource {
    int8_t type;
    int8_t pattern;
    char *name;
    struct meta_acl *acls;
    UT_hash_handle hh;
};

/* Zeroed is empty. */
struct meta_security {
    uint64_t changed_index;              /* The last decision that changed any of this. */
    struct meta_acl_resource *resources; /* uthash; iterate with hh.next. */
    uint32_t acl_count;
};

const struct meta_acl_resource *meta_acl_resource_find(const struct meta_security *security,
                                                       int8_t type, int8_t pattern,
                                                       struct slice name);

/* Returns the next prefixed pattern that matches `name` and is longer than *size, and sets *size to
 * its length. Begin with 0. NULL: there are no more. */
const struct meta_acl_resource *meta_acl_prefix_next(const struct meta_security *security,
                                                     int8_t type, struct slice name, size_t *size);

#endif
