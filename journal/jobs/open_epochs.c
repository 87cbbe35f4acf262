/* Recovery: finds a batch whose leader epoch is too high. No checksum covers the epoch. In the
 * epoch cache it would hide all later epochs, and a leader refuses a log that is newer than itself.
 */
#include <inttypes.h>
#include <stdio.h>

#include "common/base/check.h"
#include "journal/jobs/jobs.h"
#include "journal/jobs/open_work.h"

/* With only one, that batch's epoch could be too low instead. */
#define WITNESS_COUNT 2u

/* The batches after the one in doubt. */
struct witnesses {
    uint32_t count;
    int32_t epoch; /* The highest. */
};

/* Adds the batches from byte `at` of the segment on. Returns false if one cannot be read. */
static bool add_witnesses(const struct open_work *o, struct fs *fs, int64_t base, uint64_t at,
                          struct witnesses *w)
{
    struct scan_source source = {.fs = fs};
    if (fs->ops->open(fs, files_segment(o->w.dir, base, ".log").text, FS_READ, &source.file) < 0)
        return false;

    uint64_t size = 0;
    int rc = fs->ops->size(fs, source.file, &size);
    struct scan s = scan_of(source, base, at, size, base);
    while (rc >= 0 && w->count < WITNESS_COUNT && s.at < size && (rc = scan_next(&s)) == 1) {
        if (s.header.partition_leader_epoch > w->epoch) w->epoch = s.header.partition_leader_epoch;
        w->count++;
    }
    scan_close(&s);
    fs->ops->close(fs, source.file);
    return rc >= 0;
}

static struct witnesses find_witnesses(const struct open_work *o, struct fs *fs,
                                       const struct scan *s)
{
    struct witnesses w = {.epoch = -1};
    uint32_t i = o->segment_count - 1;
    CHECK(o->logs.items[i] == s->segment_base);
    for (uint64_t at = s->at; i < o->logs.count && w.count < WITNESS_COUNT; i++, at = 0) {
        if (!add_witnesses(o, fs, o->logs.items[i], at, &w)) break;
    }
    return w;
}

void open_check_epoch(struct open_work *o, struct fs *fs, struct scan *s)
{
    int32_t epoch = s->header.partition_leader_epoch;
    int32_t stored = epochs_of(&o->checkpoint, batch_last_offset(&s->header));
    if (epoch == stored) return;
    /* After a crash, the checkpoint often lacks the last epochs. That must cost no further read. */
    struct record_batch_header next;
    if (s->at == s->end && o->segment_count == o->logs.count) return;
    if (scan_peek(s, &next) == 1 && next.partition_leader_epoch >= epoch) return;

    struct witnesses w = find_witnesses(o, fs, s);
    if (w.epoch < 0 || w.epoch >= epoch || w.epoch < epochs_last(&o->epochs)) return;

    s->header.partition_leader_epoch = stored >= 0 && stored < w.epoch ? stored : w.epoch;
    if (o->wrong_epoch.at != UINT64_MAX) return;
    o->wrong_epoch.segment_base = s->segment_base;
    o->wrong_epoch.at = s->batch_at;
    o->wrong_epoch.offset = s->header.base_offset;
}

void open_report_epoch(struct journal *j, const struct open_work *o)
{
    if (o->wrong_epoch.at == UINT64_MAX) return;

    char why[WORK_WHY_MAX];
    (void)snprintf(why, sizeof why,
                   "%.380s, byte %" PRIu64 ", offset %" PRId64
                   ": the leader epoch is above that of later batches",
                   files_segment(j->dir, o->wrong_epoch.segment_base, ".log").text,
                   o->wrong_epoch.at, o->wrong_epoch.offset);
    (void)journal_note_corruption(j, o->wrong_epoch.offset, INT64_MAX, why);
    /* A repair in place would take the epoch from the cache, where it is only an estimate. */
    j->corruption->is_unrepairable = true;
}
