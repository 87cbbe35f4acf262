#include "tests/sim/cluster/disk_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"

#define DIRECTORY_SIZE 512
#define SEGMENTS_MAX 4096

/* Finds the next segment to read: the last that begins at or below `offset`, else the first. */
struct search {
    int64_t offset;
    int64_t found; /* -1: none yet. */
    int64_t after; /* The next one after `offset`; -1: none. */
};

static void visit_entry(void *arg, const struct fs_entry *entry)
{
    struct search *s = arg;
    size_t size = strlen(entry->name);
    if (size != 24 || strcmp(entry->name + 20, ".log") != 0) return;

    int64_t base = strtoll(entry->name, NULL, 10);
    if (base <= s->offset && base > s->found) s->found = base;
    if (base > s->offset && (s->after < 0 || base < s->after)) s->after = base;
}

static bool search(struct fs *fs, const char *dir, int64_t offset, struct search *out)
{
    *out = (struct search){.offset = offset, .found = -1, .after = -1};
    return fs->ops->list(fs, dir, visit_entry, out) == 0;
}

static void segment_path(const char *dir, int64_t segment, char path[DIRECTORY_SIZE])
{
    (void)snprintf(path, DIRECTORY_SIZE, "%s/%020" PRId64 ".log", dir, segment);
}

/* Much faster than a search if there are many segments. */
static bool has_segment(struct fs *fs, const char *dir, int64_t segment)
{
    char path[DIRECTORY_SIZE];
    struct file *file = NULL;
    segment_path(dir, segment, path);
    if (fs->ops->open(fs, path, FS_READ, &file) != 0) return false;

    fs->ops->close(fs, file);
    return true;
}

static size_t read_repaired(const struct disk_log *log, struct fs *fs, struct file *file,
                            const char *path, uint8_t *to, size_t size)
{
    size_t got = 0;
    CHECK(fs->ops->pread(fs, file, to, size, log->at, &got) == 0);
    if (log->repair != NULL) log->repair(log->repair_arg, path, log->at, to, got);
    return got;
}

static void place(struct disk_log *log, int64_t segment)
{
    log->segment = segment;
    log->at = 0;
    log->is_placed = true;
}

/* Reads the complete batches of one segment. Returns true at the end of its data. */
static bool read_segment(struct disk_log *log, struct fs *fs, struct file *file, const char *path,
                         int64_t limit, disk_log_visit *visit, void *arg, bool *has_more)
{
    uint64_t size = 0;
    CHECK(fs->ops->size(fs, file, &size) == 0);
    *has_more = true;
    while (log->at + BATCH_HEADER_SIZE <= size) {
        uint8_t head[BATCH_HEADER_SIZE];
        size_t got = read_repaired(log, fs, file, path, head, sizeof head);
        struct record_batch_header header;
        if (kafka_batch_peek(slice_of(head, got), &header) != BATCH_OK) return false;
        if (batch_last_offset(&header) + 1 > limit) return false;
        size_t bytes = batch_size(&header);
        if (log->at + bytes > size) return false;

        uint8_t *batch = malloc(bytes);
        CHECK(batch != NULL);
        CHECK(read_repaired(log, fs, file, path, batch, bytes) == bytes);
        log->at += bytes;
        log->next = batch_last_offset(&header) + 1;
        *has_more = visit(arg, slice_of(batch, bytes), &header);
        free(batch);
        if (!*has_more) return false;
    }
    return log->at >= size; /* After a move between log directories, the segment may be shorter. */
}

/* True if the next batch is where the cursor points. */
static bool is_at_next(const struct disk_log *log, struct fs *fs, struct file *file,
                       const char *path)
{
    uint8_t head[BATCH_HEADER_SIZE];
    size_t got = read_repaired(log, fs, file, path, head, sizeof head);
    struct record_batch_header header;
    return kafka_batch_peek(slice_of(head, got), &header) == BATCH_OK &&
           header.base_offset == log->next;
}

bool disk_log_read(struct disk_log *log, struct fs *fs, const char *dir, int64_t limit,
                   disk_log_visit *visit, void *arg)
{
    for (uint32_t i = 0; i < SEGMENTS_MAX; i++) {
        struct search s;
        if (!log->is_placed) {
            if (!search(fs, dir, log->next, &s)) return false;
            if (s.found < 0 && s.after < 0) return true;
            place(log, s.found >= 0 ? s.found : s.after);
        }
        char path[DIRECTORY_SIZE];
        segment_path(dir, log->segment, path);
        struct file *file = NULL;
        if (fs->ops->open(fs, path, FS_READ, &file) != 0) {
            log->is_placed = false; /* Removed, or the directory is gone. */
            if (!search(fs, dir, log->next, &s)) return false;
            if (s.found < 0 && s.after < 0) return true;
            continue;
        }
        if (log->is_compacted && !is_at_next(log, fs, file, path)) log->at = 0;
        bool has_more;
        bool at_end = read_segment(log, fs, file, path, limit, visit, arg, &has_more);
        fs->ops->close(fs, file);
        if (!at_end || !has_more || log->next >= limit) return true;
        if (log->next > log->segment && has_segment(fs, dir, log->next)) {
            place(log, log->next);
            continue;
        }
        if (!search(fs, dir, log->next, &s)) return false;
        int64_t next = s.found > log->segment ? s.found : s.after;
        if (next <= log->segment) return true;
        place(log, next);
    }
    return true;
}
