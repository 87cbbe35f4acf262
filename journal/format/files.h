/* files.h -- file names in a journal's directory, and operations on single files.
 *
 * Jobs call these functions, on an I/O thread: every call that takes a `struct fs` blocks. */
#ifndef JOURNAL_FORMAT_FILES_H
#define JOURNAL_FORMAT_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/fs.h"
#include "journal/format/contents.h"
#include "journal/format/epochs.h"

#define SEGMENT_NAME_MAX 64
#define CHECKPOINT_NAME "leader-epoch-checkpoint"
#define CHECKPOINT_MAX ((size_t)16 * 1024 * 1024)
#define DIGEST_NAME ".jackdaw-digest" /* digest.h */

struct path {
    char text[FS_PATH_MAX + SEGMENT_NAME_MAX];
};

/* "dir/00000000000000000042.log" */
struct path files_segment(const char *dir, int64_t base, const char *extension);
struct path files_named(const char *dir, const char *name);

/* A growing list of base offsets, taken from file names. A zeroed struct is empty. */
struct bases {
    int64_t *items;
    uint32_t count;
    uint32_t capacity;
};
void bases_add(struct bases *b, int64_t base);
void bases_sort(struct bases *b);
bool bases_have(const struct bases *b, int64_t base);
void bases_close(struct bases *b);

/* Whether `name` is 20 digits and `extension`. *base receives the number. */
bool files_parse_as(const char *name, const char *extension, int64_t *base);

/* Parses the name of a segment file. Returns 0 with the base offset and the extension; -ERR_INVALID
 * if the name has a segment file's extension but not 20 digits; -ERR_ABSENT for any other name. */
int files_parse(const char *name, int64_t *base, const char **extension);

/* Replaces a file's content by `size` bytes. Not atomic: the file can be rebuilt. */
MUST_USE int files_store(struct fs *fs, const struct path *path, const void *bytes, size_t size,
                         bool sync);

/* Writes `size` bytes at `from`. If `from` is 0, the file is truncated first. */
MUST_USE int files_extend(struct fs *fs, const struct path *path, const void *bytes, uint64_t from,
                          size_t size);

/* Overwrites the beginning of a file. Longer old content remains after it. */
MUST_USE int files_overwrite(struct fs *fs, const struct path *path, const void *bytes,
                             size_t size);

/* Appends the bytes [at, end) of `from` to `to`, or fewer if `from` ends earlier. *size is the size
 * of `to` and is updated. */
MUST_USE int files_append(struct fs *fs, struct file *from, uint64_t at, uint64_t end,
                          struct file *to, uint64_t *size);

/* Makes a durable file of the bytes [at, end) of `from`. It appears under its name only when it is
 * complete. The caller syncs the directory. */
MUST_USE int files_store_part(struct fs *fs, const char *path, struct file *from, uint64_t at,
                              uint64_t end);

/* The sorted names in a directory. A zeroed struct is empty. */
struct file_list {
    struct listed_file {
        char *name;
        uint64_t size_bytes;
    } * items;
    uint32_t count;
};
/* Adds the directories, or else the files, whose names `wants` accepts. */
MUST_USE int files_list(struct fs *fs, const char *dir, bool are_dirs, bool (*wants)(const char *),
                        struct file_list *out);
void file_list_close(struct file_list *l);

/* Reads the topic ID from partition.metadata. Returns -ERR_ABSENT if there is no such file. */
#define PARTITION_METADATA_MAX_BYTES 256
MUST_USE int files_read_topic_id(struct fs *fs, const char *dir, struct uuid *topic_id);

/* Writes both index files of a segment. */
MUST_USE int files_store_indexes(struct fs *fs, const char *dir, const struct contents *c,
                                 bool sync);
MUST_USE int files_remove_indexes(struct fs *fs, const char *dir, int64_t base);

/* Syncs a file by name. A missing file is not an error. */
MUST_USE int files_sync(struct fs *fs, const struct path *path);

/* Removes a segment's files: the log first, then the indexes and the snapshot at its base offset.
 * Missing files are not an error. */
MUST_USE int files_remove_segment(struct fs *fs, const char *dir, int64_t base);

/* Removes a segment in two steps, as Kafka does: the first renames its files to *.deleted,
 * beginning with the log; the second removes them. */
MUST_USE int files_mark_deleted(struct fs *fs, const char *dir, int64_t base, bool keeps_snapshot);
MUST_USE int files_purge_segment(struct fs *fs, const char *dir, int64_t base);

/* May precede either kind of removal, and makes its first step durable. If the oldest segment goes
 * first, a power failure leaves neither a gap nor a segment without its snapshot. */
MUST_USE int files_remove_log_durably(struct fs *fs, const char *dir, int64_t base);

/* Must be called before anything that the digest describes is changed. A missing file is not an
 * error. */
MUST_USE int files_remove_digest(struct fs *fs, const char *dir);

/* Writes and reads leader-epoch-checkpoint, version 0. Loading returns -ERR_ABSENT or -ERR_CORRUPT
 * with an empty *e. */
MUST_USE int files_store_epochs(struct fs *fs, const char *dir, const struct epochs *e);
MUST_USE int files_load_epochs(struct fs *fs, const char *dir, struct epochs *e);

/* Syncs the directory, so that its file names survive a power failure. files_sync_parent() syncs
 * the parent directory, which holds the directory's own name. */
MUST_USE int files_sync_parent(struct fs *fs, const char *dir);
MUST_USE int files_sync_names(struct fs *fs, const char *dir, bool parent_too);

#endif
