#include "broker/maintenance/aside_copies.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/maintenance/leader_check.h"
#include "broker/partition/replica/verdict.h"
#include "broker/partition/storage/space.h"
#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/zeroed.h"
#include "journal/kept_epoch.h"
#include "proto/meta/meta_history.h"

#define TICK_MS 1000
#define ASK_MS 50
#define CHECK_MS 5000 /* An operator may remove a copy. */
#define CHECK_MS_EACH 100
#define STORE_AGE_MS (10u * 60 * 1000)
#define FULL_MS 2000 /* By then, a probe shows the space that the last removal has freed. */

enum step { STEP_INSPECT, STEP_CHECK, STEP_REMOVE };
enum removal { STAYS, NOT_NEEDED, EXPIRED, NO_SPACE };

struct copy {
    struct listed_copy listed;
    struct partition_key key; /* The topic ID is known after the inspection. */
    struct copy_group *group; /* NULL: not inspected yet. */
    const char *doubt;        /* NULL: it is held. */
    bool is_from_start;
    bool is_counted; /* In aside_bytes of its log directory. */
    bool is_taken;   /* A partition renames it, or a job removes it. */
    bool is_queued;
    bool has_no_topic; /* Its topic was deleted. */
    bool is_asked;     /* It is in the current round of the leader check. */
    bool has_answer;   /* Its hold was over, and its leader has answered since. */
    uint64_t held_until_ms;
    uint64_t check_due_ms;
    uint64_t first_age_ms; /* Its age at ... */
    uint64_t first_ms;     /* ... this time. */
    uint64_t stored_age_ms;
    TAILQ_ENTRY(copy) link;
    TAILQ_ENTRY(copy) queue_link;
    LIST_ENTRY(copy) group_link;
};

/* The copies of one partition. */
struct copy_group {
    struct partition_key key;
    LIST_HEAD(, copy) copies;
    UT_hash_handle hh;
};

struct aside_copies {
    struct job job;       /* Must be first. */
    struct copy *current; /* Of the job; NULL: there is none. */
    enum step step;
    enum removal removal;
    TAILQ_HEAD(, copy) all;
    TAILQ_HEAD(, copy) queue;
    uint32_t count;
    struct copy_group *groups; /* uthash */
    uint64_t tick_due_ms;
    struct leader_check check;
    struct copy *oldest[BROKER_DIRS_MAX];    /* That may be removed early, at the last tick. */
    uint64_t full_since_ms[BROKER_DIRS_MAX]; /* Since when it is due for that; 0: it is not. */

    /* The job uses only these. */
    char path[FS_PATH_MAX];
    struct replica_summary found;
    uint64_t age_ms; /* For STEP_CHECK, 0: it is not stored. */
};

/* ---- Jobs ---- */

static void run_inspect(struct fs *fs, struct job *job)
{
    struct aside_copies *all = (struct aside_copies *)(void *)job;
    job->rc = duplicates_summarize(fs, all->path, &all->found);
    all->age_ms = aside_read_age(fs, all->path);
}

static void run_check(struct fs *fs, struct job *job)
{
    const struct aside_copies *all = (struct aside_copies *)(void *)job;
    struct uuid id;
    job->rc = dir_read_topic_id(fs, all->path, &id);
    /* After an error, the copy only stays longer. */
    if (job->rc == 0 && all->age_ms > 0) (void)!aside_store_age(fs, all->path, all->age_ms);
}

static void run_remove(struct fs *fs, struct job *job)
{
    const struct aside_copies *all = (struct aside_copies *)(void *)job;
    job->rc = aside_remove(fs, all->path, all->found.has_kept);
}

/* ---- The table ---- */

static struct copy_group *find_group(const struct shard *s, struct uuid topic_id, int32_t number)
{
    struct partition_key key = {.topic_id = topic_id, .partition = number};
    struct copy_group *group = NULL;
    if (s->aside != NULL) HASH_FIND(hh, s->aside->groups, &key, sizeof key, group);
    return group;
}

static void join_group(struct shard *s, struct copy *x)
{
    x->group = find_group(s, x->key.topic_id, x->key.partition);
    if (x->group == NULL) {
        x->group = zeroed(sizeof *x->group);
        x->group->key = x->key;
        HASH_ADD(hh, s->aside->groups, key, sizeof x->key, x->group);
    }
    LIST_INSERT_HEAD(&x->group->copies, x, group_link);
}

