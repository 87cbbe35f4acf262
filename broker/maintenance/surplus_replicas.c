#include "broker/maintenance/surplus_replicas.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/maintenance/aside_copies.h"
#include "broker/maintenance/leader_check.h"
#include "broker/partition/replica/verdict.h"
#include "broker/partition/storage/directory.h"
#include "broker/partition/storage/space.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/format/kept.h"
#include "proto/config/topic_configs.h"

/* An earlier release has marked a directory with it, and has promised that it stays. */
#define NEWER_FILE "newer-than-metadata" KEPT_EXTENSION

enum step { STEP_INSPECT, STEP_RENAME, STEP_REMOVE }; /* The second one may set it aside. */

enum answer { ANSWER_NONE, ANSWER_WANTED, ANSWER_ASKED, ANSWER_GIVEN }; /* Of the leader. */

struct surplus {
    struct dir_entry *entry; /* The key. */
    struct partition_key key;
    int32_t leader_epoch; /* Of the partition, when the metadata became current. */
    enum step step;       /* The next one, or that of the job. */
    enum answer answer;   /* A change of the partition resets it. */
    bool is_queued;
    bool stays;        /* It is only listed, unless an operator chooses a copy. */
    const char *doubt; /* As verdict_doubt() says; it lasts. */
    struct replica_summary found;
    TAILQ_ENTRY(surplus) link;
    UT_hash_handle hh;
};

struct surplus_replicas {
    struct job job; /* Must be first. */
    bool is_busy;
    struct surplus *current; /* Of the job; NULL: a new replica has taken the directory. */
    struct surplus *all;     /* uthash */
    TAILQ_HEAD(, surplus) queue;
    uint32_t checkpointed_dirs; /* A bit for each whose checkpoint lists no surplus replica. */
    uint32_t removed_count;     /* Since the last log line. */
    uint64_t removed_bytes;
    struct leader_check check;
    bool wants_answers;

    /* The job uses only these. */
    struct replica_summary found;
    bool has_newer_file;
    bool sets_aside;
    char path[FS_PATH_MAX];
    char renamed[FS_PATH_MAX];
};

/* ---- Jobs ---- */

static void run_inspect(struct fs *fs, struct job *job)
{
    struct surplus_replicas *all = (struct surplus_replicas *)(void *)job;
    struct file *file = NULL;
    job->rc = duplicates_summarize(fs, all->path, &all->found);
    int rc = fs->ops->open(fs, files_named(all->path, NEWER_FILE).text, FS_READ, &file);
    all->has_newer_file = rc != -ERR_ABSENT;
    if (rc == 0) fs->ops->close(fs, file);
}

static void run_rename(struct fs *fs, struct job *job)
{
    const struct surplus_replicas *all = (struct surplus_replicas *)(void *)job;
    /* Without its sync, a power failure may leave a part of the log under the old name. */
    job->rc = aside_rename(fs, all->path, all->renamed);
}

static void run_remove(struct fs *fs, struct job *job)
{
    job->rc = fs_remove_tree(fs, ((struct surplus_replicas *)(void *)job)->renamed);
}

/* ---- On the shard's thread ---- */

static struct surplus *find(const struct shard *s, const char *topic, int32_t number)
{
    if (s->surplus == NULL || s->surplus->all == NULL) return NULL;

    const struct dir_entry *entry = log_dirs_find(s->host.log_dirs, topic, number);
    struct surplus *x = NULL;
    HASH_FIND_PTR(s->surplus->all, &entry, x);
    return x;
}

static void enqueue(struct surplus_replicas *all, struct surplus *x)
{
    if (x->is_queued || x == all->current) return;
    x->is_queued = true;
    TAILQ_INSERT_TAIL(&all->queue, x, link);
}

static void forget(struct surplus_replicas *all, struct surplus *x)
{
    if (x->is_queued) TAILQ_REMOVE(&all->queue, x, link);
    if (x == all->current) all->current = NULL;
    HASH_DEL(all->all, x);
    free(x);
}

static const struct meta_partition *state_of(const struct shard *s, const struct surplus *x)
{
    return meta_partition_find(&s->image, x->key.topic_id, x->key.partition);
}

static bool awaits_copy(const struct shard *s, const struct meta_partition *p)
{
    return p != NULL && p->copy_end > 0 && id_set_has(&p->replicas, s->options->id);
}

