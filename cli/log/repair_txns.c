#include "cli/log/repair_txns.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/base/text.h"
#include "journal/format/snapshots.h"

void repair_txns_close(struct repair_txns *t)
{
    aborted_close(&t->aborted);
    log_txns_close(&t->seen);
    free(t->restored);
    *t = (struct repair_txns){0};
}

int repair_txns_load(struct repair_txns *t, struct fs *fs, const char *dir,
                     const struct bases *indexes)
{
    for (uint32_t i = 0; i < indexes->count; i++) {
        struct path path = files_segment(dir, indexes->items[i], ABORTED_EXTENSION);
        int64_t end = i + 1 < indexes->count ? indexes->items[i + 1] : INT64_MAX;
        uint8_t *bytes = NULL;
        size_t size = 0;
        int rc = fs_read_file(fs, path.text, SEGMENT_BYTES_MAX, &bytes, &size);
        if (rc != 0) return rc;
        /* An entry that is missing or corrupt leads to the warning. */
        (void)aborted_load(&t->aborted, slice_of(bytes, size), indexes->items[i], end);
        free(bytes);
    }
    return 0;
}

int repair_txns_read(struct repair_txns *t, struct scan s)
{
    int rc;
    s.reads_records = true;
    while ((rc = scan_next(&s)) == 1) log_txns_note(&t->seen, &s.header, s.batch);
    scan_close(&s);
    return rc;
}

int repair_txns_invalidate(const struct repair_txns *t, struct fs *fs, const char *dir,
                           int64_t offset)
{
    /* Otherwise the snapshots stay: they have the sequence numbers of the lost batches. */
    if (t->seen.producers == NULL && t->aborted.count == 0) return 0;

    uint32_t count = 0;
    int rc = files_remove_digest(fs, dir);
    if (rc == 0) rc = snapshots_truncate(fs, dir, offset, &count);
    return rc == 0 ? fs->ops->sync_dir(fs, dir) : rc;
}

void repair_txns_on_gap(struct repair_txns *t, const struct salvage_gap *gap)
{
    if (gap->offset == gap->offset_end) return;

    size_t end = aborted_count_below(&t->aborted, gap->offset_end);
    for (size_t i = aborted_count_below(&t->aborted, gap->offset); i < end; i++) {
        const struct aborted_txn *a = &t->aborted.items[i];
        struct log_producer *p = log_txns_find(&t->seen, a->producer_id);
        /* A transaction that begins in the gap has no records left. */
        if (p == NULL || p->first_offset < 0 || a->first_offset >= gap->offset) continue;
        p->first_offset = -1;
        t->restored = grow_memory(t->restored, (t->restored_count + 1) * sizeof *t->restored);
        t->restored[t->restored_count++] =
            (struct restored_marker){.offset = a->last_offset,
                                     .marker = {.producer_id = p->id,
                                                .producer_epoch = p->epoch,
                                                .coordinator_epoch = p->coordinator_epoch}};
        printf("  offset %" PRId64 ": the abort marker of producer %" PRId64
               " is restored from the transaction index\n",
               a->last_offset, p->id);
    }
    for (const struct log_producer *p = t->seen.producers; p != NULL; p = p->hh.next) {
        if (p->first_offset < 0) continue;
        printf("  warning: the transaction of producer %" PRId64 " from offset %" PRId64
               " may have lost records or its marker. Without a marker it takes the outcome of the "
               "producer's next transaction, or hangs; see `jackdaw txn hanging`\n",
               p->id, p->first_offset);
    }
}
