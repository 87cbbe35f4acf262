#include "broker/quarantine/heads.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/storage/directory.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/quarantine/quarantine.h"
#include "common/base/grow.h"
#include "common/base/min_max.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"

struct read_job {
    struct job job; /* Must be first. */
    struct post_quarantine *post;
    struct path path;
};

/* Returns whether the partition has a head. Earlier segments are about to become entries. */
static bool find_head(const struct shard *s, const struct partition *p, struct quarantine_entry *e)
{
    if (p == NULL || p->state != PARTITION_READY) return false;
    const struct meta_partition *state =
        meta_partition_find(&s->image, p->key.topic_id, p->key.partition);
    struct kept_range kept = journal_kept(p->journal);
    int64_t end = kept.end < journal_start(p->journal) ? kept.end : journal_start(p->journal);
    if (state == NULL || kept.from >= end) return false;

    struct journal_segment segment = journal_segment_at(p->journal, end - 1);
    int64_t from = higher(higher(kept.from, segment.base), state->trim);
    if (from >= end || segment.written_bytes == 0) return false;

    *e = (struct quarantine_entry){.dir = p->dir, .is_head = true, .expires_in_ms = -1};
    e->label = (struct label){.topic_id = p->key.topic_id,
                              .partition = p->key.partition,
                              .log_epoch = -1,
                              .created_ms = env_wall_ms(s->env),
                              .file_count = 1,
                              .size_bytes = (int64_t)segment.written_bytes,
                              .first_offset = from,
                              .end_offset = end,
                              .last_epoch = -1};
    if (recorded_history_of(p) != NULL) e->label.histories = *recorded_history_of(p);
    (void)snprintf(e->label.topic, sizeof e->label.topic, "%s", p->topic);
    (void)snprintf(e->label.reason, sizeof e->label.reason, "%s", kept.cause.reason);

    char dir[FS_PATH_MAX];
    const char *log_dir = s->options->log_dirs[p->dir];
    directory_path(log_dir, p->topic, p->key.partition, dir);
    (void)snprintf(e->name, sizeof e->name, "%.*s", (int)sizeof e->name - 1,
                   files_segment(dir, segment.base, ".log").text + strlen(log_dir) + 1);
    return true;
}

void heads_list(struct shard *s, struct op *op)
{
    struct quarantine_entry e;
    if (!find_head(s, shard_partition(s, op->topic_id, op->partition), &e)) return;

    op->log_size.copies = grow_for_one(op->log_size.copies, op->log_size.copy_count, sizeof e);
    op->log_size.copies[op->log_size.copy_count++] = e;
}

/* Two heads with one ID are refused, so that a request never reaches the wrong one. */
static struct partition *find_named(const struct shard *s, const struct post_quarantine *post,
                                    struct quarantine_entry *out)
{
    const struct meta_topic *t = meta_topic_by_name(&s->image, slice_of_text(post->topic));
    struct partition *found = NULL;
    for (uint32_t i = 0; t != NULL && i < t->partition_count; i++) {
        struct partition *p = shard_partition(s, t->id, (int32_t)i);
        struct quarantine_entry e;
        char id[QUARANTINE_ID_SIZE];
        if (!find_head(s, p, &e)) continue;
        quarantine_id(s, &e, id);
        if (strcmp(id, post->id) != 0) continue;
        if (found != NULL) return NULL;
        found = p;
        *out = e;
    }
    return found;
}

static void run_read(struct fs *fs, struct job *job)
{
    const struct read_job *x = (struct read_job *)(void *)job;
    struct entry_chunk *chunk = &x->post->chunk;
    struct file *file = NULL;
    job->rc = fs->ops->open(fs, x->path.text, FS_READ, &file);
    if (job->rc != 0) return;

    uint64_t left = chunk->position < chunk->file_bytes ? chunk->file_bytes - chunk->position : 0;
    if (chunk->size > left) chunk->size = (size_t)left;
    if (chunk->size > 0)
        job->rc =
            fs->ops->pread(fs, file, chunk->bytes, chunk->size, chunk->position, &chunk->size);
    fs->ops->close(fs, file);
}

static void begin_read(struct shard *s, struct post_quarantine *post, const struct partition *p,
                       const struct quarantine_entry *e)
{
    struct journal_segment segment = journal_segment_at(p->journal, e->label.first_offset);
    char dir[FS_PATH_MAX];
    directory_path(s->options->log_dirs[p->dir], p->topic, p->key.partition, dir);
    post->chunk.file_count = 1;
    post->chunk.file_bytes = segment.written_bytes;

    struct read_job *x = zeroed(sizeof *x);
    x->job = (struct job){
        .link.kind = QUARANTINE_JOB_KIND, .run = run_read, .lane = dir_background_lane(p->dir)};
    x->post = post;
    x->path = files_segment(dir, segment.base, ".log");
    s->jobs_out++;
    env_submit(s->env, &x->job);
}

/* The kept range may begin in an earlier segment, which must still become an entry. */
static int drop(struct shard *s, struct partition *p, const struct label *l)
{
    int64_t base = journal_segment_at(p->journal, l->first_offset).base;
    int64_t from = journal_kept(p->journal).from;
    if (from < base && journal_segment_at(p->journal, from).base < base) return -ERR_AGAIN;

    executor_give_up_kept(p);
    log_burst(s->env, LOG_INFO,
              "%s-%d: removed offsets %lld to %lld from the quarantine: an operator has dropped it",
              p->topic, p->key.partition, (long long)l->first_offset, (long long)l->end_offset - 1);
    return 0;
}

void heads_on_post(struct shard *s, struct post_quarantine *post)
{
    struct quarantine_entry e;
    struct partition *p = s->host.is_stopping ? NULL : find_named(s, post, &e);
    if (p != NULL && post->action == QUARANTINE_READ && post->chunk.file == 0) {
        begin_read(s, post, p, &e);
        return;
    }
    post->rc = p != NULL && post->action == QUARANTINE_DROP ? drop(s, p, &e.label) : -ERR_ABSENT;
    env_give_back(s->env, &post->post);
}

bool heads_on_job(struct shard *s, struct job *job)
{
    if (job->run != run_read) return false;

    struct read_job *x = (struct read_job *)(void *)job;
    s->jobs_out--;
    x->post->rc = job->rc;
    env_give_back(s->env, &x->post->post);
    free(x);
    return true;
}
