/* subjects.h -- the ACLs that apply to a subject of the schema registry (DESIGN 18.7). Pure. */
#ifndef SECURITY_ACL_SUBJECTS_H
#define SECURITY_ACL_SUBJECTS_H

#include "common/base/bytes.h"

/* Returns T for "T-key" and "T-value", and otherwise the subject. A context is part of the name. */
static inline struct slice acl_topic_of_subject(struct slice subject)
{
    static const char *const SUFFIXES[] = {"-key", "-value"};
    for (size_t i = 0; i < sizeof SUFFIXES / sizeof SUFFIXES[0]; i++) {
        size_t size = strlen(SUFFIXES[i]);
        if (subject.size > size &&
            memcmp(subject.data + subject.size - size, SUFFIXES[i], size) == 0)
            return slice_of(subject.data, subject.size - size);
    }
    return subject;
}

#endif
