/* entries.h -- the transactional IDs of a coordinator. It passes events to their cores and carries
 * out the effects, on the coordinator's shard. A function that takes an entry may free it, if its
 * ID has expired or was never stored. */
#ifndef BROKER_TRANSACTIONS_ENTRIES_H
#define BROKER_TRANSACTIONS_ENTRIES_H

#include "broker/transactions/types.h"

/* Finishes the op now or later. */
void txn_entry_start_op(struct txn_entry *e, struct txn_op *op);

void txn_entry_on_loaded(struct txn_entry *e);
void txn_entry_on_restored(struct txn_entry *e, const char *topic);
void txn_entry_on_timer(struct txn_entry *e);

/* For an entry in transactions->planned. */
void txn_entry_start_write(struct txn_entry *e);
void txn_entry_on_write(struct coordinator *c, struct coordinator_write *w,
                        enum write_result result, int16_t error);

struct txn_entry *txn_entry_find(const struct txn_coordinator *c, struct slice id);
struct txn_entry *txn_entry_find_or_add(struct txn_coordinator *c, struct slice id);

/* Its waiting requests get NOT_COORDINATOR, unless the shard closes. */
void txn_entry_remove(struct txn_entry *e, bool is_closing);

#endif
