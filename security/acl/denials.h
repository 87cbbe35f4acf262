/* denials.h -- keeps the results of denied entries while the handler serves the others, and inserts
 * them into its response. Internal to this directory. The bytes never leave the process. */
#ifndef SECURITY_ACL_DENIALS_H
#define SECURITY_ACL_DENIALS_H

#include "security/acl/access.h"

/* The result belongs to an allowed entry, and has the results of that entry's denied entries. */
#define DENIAL_IS_NESTED (-1)

struct denials {
    void *response; /* A response struct with only these results. */
    int32_t
        *positions; /* Per result: the index of its entry in the request, or DENIAL_IS_NESTED. */
    /* No entry is left. The handler's results are dropped: an empty list can mean "all". */
    bool are_all;
};

/* Both return 0 or -ERR_LIMIT. */
MUST_USE int denials_write(const struct acl_request *q, const struct denials *denials,
                           struct writer *out);
MUST_USE int denials_insert(const struct acl_request *q, struct slice written, void *response,
                            struct arena *arena);

#endif
