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
 *   - A disk failed, and the replica was created again on another disk: the older one is renamed.
 *   - log.dirs did not list a directory for a while, and the replica was fetched again from other
 *     brokers: the longer log is kept or, if they diverge, the one that was used last. The other
 *     one is renamed.
 *   - The same, but there was no other replica: the two logs have nothing in common, and both hold
 *     records that exist nowhere else. An operator must choose.
 *   - The replicas belong to two topics of the same name: the metadata decide (image.c).
 */
#ifndef BROKER_LOG_DIRS_DUPLICATES_H
#define BROKER_LOG_DIRS_DUPLICATES_H

#include "broker/log_dirs/dirs.h"
#include "common/fs.h"

#define DUPLICATE_FAILED_SUFFIX ".failed-stray"
#define DUPLICATE_OLDER_SUFFIX ".older-stray"

struct duplicates_report {
    uint32_t aside_count;
    char aside[FS_PATH_MAX + META_NAME_MAX + 32]; /* One of the renamed replicas. */
};

/* Does nothing if the entry has no duplicate. */
void duplicates_resolve(struct fs *fs, struct log_dirs *dirs, struct dir_entry *e,
                        struct duplicates_report *report);

/* Returns which of two directories with the same topic ID duplicates_resolve() would keep, if
 * neither disk has failed. Returns `a` if an operator has to choose. Changes nothing. */
const char *duplicates_choose(struct fs *fs, const char *a, const char *b);

struct replica_summary {
    struct uuid topic_id; /* Zeros: there is no partition.metadata. */
    uint64_t size_bytes;
    int64_t start;      /* The base offset of the first segment. */
    int64_t end;        /* That of the last valid batch. */
    int32_t last_epoch; /* -1: none. */
    bool has_kept;      /* journal/format/kept.h */
    struct histories histories; /* What it has recorded. */
};

/* Reads the directory of a replica that is not open, including its last segment. */
MUST_USE int duplicates_summarize(struct fs *fs, const char *path, struct replica_summary *out);

#endif
