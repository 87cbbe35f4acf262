/* names.h -- the names that completion offers, from a cluster or from files. It may block; the
 * caller limits the time. */
#ifndef CLI_MANUAL_NAMES_H
#define CLI_MANUAL_NAMES_H

#include "cli/client/where.h"

enum names_kind {
    NAMES_NONE,
    NAMES_TOPICS,
    NAMES_PARTITIONS,
    NAMES_GROUPS,
    NAMES_MIRRORS,
    NAMES_SUBJECTS,
    NAMES_BROKERS,
    NAMES_CONTROLLERS,
    NAMES_LOCAL_NODES,
    NAMES_PROFILES,
};

/* A name may have any bytes. */
typedef void names_fn(struct slice name);

/* Passes each name to `take` as soon as it is known. Internal topics only if `with_internal`. */
void names_list(enum names_kind kind, const struct where *where, bool with_internal,
                names_fn *take);

#endif