static const char *find_doubt(const struct meta_partition *p, const struct surplus *x)
{
    if (x->doubt != NULL || x->found.size_bytes == 0) return x->doubt;
    return verdict_doubt(p, &x->found.histories, x->found.last_epoch, x->found.end);
}

static bool may_rename(const struct shard *s, struct surplus *x)
{
    const struct meta_partition *p = state_of(s, x);
    if (p == NULL || (s->surplus->checkpointed_dirs >> x->entry->dir & 1) == 0) return false;
    if (awaits_copy(s, p)) return true;
    if (x->stays || id_set_has(&p->replicas, s->options->id)) return false;

    x->doubt = find_doubt(p, x);
    if (x->doubt != NULL || CANARY(surplus_removed_early)) return true;
    if (p->leader == META_NOBODY || p->isr.count < p->replicas.count) return false;

    if (x->answer == ANSWER_NONE) x->answer = ANSWER_WANTED;
    s->surplus->wants_answers |= x->answer == ANSWER_WANTED;
    return x->answer == ANSWER_GIVEN;
}

/* The name is random: with the topic's ID in it, a new replica would restore the directory. */
static void name_renamed(struct shard *s, const struct surplus *x, const char *topic)
{
    struct surplus_replicas *all = s->surplus;
    char name[DIR_DELETED_SIZE];
    struct uuid unique;
    env_random(s->env, &unique, sizeof unique);
    /* aside_copies.h leaves the *.kept files when it removes the rest. */
    all->sets_aside = x->doubt != NULL || x->found.has_kept || awaits_copy(s, state_of(s, x));
    (all->sets_aside ? dir_aside_name : dir_deleted_name)(topic, x->key.partition, unique, name);
    (void)snprintf(all->renamed, sizeof all->renamed, "%s/%s", s->options->log_dirs[x->entry->dir],
                   name);
}

static void submit(struct shard *s, struct surplus *x)
{
    static void (*const runs[])(struct fs *, struct job *) = {
        [STEP_INSPECT] = run_inspect, [STEP_RENAME] = run_rename, [STEP_REMOVE] = run_remove};
    struct surplus_replicas *all = s->surplus;
    uint32_t dir = x->entry->dir;
    char topic[META_NAME_MAX + 1];
    int32_t number;
    CHECK(dir_name_parse(x->entry->name, topic, &number));

    all->job = (struct job){.run = runs[x->step], .lane = dir_background_lane(dir)};
    all->job.link.kind = SURPLUS_REPLICAS_JOB_KIND;
    directory_path(s->options->log_dirs[dir], topic, number, all->path);
    if (x->step == STEP_RENAME) {
        name_renamed(s, x, topic);
        all->job.lane = dir_lane(s->options, dir, directory_hash(topic, number));
        all->job.priority = JOB_CLOSING;
    }
    all->current = x;
    all->is_busy = true;
    s->jobs_out++;
    env_submit(s->env, &all->job);
}

static void submit_next(struct shard *s)
{
    struct surplus_replicas *all = s->surplus;
    struct surplus *x;
    while (!all->is_busy && !s->host.is_stopping && (x = TAILQ_FIRST(&all->queue)) != NULL) {
        TAILQ_REMOVE(&all->queue, x, link);
        x->is_queued = false;
        if (s->host.dirs[x->entry->dir].is_offline) continue;
        if (x->step == STEP_INSPECT || may_rename(s, x)) submit(s, x);
    }
    if (all->is_busy || all->removed_count == 0) return;

    log_burst(s->env, LOG_INFO,
              "removed the directories of replicas that have moved to other brokers: %u, with %llu "
              "bytes",
              all->removed_count, (unsigned long long)all->removed_bytes);
    all->removed_count = 0;
    all->removed_bytes = 0;
}

/* Earlier releases kept these directories, so an upgrade alone removes none. */
static bool is_removal_enabled(const struct meta_image *image)
{
    const char *mode = meta_config_find(image, CONFIG_RESOURCE_BROKER, "", BALANCER_MODE);
    return meta_config_find(image, CONFIG_RESOURCE_BROKER, "", CLUSTER_BALANCER_DEFAULT) != NULL ||
           (mode != NULL && strcmp(mode, "on") == 0);
}

