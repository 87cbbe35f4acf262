/* repair_txns.h -- keeps aborted transactions aborted when `log repair` removes their markers.
 *
 * Without its marker, a transaction takes the outcome of its producer's next one. The .txnindex
 * files list the abort markers, so those are written again. A lost commit marker leaves no trace;
 * the operator gets a warning. The caller passes the valid ranges and the gaps in offset order. */
#ifndef CLI_LOG_REPAIR_TXNS_H
#define CLI_LOG_REPAIR_TXNS_H

#include "cli/log/log_txns.h"
#include "journal/format/aborted.h"
#include "journal/format/files.h"
#include "journal/format/salvage.h"
#include "journal/format/scan.h"
#include "proto/records/txn_marker.h"

struct restored_marker {
    int64_t offset;
    struct txn_marker marker;
};

/* Zeroed is empty. */
struct repair_txns {
    struct aborted aborted;
    struct log_txns seen;
    struct restored_marker *restored; /* In offset order. */
    size_t restored_count;
};

/* Reads the .txnindex files with these base offsets, ascending. */
MUST_USE int repair_txns_load(struct repair_txns *t, struct fs *fs, const char *dir,
                              const struct bases *indexes);

/* Reads a range of valid batches, and closes the scan. */
MUST_USE int repair_txns_read(struct repair_txns *t, struct scan s);

/* Adds the markers to restore in the gap, and prints them and the warnings. */
void repair_txns_on_gap(struct repair_txns *t, const struct salvage_gap *gap);

/* Makes the broker rebuild its state of transactions from `offset` on. */
MUST_USE int repair_txns_invalidate(const struct repair_txns *t, struct fs *fs, const char *dir,
                                    int64_t offset);

void repair_txns_close(struct repair_txns *t);

#endif
