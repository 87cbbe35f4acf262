/* log_repair.h -- `jackdaw log repair`: removes corrupt batches from a partition's log, so that the
 * partition can have a leader and the remaining records can be read. log.c calls it on the main
 * thread.
 *
 * It is for a partition without another in-sync replica. If there is one, the broker fetches the
 * corrupt batches from it (broker/partition/steps/corruption.h). The broker of the directory must
 * be stopped, and cannot start during the repair.
 *
 * Only damaged segments are changed. Valid batches keep their offsets. An empty batch header
 * replaces lost records, as after compaction: no offset is assigned twice, and a segment ends where
 * the next one begins. The original segment goes to the quarantine
 * (journal/format/quarantine.h).
 *
 * The log states the lost offsets first (journal/format/statement.h), so the cluster does not take
 * it for complete. Stale segments are removed (stale_segments.h).
 *
 * After a crash each segment is either the old or the new one. Running the command again completes
 * the repair. */
#ifndef CLI_LOG_LOG_REPAIR_H
#define CLI_LOG_LOG_REPAIR_H

#include <stdbool.h>

/* Prints the errors in the directory and the changes that repair them. With `yes` it applies the
 * changes. Returns an exit status. */
int log_repair(const char *directory, bool yes);

#endif
