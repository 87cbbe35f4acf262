#include "broker/partition/storage/loss_note.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/partition/storage/directory.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/text/text.h"
#include "journal/format/files.h"

#define NOTE_NAME ".jackdaw-loss" /* "EPOCH,WALL_MS,OFFSET" */
#define NOTE_MAX_BYTES 64
#define MERGE_MS 86400000 /* For this long, `jackdaw doctor` reports a loss. */

struct note_job {
    struct job job;
    struct loss_note note;
    char dir[FS_PATH_MAX];
};

struct loss_note loss_note_read(struct fs *fs, const char *dir)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    struct loss_note note = {0};
    if (fs_read_file(fs, files_named(dir, NOTE_NAME).text, NOTE_MAX_BYTES, &bytes, &size) != 0)
        return note;

    struct slice rest = slice_of(bytes, size), entry;
    int64_t numbers[3];
    bool is_valid = true;
    for (uint32_t i = 0; i < 3 && is_valid; i++)
        is_valid =
            text_next_entry(&rest, &entry) && text_to_i64(entry, &numbers[i]) && numbers[i] >= 0;
    free(bytes);
    if (!is_valid || numbers[0] > INT32_MAX) return note;
    return (struct loss_note){
        .epoch = (int32_t)numbers[0], .wall_ms = numbers[1], .offset = numbers[2]};
}

static void write_note(struct fs *fs, struct job *job)
{
    const struct note_job *x = (const struct note_job *)(const void *)job;
    char text[NOTE_MAX_BYTES];
    int size = snprintf(text, sizeof text, "%d,%lld,%lld", x->note.epoch,
                        (long long)x->note.wall_ms, (long long)x->note.offset);
    CHECK(size > 0 && (size_t)size < sizeof text);
    job->rc = fs_replace_file_as(fs, files_named(x->dir, NOTE_NAME).text, text, (size_t)size,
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

void loss_note_add(struct partition *p, int32_t epoch, int64_t offset)
{
    CHECK(offset >= 0);

    struct loss_note *note = &p->steps.loss_note;
    int64_t wall_ms = env_wall_ms(p->host->env);
    bool is_recent = note->wall_ms > 0 && note->wall_ms > wall_ms - MERGE_MS;
    if (!is_recent || offset < note->offset) note->offset = offset;
    note->wall_ms = wall_ms;
    loss_note_set_epoch(p, epoch);
}
