/* txn_errors.h -- checks the errors that a transactional producer cannot retry.
 *
 *   [fatal] A producer gets one only if another instance has been initialized, its transaction may
 *           have timed out or lost records to the restore of a topic, or its transactional ID may
 *           have expired.
 */
#ifndef TESTS_SIM_CLIENTS_TXN_ERRORS_H
#define TESTS_SIM_CLIENTS_TXN_ERRORS_H

#include "tests/sim/clients/txn_requests.h"
#include "tests/sim/oracles/txn_history.h"

struct txn_times {
    uint32_t timeout_ms; /* transaction.timeout.ms */
    uint64_t init_us;   /* When it sent its last successful InitProducerId without a producer ID. */
    uint64_t begin_us;  /* When its last transaction began. */
    uint64_t active_us; /* The coordinator has changed the ID's state since then. */
    bool may_be_cancelled; /* A topic of its transaction may have been restored. */
};

void txn_errors_check(struct txn_history *t, const struct txn_sender *who,
                      const struct txn_times *times, int16_t api, uint32_t broker, int16_t error);

#endif
