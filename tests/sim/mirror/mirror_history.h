/* mirror_history.h -- compares the mirrored topics of a cluster with the committed log of the other
 * cluster. Each of the two has one. The oracles call it.
 *
 * A copied batch enters the cluster's own committed log, so all other oracles apply to it. Each
 * span of a copied transaction counts as a transaction of its own, because a failover can commit
 * one and abort another.
 *
 *   [prefix]   A committed copy is the source's committed batch at that offset. A gap has only
 *              records that the source has deleted or may have compacted.
 *   [readonly] Nothing else appends, deletes records or adds partitions until the promotion.
 *   [epochs]   A partition's leader epoch is above those of its copies.
 *   [stopped]  A topic stops only for a cause that is true.
 *   [gaps]     A log skips offsets only after the metadata have counted them.
 *   [tail]     See rewinds.h.
 */
#ifndef TESTS_SIM_MIRROR_MIRROR_HISTORY_H
#define TESTS_SIM_MIRROR_MIRROR_HISTORY_H

#include "tests/sim/mirror/mirror_history_state.h"

/* A decision was applied to the committed image. */
void mirror_history_decision(struct mirror_history *m);

/* Returns the ID of the topic that `t` copies. An old source does not tell it to the mirror, but
 * such a run uses no name twice. */
struct uuid mirror_history_source_id(const struct mirror_history *m, const struct meta_topic *t);

/* Call it twice a second while the source cannot say that its metadata are unconfirmed. Notes the
 * mirrored topics of which most of its brokers know too little. */
void mirror_history_old_source(struct mirror_history *m);

/* `m` may be NULL in the next five. */

/* Replica `who` has this batch below its high watermark. Call it before history_committed(). */
void mirror_history_batch(struct mirror_history *m, uint32_t part, struct slice batch,
                          const struct record_batch_header *header, const char *who);
/* The same for a batch of the share groups' state or dead letters. Returns false for a copy. */
bool mirror_history_share_batch(struct mirror_history *m, uint32_t part,
                                const struct record_batch_header *header);
/* Checks the replica's log start offset. Call it before its batches are read. */
void mirror_history_replica(struct mirror_history *m, uint32_t part, const struct partition *p,
                            const char *who);
/* Notes whether the replica, as leader, has compared the logs without a damaged batch. */
void mirror_history_comparison(struct mirror_history *m, uint32_t part, const struct partition *p);
/* Returns whether the replica may still have records that a rewind has removed from the committed
 * log. No other oracle applies to it then. */
bool mirror_history_is_rewinding(struct mirror_history *m, uint32_t part, const struct partition *p,
                                 uint32_t broker);

/* Returns whether a reversal lets a log that starts at `start` ignore the start of its source. `t`
 * may be NULL. */
bool mirror_history_keeps_start(const struct meta_topic *t, int32_t number, int64_t start);

#endif
