#include "broker/maintenance/metadata_copy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/log_dirs/later_settings.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/mirror/settings.h"

/* How long a change may wait. A recovery distrusts leaders and ISRs anyway, so their changes wait
 * until a failover is over. It finds the objects of partitions in the bucket. */
#define ROLES_DELAY_MS 1000
#define TRIMS_DELAY_MS 10000 /* Kafka Streams trims all the time. */
#define OBJECTS_DELAY_MS 60000
/* The pause between two writes grows with their cost: 20 s for 100,000 partitions. */
#define PAUSE_MIN_MS 100
#define PARTITIONS_PER_PAUSE_MS 5
#define RETRY_MS 10000

struct metadata_copy {
    struct job job; /* Must be first. */
    bool is_busy;
    bool is_last;          /* The write of the stop has begun. */
    uint64_t due_ms;       /* ENV_NEVER: all directories have the image. */
    uint64_t paused_ms;    /* No write begins before this. */
    uint32_t dir;          /* Of the job. */
    uint32_t failing_dirs; /* A bit for each whose failure is logged. */
    /* A bit for each whose file has decisions that a recovery has given up. */
    uint32_t keeping_dirs;

    /* The job uses only these. */
    struct meta_image image; /* The first job of a write turns it into `bytes`. */
    struct writer bytes;
    const char *dir_path;
    uint64_t kept_index; /* Not 0: the existing file is renamed first. */
};

/* ---- The job ---- */

static int write_file(struct fs *fs, struct metadata_copy *x)
{
    char path[FS_PATH_MAX], other[FS_PATH_MAX + 32];
    struct fs_space space;
    if (!writer_ok(&x->bytes)) return -ERR_LIMIT;
    int rc = fs->ops->space(fs, x->dir_path, &space);
    if (rc != 0) return rc;
    if (space.free_bytes < 2 * (uint64_t)x->bytes.size) return -ERR_FULL;

    (void)snprintf(path, sizeof path, "%s/" META_COPY_FILE, x->dir_path);
    if (x->kept_index != 0) {
        (void)snprintf(other, sizeof other, "%s.%llu", path, (unsigned long long)x->kept_index);
        rc = fs->ops->rename(fs, path, other);
        if (rc != 0 && rc != -ERR_ABSENT) return rc;
        x->kept_index = 0;
    }
    rc = fs_replace_private_file(fs, path, x->bytes.base, x->bytes.size);
    (void)snprintf(other, sizeof other, "%s.tmp", path);
    if (rc != 0) (void)fs->ops->unlink(fs, other);
    return rc;
}

/* They give access to another cluster, and an operator can enter them again. */
static void drop_mirror_secrets(struct meta_image *image)
{
    for (struct meta_mirror *m = image->mirrors; m != NULL; m = m->hh.next) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < m->setting_count; i++) {
            struct meta_mirror_setting setting = m->settings[i];
            if (!mirror_key_is_secret(setting.key)) {
                m->settings[count++] = setting;
                continue;
            }
            explicit_bzero(setting.value, strlen(setting.value));
            free(setting.key);
            free(setting.value);
        }
        m->setting_count = count;
    }
}

static void run(struct fs *fs, struct job *job)
{
    struct metadata_copy *x = (struct metadata_copy *)(void *)job;
    if (x->image.index != 0) {
        drop_mirror_secrets(&x->image);
        x->bytes = writer_with(META_COPY_MAX_BYTES);
        meta_snapshot_write(&x->image, &x->bytes);
        meta_image_close(&x->image);
    }
    job->rc = write_file(fs, x);
}

/* ---- On the shard's thread ---- */

static void make_due(struct shard *s, uint64_t delay_ms)
{
    uint64_t due_ms = env_now_ms(s->env) + delay_ms;
    if (due_ms < s->copy->due_ms) s->copy->due_ms = due_ms;
}

/* Returns the first usable directory from `dir` on, or DIR_NONE. */
static uint32_t next_dir(struct shard *s, uint32_t dir)
{
    for (; dir < s->options->log_dir_count; dir++) {
        const struct host_dir *d = &s->host.dirs[dir];
        if (d->is_offline) continue;
        if (!d->is_slow && !d->is_full) return dir;
        make_due(s, RETRY_MS);
    }
    return DIR_NONE;
}

static void submit(struct shard *s, uint32_t dir)
{
    struct metadata_copy *x = s->copy;
    x->job = (struct job){
        .link.kind = METADATA_COPY_JOB_KIND, .run = run, .lane = dir_background_lane(dir)};
    x->dir = dir;
    x->dir_path = s->options->log_dirs[dir];
    x->kept_index = 0;
    if ((x->keeping_dirs >> dir & 1) != 0) x->kept_index = s->host.log_dirs->seen.index;
    x->is_busy = true;
    s->jobs_out++;
    env_submit(s->env, &x->job);
}

