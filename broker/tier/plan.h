/* plan.h -- decides what the leader of a partition must do about its objects. It reads the
 * partition, which must be READY, and changes nothing. Runs on the thread of its shard. */
#ifndef BROKER_TIER_PLAN_H
#define BROKER_TIER_PLAN_H

#include "broker/tier/revision.h"
#include "broker/tier/types.h"

/* What the topic's configuration asks for. */
enum tier_mode {
    TIER_OFF,
    TIER_TIERED, /* Local records are removed when the bucket has them. */
    TIER_COPY,   /* A compacted log: the replicas keep all records. */
};

enum tier_mode plan_mode(const struct partition *p);

/* Returns whether the committed state has that mode, and new records go to the bucket. */
bool plan_uploads(const struct partition *p);

enum tier_work {
    WORK_NONE,
    /* These are no rounds. */
    WORK_START,     /* Create the record, or move an empty one to the local start. */
    WORK_TO_COPY,   /* Tiering ends: the log starts at the local start. */
    WORK_TO_TIERED, /* Tiering begins again. */
    WORK_SEARCH,    /* The bucket may have a manifest that the metadata lack (reconcile.h). */
    /* These are rounds. */
    WORK_ADOPT,    /* Commit the manifest that a search has found. plan_work() never returns it. */
    WORK_APPEND,   /* Upload new records, and remove objects that are deleted or have expired. */
    WORK_REPLACE,  /* Upload the whole log again. */
    WORK_CLEAR,    /* Remove all objects. */
    WORK_REWIND,   /* Set aside the objects of a mirror's diverged tail. */
    WORK_MANIFEST, /* Store the same list again, so that a sweep can erase failed uploads. */
    WORK_INHERIT,  /* Copy objects from the source of a restore. */
};

enum tier_work plan_work(const struct tier_upload *u);

/* Returns the offset of the next upload. */
int64_t plan_upload_start(const struct partition *p);

/* Returns the offset up to which records may be uploaded. */
int64_t plan_upload_limit(const struct partition *p);

/* Returns whether an object from `offset` on is due. */
bool plan_is_due(const struct tier_upload *u, int64_t offset);

/* Returns when the next object becomes due if the log does not change; ENV_NEVER if it does not, or
 * is due. */
uint64_t plan_due_ms(const struct tier_upload *u);

/* Returns whether the copy with this manifest may have values that compaction has removed, and was
 * begun longer ago than max.compaction.lag.ms allows. */
bool plan_has_old_values(const struct partition *p, const struct manifest *m);

/* Returns whether the committed copy may have the only records of some offsets. */
bool plan_copy_has_more(const struct tier_upload *u);

/* Sets what revision_load() needs. */
void plan_revision(const struct partition *p, struct revision *out);

/* Returns the limits for a manifest that ends at `end`. */
struct revision_limits plan_limits(const struct partition *p, int64_t end);

/* Returns the retention that a mirrored topic would have if it did not follow its source. */
struct revision_limits plan_own_retention(const struct partition *p, int64_t end);

/* Returns whether a mirror's rewind may have emptied the log. Only the source may fill it then. A
 * promotion ends that. */
bool plan_is_rewound(const struct partition *p);

/* Returns whether a manifest that is not the committed one may have records that a rewind has cut.
 * That also holds after a promotion. */
bool plan_may_undo_cut(const struct partition *p, struct object_id manifest);

#endif