static void enqueue(struct aside_copies *all, struct copy *x)
{
    if (x->is_queued || x == all->current) return;
    x->is_queued = true;
    TAILQ_INSERT_TAIL(&all->queue, x, queue_link);
}

static void free_copy(struct aside_copies *all, struct copy *x)
{
    if (x->is_queued) TAILQ_REMOVE(&all->queue, x, queue_link);
    if (x->group != NULL) LIST_REMOVE(x, group_link);
    if (x->group != NULL && LIST_EMPTY(&x->group->copies)) {
        HASH_DEL(all->groups, x->group);
        free(x->group);
    }
    TAILQ_REMOVE(&all->all, x, link);
    all->count--;
    free(x);
}

static void forget(struct shard *s, struct copy *x)
{
    struct aside_copies *all = s->aside;
    struct log_dir *d = &s->host.log_dirs->dirs[x->listed.dir];
    if (x->is_counted) (void)count_add(&d->aside_bytes, 0 - x->listed.found.size_bytes);
    if (all->oldest[x->listed.dir] == x) {
        all->oldest[x->listed.dir] = NULL;
        all->full_since_ms[x->listed.dir] = 0;
    }
    free_copy(all, x);
    /* While copies are left, the next tick replaces the ranks. */
    for (uint32_t i = 0; all->count == 0 && i < s->options->log_dir_count; i++)
        count_set(&s->host.log_dirs->dirs[i].aside_ranks[s->number - 1], 0);
}

static struct copy *add(struct shard *s, uint32_t dir, const char *name, const char *doubt)
{
    if (s->aside == NULL) {
        s->aside = zeroed(sizeof *s->aside);
        TAILQ_INIT(&s->aside->all);
        TAILQ_INIT(&s->aside->queue);
        leader_check_init(&s->aside->check, s);
    }
    char topic[META_NAME_MAX + 1];
    struct copy *x = zeroed(sizeof *x);
    CHECK(dir_name_is_aside(name, topic, &x->key.partition));
    x->listed.dir = dir;
    (void)snprintf(x->listed.name, sizeof x->listed.name, "%s", name);
    x->doubt = doubt;
    x->first_ms = env_now_ms(s->env);
    TAILQ_INSERT_TAIL(&s->aside->all, x, link);
    s->aside->count++;
    enqueue(s->aside, x);
    return x;
}

/* ---- Deciding ---- */

static const struct meta_partition *state_of(const struct shard *s, const struct copy *x)
{
    return meta_partition_find(&s->image, x->key.topic_id, x->key.partition);
}

static uint64_t age_ms(const struct shard *s, const struct copy *x)
{
    return x->first_age_ms + (env_now_ms(s->env) - x->first_ms);
}

static uint64_t left_ms(const struct shard *s, const struct copy *x)
{
    uint64_t age = age_ms(s, x), retention_ms = s->options->aside_retention_ms;
    return age < retention_ms ? retention_ms - age : 0;
}

static bool has_no_leader(const struct shard *s, const struct copy *x)
{
    const struct meta_partition *state = state_of(s, x);
    return state != NULL && state->leader == META_NOBODY;
}

static void announce(struct shard *s, struct copy *x)
{
    const struct listed_copy *c = &x->listed;
    x->is_counted = true;
    (void)count_add(&s->host.log_dirs->dirs[c->dir].aside_bytes, c->found.size_bytes);

    char advice[META_NAME_MAX + 64] = "Its topic is unknown";
    const struct meta_topic *t = meta_topic_by_id(&s->image, x->key.topic_id);
    if (t != NULL)
        (void)snprintf(advice, sizeof advice, "See `jackdaw partitions recover %s-%d`", t->name,
                       x->key.partition);
    log_warn(s->env,
             "%s/%s: offsets %" PRId64 " to %" PRId64 " (%" PRIu64
             " bytes) are set aside for %" PRIu64 " s, because %s. %s",
             s->options->log_dirs[c->dir], c->name, c->found.start, c->found.end - 1,
             c->found.size_bytes, left_ms(s, x) / 1000, x->doubt, advice);
}

