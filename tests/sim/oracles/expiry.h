/* expiry.h -- checks what compaction and the final deletion of topics have removed. It reads the
 * disks of all in-sync replicas, because each of them can be elected and then serves that log.
 *
 *   [revived] A replica that lacks the last tombstone of a key has no earlier value of it. One that
 *             lacks the marker of an aborted transaction has none of its records. A mirror needs
 *             no tombstone that its source had replaced before the copy.
 *   [early]   By the true time, a tombstone stays for delete.retention.ms, and a deleted topic can
 *             be restored for file.delete.delay.ms.
 */
#ifndef TESTS_SIM_ORACLES_EXPIRY_H
#define TESTS_SIM_ORACLES_EXPIRY_H

#include "tests/sim/oracles/oracles_state.h"

#define EXPIRY_DELETED_MAX 16

/* Zeroed is empty. */
struct expiry {
    uint64_t checked_us;
    uint32_t deleted_count; /* At the last check. */
    struct {
        struct uuid id;
        uint64_t since_us;
        int64_t due_ms;
    } deleted[EXPIRY_DELETED_MAX];
};

/* Between turns. */
void expiry_check(struct expiry *e, struct oracles *o);

#endif
