#include "broker/partition/storage/loss_note.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/partition/storage/directory.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/format/files.h"

struct note_job {
    struct job job;
    struct loss_note note;
    char dir[FS_PATH_MAX];
};

static void write_note(struct fs *fs, struct job *job)
{
    const struct note_job *x = (const struct note_job *)(const void *)job;
    char text[LOSS_NOTE_MAX_BYTES];
    int size = snprintf(text, sizeof text, "%d,0,0", x->note.epoch);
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