/* A held copy may have come into doubt. */
static void review(struct shard *s, struct copy *x)
{
    const struct replica_summary *found = &x->listed.found;
    if (x->is_counted || x->is_taken || x->has_no_topic || found->size_bytes == 0) return;

    const struct meta_partition *state = state_of(s, x);
    if (x->doubt == NULL)
        x->doubt = verdict_doubt(state, &found->histories, found->last_epoch, found->end);
    if (x->doubt == NULL && state == NULL && meta_deleted_find(&s->image, x->key.topic_id) == NULL)
        x->doubt = "the metadata do not have its partition";
    if (x->doubt != NULL) announce(s, x);
}

static bool is_short_of_space(const struct shard *s, uint32_t dir)
{
    const struct host_dir *d = &s->host.dirs[dir];
    uint64_t share = d->space.total_bytes / 100 * s->options->aside_max_percentage;
    return d->is_full && count_get(&s->host.log_dirs->dirs[dir].aside_bytes) > share;
}

static enum removal decide_removal(const struct shard *s, const struct copy *x)
{
    const struct aside_copies *all = s->aside;
    uint64_t now_ms = env_now_ms(s->env), since_ms = all->full_since_ms[x->listed.dir];
    if (x->is_taken) return STAYS;
    if (x->has_no_topic || x->listed.found.size_bytes == 0) return NOT_NEEDED;
    if (has_no_leader(s, x)) return STAYS;
    if (x->doubt == NULL) return state_of(s, x) != NULL && x->has_answer ? NOT_NEEDED : STAYS;
    if (left_ms(s, x) == 0) return EXPIRED;

    bool is_due = since_ms != 0 && now_ms - since_ms >= FULL_MS && all->oldest[x->listed.dir] == x;
    return is_due && is_short_of_space(s, x->listed.dir) ? NO_SPACE : STAYS;
}

/* Publishes the rank of this shard's oldest copy, and notes whether it is the oldest of all. */
static void compare_oldest(struct shard *s, uint32_t dir)
{
    struct aside_copies *all = s->aside;
    struct count *ranks = s->host.log_dirs->dirs[dir].aside_ranks;
    const struct copy *x = all->oldest[dir];
    uint64_t rank = 0;
    if (x != NULL)
        rank =
            (ASIDE_AGE_MAX_MS + x->first_age_ms - x->first_ms) * (RPC_SHARDS_MAX + 1) + s->number;
    count_set(&ranks[s->number - 1], rank);

    bool is_due = x != NULL && is_short_of_space(s, dir);
    for (uint32_t i = 0; i < s->options->shard_count; i++) is_due &= count_get(&ranks[i]) <= rank;
    if (!is_due) all->full_since_ms[dir] = 0;
    if (is_due && all->full_since_ms[dir] == 0) all->full_since_ms[dir] = env_now_ms(s->env);
}

static void ask_leaders(struct shard *s)
{
    struct copy *x;
    TAILQ_FOREACH(x, &s->aside->all, link)
    {
        if (x->group == NULL || x->doubt != NULL || x->is_taken) continue;
        if (env_now_ms(s->env) < x->held_until_ms || state_of(s, x) == NULL) continue;
        if (x->has_answer || has_no_leader(s, x)) continue;
        x->is_asked = true;
        leader_check_want(&s->aside->check, x->key);
    }
}

static void on_answers(struct shard *s)
{
    struct aside_copies *all = s->aside;
    struct copy *x;
    TAILQ_FOREACH(x, &all->all, link)
    {
        if (!x->is_asked) continue;
        x->is_asked = false;
        x->has_answer = leader_check_has_answer(&all->check, x->key);
        if (x->has_answer) enqueue(all, x);
    }
    leader_check_end(&all->check);
}

