/* Recovery of the observer's state, the snapshots and the aborted transactions. */
#include <stdlib.h>

#include "common/base/check.h"
#include "journal/format/aborted_files.h"
#include "journal/jobs/open_work.h"

int open_load_aborted(struct open_work *o, struct fs *fs)
{
    if (o->observer.open_since == NULL || o->logs.count == 0) return 0;

    o->target = (struct restore_target){.log_base = o->logs.items[0], .verifies_aborted = true};
    bases_sort(&o->txn_indexes);
    int rc =
        aborted_files_load(fs, o->w.dir, &o->logs, &o->txn_indexes, &o->observer.ended->aborted);
    return rc < 0 ? work_fail(&o->w, rc, "cannot read a transaction index in %s", o->w.dir) : 0;
}

/* Makes the observer and the .txnindex files match the recovered log, which ends at `end`. */
static int match_log(struct open_work *o, struct fs *fs, int64_t end)
{
    struct observed_log *logs = calloc(o->segment_count, sizeof *logs);
    CHECK(logs != NULL);
    for (uint32_t i = 0; i < o->segment_count; i++) {
        const struct contents *c = &o->segments[i].c;
        logs[i] = (struct observed_log){c->base, c->size, c->end_offset};
    }
    int rc = 0;
    int64_t from = o->options.observe_from;
    bool had_files = o->target.verifies_aborted && o->txn_indexes.count > 0;
    if (from > end) {
        rc = snapshots_observe(fs, o->w.dir, &o->observer, logs, o->segment_count, end);
    } else if (had_files || o->observer.ended->aborted.count > 0) {
        rc = snapshots_store_aborted(fs, o->w.dir, &o->observer, logs, o->segment_count, from);
    }
    free(logs);
    return rc;
}

int open_repair_observer(struct open_work *o, struct fs *fs)
{
    const char *dir = o->w.dir;
    int64_t end = o->segments[o->segment_count - 1].c.end_offset;
    uint32_t removed_count = 0;
    int rc = snapshots_truncate(fs, dir, o->logs.count == 0 ? -1 : end, &removed_count);
    if (rc == 0 && removed_count > 0) rc = files_sync_names(fs, dir, false);
    if (rc == 0) rc = match_log(o, fs, end);
    struct bases all = {0};
    if (rc == 0) rc = snapshots_list(fs, dir, &all);
    for (uint32_t i = 0; rc == 0 && i + 1 < all.count; i++) {
        if (!bases_have(&o->logs, all.items[i])) rc = snapshots_remove(fs, dir, all.items[i]);
    }
    bases_close(&all);
    return rc < 0 ? work_fail(&o->w, rc, "cannot recover the snapshots in %s", dir) : 0;
}
