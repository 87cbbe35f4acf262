#include "broker/partition/storage/shared_sync.h"

#include <stdio.h>

#include "broker/partition/steps/steps.h"
#include "common/base/canary.h"
#include "common/base/check.h"

static void run(struct fs *fs, struct job *job)
{
    const struct shared_sync *x = (const struct shared_sync *)(const void *)job;
    job->rc = CANARY(shared_sync_skipped) ? 0 : fs->ops->sync_all(fs, x->path);
}

void shared_sync_init(struct partition_host *host)
{
    for (uint32_t i = 0; i < host->options->log_dir_count; i++) {
        struct shared_sync *x = &host->dirs[i].shared_sync;
        x->path = host->options->log_dirs[i];
        x->dir = i;
        STAILQ_INIT(&x->covered);
        STAILQ_INIT(&x->waiting);
    }
}

void shared_sync_add(struct partition *p)
{
    CHECK(p->shared_sync.stage != SHARED_SYNC_WAITING);
    p->shared_sync.stage = SHARED_SYNC_WAITING;
    STAILQ_INSERT_TAIL(&p->host->dirs[p->dir].shared_sync.waiting, p, shared_sync.link);
}

void shared_sync_turn(struct partition_host *host)
{
    for (uint32_t i = 0; i < host->options->log_dir_count; i++) {
        struct shared_sync *x = &host->dirs[i].shared_sync;
        if (x->is_running || STAILQ_EMPTY(&x->waiting)) continue;
        STAILQ_CONCAT(&x->covered, &x->waiting);
        x->is_running = true;
        x->job = (struct job){
            .link.kind = PARTITION_JOB_SYNC, .run = run, .lane = dir_background_lane(i)};
        env_submit(host->env, &x->job);
    }
}

struct partition *shared_sync_take(struct partition_host *host, struct job *job)
{
    struct shared_sync *x = (struct shared_sync *)(void *)job;
    if (x->is_running && job->rc != 0) {
        char why[DIR_WHY_SIZE];
        (void)snprintf(why, sizeof why, "cannot sync log directory %s: %s", x->path,
                       err_text(job->rc));
        host_fail_dir(host, x->dir, why);
    }
    x->is_running = false;
    struct partition *p = STAILQ_FIRST(&x->covered);
    if (p == NULL) return NULL;
    STAILQ_REMOVE_HEAD(&x->covered, shared_sync.link);
    p->shared_sync.stage = SHARED_SYNC_NONE;
    return p;
}
