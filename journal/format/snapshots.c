#include "journal/format/snapshots.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "journal/format/aborted_files.h"
#include "journal/format/scan.h"

#define EXTENSION ".snapshot"

struct snapshot_bytes snapshots_save(const struct observer *o)
{
    struct snapshot_bytes s = {0};
    if (o->save == NULL) return s;

    struct writer out = writer_with(SNAPSHOT_BYTES_MAX);
    o->save(o->self, &out);
    ended_save(o->ended, &out);
    if (writer_ok(&out)) s.bytes = writer_take(&out, &s.size);
    writer_close(&out);
    return s;
}

struct snapshot_bytes snapshots_copy(struct slice bytes)
{
    if (bytes.size == 0) return (struct snapshot_bytes){0};

    struct snapshot_bytes s = {.bytes = malloc(bytes.size), .size = bytes.size};
    CHECK(s.bytes != NULL);
    memcpy(s.bytes, bytes.data, bytes.size);
    return s;
}

void snapshots_free(struct snapshot_bytes *s)
{
    free(s->bytes);
    *s = (struct snapshot_bytes){0};
}

int snapshots_store(struct fs *fs, const char *dir, int64_t offset, const struct snapshot_bytes *s)
{
    if (s->bytes == NULL) return 0;
    struct path path = files_segment(dir, offset, EXTENSION);
    return files_store(fs, &path, s->bytes, s->size, false);
}

int snapshots_sync(struct fs *fs, const char *dir, int64_t offset)
{
    struct path path = files_segment(dir, offset, EXTENSION);
    int rc = files_sync(fs, &path);
    return rc == 0 ? files_sync_names(fs, dir, false) : rc;
}

static void visit(void *arg, const struct fs_entry *entry)
{
    int64_t offset = 0;
    if (!entry->is_dir && files_parse_as(entry->name, EXTENSION, &offset)) bases_add(arg, offset);
}

int snapshots_list(struct fs *fs, const char *dir, struct bases *out)
{
    int rc = fs->ops->list(fs, dir, visit, out);
    bases_sort(out);
    return rc;
}

int snapshots_remove(struct fs *fs, const char *dir, int64_t offset)
{
    struct path path = files_segment(dir, offset, EXTENSION);
    int rc = fs->ops->unlink(fs, path.text);
    return rc == -ERR_ABSENT ? 0 : rc;
}

int snapshots_truncate(struct fs *fs, const char *dir, int64_t end_offset, uint32_t *count)
{
    struct bases all = {0};
    int rc = snapshots_list(fs, dir, &all);
    *count = 0;
    while (rc == 0 && all.count > 0 && all.items[all.count - 1] > end_offset) {
        rc = snapshots_remove(fs, dir, all.items[--all.count]);
        ++*count;
    }
    bases_close(&all);
    return rc;
}

int snapshots_remove_up_to(struct fs *fs, const char *dir, int64_t offset)
{
    struct bases all = {0};
    int rc = snapshots_list(fs, dir, &all);
    for (uint32_t i = 0; rc == 0 && i < all.count && all.items[i] <= offset; i++) {
        rc = snapshots_remove(fs, dir, all.items[i]);
    }
    bases_close(&all);
    return rc == 0 ? files_sync_names(fs, dir, false) : rc;
}

static bool restore(struct fs *fs, const char *dir, const struct observer *o, int64_t offset,
                    struct restore_target *target, bool *has_io_error)
{
    struct path path = files_segment(dir, offset, EXTENSION);
    uint8_t *bytes = NULL;
    size_t size = 0;
    int rc = fs_read_file(fs, path.text, SNAPSHOT_BYTES_MAX, &bytes, &size);
    *has_io_error |= rc == -ERR_IO;
    enum observer_restored result =
        rc == 0 ? observer_restore(o, slice_of(bytes, size), offset, target) : OBSERVER_CORRUPT;
    free(bytes);
    if (result == OBSERVER_CORRUPT && !target->is_read_only)
        (void)snapshots_remove(fs, dir, offset);
    return result == OBSERVER_RESTORED;
}

