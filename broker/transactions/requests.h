/* requests.h -- the requests to a transaction coordinator, at the shard that owns their IDs. Each
 * function responds now or later. */
#ifndef BROKER_TRANSACTIONS_REQUESTS_H
#define BROKER_TRANSACTIONS_REQUESTS_H

#include "broker/transactions/types.h"

/* InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn (requests.c). */
void txn_request_change(struct transactions *ts, struct coordinator_request *req);

/* DescribeTransactions and ListTransactions (requests_admin.c). */
void txn_request_describe(struct transactions *ts, struct coordinator_request *req);
void txn_request_list(struct transactions *ts, struct coordinator_request *req);

/* Returns the active coordinator of the ID. Otherwise returns NULL and sets *error. */
struct txn_coordinator *txn_request_coordinator(const struct transactions *ts,
                                                const struct coordinator_request *req,
                                                struct slice id, int16_t *error);

#endif