static void tick(struct shard *s)
{
    struct aside_copies *all = s->aside;
    struct copy *x;
    memset(all->oldest, 0, sizeof all->oldest);
    TAILQ_FOREACH(x, &all->all, link)
    {
        if (x->group == NULL) continue;
        review(s, x);
        if (has_no_leader(s, x)) x->has_answer = false;
        struct copy **oldest = &all->oldest[x->listed.dir];
        bool is_older = *oldest == NULL || age_ms(s, x) > age_ms(s, *oldest);
        if (x->is_counted && is_older && !has_no_leader(s, x)) *oldest = x;
    }
    for (uint32_t i = 0; i < s->options->log_dir_count; i++) compare_oldest(s, i);
    TAILQ_FOREACH(x, &all->all, link)
    {
        if (x->group == NULL) continue;
        if (decide_removal(s, x) != STAYS || env_now_ms(s->env) >= x->check_due_ms) enqueue(all, x);
    }
}

/* ---- Running jobs ---- */

static void postpone_check(struct shard *s, struct copy *x)
{
    x->check_due_ms = env_now_ms(s->env) + CHECK_MS + (uint64_t)s->aside->count * CHECK_MS_EACH;
}

/* Returns the age to store, or 0. */
static uint64_t take_age_ms(const struct shard *s, struct copy *x)
{
    uint64_t step_ms = s->options->aside_retention_ms / 10;
    if (step_ms > STORE_AGE_MS) step_ms = STORE_AGE_MS;
    if (x->is_taken || age_ms(s, x) - x->stored_age_ms < step_ms) return 0;
    x->stored_age_ms = age_ms(s, x);
    return x->stored_age_ms;
}

static void submit(struct shard *s, struct copy *x)
{
    static void (*const runs[])(struct fs *, struct job *) = {
        [STEP_INSPECT] = run_inspect, [STEP_CHECK] = run_check, [STEP_REMOVE] = run_remove};
    struct aside_copies *all = s->aside;
    CHECK(all->current == NULL);

    all->step = STEP_INSPECT;
    if (x->group != NULL) {
        review(s, x);
        all->removal = decide_removal(s, x);
        all->step = all->removal == STAYS ? STEP_CHECK : STEP_REMOVE;
        x->is_taken |= all->step == STEP_REMOVE;
        all->age_ms = take_age_ms(s, x);
        all->found.has_kept = x->listed.found.has_kept && !x->has_no_topic;
    }
    (void)snprintf(all->path, sizeof all->path, "%s/%s", s->options->log_dirs[x->listed.dir],
                   x->listed.name);
    all->job = (struct job){.run = runs[all->step], .lane = dir_background_lane(x->listed.dir)};
    all->job.link.kind = ASIDE_COPIES_JOB_KIND;
    all->current = x;
    s->jobs_out++;
    env_submit(s->env, &all->job);
}

uint64_t aside_copies_turn(struct shard *s)
{
    struct aside_copies *all = s->aside;
    if (all == NULL) return ENV_NEVER;
    if (all->count == 0 || s->host.is_stopping) {
        if (leader_check_is_busy(&all->check)) leader_check_end(&all->check);
        return ENV_NEVER;
    }
    if (env_now_ms(s->env) >= all->tick_due_ms) {
        all->tick_due_ms = env_now_ms(s->env) + TICK_MS;
        tick(s);
        if (leader_check_may_begin(&all->check)) ask_leaders(s);
    }
    if (leader_check_step(&all->check)) on_answers(s);
    struct copy *x;
    while (all->current == NULL && (x = TAILQ_FIRST(&all->queue)) != NULL) {
        TAILQ_REMOVE(&all->queue, x, queue_link);
        x->is_queued = false;
        if (s->host.dirs[x->listed.dir].is_offline) {
            forget(s, x);
        } else {
            submit(s, x);
        }
    }
    if (!leader_check_is_busy(&all->check)) return all->tick_due_ms;

    uint64_t step_ms = leader_check_deadline(&all->check);
    return step_ms < all->tick_due_ms ? step_ms : all->tick_due_ms;
}

/* The name of the directory may have only a part of the topic's name. */
static bool is_own(const struct shard *s, const struct copy *x)
{
    char topic[META_NAME_MAX + 1];
    int32_t number;
    CHECK(dir_name_is_aside(x->listed.name, topic, &number));
    if (!x->is_from_start || strlen(x->listed.name) < DIR_DELETED_SIZE - 1) return true;

    const struct meta_topic *t = meta_topic_by_id(&s->image, x->key.topic_id);
    return shard_of_partition(s->options, t != NULL ? t->name : topic, number) == s->number;
}

