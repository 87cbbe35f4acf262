/* compatibility.h -- checks a new schema against a subject's versions, at the subject's level. */
#ifndef SCHEMAS_REGISTRY_COMPATIBILITY_H
#define SCHEMAS_REGISTRY_COMPATIBILITY_H

#include "schemas/registry/candidate.h"

/* `versions` ascend; those that are deleted do not count. Appends the reasons against it, each with
 * a zero byte. Returns the fault if the check is impossible, or an absent slice. */
struct slice compatibility_check(struct call *c, const struct candidate *k,
                                 struct version *const *versions, uint32_t count,
                                 struct writer *reasons);

/* Removes the first reason from such a list. Returns false if there is none. */
bool compatibility_next_reason(struct slice *reasons, struct slice *reason);

#endif