bool surplus_replicas_add(struct shard *s, const char *topic, int32_t number)
{
    struct dir_entry *e = log_dirs_find(s->host.log_dirs, topic, number);
    const struct meta_topic *t = meta_topic_by_name(&s->image, slice_of_text(topic));
    if (t == NULL || (uint32_t)number >= t->partition_count) return false;
    if (e == NULL || e->dir == DIR_NONE || e->duplicate != DIR_NONE || e->future != DIR_NONE)
        return false;
    if (id_set_has(&t->partitions[number].replicas, s->options->id)) return false;
    if (find(s, topic, number) != NULL) return false;

    if (s->surplus == NULL) {
        s->surplus = zeroed(sizeof *s->surplus);
        TAILQ_INIT(&s->surplus->queue);
        leader_check_init(&s->surplus->check, s);
    }
    struct surplus *x = zeroed(sizeof *x);
    x->entry = e;
    x->key = (struct partition_key){.topic_id = t->id, .partition = number};
    x->leader_epoch = t->partitions[number].leader_epoch;
    x->stays = !is_removal_enabled(&s->image);
    HASH_ADD_PTR(s->surplus->all, entry, x);
    s->host.dirs[e->dir].checkpoint_is_due = true;
    enqueue(s->surplus, x);
    bool stays = x->stays;
    surplus_replicas_on_checkpoint(s);
    return !stays;
}

void surplus_replicas_on_partition(struct shard *s, const char *topic, int32_t number)
{
    struct surplus *x = find(s, topic, number);
    if (x == NULL) return;
    x->answer = ANSWER_NONE;
    enqueue(s->surplus, x);
    submit_next(s);
}

/* If the checkpoint listed a removed log, the next start would report lost records. */
void surplus_replicas_on_checkpoint(struct shard *s)
{
    struct surplus_replicas *all = s->surplus;
    if (all == NULL) return;

    uint32_t before = all->checkpointed_dirs;
    for (uint32_t i = 0; i < s->options->log_dir_count; i++) {
        const struct dir_checkpoint *c = &s->checkpoints[i];
        if (c->is_stale_removed || c->entries == NULL) all->checkpointed_dirs |= 1u << i;
    }
    if (all->checkpointed_dirs != before) {
        for (struct surplus *x = all->all; x != NULL; x = x->hh.next) enqueue(all, x);
    }
    submit_next(s);
}

static void ask_leaders(struct shard *s)
{
    struct surplus_replicas *all = s->surplus;
    all->wants_answers = false;
    for (struct surplus *x = all->all; x != NULL; x = x->hh.next) {
        if (x->answer != ANSWER_WANTED || state_of(s, x) == NULL) continue;
        x->answer = ANSWER_ASKED;
        leader_check_want(&all->check, x->key);
    }
}

static void on_answers(struct shard *s)
{
    struct surplus_replicas *all = s->surplus;
    for (struct surplus *x = all->all; x != NULL; x = x->hh.next) {
        if (x->answer != ANSWER_ASKED) continue;
        x->answer = leader_check_has_answer(&all->check, x->key) ? ANSWER_GIVEN : ANSWER_NONE;
        enqueue(all, x);
    }
    leader_check_end(&all->check);
    submit_next(s);
}

uint64_t surplus_replicas_turn(struct shard *s)
{
    struct surplus_replicas *all = s->surplus;
    if (all == NULL) return ENV_NEVER;
    if (s->host.is_stopping) {
        leader_check_end(&all->check);
        return ENV_NEVER;
    }
    if (all->wants_answers && leader_check_may_begin(&all->check)) ask_leaders(s);
    if (leader_check_step(&all->check)) on_answers(s);
    bool is_idle = !all->wants_answers && !leader_check_is_busy(&all->check);
    return is_idle ? ENV_NEVER : leader_check_deadline(&all->check);
}

bool surplus_replicas_release(struct shard *s, const char *topic, int32_t number)
{
    struct surplus *x = find(s, topic, number);
    if (x == NULL || x->step == STEP_REMOVE) return true;
    if (x == s->surplus->current && x->step == STEP_RENAME) return false;
    if (awaits_copy(s, state_of(s, x)) && !s->host.dirs[x->entry->dir].is_offline) {
        surplus_replicas_on_partition(s, topic, number);
        return false;
    }
    forget(s->surplus, x);
    return true;
}

static void log_stays(struct shard *s, const char *why)
{
    log_burst(s->env, LOG_WARN,
              "%s is not a replica of this broker, but stays: %s. Remove it to free space if it is "
              "not needed",
              s->surplus->path, why);
}

