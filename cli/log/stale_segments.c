#include "cli/log/stale_segments.h"

#include <inttypes.h>

#include "cli/base/text.h"
#include "journal/format/salvage.h"
#include "journal/format/scan.h"

struct extent {
    int64_t end;
    int64_t before_last; /* The end of the batch before the last one. */
    struct record_batch_header last;
    uint64_t batches_beyond; /* Valid ones that reach into the next segment. */
};

/* Counts the valid batches below next_base, and finds their end. */
static int salvage_all(struct salvage *s)
{
    struct salvage_gap gap;
    int rc = salvage_open(s);
    while (rc == 0 && (rc = salvage_next(s, &gap)) == 1) rc = 0;
    salvage_close(s);
    return rc;
}

/* It reads more than the headers only if they are corrupt, or overlap the next segment. */
static int measure_file(struct fs *fs, struct file *file, int64_t base, int64_t next_base,
                        struct extent *x)
{
    uint64_t size = 0;
    int rc = fs->ops->size(fs, file, &size);
    if (rc != 0) return rc;

    struct scan s = scan_of((struct scan_source){.fs = fs, .file = file}, base, 0, size, base);
    while ((rc = scan_next(&s)) == 1)
        *x = (struct extent){.end = s.offset_min, .before_last = x->end, .last = s.header};
    scan_close(&s);
    if (rc != -ERR_CORRUPT && (rc != 0 || x->end <= next_base)) return rc;

    struct salvage all = {.fs = fs, .file = file, .base = base, .next_base = SALVAGE_NO_NEXT};
    struct salvage own = all;
    own.next_base = next_base;
    rc = salvage_all(&all);
    if (rc == 0) rc = salvage_all(&own);
    x->end = all.offset;
    if (all.batches > own.batches) x->batches_beyond = all.batches - own.batches;
    return rc;
}

static int measure(struct fs *fs, const char *dir, int64_t base, int64_t next_base,
                   struct extent *x)
{
    struct path path = files_segment(dir, base, ".log");
    struct file *file = NULL;
    *x = (struct extent){.end = base};
    int rc = fs->ops->open(fs, path.text, FS_READ, &file);
    if (rc == 0) rc = measure_file(fs, file, base, next_base, x);
    if (file != NULL) fs->ops->close(fs, file);
    return rc == 0 ? EXIT_OK : fail("%s: %s", path.text, err_text(rc));
}

/* No checksum covers a base offset, so a single batch beyond the segment may be corrupt. It then
 * fits before the covered segments, and those end with another batch at its offsets. */
static bool is_misplaced(const struct extent *x, int64_t next_base, const struct extent *covered)
{
    bool is_same = covered->last.base_offset == x->last.base_offset &&
                   covered->last.max_timestamp == x->last.max_timestamp;
    bool fits = x->before_last + x->last.last_offset_delta + 1 == next_base;
    return fits && covered->end == x->end && !is_same;
}

/* *next receives the index of the current segment that follows segment `i`. */
static int skip_covered(struct fs *fs, const char *dir, const struct bases *logs, uint32_t i,
                        uint32_t *next)
{
    struct extent x, covered = {0};
    int64_t base = logs->items[i], next_base = logs->items[i + 1];
    int status = measure(fs, dir, base, next_base, &x);
    if (status != EXIT_OK || x.batches_beyond == 0) return status;

    uint32_t k = i + 1;
    bool is_join = bases_have(logs, x.end);
    for (; status == EXIT_OK && is_join && logs->items[k] < x.end; k++) {
        status = measure(fs, dir, logs->items[k], x.end, &covered);
        is_join = covered.batches_beyond == 0;
    }
    if (status != EXIT_OK) return status;
    if (x.batches_beyond == 1 && (!is_join || is_misplaced(&x, next_base, &covered)))
        return EXIT_OK;
    if (!is_join)
        return fail("%s: segment %" PRId64 " ends at offset %" PRId64 ", but the next one begins "
                    "at %" PRId64 ". The files are from different times, and nothing shows which "
                    "are current; nothing was changed. Copy the directory again with `rsync "
                    "--delete`, or move the outdated segments elsewhere",
                    dir, base, x.end, next_base);
    *next = k;
    return EXIT_OK;
}

int stale_segments_find(struct fs *fs, const char *dir, struct bases *logs, struct bases *stale)
{
    struct bases current = {0};
    int status = EXIT_OK;
    for (uint32_t i = 0, next; status == EXIT_OK && i < logs->count; i = next) {
        next = i + 1;
        if (next < logs->count) status = skip_covered(fs, dir, logs, i, &next);
        bases_add(&current, logs->items[i]);
        while (++i < next) bases_add(stale, logs->items[i]);
    }
    bases_close(logs);
    *logs = current;
    return status;
}
