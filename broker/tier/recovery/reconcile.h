/* reconcile.h -- compares the log of a leader with the bucket, if either may have what the other
 * lacks (DESIGN 16). Runs on the thread of a shard.
 *
 * The metadata demand that after the election of a replica that was not known to be complete, after
 * a reboot of all replicas, after a restore, and after a takeover (partition_needs_search()). They
 * do so until a leader is done, so a crash or another election loses nothing. The plan asks for it
 * before each leader's first round, and when the bucket does not fit the metadata (WORK_SEARCH).
 * Clients do not wait then.
 *
 *      search --> verdict --+--> CONTINUE ------------------+--> end the transactions --> commit
 *         ^                 +--> SET_ASIDE: store an entry -+
 *         |                 +--> ADOPT: a round commits the manifest; the log is reset
 *         +---------------------------------------------------------------'
 *
 *   (1) While the bucket has records beyond the log, the partition accepts no writes, unless they
 *       are in the quarantine.
 *   (2) If the store does not respond for some seconds, it accepts them, unless another cluster is
 *       known to own the directory, or to have owned it before a takeover. These records then stay,
 *       and a manifest with others is set aside.
 *   (3) Nothing is uploaded or erased before the end.
 *   (4) Any cluster may search. Only the owner acts, after a search as the owner.
 *   (5) A compacted log that is a prefix of its copy downloads the rest.
 *   (6) A mirror's rewind waits like a write, because it must see all records of the bucket.
 *   (7) The commit that records a takeover also forks the partition's history.
 *   (8) A manifest of a later leader epoch may be a successor's, even while this leader has its
 *       lease. It is set aside only if the controller has accepted a state from this leader since
 *       it was first read. A round does the same before an adoption (round.h, rule 4).
 *   (9) Writes also wait until the markers are written, because a full disk may drop them. They
 *       are then appended again. A later marker would end those transactions in a mirror.
 *  (10) So where rules 1 and 2 accept writes before that, a log that may have been reset refuses
 *       the transactional batches and markers of each producer that it does not know. The open
 *       transactions that it knows are in doubt (in_doubt.h).
 */
#ifndef BROKER_TIER_RECOVERY_RECONCILE_H
#define BROKER_TIER_RECOVERY_RECONCILE_H

#include "broker/tier/types.h"

struct reconcile_step {
    bool adopts;                  /* A round of WORK_ADOPT is due. */
    uint64_t due_ms;              /* Of the next call; ENV_NEVER: after a change. */
    char fault[STORE_CAUSE_SIZE]; /* What stops it; or "". */
    bool is_outage;               /* That is an error of the store, which request.h logs. */
};

/* Takes the steps that are possible now. The partition must be READY, and have no round.
 * `is_asked`: its plan is WORK_SEARCH. Returns true if it needs nothing from this module. */
bool reconcile_advance(struct tier_upload *u, bool is_asked, struct reconcile_step *out);

/* Returns whether the metadata allow uploads. */
bool reconcile_is_done(const struct tier_upload *u);

/* Proposes a first state that demands a comparison. No state may be pending. */
void reconcile_propose_first(struct partition *p);

/* Proposes `next`, which names an adopted manifest. It completes the other fields. No state may be
 * pending. */
void reconcile_commit_adoption(struct tier_upload *u, struct meta_tier next,
                               struct tier_forking forking);

/* A round has ended, so the last search is outdated. */
void reconcile_on_round(struct tier_upload *u);

/* The leader epoch has ended. */
void reconcile_detach(struct tier_upload *u);

/* ---- For the service ---- */

/* Starts the searches that wait. */
void reconcile_turn(struct partition_host *host);
void reconcile_close(struct tier_uploads *uploads);

/* Makes each partition that the shard leads search again, for tier_comparison_of(). */
void tier_compare_all(struct partition_host *host);

#endif
