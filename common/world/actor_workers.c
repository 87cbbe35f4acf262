/* The threads that run jobs without a disk. Each starts with its first job. */
#include "common/base/check.h"
#include "common/net/sock_handshake.h"
#include "common/net/sock_tls.h"
#include "common/world/actor.h"

#define WEB_WAITING_THREADS 3 /* Several, because the lookup of one name can hang. */
#define PARSER_STACK_BYTES (16u * 1024 * 1024) /* Touched only as far as it is used. */

/* ---- The threads for TLS. The last one reads files; the others compute. ---- */

static uint32_t tls_compute_count(const struct world *w)
{
    return (w->main_count + 1) / 2;
}

void actor_submit_tls(struct actor *s, struct job *job, bool reads_files)
{
    struct world *w = s->world;
    uint32_t count = tls_compute_count(w);
    if (s->tls_workers == NULL) {
        shared_lock(w->shared);
        if (w->tls_workers == NULL) {
            w->tls_workers = disk_open_workers("tls", count + 1, w->actor_count, w->wake_fds);
            disk_start(w->tls_workers);
        }
        s->tls_workers = w->tls_workers;
        shared_unlock(w->shared);
    }
    uint32_t thread = reads_files ? count : s->tls_worker_next++ % count;
    disk_put(s->tls_workers, s->env.actor, thread, job);
    disk_wake(s->tls_workers, thread);
}

static void on_tls_job(struct actor *s, struct job *job)
{
    if (!sock_tls_on_job(&s->socks, job)) sock_handshake_on_job(&s->socks, job);
}

/* There are few such jobs at a time, so they are taken even if the inbox is full. */
void actor_take_tls_jobs(struct actor *s)
{
    if (s->tls_workers != NULL) {
        struct job *job;
        while ((job = disk_get(s->tls_workers, s->env.actor)) != NULL) on_tls_job(s, job);
        for (uint64_t rest = disk_flush(s->tls_workers, s->env.actor); rest != 0;
             rest &= rest - 1) {
            disk_wake(s->tls_workers, (uint32_t)__builtin_ctzll(rest));
        }
    }
    sock_handshake_dispatch(&s->socks);
}

/* ---- The threads of the web actor. They inherit its priority. The first one computes. ---- */

void actor_submit_web(struct actor *s, struct job *job, bool may_wait)
{
    CHECK(s->is_web);

    const struct world *w = s->world;
    if (s->web_workers == NULL) {
        s->web_workers =
            disk_open_workers("web", 1 + WEB_WAITING_THREADS, w->actor_count, w->wake_fds);
        disk_set_stack(s->web_workers, PARSER_STACK_BYTES);
        disk_start(s->web_workers);
    }
    uint32_t thread = may_wait ? 1 + s->web_worker_next++ % WEB_WAITING_THREADS : 0;
    disk_put(s->web_workers, s->env.actor, thread, job);
    disk_wake(s->web_workers, thread);
}

static void on_web_job(struct actor *s, struct job *job)
{
    if (job->lane == ENV_LANE_COMPUTE) {
        inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
    } else {
        on_tls_job(s, job);
    }
}

void actor_take_web_jobs(struct actor *s)
{
    struct job *job;
    while ((job = disk_get(s->web_workers, s->env.actor)) != NULL) on_web_job(s, job);
    for (uint64_t rest = disk_flush(s->web_workers, s->env.actor); rest != 0; rest &= rest - 1)
        disk_wake(s->web_workers, (uint32_t)__builtin_ctzll(rest));
}

/* The shells free their own jobs. */
static void finish_workers(struct world *w, struct disk *workers)
{
    uint64_t moved = workers != NULL;
    if (workers != NULL) disk_stop(workers);
    while (moved != 0) {
        disk_start(workers);
        disk_stop(workers);
        moved = 0;
        for (uint32_t i = 0; i < w->actor_count; i++) {
            struct job *job;
            while ((job = disk_get_stopped(workers, i)) != NULL) {
                if (job->lane != ENV_LANE_COMPUTE) on_web_job(&w->actors[i], job);
            }
            moved |= disk_flush(workers, i);
        }
    }
    disk_close(workers);
}

void actor_finish_tls(struct world *w)
{
    finish_workers(w, w->tls_workers);
    w->tls_workers = NULL;
    for (uint32_t i = 0; i < w->actor_count; i++) {
        finish_workers(w, w->actors[i].web_workers);
        w->actors[i].web_workers = NULL;
        sock_handshakes_close(&w->actors[i].socks);
        sock_tls_close(&w->actors[i].socks);
    }
}

