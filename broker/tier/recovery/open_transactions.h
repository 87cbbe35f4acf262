/* open_transactions.h -- finds the transactions whose markers are beyond the end of a manifest.
 * The functions block, so they run in jobs.
 *
 * Only stable records are uploaded, so all these transactions have ended. The index of the last
 * object lists each one that has aborted. The others have committed, and only their batches show
 * them. So those are read backwards, until 256 KiB in a row have no transactional batch, or up to
 * 8 MiB or 64 reads.
 */
#ifndef BROKER_TIER_RECOVERY_OPEN_TRANSACTIONS_H
#define BROKER_TIER_RECOVERY_OPEN_TRANSACTIONS_H

#include "broker/tier/finder.h"
#include "common/base/hash_table.h"
#include "journal/remote/load.h"

enum open_outcome { OPEN_ABORTED, OPEN_COMMITTED, OPEN_NONE /* Its marker is in the bucket. */ };

struct open_transaction {
    int64_t producer_id;
    enum open_outcome outcome;
    UT_hash_handle hh;
};

struct open_effort {
    uint32_t read_count;
    uint64_t bytes;
    uint64_t plain_bytes; /* Since the last read with a transactional batch. */
};

/* The owner zeroes it. */
struct open_scan {
    struct open_transaction *all; /* A uthash, with each producer that it has met. */
    bool is_over;
    bool has_result; /* The last object is readable. */
    struct object_finder finder;
    int64_t offset; /* The objects from here on are read. */
    struct open_effort effort;
};

/* Reads one more object, so that an error does not repeat the others. Returns only temporary
 * errors, and may then be called again. The manifest must not change. */
MUST_USE int open_scan_step(struct open_scan *s, struct store_call *c, const struct manifest *m);

void open_scan_close(struct open_scan *s);

/* Returns NULL if the producer has no entry. */
struct open_transaction *open_transactions_find(struct open_transaction *all, int64_t producer_id);

void open_transactions_close(struct open_transaction **all);

#endif
