/* aborted_lookup.h -- tells whether a batch belongs to one of several aborted transactions. Pure.
 */
#ifndef JOURNAL_FORMAT_ABORTED_LOOKUP_H
#define JOURNAL_FORMAT_ABORTED_LOOKUP_H

#include "journal/format/aborted.h"
#include "proto/kafka/kafka_batch.h"

/* The transactions must be sorted by aborted_lookup_sort(). A marker is never aborted. */
bool aborted_lookup_has(const struct aborted_txn *txns, uint32_t count,
                        const struct record_batch_header *header);

void aborted_lookup_sort(struct aborted_txn *txns, uint32_t count);

#endif