/* ---- The threads of the lanes that use no disk. ---- */

void actor_submit_diskless(struct actor *s, struct job *job)
{
    static const char *const names[ACTOR_DISKLESS_LANES] = {"compute",    "network", "audit",
                                                            "mirror-kdc", "batches", "schemas"};
    struct world *w = s->world;
    bool is_schemas = job->lane == ENV_LANE_SCHEMAS;
    uint32_t i = is_schemas ? ACTOR_DISKLESS_LANES - 1 : ENV_LANE_COMPUTE - job->lane;
    CHECK(i < ACTOR_DISKLESS_LANES);

    if (s->diskless[i] == NULL && job->lane == ENV_LANE_BATCHES) {
        s->diskless[i] =
            disk_start_worker(names[i], PARSER_STACK_BYTES, w->actor_count, w->wake_fds);
        if (s->diskless[i] == NULL) {
            /* Clients can use up the descriptors. The job does not block, so it may run here. */
            job->run(NULL, job);
            inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
            return;
        }
    } else if (s->diskless[i] == NULL) {
        shared_lock(w->shared);
        if (w->diskless[i] == NULL) {
            w->diskless[i] = disk_open_workers(names[i], 1, w->actor_count, w->wake_fds);
            if (is_schemas) disk_set_stack(w->diskless[i], PARSER_STACK_BYTES);
            disk_start(w->diskless[i]);
        }
        s->diskless[i] = w->diskless[i];
        shared_unlock(w->shared);
    }
    s->diskless_count++;
    disk_put(s->diskless[i], s->env.actor, 0, job);
    disk_wake(s->diskless[i], 0);
}

void actor_submit_pooled(struct actor *s, struct job *job)
{
    static const char *const names[ACTOR_POOLS] = {"store-read", "store-write"};
    struct world *w = s->world;
    uint32_t i = ENV_LANE_STORE_READS - job->lane;
    CHECK(i < ACTOR_POOLS);

    if (s->pools[i] == NULL) {
        shared_lock(w->shared);
        if (w->pools[i] == NULL)
            w->pools[i] = pool_open(names[i], w->pool_thread_counts[i], w->wake_fds);
        s->pools[i] = w->pools[i];
        shared_unlock(w->shared);
    }
    s->diskless_count++;
    pool_put(s->pools[i], s->env.actor, job);
}

static void on_diskless_job(struct actor *s, struct job *job)
{
    s->diskless_count--;
    s->counters.jobs++;
    inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
}

/* The actors limit the number of these jobs, so they are taken even if the inbox is full. */
void actor_take_diskless_jobs(struct actor *s)
{
    struct job *job;
    for (uint32_t i = 0; i < ACTOR_DISKLESS_LANES; i++) {
        if (s->diskless[i] == NULL) continue;
        while ((job = disk_get(s->diskless[i], s->env.actor)) != NULL) on_diskless_job(s, job);
    }
    for (uint32_t i = 0; i < ACTOR_POOLS; i++) {
        if (s->pools[i] == NULL) continue;
        while ((job = pool_get(s->pools[i], s->env.actor)) != NULL) on_diskless_job(s, job);
    }
}

void actor_flush_diskless_jobs(struct actor *s)
{
    for (uint32_t i = 0; i < ACTOR_DISKLESS_LANES; i++) {
        if (s->diskless[i] != NULL && disk_flush(s->diskless[i], s->env.actor) != 0)
            disk_wake(s->diskless[i], 0);
    }
}

void actor_end_diskless_lanes(struct world *w)
{
    for (uint32_t i = 0; i < ACTOR_DISKLESS_LANES; i++) {
        for (uint32_t actor = 0; actor < w->actor_count; actor++) {
            struct disk **own = &w->actors[actor].diskless[i];
            if (*own != w->diskless[i]) disk_close(*own);
            *own = NULL;
        }
        disk_close(w->diskless[i]);
        w->diskless[i] = NULL;
    }
    for (uint32_t i = 0; i < ACTOR_POOLS; i++) {
        for (uint32_t actor = 0; actor < w->actor_count; actor++) w->actors[actor].pools[i] = NULL;
        pool_close(w->pools[i]);
        w->pools[i] = NULL;
    }
}
