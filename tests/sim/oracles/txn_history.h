/* txn_history.h -- records the transactions of the clients, and checks them against the committed
 * log (history.h). The oracles own it. It uses none of the brokers' transaction state.
 *
 * A *span* is the part of a transaction in one partition, from its first batch to its marker.
 * Markers, EndTxn responses and fetched offsets each show a transaction's outcome.
 *
 *   [atomic]    All of them show the same outcome, and a commit only if the producer asked for it.
 *               A span has the records of one transaction.
 *   [hanging]   A span ends with the marker of its own transaction.
 *   [zombie]    A producer commits nothing after a newer instance has been initialized.
 *   [isolation] A read_committed consumer gets no record of an open or aborted transaction.
 *   [missed]    It discards no record of a committed one.
 *   [stable]    The last stable offset is the first offset of the oldest open span.
 *   [lag]       A lag is never below the records that a consumer then receives. Unless it is an
 *               upper bound, it has no marker and no record that was aborted before.
 *   [offsets]   OffsetFetch with require_stable returns the offset of the last commit.
 */
#ifndef TESTS_SIM_ORACLES_TXN_HISTORY_H
#define TESTS_SIM_ORACLES_TXN_HISTORY_H

#include "tests/sim/cluster/history.h"

/* clang-format off */
#define TXN_COUNTS(X)                                                                        \
    X(commits_v1) X(commits_v2) X(aborts_v1) X(aborts_v2) X(aborts_in_flight) X(timeouts)    \
    X(crashes) X(zombies) X(reinits) X(ids_expired) X(epochs_exhausted) X(late_writes)       \
    X(late_ends) X(batches_delivered) X(batches_discarded) X(offsets_stable)                 \
    X(offsets_unstable) X(stable_held) X(stable_at_start) X(compacted_replaced)              \
    X(compacted_aborted) X(late_markers) X(late_verifications) X(lags_checked) \
    X(lags_below_offsets)
/* clang-format on */

struct txn_counts {
#define X(name) uint64_t name;
    TXN_COUNTS(X)
#undef X
};

enum txn_outcome { OUTCOME_OPEN, OUTCOME_COMMITTED, OUTCOME_ABORTED };

/* A transaction's number is its index in `txns` plus 1. It commits its number as its offset. */
struct txn_info {
    uint32_t id; /* Index of the transactional ID. */
    uint64_t begun_us;
    bool has_offset;
    bool wants_commit;
    bool is_copy;         /* One span of a transaction of the other cluster. */
    bool is_zombie;       /* A newer instance existed when it asked for the commit. */
    int16_t marker_epoch; /* That of all its markers; -1: unknown. */
    enum txn_outcome outcome;
    char witness[64]; /* What showed the outcome first. */
};

struct txn_span {
    uint32_t txn;
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset;
    enum txn_outcome outcome;
    bool is_by_operator; /* Its leader has called it hanging, so an operator has sent a marker. */
    bool is_guessed;     /* Nothing had shown the outcome to that operator. */
};

/* The addition to a committed_batch of the same index. */
struct txn_batch {
    uint32_t span;         /* Index plus 1; 0: a marker, or not transactional. */
    int64_t stable_offset; /* If the log ended with this batch. */
};

/* A transaction that the replicas of a mirror may have open, because they lack its marker. */
struct txn_unmarked {
    int64_t producer_id;
    int64_t first_offset;
    int64_t lost_offset; /* Of that marker; -1: the transaction has no records left. */
    int64_t end_offset;  /* Of the producer's next marker; INT64_MAX: there is none yet. */
};

struct txn_part {
    uint32_t batch_count;
    uint32_t batch_capacity;
    struct txn_batch *batches;
    uint32_t span_count;
    uint32_t span_capacity;
    struct txn_span *spans;
    uint32_t first_open;          /* Index in `spans`; span_count: none is open. */
    int64_t newest[HISTORY_KEYS]; /* By key: the offset of its last record that readers get. */
    uint32_t unmarked_count;
    uint32_t unmarked_capacity;
    struct txn_unmarked *unmarked;
    int64_t absent_end; /* Of the last batch that the source had removed before it was copied. */
};

