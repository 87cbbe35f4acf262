/* revision.h -- makes a partition's next manifest from its committed one. The functions with a
 * store_call run in a job, and may be called again after a temporary error. The others may run on
 * any thread, between the jobs.
 *
 *      revision_load --> [revision_adopt | revision_open_inherited] --> revision_finish
 *          --> revision_store ...
 *
 * The work of a revision does not depend on the number of objects: it reads a few pages, and writes
 * at most those that change.
 */
#ifndef BROKER_TIER_REVISION_H
#define BROKER_TIER_REVISION_H

#include "journal/remote/manifest.h"

/* Objects are removed from the front while they are below `start` or past retention. */
struct revision_limits {
    int64_t start;
    int64_t expired_ms;       /* Objects that are older expire; INT64_MIN: none. */
    uint64_t retention_bytes; /* The size that remains at least; UINT64_MAX: no limit. */
};

/* Returns whether the first of objects with `total_bytes` is past retention. */
static inline bool revision_expires(const struct revision_limits *limits, uint64_t total_bytes,
                                    uint64_t first_bytes, int64_t first_age_ms)
{
    return first_age_ms < limits->expired_ms ||
           total_bytes - first_bytes >= limits->retention_bytes;
}

/* A page or the manifest, before it is stored. */
struct revision_output {
    enum object_kind kind;
    struct object_id id;
    struct writer bytes;
};

struct revision {
    /* Set before revision_load(). */
    struct remote_dir dir;
    struct meta_tier base; /* The committed state; zeroed: none. */
    int64_t local_start;
    int64_t local_end;

    /* Results of revision_load(). */
    struct manifest manifest;
    bool is_adopted;            /* The manifest is not the committed one. */
    bool is_lost;               /* That is missing or corrupt, and `manifest` is empty. */
    char why[STORE_CAUSE_SIZE]; /* Why it or a page is lost; or "". */
    int64_t lost_end;           /* Of an inherited page that is lost; 0: none is. */

    /* Set before revision_finish(), with the fields that describe the manifest's writer. */
    struct manifest added; /* Only its objects and epochs count. */
    bool replaces;         /* All earlier objects are removed. */
    bool has_changes;      /* A manifest is written even if no entry changes. */
    struct revision_limits limits;
    uint32_t page_entries;
    struct object_id next_id; /* The first of revision_name_count() names. */

    /* Inherited objects. The owner replaces entries, and sets has_changes. */
    struct object_entries *inherited; /* NULL: none. */
    struct object_entries page;
    uint32_t page_index;

    /* The progress of revision_finish(). */
    bool is_merged;

    /* Results of revision_finish(). Without outputs, nothing has changed. */
    struct revision_output *outputs; /* The manifest is the last. */
    uint32_t output_count;
    uint32_t stored_count;
    struct meta_tier summary;
};

MUST_USE int revision_load(struct revision *r, struct store_call *c);

/* Replaces the loaded manifest with the one that `found` describes, unless that is lost. */
MUST_USE int revision_adopt(struct revision *r, struct store_call *c,
                            const struct meta_tier *found);

/* Sets r->inherited to the first list with inherited objects that end after `from`. */
MUST_USE int revision_open_inherited(struct revision *r, struct store_call *c, int64_t from);

uint32_t revision_name_count(const struct revision *r);
MUST_USE int revision_finish(struct revision *r, struct store_call *c);

/* Stores the next output. */
MUST_USE int revision_store(struct revision *r, struct store_call *c);

void revision_close(struct revision *r);

#endif