static bool on_inspected(struct shard *s, struct copy *x)
{
    struct aside_copies *all = s->aside;
    x->listed.found = all->found;
    x->key.topic_id = all->found.topic_id;
    x->first_age_ms = x->stored_age_ms = all->age_ms;
    if (!is_own(s, x)) {
        forget(s, x);
        return false;
    }
    join_group(s, x);
    review(s, x);
    postpone_check(s, x);
    if (decide_removal(s, x) != STAYS) enqueue(all, x);
    /* A copy that is still here at the next start is in doubt, so its leader is asked soon. */
    uint64_t soon_ms = env_now_ms(s->env) + ASK_MS;
    if (x->doubt == NULL && soon_ms < all->tick_due_ms) all->tick_due_ms = soon_ms;
    return true;
}

static void on_removed(struct shard *s, struct copy *x)
{
    const struct aside_copies *all = s->aside;
    const struct replica_summary *found = &x->listed.found;
    const char *kept = all->found.has_kept ? "; its *.kept files stay" : "";
    if (all->removal == NOT_NEEDED) {
        log_burst(s->env, LOG_INFO, "removed %s, which is no longer needed%s", all->path, kept);
    } else {
        log_warn(s->env,
                 "removed the set-aside copy %s with offsets %" PRId64 " to %" PRId64 ": %s%s",
                 all->path, found->start, found->end - 1,
                 all->removal == EXPIRED
                     ? "it is older than log.set.aside.retention.ms"
                     : "the disk is full, and such copies exceed log.set.aside.max.percentage",
                 kept);
    }
    space_release(&s->host, x->listed.dir, found->size_bytes);
    forget(s, x);
}

bool aside_copies_on_job(struct shard *s, struct job *job, struct partition_key *key)
{
    struct aside_copies *all = s->aside;
    struct copy *x = all->current;
    CHECK(x != NULL);
    CHECK(s->jobs_out > 0);
    s->jobs_out--;
    all->current = NULL;
    if (job->rc != 0) {
        if (job->rc != -ERR_ABSENT)
            log_warn(s->env, "cannot %s the set-aside copy %s: %s; the next start tries again",
                     all->step == STEP_REMOVE ? "remove" : "read", all->path, err_text(job->rc));
        forget(s, x);
        return false;
    }
    if (all->step == STEP_REMOVE) {
        on_removed(s, x);
        return false;
    }
    if (all->step == STEP_INSPECT && !on_inspected(s, x)) return false;
    if (all->step == STEP_CHECK) {
        const struct partition *p = shard_partition(s, x->key.topic_id, x->key.partition);
        if (p == NULL || (p->state != PARTITION_WAITING && p->state != PARTITION_PREPARING))
            x->is_taken = false; /* That has failed. */
        postpone_check(s, x);
    }
    *key = x->key;
    return aside_copies_have_chosen(s, key->topic_id, key->partition);
}

/* ---- Events of the shard ---- */

void aside_copies_add(struct shard *s, uint32_t dir, const char *name, const char *doubt)
{
    (void)add(s, dir, name, doubt);
}

void aside_copies_on_closed(struct shard *s, const struct partition *p)
{
    if (!p->deletion.sets_aside) return;

    char name[DIR_DELETED_SIZE];
    dir_aside_name(p->topic, p->key.partition, p->deletion.aside_id, name);
    struct copy *x = add(s, p->dir, name, p->deletion.doubt);
    x->key = p->key;
    x->held_until_ms = env_now_ms(s->env) + p->deletion.hold_ms;
    if (p->journal != NULL) x->listed.found.size_bytes = journal_size_bytes(p->journal);
}

void aside_copies_begin(struct shard *s)
{
    for (const struct dir_entry *e = s->host.log_dirs->entries; e != NULL; e = e->hh.next) {
        char topic[META_NAME_MAX + 1];
        int32_t number;
        if (!dir_name_is_aside(e->name, topic, &number)) continue;
        bool may_be_short = strlen(e->name) == DIR_DELETED_SIZE - 1;
        if (may_be_short || shard_of_partition(s->options, topic, number) == s->number)
            add(s, e->dir, e->name, "no replica may have them")->is_from_start = true;
    }
}