/* What the instances with one transactional ID have done. */
struct txn_id_info {
    uint64_t fenced_us; /* When the newest instance sent its InitProducerId. */
    /* By producer: when its last InitProducerId ended; UINT64_MAX while one is in flight. */
    uint64_t init_us[HISTORY_PRODUCERS_MAX];
    uint64_t lost_init_us; /* When the last one got no response; it may still arrive. */
    uint64_t commit_us;    /* When the last commit was acknowledged. */
    int64_t offset;        /* Of the last transaction that is known to be committed; 0: none. */
    uint64_t offset_us;    /* When the last successful stable OffsetFetch was sent. */
};

struct txn_history {
    struct history *history;
    uint32_t txn_count;
    uint32_t txn_capacity;
    struct txn_info *txns;
    uint32_t part_count;
    uint32_t part_capacity;
    struct txn_part *parts; /* As in the history. */
    struct txn_id_info ids[CLUSTER_TXN_IDS_MAX];
    struct txn_counts counts;
};

/* A partition's offsets as its leader reports them. */
struct txn_offsets {
    int64_t log_start;
    int64_t last_stable;
    int64_t high_watermark;
};

/* A leader's lag of the offsets [from, to). */
struct txn_lag {
    uint32_t part;
    int64_t from;
    int64_t to;
    int64_t records;
    bool is_upper_bound;
    uint32_t broker;
};

void txn_history_close(struct txn_history *t);

/* Adds a transaction and returns its number. */
uint32_t txn_history_begin(struct txn_history *t, uint32_t id);
struct txn_info *txn_history_find(const struct txn_history *t, uint32_t number);
void txn_history_ended(struct txn_history *t, uint32_t number, bool is_commit, const char *witness);

/* Processes the new batches of the partition's committed log. */
const struct txn_part *txn_history_update(struct txn_history *t, uint32_t part);
/* The committed log has become shorter: the next update starts from its beginning. */
void txn_history_reset(struct txn_history *t, uint32_t part);
/* Ends a span without a marker. */
void txn_history_drop(struct txn_history *t, uint32_t part, uint32_t span_index);
/* The replicas lack the marker of the producer's open span; without one, of the batch. */
void txn_history_unmarked(struct txn_history *t, uint32_t part, const struct committed_batch *batch,
                          int64_t lost_offset);
/* Returns whether the replicas lack the marker of the batch's transaction. */
bool txn_history_is_unmarked(const struct txn_history *t, uint32_t part,
                             const struct committed_batch *batch);
/* The same, but it also uses the exception for that. */
bool txn_history_excuses(const struct txn_history *t, uint32_t part,
                         const struct committed_batch *batch);
/* Returns whether they lack that marker, and a later abort has ended the transaction instead. */
bool txn_history_is_hidden(const struct txn_history *t, uint32_t part,
                           const struct committed_batch *batch);
/* Returns the transaction that the producer has open in the partition, or 0. */
uint32_t txn_history_open_of(struct txn_history *t, uint32_t part, int64_t producer_id);
/* An operator ends the hanging span that begins at `offset`, with *is_commit. False: it has no such
 * span in the committed log. */
bool txn_history_end_hanging(struct txn_history *t, uint32_t part, int64_t producer_id,
                             int64_t offset, bool *is_commit);
/* Returns the first offset in [from, to) that belongs to an open span, or `to`. */
int64_t txn_history_first_open(struct txn_history *t, uint32_t part, int64_t from, int64_t to);
/* A batch outside of transactions counts as committed. */
enum txn_outcome txn_history_outcome(struct txn_history *t, uint32_t part,
                                     const struct committed_batch *batch);

void txn_history_check_stable(struct txn_history *t, uint32_t part, struct txn_offsets reported,
                              const char *who);
/* ListOffsets with read_committed returned this as the latest offset. */
void txn_history_check_latest(struct txn_history *t, uint32_t part, int64_t offset,
                              const char *who);
/* Returns false while a transaction in the range is open: the caller tries again later. */
bool txn_history_check_lag(struct txn_history *t, const struct txn_lag *lag);
/* A read_committed consumer received the batch at `offset`, and delivered or discarded it. */
void txn_history_read(struct txn_history *t, uint32_t part, int64_t offset, bool is_delivered,
                      const char *who);
/* OffsetFetch returned `offset` (0: none). `offset_min` was committed before it was sent. */
void txn_history_fetched(struct txn_history *t, uint32_t id, int64_t offset, int64_t offset_min,
                         const char *who);

#endif