static void on_inspected(struct shard *s, struct surplus *x)
{
    struct surplus_replicas *all = s->surplus;
    int rc = all->job.rc;
    if (rc != 0 || !uuid_equal(all->found.topic_id, x->key.topic_id)) {
        if (rc != -ERR_ABSENT && !x->stays)
            log_stays(s, rc != 0 ? err_text(rc) : "it does not have this topic's ID");
        forget(all, x);
        return;
    }
    x->step = STEP_RENAME;
    x->found = all->found;
    /* The epochs of restored metadata grow again, so that of the start counts. */
    x->doubt = find_doubt(&(struct meta_partition){.leader_epoch = x->leader_epoch}, x);
    if (all->has_newer_file) {
        x->doubt = "its records are newer than the controllers' metadata";
        if (!x->stays) log_stays(s, x->doubt);
        x->stays = true;
    }
    enqueue(all, x);
}

static void on_renamed(struct shard *s, struct surplus *x)
{
    struct surplus_replicas *all = s->surplus;
    x->entry->is_taken = true;
    (void)count_add(&s->host.log_dirs->dirs[x->entry->dir].replicas, (uint64_t)-1);
    if (all->sets_aside) {
        aside_copies_add(s, x->entry->dir, strrchr(all->renamed, '/') + 1, x->doubt);
        forget(all, x);
        return;
    }
    x->step = STEP_REMOVE;
    if (!s->host.is_stopping) submit(s, x);
}

static void on_removed(struct shard *s, struct surplus *x)
{
    space_release(&s->host, x->entry->dir, x->found.size_bytes);
    s->surplus->removed_count++;
    s->surplus->removed_bytes += x->found.size_bytes;
    forget(s->surplus, x);
}

const struct dir_entry *surplus_replicas_on_job(struct shard *s, struct job *job)
{
    struct surplus_replicas *all = s->surplus;
    struct surplus *x = all->current;
    const struct dir_entry *released = x != NULL && x->step != STEP_REMOVE ? x->entry : NULL;
    CHECK(s->jobs_out > 0);
    s->jobs_out--;
    all->is_busy = false;
    all->current = NULL;
    if (x == NULL) {
        /* The result is of no use. */
    } else if (x->step == STEP_INSPECT) {
        on_inspected(s, x);
    } else if (job->rc != 0) {
        if (job->rc != -ERR_ABSENT)
            log_burst(s->env, LOG_WARN, "cannot remove %s: %s; the next start tries again",
                      x->step == STEP_RENAME ? all->path : all->renamed, err_text(job->rc));
        forget(all, x);
    } else if (x->step == STEP_RENAME) {
        on_renamed(s, x);
    } else {
        on_removed(s, x);
    }
    submit_next(s);
    return released;
}

void surplus_replicas_list(const struct shard *s, struct op *op)
{
    const struct meta_topic *t =
        s->surplus != NULL ? meta_topic_by_id(&s->image, op->topic_id) : NULL;
    const struct surplus *x = t != NULL ? find(s, t->name, op->partition) : NULL;
    if (x == NULL || x->step != STEP_RENAME || x->found.size_bytes == 0) return;
    const struct meta_partition *p = state_of(s, x);
    if (p == NULL || (p->leader != META_NOBODY && find_doubt(p, x) == NULL)) return;

    struct listed_copy copy = {.dir = x->entry->dir, .found = x->found, .expires_in_ms = -1};
    (void)snprintf(copy.name, sizeof copy.name, "%s", x->entry->name);
    aside_copies_list_one(op, &copy);
}

void surplus_replicas_add_loads(const struct shard *s, struct shard_loads *out)
{
    if (s->surplus == NULL) return;
    for (const struct surplus *x = s->surplus->all; x != NULL; x = x->hh.next) {
        if (!x->stays && meta_topic_by_id(&s->image, x->key.topic_id) != NULL)
            out->dirs[x->entry->dir].removed_bytes += x->found.size_bytes;
    }
}

void surplus_replicas_close(struct shard *s)
{
    if (s->surplus == NULL) return;
    while (s->surplus->all != NULL) forget(s->surplus, s->surplus->all);
    leader_check_close(&s->surplus->check);
    free(s->surplus);
    s->surplus = NULL;
}
