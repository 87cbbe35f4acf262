/* open_transactions.h -- finds the transactions whose markers are beyond the end of a manifest.
 * The functions block, so they run in jobs.
 *
 * Only stable records are uploaded, so all these transactions have ended. The index of the last
 * object lists each one that has aborted. The others have committed, and only their batches show
 * them. So those are read backwards, until 256 KiB or the rest of an object have no transactional
 * batch, or up to a limit.
 */
#ifndef BROKER_TIER_RECOVERY_OPEN_TRANSACTIONS_H
#define BROKER_TIER_RECOVERY_OPEN_TRANSACTIONS_H

#include "common/base/hash_table.h"
#include "journal/remote/load.h"

enum open_outcome { OPEN_ABORTED, OPEN_COMMITTED, OPEN_NONE /* Its marker is in the bucket. */ };

struct open_transaction {
    int64_t producer_id;
    enum open_outcome outcome;
    UT_hash_handle hh;
};

/* Adds an entry for each producer that it meets to *out, a uthash that is empty. Returns the errors
 * of load.h. The manifest must have an object. */
MUST_USE int open_transactions_load(struct store_call *c, const struct manifest *m,
                                    struct open_transaction **out);

/* Returns NULL if the producer has no entry. */
struct open_transaction *open_transactions_find(struct open_transaction *all, int64_t producer_id);

void open_transactions_close(struct open_transaction **all);

#endif
