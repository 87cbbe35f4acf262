/* orphans.h -- gives data objects that no committed manifest has listed an entry in the bucket's
 * quarantine. The functions run in a job, and may be called again after an error.
 *
 * A sweep finds most of them (sweep.h, rule 4). But it takes an object that a copy's manifest lists
 * for a part of a replaced version. That is wrong for a manifest that has arrived after the search
 * of a new history. Its objects were stored before it was sent, and their names are above the
 * committed manifest only until that is replaced. So the first round after a fork saves them.
 */
#ifndef BROKER_TIER_RECOVERY_ORPHANS_H
#define BROKER_TIER_RECOVERY_ORPHANS_H

#include "journal/remote/kept.h"

struct orphans {
    const struct remote_dir *dir;
    const char *topic;
    int64_t created_ms;
    bool is_copy;

    /* The new entries are within these offsets; equal: there is none. */
    int64_t saved_from;
    int64_t saved_end;
};

/* What a round knows when it opens. Zeroed: there was no fork. */
struct orphan_bounds {
    struct histories histories;
    struct object_id committed;
    struct object_id judged; /* The highest name that a search has seen. */
    int64_t start;           /* The records below it are deleted. */
};

/* Saves the objects from before a fork that end above it, if no manifest above them is committed or
 * judged. It sends no request unless the committed manifest is from before a fork, too. */
MUST_USE int orphans_save_after_fork(struct orphans *o, struct store_call *c,
                                     const struct orphan_bounds *bounds);

MUST_USE int orphans_save(struct orphans *o, struct store_call *c,
                          const struct object_entry *object);

#endif
