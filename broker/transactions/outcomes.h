/* outcomes.h -- what the coordinators of a shard remember of ended transactions, for leaders that
 * lack their markers (partition/write/in_doubt.h). Runs on that shard.
 *
 * In transaction version 2, the producer epoch identifies a transaction. Each transactional ID has
 * the outcomes of its last epochs. A new coordinator gets them from the log, as far as compaction
 * has left it.
 *
 * An older transaction has no such name. Open records are of the current one if they follow the
 * producer's last marker in their partition (last_markers.h). A deleted topic gets no markers. So
 * the shard also notes which transactions a topic has at its deletion, or when a coordinator loads
 * them later. These notes are only in memory, and stay until the deletion is final.
 */
#ifndef BROKER_TRANSACTIONS_OUTCOMES_H
#define BROKER_TRANSACTIONS_OUTCOMES_H

#include "broker/transactions/types.h"
#include "proto/msg/admin/list_transactions.h"

/* Answers a request with `open_topic_id`. Returns false if the shard knows nothing of the producer.
 * The response needs a confirmation (coordinator/confirmation.h). */
bool outcomes_find(const struct transactions *ts, struct coordinator_request *req,
                   const struct list_transactions_request *q,
                   struct list_transactions_response_state *out);

/* A committed record replaces the state `before` of the entry by `m`. */
void outcomes_on_record(struct txn_entry *e, const struct txn_metadata *before,
                        const struct txn_metadata *m);
void outcomes_on_entry_loaded(const struct txn_entry *e);
void outcomes_on_entry_removed(const struct txn_entry *e);

/* The topic was deleted between two images. It can be restored, or already is. */
void outcomes_on_topic_soft_deleted(struct transactions *ts, struct meta_kept before,
                                    struct meta_kept after);
void outcomes_on_topic_deleted(struct transactions *ts, struct uuid topic_id);

void outcomes_close(struct transactions *ts);

#endif
