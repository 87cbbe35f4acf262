/* quarantine.h -- moves data that leaves a log without a proof to the quarantine (DESIGN 6.18).
 *
 * An *entry* is a directory in LOG_DIR/quarantine/, with segment files and a label (label.h).
 * broker/quarantine/ lists and removes entries. Jobs call these functions: every call blocks.
 *
 *   (1) Data is durable in an entry before it leaves the log.
 *   (2) A segment is only renamed. A part of one is copied once.
 *   (3) An entry has a temporary name while it grows. After a crash, it is an entry all the same.
 *   (4) If a full disk has no space for the label, the entry has none, and counts as a last copy.
 *
 * Earlier releases have left *old files* in the directories of replicas (*.kept, *.rotten), and
 * directories whose names end in "-stray".
 */
#ifndef JOURNAL_FORMAT_QUARANTINE_H
#define JOURNAL_FORMAT_QUARANTINE_H

#include "journal/format/cause.h"
#include "journal/format/files.h"
#include "journal/format/label.h"

#define QUARANTINE_DIR "quarantine"
#define QUARANTINE_TEMPORARY ".tmp"
#define QUARANTINE_STRAY "-stray"
#define KEPT_EXTENSION ".kept"
/* A data object that an earlier release has saved in kept/ in the bucket. The number before this
 * extension is the size of its batches; its index follows them. */
#define KEPT_OBJECT_EXTENSION ".object" KEPT_EXTENSION

/* An entry for a part of the log in `dir`. The caller sets the first two fields and zeroes the
 * rest. The entry is created with its first byte. */
struct new_entry {
    const char *dir;
    struct quarantine_cause cause;
    struct path path; /* "": it does not exist. */
};

/* Renames a file of the log, which becomes the segment `base` of the entry. A missing or empty file
 * is left alone. The caller syncs its own directory after quarantine_commit(). */
MUST_USE int quarantine_move(struct fs *fs, struct new_entry *e, const char *path, int64_t base);
/* Copies the bytes [at, size) of a file in the same way. */
MUST_USE int quarantine_copy(struct fs *fs, struct new_entry *e, struct file *file, uint64_t at,
                             uint64_t size, int64_t base);
/* Creates the entry now, for a caller that adds a file itself. */
MUST_USE int quarantine_begin(struct fs *fs, struct new_entry *e);
/* Gives the entry its final name. It must follow the functions above, also after an error. */
MUST_USE int quarantine_commit(struct fs *fs, struct new_entry *e);

/* Makes one entry of the segments that overlap the range. `bases` ascend, and the last segment ends
 * at `end`. The caller then removes the other files. */
MUST_USE int quarantine_keep_range(struct fs *fs, const char *dir, const struct kept_range *range,
                                   const int64_t *bases, uint32_t count, int64_t end);

/* The same, but the other segments leave the log, too: oldest first, and each one durably, so that
 * a crash leaves no gap. -ERR_FULL: all have left, but some were not kept. */
MUST_USE int quarantine_remove_in_order(struct fs *fs, const char *dir,
                                        const struct kept_range *range, const int64_t *bases,
                                        uint32_t count, int64_t end);

/* Removes a log that quarantine_doom_log() has renamed. The segments that overlap the range first
 * become an entry, unless the disk is full: a new replica elsewhere begins at the log start offset.
 */
MUST_USE int quarantine_remove_doomed(struct fs *fs, const char *doomed,
                                      const struct kept_range *range);

/* Renames the directory of a log that is closed. *entry receives its path. If a full disk has no
 * space for the quarantine's folder, the log becomes a stray in its log directory. `unique` is the
 * end of the entry's name; with NULL, it is chosen. */
MUST_USE int quarantine_take_log(struct fs *fs, const char *dir, const char *unique,
                                 struct quarantine_cause cause, struct path *entry);
/* Returns the path of that entry, or of that stray. */
struct path quarantine_path(const char *dir, const char *unique, bool is_stray);
/* The reverse: the entry becomes the directory of a replica. */
MUST_USE int quarantine_take_back(struct fs *fs, const char *entry, const char *dir);

/* Renames the directory of a log whose records need not be kept, durably. The caller then removes
 * `doomed`, if it exists. With `keeps_old_files`, those first become an entry. */
MUST_USE int quarantine_doom_log(struct fs *fs, const char *dir, const char *doomed,
                                 bool keeps_old_files);

/* Commits the entries that a crash has interrupted. No log of the directory may be open. */
MUST_USE int quarantine_recover(struct fs *fs, const char *log_dir);

/* Returns what the name and the files of a directory say about its log, as a last copy. The topic
 * is empty if the name is not TOPIC-PARTITION, with any ending after a dot. */
struct label quarantine_identify(struct fs *fs, const char *dir);
MUST_USE int quarantine_store_label(struct fs *fs, const char *dir, const char *name,
                                    const struct label *label);

bool quarantine_is_old_file(const char *name);

#endif