void aside_copies_on_topic_deleted(struct shard *s, struct uuid topic_id)
{
    if (s->aside == NULL) return;

    struct copy *x;
    TAILQ_FOREACH(x, &s->aside->all, link) x->has_no_topic |= uuid_equal(x->key.topic_id, topic_id);
}

static struct copy *find_chosen(const struct shard *s, struct uuid topic_id, int32_t number)
{
    const struct copy_group *group = find_group(s, topic_id, number);
    const struct meta_partition *state = meta_partition_find(&s->image, topic_id, number);
    if (group == NULL || state == NULL) return NULL;

    struct copy *x;
    LIST_FOREACH(x, &group->copies, group_link)
    {
        if (x->is_taken || s->host.dirs[x->listed.dir].is_offline) continue;
        if (aside_is_chosen(state, x->listed.found.last_epoch, x->listed.found.end)) return x;
    }
    return NULL;
}

bool aside_copies_have_chosen(const struct shard *s, struct uuid topic_id, int32_t number)
{
    return s->aside != NULL && find_chosen(s, topic_id, number) != NULL;
}

struct listed_copy aside_copies_take(struct shard *s, struct uuid topic_id, int32_t number)
{
    struct copy *x = find_chosen(s, topic_id, number);
    CHECK(x != NULL);
    x->is_taken = true;
    postpone_check(s, x); /* That finds it gone. */
    return x->listed;
}

/* ---- Reports ---- */

void aside_copies_list_one(struct op *op, const struct listed_copy *copy)
{
    op->log_size.copies = grow_for_one(op->log_size.copies, op->log_size.copy_count, sizeof *copy);
    op->log_size.copies[op->log_size.copy_count++] = *copy;
}

static void list_replica(const struct shard *s, struct op *op)
{
    const struct partition *p = shard_partition(s, op->topic_id, op->partition);
    const struct meta_partition *state =
        meta_partition_find(&s->image, op->topic_id, op->partition);
    if (p == NULL || p->journal == NULL || state == NULL) return;
    if (journal_kept_epoch(p->journal) >= meta_unclean_epoch(state)) return;

    struct listed_copy replica = {
        .dir = p->dir, .is_replica = true, .kept.unclean_epoch = meta_unclean_epoch(state)};
    int size = snprintf(replica.name, sizeof replica.name, "%s-%d", p->topic, op->partition);
    if (size > 0 && (size_t)size < sizeof replica.name) aside_copies_list_one(op, &replica);
}

void aside_copies_list(const struct shard *s, struct op *op)
{
    list_replica(s, op);
    const struct copy_group *group = find_group(s, op->topic_id, op->partition);
    if (group == NULL) return;

    const struct copy *x;
    LIST_FOREACH(x, &group->copies, group_link)
    {
        if (x->is_taken || x->listed.found.size_bytes == 0) continue;
        if (x->doubt == NULL && !has_no_leader(s, x)) continue;
        struct listed_copy copy = x->listed;
        copy.expires_in_ms = has_no_leader(s, x) ? -1 : (int64_t)left_ms(s, x);
        aside_copies_list_one(op, &copy);
    }
}

void aside_copies_count(const struct shard *s, uint64_t *count, uint64_t *size_bytes)
{
    *count = *size_bytes = 0;
    if (s->aside == NULL) return;

    const struct copy *x;
    TAILQ_FOREACH(x, &s->aside->all, link)
    {
        if (!x->is_counted || x->is_taken) continue;
        (*count)++;
        *size_bytes += x->listed.found.size_bytes;
    }
}

void aside_copies_add_loads(const struct shard *s, struct shard_loads *out)
{
    if (s->aside == NULL) return;

    const struct copy *x;
    TAILQ_FOREACH(x, &s->aside->all, link)
    {
        if (x->doubt == NULL) out->dirs[x->listed.dir].removed_bytes += x->listed.found.size_bytes;
    }
}

void aside_copies_close(struct shard *s)
{
    if (s->aside == NULL) return;
    while (!TAILQ_EMPTY(&s->aside->all)) free_copy(s->aside, TAILQ_FIRST(&s->aside->all));
    leader_check_close(&s->aside->check);
    free(s->aside);
    s->aside = NULL;
}
