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
 *   - log.dirs did not list a directory for a while, and the replica was fetched again from other
 *     brokers: the longer log is kept or, if they diverge, the one that was used last. The other
 *     one goes to the quarantine.
 *   - The same, but there was no other replica: the two logs have nothing in common, and both hold
 *     records that exist nowhere else. An operator must choose.
 *   - The replicas belong to two topics of the same name: the metadata decide (image.c).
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
 * neither disk has failed. Returns `a` if an operator has to choose. Changes nothing. */
const char *duplicates_choose(struct fs *fs, const char *a, const char *b);

#endif
