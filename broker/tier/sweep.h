/* sweep.h -- finds the orphans in a partition's directory: the objects of failed rounds and former
 * leaders, garbage whose deletion was lost, and unfinished multipart uploads. Runs on the thread of
 * a shard, beside the partition's rounds.
 *
 * It loads the manifest that is committed when it begins, with all pages, and lists the directory.
 * An object with a lower name is garbage unless that manifest has it. One with a higher name must
 * stay until a later manifest is committed. If a page cannot be read, nothing is deleted.
 *
 * A data object from before an unclean election may have the only copy of committed records: its
 * leader failed before the manifest, and the successor had a shorter log. So may any data object
 * after a takeover or a loss of metadata. It is saved first (save.h), unless the log has its
 * records. In the last two cases, the manifest must also have its last batch, unless compaction may
 * have removed that.
 *
 * While a restored partition has inherited objects, all its data objects stay. An orphan may be the
 * uncommitted copy of an object that the source has deleted since.
 */
#ifndef BROKER_TIER_SWEEP_H
#define BROKER_TIER_SWEEP_H

#include "broker/tier/names.h"
#include "broker/tier/types.h"
#include "journal/remote/inventory.h"
#include "journal/remote/manifest.h"

enum sweep_stage {
    SWEEP_MANIFEST,
    SWEEP_PAGES,
    SWEEP_OBJECTS,
    SWEEP_SAVES,
    SWEEP_UPLOADS,
    SWEEP_OVER
};

/* A job has the fields after the request while that is active. */
struct tier_sweep {
    struct partition_host *host;
    struct tier_upload *upload; /* For the owner; NULL: the leader epoch has ended. */
    int64_t delay_ms;
    struct tier_request request;

    struct remote_dir dir;
    struct meta_tier base;
    struct object_id running; /* Objects from this name on may belong to a round that goes on. */
    int32_t trusted_epoch;    /* The log has what the leaders from this epoch on have uploaded. */
    struct epochs log_epochs;
    int64_t log_end;
    enum sweep_stage stage;
    struct manifest manifest;
    uint32_t page_index;
    struct object_names listed; /* In the manifest and its pages. */
    struct store_listing listing;
    struct object_names garbage;
    struct stored_object *doubtful; /* Orphans from before that epoch. */
    uint32_t doubtful_count;
    struct store_upload *unfinished;
    uint32_t unfinished_count;

    /* Results. */
    int rc;
    bool is_manifest_lost;
    int64_t saved_from; /* The saved objects are within these offsets; equal: there is none. */
    int64_t saved_end;
    struct object_id foreign; /* The highest name with a later epoch than `running`. */
    bool has_deleted;         /* A page lists an object below the manifest's start. */
    bool has_higher;          /* It has found orphans with higher names than the manifest's. */
    bool has_deferred;        /* It has left orphans until the inherited objects are copied. */
};

/* The partition must have a committed state without an origin, and the bucket must be ready. */
struct tier_sweep *sweep_open(struct tier_upload *u, struct object_id running);

/* Sends the next request, if possible. Returns whether the sweep is over. */
bool sweep_advance(struct tier_sweep *s);

/* It must be over, unless the shard closes. NULL is allowed. */
void sweep_close(struct tier_sweep *s);

#endif
