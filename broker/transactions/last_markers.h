/* last_markers.h -- where a producer's last transaction of version 1 has ended in each partition.
 * The entry of its transactional ID owns them. Runs on the coordinator's shard.
 *
 * The transactions of version 1 share a producer epoch. Only the position of the last marker tells
 * the records of the current one from those of an earlier one whose marker is lost (outcomes.h).
 *
 *   1. A position is noted when its marker is committed, so before the next transaction begins.
 *   2. Each record of the ID has the positions. If there are many, it has only those for its own
 *      partitions, and says so.
 *   3. Brokers of an earlier release neither report nor store positions. A partition then seems to
 *      have had no transaction.
 */
#ifndef BROKER_TRANSACTIONS_LAST_MARKERS_H
#define BROKER_TRANSACTIONS_LAST_MARKERS_H

#include "broker/transactions/transaction.h"
#include "proto/meta/meta.h"

/* A zeroed one is empty. */
struct last_markers {
    int64_t producer_id;
    int16_t epoch;
    bool is_partial;         /* It was loaded from a record that omits some. */
    struct last_marker *all; /* uthash, by topic ID and partition. */
};

/* Returns NULL if the position is unknown. It is zero if the partition has had no marker. */
const struct txn_last_marker *last_markers_find(const struct last_markers *set,
                                                struct uuid topic_id, int32_t partition);

void last_markers_note(struct last_markers *set, const struct txn_last_marker *marker);

/* `m` is committed. Forgets the markers of another producer epoch. */
void last_markers_on_state(struct last_markers *set, const struct txn_metadata *m);
void last_markers_on_topic_deleted(struct last_markers *set, struct uuid topic_id);

/* Adds them to the record of `m`, which has its partitions. Its batch may have max_bytes. */
void last_markers_store(const struct last_markers *set, const struct txn_metadata *m,
                        const struct meta_image *image, size_t max_bytes, struct arena *arena,
                        struct txn_log_value *value);

/* Replaces them by those in the record of `m`. */
void last_markers_restore(struct last_markers *set, const struct txn_metadata *m,
                          const struct txn_log_value *value);

void last_markers_close(struct last_markers *set);

#endif
