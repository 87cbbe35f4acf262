#include "broker/partition/storage/loss_note.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/partition/storage/directory.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/format/files.h"
#include "journal/repaired.h"

struct note_job {
    struct job job;
    struct loss_note note;
    char dir[FS_PATH_MAX];
};

static void write_note(struct fs *fs, struct job *job)
{
    const struct note_job *x = (const struct note_job *)(const void *)job;
    char text[LOSS_NOTE_MAX_BYTES];
    int size = snprintf(text, sizeof text, "%d,%lld,%lld", x->note.epoch,
                        (long long)x->note.wall_ms, (long long)x->note.offset);
    CHECK(size > 0 && (size_t)size < sizeof text);
    job->rc = fs_replace_file_as(fs, files_named(x->dir, LOSS_NOTE_NAME).text, text, (size_t)size,
                                 FS_SYNC_NOTHING);
}

void loss_note_on_job(struct job *job)
{
    CHECK(job->link.kind == PARTITION_JOB_LOSS_NOTE);
    free(job);
}

void loss_note_set_epoch(struct partition *p, int32_t epoch)
{
    CHECK(p->state == PARTITION_READY);
    p->steps.loss_note.epoch = epoch;

    /* In the partition's lane, it precedes a rename of the directory. */
    const struct broker_options *o = p->host->options;
    struct note_job *x = zeroed(sizeof *x);
    x->job.link.kind = PARTITION_JOB_LOSS_NOTE;
    x->job.run = write_note;
    x->job.lane = dir_lane(o, p->dir, directory_hash(p->topic, p->key.partition));
    x->note = p->steps.loss_note;
    directory_path(o->log_dirs[p->dir], p->topic, p->key.partition, x->dir);
    env_submit(p->host->env, &x->job);
}

struct loss_note loss_note_of(const struct partition *p)
{
    struct loss_note note = p->steps.loss_note;
    int64_t wall_ms = journal_repaired_ms(p->journal), offset = journal_repaired_from(p->journal);
    if (wall_ms <= 0 || wall_ms <= note.wall_ms - LOSS_MERGE_MS) return note;

    bool is_recent = note.wall_ms > 0 && note.wall_ms > wall_ms - LOSS_MERGE_MS;
    if (!is_recent || offset < note.offset) note.offset = offset;
    if (wall_ms > note.wall_ms) note.wall_ms = wall_ms;
    return note;
}

int64_t loss_note_with_repair(const struct partition *p, int64_t offset)
{
    int64_t wall_ms = journal_repaired_ms(p->journal), from = journal_repaired_from(p->journal);
    bool is_recent = wall_ms > 0 && wall_ms > env_wall_ms(p->host->env) - LOSS_MERGE_MS;
    return is_recent && from < offset ? from : offset;
}

void loss_note_add(struct partition *p, int32_t epoch, int64_t offset)
{
    CHECK(offset >= 0);

    struct loss_note *note = &p->steps.loss_note;
    int64_t wall_ms = env_wall_ms(p->host->env);
    bool is_recent = note->wall_ms > 0 && note->wall_ms > wall_ms - LOSS_MERGE_MS;
    if (!is_recent || offset < note->offset) note->offset = offset;
    note->wall_ms = wall_ms;
    loss_note_set_epoch(p, epoch);
}
