/* round.h -- one change of a partition's objects, from the committed manifest to the next. Runs on
 * the thread of a shard.
 *
 *    LOADING --> UPLOADING or COPYING --> FINISHING --> STORING --> COMMITTING --> OVER
 *
 * It loads the committed manifest, uploads data objects or copies inherited ones, makes the next
 * manifest, stores it, and waits until the controller has accepted it. Any stage may end it.
 *
 *   (1) The manifest is stored after its objects, and its name is higher than theirs.
 *   (2) A round erases nothing (sweep.h). What may be the last copy of records gets an entry in the
 *       quarantine before a manifest without it is stored.
 *   (3) A copy never ends below a record for which compaction has removed an older one from it.
 *   (4) Names have a higher epoch than the leader's only if the bucket has such a name, and the
 *       controller has accepted a state from this leader since it was seen (CONFIRMING, before
 *       LOADING). The metadata were lost then. Otherwise the name is that of a later leader, and
 *       the round writes nothing.
 *   (5) The first objects of a tiered log reach the local start of every follower. That may be
 *       above the leader's, if the log was tiered before. Otherwise the next leader would have a
 *       gap.
 *   (6) A copy with records that the log may lack keeps its start and its histories until it has
 *       its entry. The log's are those of other records.
 */
#ifndef BROKER_TIER_ROUND_H
#define BROKER_TIER_ROUND_H

#include "broker/tier/plan.h"
#include "broker/tier/recovery/set_aside.h"
#include "journal/remote/inventory.h"

enum round_stage {
    ROUND_CONFIRMING,
    ROUND_LOADING,
    ROUND_UPLOADING,
    ROUND_COPYING,
    ROUND_FINISHING,
    ROUND_STORING,
    ROUND_COMMITTING,
    ROUND_ENDING, /* It waits for its requests. */
    ROUND_OVER,
};

struct tier_round {
    struct partition_host *host;
    struct tier_upload *upload; /* NULL: it is cancelled. */
    enum tier_work work;
    enum tier_mode mode;
    enum round_stage stage;
    uint64_t began_ms;
    uint64_t truncation_count; /* Of the partition at that time. */
    struct object_id first_id; /* No name of this round is lower. */
    struct object_id highest;  /* Of the committed manifest, or a higher name in the bucket. */
    struct remote_dir cluster_dir;
    struct inventory_gap missing; /* It is uploaded again (repair.h); zeroed: none. */
    struct tier_finding adoption; /* Of WORK_ADOPT. */
    /* Entries for the committed manifest, for the objects below a mirror's start, and for its
     * diverged tail. Zeroed: none. */
    struct set_aside replaced;
    struct set_aside below_start;
    struct set_aside tail;
    struct revision_limits own_retention; /* For `below_start`. */
    bool has_kept_below_start;
    bool copy_has_more; /* plan_copy_has_more() at the start. Never in an adoption. */
    bool lacks_marker;  /* Set by a job. */
    struct tier_request request;
    struct revision revision; /* A job has it while the request is active. */

    TAILQ_HEAD(transfer_list, transfer) transfers; /* In offset order. */
    struct transfer *reading;                      /* The last one, until it is read. */
    LIST_HEAD(, object_copy) copies;
    uint32_t copy_count;
    uint32_t object_count; /* Those that were begun. */
    int64_t next_offset;
    int64_t must_reach; /* The manifest must not end below it. */
    int64_t cut_offset; /* Of WORK_REWIND. */
    bool is_all_begun;

    /* Results. A round may commit and still report an error. */
    bool is_committed;
    bool has_written; /* It may have left objects in the bucket. */
    bool has_skipped; /* An inherited object could not be copied. */
    int rc;
    char cause[STORE_CAUSE_SIZE];
    TAILQ_ENTRY(tier_round) link;
};

/* Starts a round, and sets u->round. The bucket must be ready, and no state pending. */
void round_open(struct tier_upload *u, enum tier_work work);

/* Takes the steps that are possible now. Returns whether it has used memory or the quota. */
bool round_advance(struct tier_round *r);

/* The round no longer uses its partition, and ends soon. */
void round_cancel(struct tier_round *r);

/* It must be over, unless the shard closes. */
void round_close(struct tier_round *r);

/* Returns a name that is higher than all earlier ones of the partition. */
struct object_id round_next_name(const struct tier_upload *u);

#endif