void metadata_copy_on_job(struct shard *s)
{
    struct metadata_copy *x = s->copy;
    CHECK(x->is_busy);
    CHECK(s->jobs_out > 0);
    s->jobs_out--;
    x->is_busy = false;

    uint32_t bit = 1u << x->dir;
    if (x->kept_index == 0) x->keeping_dirs &= ~bit;
    if (x->job.rc != 0 && (x->failing_dirs & bit) == 0)
        log_warn(s->env,
                 "%s/" META_COPY_FILE " cannot be written: %s; a recovery of the quorum from this "
                 "directory would miss the latest metadata",
                 x->dir_path, err_text(x->job.rc));
    x->failing_dirs &= ~bit;
    if (x->job.rc != 0) {
        x->failing_dirs |= bit;
        make_due(s, RETRY_MS);
    }
    uint32_t dir = next_dir(s, x->dir + 1);
    if (dir != DIR_NONE) submit(s, dir);
    if (dir == DIR_NONE) writer_close(&x->bytes);
}

static uint64_t delay_of(const struct meta_image *image, const struct meta_record *r)
{
    if (r->kind == META_TIER || r->kind == META_BUCKET) return OBJECTS_DELAY_MS;
    if (r->kind == META_NOOP || r->kind == META_BROKER_STATE || r->kind == META_PRODUCER_IDS)
        return ROLES_DELAY_MS;
    if (r->kind == META_TRIM) return TRIMS_DELAY_MS;
    if (r->kind != META_PARTITION) return 0;

    const struct meta_partition *p =
        meta_partition_find(image, r->partition.topic_id, r->partition.partition);
    return p != NULL && id_set_equal(&p->replicas, &r->partition.replicas) ? ROLES_DELAY_MS : 0;
}

void metadata_copy_on_change(struct shard *s, const struct meta_batch *batch)
{
    if (s->copy == NULL) return;

    uint64_t delay_ms = batch == NULL ? 0 : OBJECTS_DELAY_MS;
    for (uint32_t i = 0; delay_ms > 0 && i < batch->count; i++) {
        uint64_t own_ms = delay_of(&s->image, &batch->records[i]);
        if (own_ms < delay_ms) delay_ms = own_ms;
    }
    make_due(s, delay_ms);
}

void metadata_copy_begin(struct shard *s, enum meta_relation relation)
{
    if (relation != META_RECOVERED) count_set(&s->host.log_dirs->later->done_index, 0);
    if (s->number != 1) return;

    CHECK(s->copy == NULL);
    s->copy = zeroed(sizeof *s->copy);
    if (relation != META_RECOVERED) return;

    unsigned long long index = s->host.log_dirs->seen.index;
    s->copy->keeping_dirs = UINT32_MAX;
    log_warn(s->env,
             "the quorum was recovered from older metadata than this broker had: the directories "
             "of later topics are kept, but not served, and those of later moves go to the "
             "quarantine. Its own metadata are kept as " META_COPY_FILE
             ".%llu in log.dirs; `jackdaw quorum recover --from-broker` takes that "
             "file",
             index);
}

uint64_t metadata_copy_turn(struct shard *s)
{
    struct metadata_copy *x = s->copy;
    /* Until the broker has served, the logs may still show that the image is too old. */
    if (x == NULL || !s->has_served || x->is_busy || x->is_last || x->due_ms == ENV_NEVER)
        return ENV_NEVER;
    if (later_settings_are_pending(s->host.log_dirs->later)) return ENV_NEVER;

    uint64_t now_ms = env_now_ms(s->env), due_ms = x->due_ms;
    if (s->has_lost_contact && due_ms > now_ms + RETRY_MS) due_ms = x->due_ms = now_ms;
    if (due_ms < x->paused_ms) due_ms = x->paused_ms;
    if (due_ms > now_ms && !s->host.is_stopping) return due_ms;

    x->is_last = s->host.is_stopping;
    x->due_ms = ENV_NEVER;
    x->paused_ms = now_ms + PAUSE_MIN_MS + s->image.partition_count / PARTITIONS_PER_PAUSE_MS;
    uint32_t dir = next_dir(s, 0);
    if (dir == DIR_NONE) return x->is_last ? ENV_NEVER : x->due_ms;

    meta_image_copy(&x->image, &s->image);
    submit(s, dir);
    return ENV_NEVER;
}

void metadata_copy_close(struct shard *s)
{
    if (s->copy == NULL) return;

    meta_image_close(&s->copy->image);
    writer_close(&s->copy->bytes);
    free(s->copy);
    s->copy = NULL;
}
