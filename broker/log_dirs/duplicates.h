/* duplicates.h -- decides which replica to keep when two log directories hold the same partition.
 *
 * The boot job of the controller link calls this module. Every call blocks.
 *
 * Causes of duplicate replicas, and what happens to them:
 *   - The broker stopped after it had copied a replica to another directory and before it had
 *     deleted the source. The copy is complete and marked as the replacement: the source is
 *     deleted.
 *   - A replica was created again while its directory was missing, and is still empty: the empty
 *     one is deleted.
 *   - A disk failed, and the replica was created again on another disk: the older one goes to
 *     the quarantine.
 *   - log.dirs did not list a directory for a while, and the replica was created again: the longer
 *     log is kept or, if they diverge, the one that was used last. The other one goes to the
 *     quarantine, where it stays if it may be a last copy.
 *   - The replicas belong to two topics of the same name: the metadata decide (image.c).
 *   - One of the replicas cannot be read: the replica is offline, and both stay where they are.
 */
#ifndef BROKER_LOG_DIRS_DUPLICATES_H
#define BROKER_LOG_DIRS_DUPLICATES_H

#include "broker/log_dirs/dirs.h"
#include "journal/format/files.h"

struct duplicates_report {
    uint32_t aside_count;
    struct path aside; /* One of the new entries of the quarantine. */
};

/* Does nothing if the entry has no duplicate. */
void duplicates_resolve(struct fs *fs, struct log_dirs *dirs, struct dir_entry *e,
                        struct duplicates_report *report);

/* Returns which of two directories with the same topic ID duplicates_resolve() would keep, if
 * neither disk has failed. Returns `a` if one cannot be read. Changes nothing. */
const char *duplicates_choose(struct fs *fs, const char *a, const char *b);

#endif
