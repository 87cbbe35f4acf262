/* compaction_check.h -- checks what is absent from a compacted partition. Consumers and the final
 * check use it.
 *
 *   [compacted] A record is absent only if it was aborted, or if a later record has its key and is
 *               neither aborted nor in an open transaction. A tombstone may expire.
 */
#ifndef TESTS_SIM_ORACLES_COMPACTION_CHECK_H
#define TESTS_SIM_ORACLES_COMPACTION_CHECK_H

#include "tests/sim/oracles/txn_history.h"

/* `batch` is the first that `who` finds at or after the offset `from`. */
void compaction_check(struct txn_history *t, uint32_t part, int64_t from, struct slice batch,
                      const char *who);

/* True if a reader may find no record of a producer at this offset of any partition. */
bool compaction_may_lack(struct txn_history *t, uint32_t part, int64_t offset);

/* True if the retention by time allows this log start offset. */
bool retention_may_expire(struct txn_history *t, uint32_t part, int64_t start,
                          int64_t retention_ms);
/* The same if the records below `from` may be deleted for another reason. */
bool retention_may_expire_from(struct txn_history *t, uint32_t part, int64_t from, int64_t start,
                               int64_t retention_ms);

#endif
