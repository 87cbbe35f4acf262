/* sweep.h -- erases the objects of a partition's directory that nobody needs any more. No other
 * module erases one while the partition exists. Runs on the thread of a shard, beside its rounds.
 *
 * A sweep lists the directory. It then reads the manifest that was committed at its start, the mark
 * (mark.h), and the partition's entries in the quarantine, each with all pages.
 *
 *   (1) It erases an object only if none of these lists it, the mark is older than the delay, and
 *       the object has a lower name than the mark. An entry does not list the objects of its first
 *       page that end at or below its start.
 *   (2) The objects of an entry that is dropped, expired or trimmed need not wait for the delay.
 *       The entry's label is erased after them.
 *   (3) It erases nothing if it cannot read the committed manifest or an entry, or if the directory
 *       has a manifest above the committed one. The leader must first judge that (reconcile.h).
 *   (4) A data object from before a fork may have the only copy of committed records. It gets an
 *       entry unless it ends at or below the fork or the log start offset, or a committed manifest
 *       of a copy has listed it: the round that gave it up has decided then (round.h, rule 2).
 *       After the end of tiering, a committed manifest that no fork follows counts, too. A
 *       manifest was committed if another one names it as `previous`. Its own name proves nothing,
 *       because a request may arrive late. After a recovery of the quorum, the log start offset may
 *       have risen because a manifest was lost. It then counts only for objects that a manifest
 *       lists. An object is from before each fork that the manifest before it lacks. The epoch in
 *       its name proves nothing, because metadata that were lost may have used it. While
 *       the last copy of another history has an entry, all objects count as from before a fork at
 *       offset 0. The fork after a recovery of the quorum counts as one at offset 0, too: its
 *       offset speaks only for the elected log, and another may have led without a fork. That
 *       does not hold for the end of tiering. After a recovery, no object gets an entry if a
 *       committed one begins with the same batches.
 *       An object with offsets in a gap gets an entry, too, whatever its history is.
 *       A gap is where the sweep has not seen a committed object with its full size. So is
 *       such an object of an entry that is a last copy, but only for objects with lower names:
 *       an earlier version of a copy, or a failed upload, may have its records.
 *   (5) Nothing is erased while a restored topic may read the directory (inheritance.h). While a
 *       restored partition has inherited objects, all its own data objects stay: one may be the
 *       uncommitted copy of an object that the source has erased since.
 *
 * It also aborts the multipart uploads of failed rounds.
 */
#ifndef BROKER_TIER_SWEEP_H
#define BROKER_TIER_SWEEP_H

#include "broker/tier/quarantine/directories.h"
#include "broker/tier/request.h"
#include "journal/remote/kept.h"

enum sweep_stage {
    SWEEP_LIST,
    SWEEP_COMMITTED,
    SWEEP_MARK,
    SWEEP_ENTRIES,
    SWEEP_ENDED_ENTRIES,
    SWEEP_DOUBTS,
    SWEEP_OBJECTS, /* From here on, it erases. */
    SWEEP_LABELS,
    SWEEP_UPLOADS,
    SWEEP_OVER
};

/* What lists an object. */
enum sweep_use {
    USE_COMMITTED = 1,
    USE_MARK = 2,
    USE_ENTRY = 4,
    USE_ENDED_ENTRY = 8,
    USE_EARLIER = 16,    /* Another manifest, which gives no reason to keep it. */
    USE_REPLACED = 32,   /* The same, but it was committed, and spares the entry of rule 4. */
    USE_UNREADABLE = 64, /* Nothing does, but rule 4 could not be applied. */
};

/* The state of an entry. */
enum sweep_entry { ENTRY_STAYS, ENTRY_ENDED };

/* A job has the fields after the request while that is active. */
struct tier_sweep {
    struct partition_host *host;
    struct tier_upload *upload; /* For the owner; NULL: the leader epoch has ended. */
    uint64_t verdict_count;     /* Of the upload, at the start. */
    struct tier_request request;

    /* From the start. */
    struct remote_dir dir;
    struct meta_tier base;
    struct object_id running; /* Objects from this name on may belong to a round that goes on. */
    struct histories histories;
    int32_t leader_epoch;
    bool lacks_fork; /* Lost metadata, or a takeover below META_LEVEL_HISTORY, have left none. */
    bool is_mark_due;
    int64_t trim;
    bool has_recovery; /* Of the quorum. */
    struct entry_clock clock;

    enum sweep_stage stage;
    uint32_t index; /* The progress of the stage. */
    struct store_listing listing;
    struct swept_object *objects; /* By name. */
    uint32_t object_count;
    struct remote_key *old_keys; /* In kept/, where earlier releases saved objects. */
    uint32_t old_count;
    bool has_old_entry;
    bool erases_old;
    struct store_upload *unfinished;
    uint32_t unfinished_count;
    struct kept_names entries;
    enum sweep_entry *entry_states; /* NULL: the entries are not listed yet. */
    int64_t other_start; /* Another cluster has deleted its records below, or shares them. */
    int64_t gap_from;    /* All gaps (rule 4) are within these; equal: there is none. */
    int64_t gap_end;
    struct object_id gap_below; /* Only an object with a lower name can fill one. */

    /* The manifest whose pages are being read. */
    struct manifest walked;
    unsigned walked_use; /* enum sweep_use; 0: there is none. */
    uint32_t page_index;
    bool is_last_copy;    /* Of the entry that was loaded last. */
    bool is_entry_needed; /* An object of that ended entry must stay for now. */

    /* Results. */
    int rc;
    struct manifest manifest; /* The committed one. */
    bool is_manifest_lost;
    bool is_mark_lost;
    int64_t saved_from; /* The new entries are within these offsets; equal: there is none. */
    int64_t saved_end;
    struct object_id foreign; /* The highest name with a later epoch than `running`. */
    bool has_deleted;         /* A page lists an object below the manifest's start. */
    bool has_higher;          /* It has found objects with higher names than the manifest's. */
    bool has_higher_manifest;
    bool has_erased;        /* It has erased all that it may. */
    bool is_interrupted;    /* By rule 5, or because the leader must compare again. */
    uint32_t erased_count;  /* By the last request. */
    uint32_t waiting_count; /* Objects that the committed manifest and the entries do not list. */
};

/* mark_may_sweep() must be true, and the bucket ready. */
struct tier_sweep *sweep_open(struct tier_upload *u, struct object_id running);

/* Sends the next request, if possible. Returns whether the sweep is over. */
bool sweep_advance(struct tier_sweep *s);

/* Returns whether a sweep that is over has erased all that its mark allows. */
bool sweep_has_used_mark(const struct tier_sweep *s);

/* It must be over, unless the shard closes. NULL is allowed. */
void sweep_close(struct tier_sweep *s);

#endif
