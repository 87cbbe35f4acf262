#include "broker/maintenance/missing_files.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/partition/partition.h"
#include "broker/partition/storage/directory.h"
#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/zeroed.h"
#include "journal/format/files.h"

#define INTERVAL_MS 2000
#define PARTITIONS_MAX 256u /* In one interval. */

struct expected_file {
    struct partition_key key;
    char topic[META_NAME_MAX + 1];
    int64_t base;
    uint64_t size_bytes;
    bool is_missing;
};

struct files_check {
    struct job job; /* Must be first. */
    uint32_t dir;
    const char *log_dir;
    uint64_t since_ms;
    struct expected_file *items;
    uint32_t count;
    uint32_t capacity;
};

static struct path path_of(const struct files_check *x, const struct expected_file *file)
{
    char dir[FS_PATH_MAX];
    directory_path(x->log_dir, file->topic, file->key.partition, dir);
    return files_segment(dir, file->base, ".log");
}

static void run(struct fs *fs, struct job *job)
{
    struct files_check *x = (struct files_check *)(void *)job;
    for (struct expected_file *file = x->items; file < x->items + x->count; file++)
        file->is_missing = fs_check_name(fs, path_of(x, file).text, NULL, file->size_bytes) != 0;
    job->rc = 0;
}

static bool keeps_its_files(const struct partition *p)
{
    return p->state == PARTITION_READY && !p->mover.is_swapping;
}

static void add(struct files_check *x, const struct partition *p)
{
    struct journal_segment active = journal_segment_at(p->journal, INT64_MAX);
    x->items = grow_to(x->items, &x->capacity, x->count + 1, sizeof *x->items);
    struct expected_file *file = &x->items[x->count++];
    *file = (struct expected_file){
        .key = p->key, .base = active.base, .size_bytes = active.written_bytes};
    (void)snprintf(file->topic, sizeof file->topic, "%s", p->topic);
}

void missing_files_tick(struct shard *s)
{
    uint64_t now_ms = env_now_ms(s->env);
    if (now_ms < s->files.due_ms || s->host.is_stopping || CANARY(removal_unnoticed)) return;
    s->files.due_ms = now_ms + INTERVAL_MS;

    struct files_check *checks[BROKER_DIRS_MAX] = {0};
    struct partition *p = s->files.next != NULL ? s->files.next : s->partitions;
    for (uint32_t i = 0; p != NULL && i < PARTITIONS_MAX; i++, p = p->hh.next) {
        if (!keeps_its_files(p) || s->files.checks[p->dir] != NULL) continue;
        /* Otherwise the next write may be about to create the active segment. */
        if (!journal_is_idle(p->journal) ||
            journal_written(p->journal) < journal_assigned(p->journal))
            continue;
        if (checks[p->dir] == NULL) checks[p->dir] = zeroed(sizeof **checks);
        add(checks[p->dir], p);
    }
    s->files.next = p;
    for (uint32_t dir = 0; dir < s->options->log_dir_count; dir++) {
        struct files_check *x = checks[dir];
        if (x == NULL) continue;
        x->job = (struct job){
            .link.kind = MISSING_FILES_JOB_KIND, .run = run, .lane = dir_background_lane(dir)};
        x->dir = dir;
        x->log_dir = s->options->log_dirs[dir];
        x->since_ms = now_ms;
        s->files.checks[dir] = x;
        s->jobs_out++;
        env_submit(s->env, &x->job);
    }
}

static void free_check(struct shard *s, uint32_t dir)
{
    if (s->files.checks[dir] != NULL) free(s->files.checks[dir]->items);
    free(s->files.checks[dir]);
    s->files.checks[dir] = NULL;
}

void missing_files_on_job(struct shard *s, struct job *job)
{
    const struct files_check *x = (const struct files_check *)(void *)job;
    CHECK(s->files.checks[x->dir] == x);
    CHECK(s->jobs_out > 0);

    s->jobs_out--;
    for (const struct expected_file *file = x->items; file < x->items + x->count; file++) {
        if (!file->is_missing) continue;
        struct partition *p = shard_partition(s, file->key.topic_id, file->key.partition);
        /* Meanwhile, the replica may have removed or shortened the file itself. */
        if (p == NULL || !keeps_its_files(p) || p->state_ms >= x->since_ms) continue;
        if (p->dir != x->dir || journal_active_base(p->journal) != file->base) continue;

        char why[sizeof(struct path) + 32];
        (void)snprintf(why, sizeof why, "%s was removed or replaced", path_of(x, file).text);
        partition_on_removed(p, why);
    }
    free_check(s, x->dir);
}

void missing_files_forget(struct shard *s, const struct partition *p)
{
    if (s->files.next == p) s->files.next = p->hh.next;
}

void missing_files_close(struct shard *s)
{
    for (uint32_t dir = 0; dir < BROKER_DIRS_MAX; dir++) free_check(s, dir);
}
