/* save.h -- copies objects that may have the only copy of records to kept/ in the partition's
 * directory (DESIGN 6.18). Runs in the job of a round.
 *
 * Sweeps leave kept/ alone, so an object stays until an operator removes it or deletes the topic.
 */
#ifndef BROKER_TIER_RECOVERY_SAVE_H
#define BROKER_TIER_RECOVERY_SAVE_H

#include "broker/tier/revision.h"
#include "journal/remote/inventory.h"

#define SAVE_DIR "kept/"

/* A lost object has nothing to save, and is no error. */
MUST_USE int save_object(struct store_call *c, const struct remote_dir *dir,
                         const struct manifest *m, const struct object_entry *entry);

/* The copies of a compacted log that a round saves before it replaces them. */
struct save_copies {
    bool wants_committed;
    bool wants_newer;   /* If the log may lack its records. The revision must search. */
    bool is_taken_over; /* Equal leader epochs then prove nothing. */
    /* The objects below these offsets are saved; 0: none is. */
    int64_t committed_end;
    int64_t newer_end;
};

/* Follows revision_load(). After an error, the next call continues. */
MUST_USE int save_copies(struct save_copies *s, const struct revision *r, struct store_call *c);

/* The data objects below the local log of a partition that has no list of them. Its log start
 * offset is about to rise, and a sweep would then take their records for deleted ones. */
struct save_unlisted {
    bool is_wanted;
    struct stored_objects objects; /* The owner closes it. */
    uint32_t done_count;
    int64_t from; /* The saved objects are within these offsets; equal: there is none. */
    int64_t end;
};

/* Follows a revision_load() that has searched. After an error, the next call continues. */
MUST_USE int save_unlisted(struct save_unlisted *s, const struct revision *r, struct store_call *c);

#endif