static int64_t restore_newest(struct fs *fs, const char *dir, const struct observer *o,
                              int64_t end_offset, struct restore_target *target, bool *has_io_error)
{
    CHECK(observer_is_saved(o));
    struct bases all = {0};
    int64_t found = -1;
    /* If the directory cannot be listed, the whole log is scanned again. */
    *has_io_error = snapshots_list(fs, dir, &all) < 0;
    if (*has_io_error) all.count = 0;
    for (uint32_t i = all.count; found < 0 && i > 0; i--) {
        int64_t offset = all.items[i - 1];
        if (offset <= end_offset && restore(fs, dir, o, offset, target, has_io_error))
            found = offset;
    }
    bases_close(&all);
    if (found < 0) CHECK(observer_restore(o, (struct slice){0}, -1, target) == OBSERVER_RESTORED);
    return found;
}

int64_t snapshots_restore(struct fs *fs, const char *dir, const struct observer *o,
                          int64_t end_offset, struct restore_target *target)
{
    bool has_io_error;
    return restore_newest(fs, dir, o, end_offset, target, &has_io_error);
}

static int observe_batch(const struct observer *o, const struct observed_log *log, struct scan *s)
{
    bool must_read = observer_must_validate(o, &s->header) || batch_is_control(&s->header);
    int rc = must_read ? scan_verify(s) : 0;
    if (rc == 0) observer_note(o, log->base, &s->header, must_read ? s->batch : (struct slice){0});
    return rc;
}

/* Observes the batches in [from, until) of a segment. *valid_end: the offset that it reached. */
static int observe_log(struct fs *fs, const char *dir, const struct observer *o,
                       const struct observed_log *log, int64_t from, int64_t until,
                       int64_t *valid_end)
{
    struct path path = files_segment(dir, log->base, ".log");
    struct scan_source source = {.fs = fs};
    int rc = fs->ops->open(fs, path.text, FS_READ, &source.file);
    if (rc < 0) return rc;

    struct scan s = scan_of(source, log->base, 0, log->size, log->base);
    *valid_end = log->base;
    while (*valid_end < until && (rc = scan_next_confirmed(&s, log->end_offset)) == 1) {
        if (s.offset_min > log->end_offset) rc = -ERR_CORRUPT; /* No checksum covers that. */
        if (rc < 0 || s.offset_min > until) break;
        if (s.header.base_offset >= from) rc = observe_batch(o, log, &s);
        if (rc < 0) break;
        *valid_end = s.offset_min;
    }
    scan_close(&s);
    fs->ops->close(fs, source.file);
    return rc < 0 ? rc : 0;
}

int snapshots_store_aborted(struct fs *fs, const char *dir, const struct observer *o,
                            const struct observed_log *logs, uint32_t count, int64_t from)
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        int64_t next = i + 1 < count ? logs[i + 1].base : INT64_MAX;
        if (next > from) rc = aborted_files_store(fs, dir, &o->ended->aborted, logs[i].base, next);
    }
    return rc;
}

int snapshots_observe(struct fs *fs, const char *dir, const struct observer *o,
                      const struct observed_log *logs, uint32_t count, int64_t end_offset)
{
    bool had_aborted = o->ended->aborted.count > 0;
    struct restore_target target = {.log_base = count > 0 ? logs[0].base : end_offset};
    int64_t from = snapshots_restore(fs, dir, o, end_offset, &target);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        int64_t next = i + 1 < count ? logs[i + 1].base : end_offset;
        if (next > from) rc = observe_log(fs, dir, o, &logs[i], from, INT64_MAX, &(int64_t){0});
    }
    if (rc < 0 || (!had_aborted && o->ended->aborted.count == 0)) return rc;
    return snapshots_store_aborted(fs, dir, o, logs, count, from);
}

int snapshots_observe_until(struct fs *fs, const char *dir, const struct observer *o,
                            const struct observed_log *logs, uint32_t count, int64_t offset,
                            int64_t *restored, int64_t *valid_end)
{
    CHECK(count > 0);

    struct restore_target target = {.log_base = logs[0].base, .is_read_only = true};
    bool has_io_error;
    int64_t from = *restored = restore_newest(fs, dir, o, offset, &target, &has_io_error);
    /* Only a snapshot has the producers of the records below the first segment. */
    if (has_io_error && from < logs[0].base) return -ERR_IO;

    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        int64_t next = i + 1 < count ? logs[i + 1].base : offset;
        if (next > from && next > logs[i].base)
            rc = observe_log(fs, dir, o, &logs[i], from, offset, valid_end);
    }
    return rc;
}
