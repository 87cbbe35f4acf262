#include "broker/image.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/log_dirs/cordon.h"
#include "broker/maintenance/checkpoint.h"
#include "broker/maintenance/deleted_replicas.h"
#include "broker/maintenance/disks.h"
#include "broker/maintenance/log_ends.h"
#include "broker/maintenance/metadata_copy.h"
#include "broker/maintenance/surplus_replicas.h"
#include "broker/partition/partition.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/partition/storage/config.h"
#include "broker/partition/storage/epoch_check.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/storage/loss.h"
#include "broker/partition/storage/removal.h"
#include "broker/partition/storage/space.h"
#include "broker/quarantine/chosen.h"
#include "broker/quarantine/quarantine.h"
#include "broker/services.h"
#include "broker/state/directory_users.h"
#include "broker/state/preferences.h"
#include "broker/telemetry/telemetry.h"
#include "broker/unused_configs.h"
#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_batch.h"

#define NAMES_SIZE 900 /* Per log line. */
#define LATE_MS 1000

static void halt(struct shard *s, const char *what, int rc)
{
    char why[256];
    (void)snprintf(
        why, sizeof why,
        "%s of the metadata at index %llu cannot be read: %s. Is this program older than "
        "the controllers?",
        what, (unsigned long long)s->image.index + 1, err_text(rc));
    s->is_halted = true;
    env_halt(s->env, why);
}

/* Detects a forced recovery of the quorum (controller/quorum/quorum_recovery.h), which can drop
 * committed records. The new image must not be compared with the old one: lost topics would look
 * deleted. */
static bool is_recovered(const struct shard *s, const struct meta_image *image)
{
    if (image->index < s->image.index) return image->term > s->image.term;
    int64_t ids = meta_producer_ids_used(image) - meta_producer_ids_used(&s->image);
    return s->is_current && ids >= META_PRODUCER_IDS_GAP / 2;
}

static void halt_recovered(struct shard *s, const struct meta_image *image)
{
    char why[512];
    (void)snprintf(why, sizeof why,
                   "the controllers' quorum was recovered: metadata up to index %llu (term %llu) "
                   "may be lost; the controllers are at index %llu (term %llu). Restart this "
                   "broker to load the current metadata",
                   (unsigned long long)s->image.index, (unsigned long long)s->image.term,
                   (unsigned long long)image->index, (unsigned long long)image->term);
    s->is_halted = true;
    env_halt(s->env, why);
}

/* Halts on records that do not continue the known metadata log, without a forced recovery. */
static bool halt_diverged(struct shard *s, const struct record_batch_header *h, const char *what)
{
    char why[512];
    (void)snprintf(why, sizeof why,
                   "the controllers' metadata log diverges from this broker's, which ends at index "
                   "%llu (term %llu): entry %lld (term %d) %.200s. Was a controller's disk "
                   "restored from a backup? Restart this broker to load the current metadata",
                   (unsigned long long)s->image.index, (unsigned long long)s->image.term,
                   (long long)h->base_offset, h->partition_leader_epoch, what);
    s->is_halted = true;
    env_halt(s->env, why);
    return false;
}

static uint32_t best_dir(const struct shard *s)
{
    bool has_choice = s->options->log_dir_count > 1;
    int64_t percentage_max = has_choice ? cluster_config_number(&s->image, BALANCER_DISK_MAX) : 100;
    return space_choose_dir(&s->host, (uint64_t)percentage_max);
}

/* Returns which of two same-name directories belongs to the topic. DIR_NONE: an operator must
 * choose. */
static uint32_t choose_duplicate(const struct dir_entry *entry, struct uuid topic_id,
                                 const char **why)
{
    if (entry->duplicate == DIR_NONE) return entry->dir;
    if (entry->why == NULL && uuid_equal(entry->duplicate_topic_id, topic_id))
        return entry->duplicate;
    if (entry->why == NULL) return entry->dir;
    *why = entry->why;
    return DIR_NONE;
}

/* Returns the log directory in which the replica was found at the start. For a new replica,
 * returns the requested directory or the best one. DIR_NONE: the replica
 * may be in an offline directory. */
static uint32_t choose_dir(struct shard *s, const struct meta_topic *t, int32_t number,
                           const char **why)
{
    struct log_dirs *dirs = s->host.log_dirs;
    struct dir_entry *entry = log_dirs_find(dirs, t->name, number);
    *why = "the replica may be in an offline log directory";
    uint32_t deleted = deleted_replicas_find(s, t->id, t->name, number);
    if (deleted != DIR_NONE && s->host.dirs[deleted].is_offline) return DIR_NONE;
    if (deleted != DIR_NONE) {
        (void)count_add(&dirs->dirs[deleted].replicas, 1);
        return deleted;
    }
    if (entry != NULL && entry->dir != DIR_NONE && !entry->is_taken) {
        entry->is_taken = true;
        return choose_duplicate(entry, t->id, why);
    }
    for (uint32_t i = 0; i < dirs->count; i++) {
        bool is_old = s->is_becoming_current || s->is_restoring;
        if (is_old && s->host.dirs[i].is_offline) return DIR_NONE;
    }
    uint32_t dir = preferences_take(s, t->id, number);
    if (dir == DIR_NONE || s->host.dirs[dir].is_offline || s->host.dirs[dir].is_cordoned)
        dir = best_dir(s);
    *why = "all log directories are offline";
    if (dir != DIR_NONE) (void)count_add(&dirs->dirs[dir].replicas, 1);
    return dir;
}

static void add_partition(struct shard *s, struct partition *p, bool waits)
{
    HASH_ADD(hh, s->partitions, key, sizeof p->key, p);
    HASH_KEEP_SPARSE(s->partitions);
    s->partition_count++;
    loss_begin_opening(p);
    if (waits) directory_users_add(s, p);
}

/* Opens the copy that an operator has chosen, unless another directory has the replica's name. That
 * one is opened and set aside first. */
static struct partition *maybe_open_copy(struct shard *s, const struct meta_topic *topic,
                                         int32_t number, bool waits)
{
    struct partition_key key = {.topic_id = topic->id, .partition = number};
    const struct quarantine_entry *copy = chosen_find(s, key);
    if (copy == NULL) return NULL;
    const struct dir_entry *e = log_dirs_find(s->host.log_dirs, topic->name, number);
    if (e != NULL && e->dir != DIR_NONE && !e->is_taken) return NULL;

    chosen_take(s, key);
    struct partition_checkpoint checkpoint = PARTITION_CHECKPOINT_NONE;
    /* So recovery does not truncate the only copy at a corrupt batch. */
    checkpoint.recovery_point = copy->label.end_offset;
    (void)count_add(&s->host.log_dirs->dirs[copy->dir].replicas, 1);
    struct partition *p =
        partition_open(&s->host, topic->id, topic->name, number, copy->dir, checkpoint, true);
    p->copy_name = strdup(copy->name);
    CHECK(p->copy_name != NULL);
    /* The metadata may no longer show that the trim has reached this history. */
    if (copy->label.trimmed_below < copy->label.end_offset)
        p->copy_start = copy->label.trimmed_below;
    add_partition(s, p, waits);
    if (!waits) partition_prepare(p);
    return p;
}

static struct partition *open_partition(struct shard *s, const struct meta_topic *topic,
                                        int32_t number)
{
    bool waits = directory_users_is_taken(s, topic->name, number);
    struct partition *p = maybe_open_copy(s, topic, number, waits);
    if (p != NULL) return p;

    const char *why;
    uint32_t dir = choose_dir(s, topic, number, &why);
    p = partition_open(&s->host, topic->id, topic->name, number, dir,
                       checkpoint_of(s, dir, topic->id, topic->name, number), waits);
    add_partition(s, p, waits);
    if (dir == DIR_NONE) partition_fail(p, why);
    return p;
}

static void delete_replica(struct shard *s, struct partition *p)
{
    if (!p->deletion.is_requested && meta_deleted_find(&s->image, p->key.topic_id) != NULL)
        checkpoint_keep(s, p);
    if (!partition_is_renamed(p)) directory_users_add(s, p);
    surplus_replicas_on_deleting(s, p);
    partition_delete(p);
}

/* Returns whether a copy that an operator has chosen is to replace the log. */
static bool is_replaced(const struct shard *s, const struct partition *p)
{
    if (chosen_find(s, p->key) == NULL) return false;
    if (p->state != PARTITION_READY) return p->state == PARTITION_FAILED;
    if (!chosen_is_settled(s, p->key)) return true;

    const struct meta_partition *state =
        meta_partition_find(&s->image, p->key.topic_id, p->key.partition);
    return !chosen_matches(state, partition_last_epoch(p), journal_assigned(p->journal));
}

void image_on_partition_changed(struct shard *s, struct partition *p)
{
    loss_maybe_end_opening(p);
    log_ends_on_changed(s, p);
    if (p->deletion.is_requested || s->host.is_stopping) return;
    enum verdict_reason chosen = REASON_COPY_CHOSEN;
    if (is_replaced(s, p))
        executor_apply(p, verdict_set_aside(chosen, verdict_reason_text(chosen)));
    if (p->deletion.doubt != NULL || p->deletion.sets_aside) delete_replica(s, p);
}

/* Opens, updates or deletes the local replica to match the metadata. */
static void sync_partition(struct shard *s, const struct meta_topic *topic, int32_t number,
                           bool has_new_config)
{
    if (shard_of_partition(s->options, topic->name, number) != s->number) return;

    const struct meta_partition *state = &topic->partitions[number];
    struct partition *p = shard_partition(s, topic->id, number);
    bool is_here = id_set_has(&state->replicas, s->options->id);
    if (is_here && state->copy_end > 0)
        chosen_want(s, (struct partition_key){.topic_id = topic->id, .partition = number});
    if (is_here && p == NULL) {
        if (surplus_replicas_release(s, topic->name, number))
            disks_check(s, open_partition(s, topic, number));
    } else if (is_here) {
        if (has_new_config) partition_config_invalidate(p);
        bool has_new_tier = tier_commit_refresh(p);
        partition_assign(p);
        if (state->copy_end > 0) partition_mark_changed(p);
        if (has_new_tier || (has_new_config && s->options->tier.store != NULL))
            partition_on_tier(p);
        disks_check(s, p);
        log_ends_on_changed(s, p);
    } else if (p != NULL) {
        delete_replica(s, p);
    }
}

void image_on_surplus_job(struct shard *s, struct job *job)
{
    const struct dir_entry *e = surplus_replicas_on_job(s, job);
    char name[META_NAME_MAX + 1];
    int32_t number;
    if (e == NULL || s->host.is_stopping || !dir_name_parse(e->name, name, &number)) return;

    const struct meta_topic *topic = meta_topic_by_name(&s->image, slice_of_text(name));
    if (topic != NULL && (uint32_t)number < topic->partition_count)
        sync_partition(s, topic, number, false);
}

void image_on_copy_found(struct shard *s, struct uuid topic_id, int32_t number)
{
    sync_partition(s, meta_topic_by_id(&s->image, topic_id), number, false);
}

void image_on_replica_closed(struct shard *s, struct uuid topic_id, int32_t number)
{
    const struct meta_topic *topic = meta_topic_by_id(&s->image, topic_id);
    if (topic != NULL && s->is_current) sync_partition(s, topic, number, true);
}

static void sync_topic(struct shard *s, const struct meta_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++)
        sync_partition(s, topic, (int32_t)i, true);
}

/* Before the image is current, it may have a setting that was deleted long ago. */
static uint32_t cordoned_dirs(const struct shard *s)
{
    return s->is_current ? cordon_in_force(s->options, &s->image) : s->options->cordoned_dirs;
}

static void sync_cordons(struct shard *s)
{
    uint32_t dirs = cordoned_dirs(s);
    for (uint32_t i = 0; i < s->options->log_dir_count; i++) {
        bool is_cordoned = (dirs >> i & 1) != 0;
        if (s->number == 1 && is_cordoned != s->host.dirs[i].is_cordoned)
            log_info(s->env, "log directory %s is %scordoned", s->options->log_dirs[i],
                     is_cordoned ? "" : "no longer ");
        s->host.dirs[i].is_cordoned = is_cordoned;
    }
}

/* `before` is the image that a snapshot has replaced, or NULL. */
static void sync_all(struct shard *s, const struct meta_image *before)
{
    sync_cordons(s);
    /* Deletions come first: a new topic may have the same name. */
    struct partition *p, *after;
    HASH_ITER(hh, s->partitions, p, after)
    {
        if (meta_topic_by_id(&s->image, p->key.topic_id) == NULL) delete_replica(s, p);
    }
    struct meta_topic *topic, *next;
    HASH_ITER(by_id, s->image.topics_by_id, topic, next)
    {
        s->is_restoring = before != NULL && meta_deleted_find(before, topic->id) != NULL;
        sync_topic(s, topic);
    }
    s->is_restoring = false;
}

/* Returns whether a deleted topic of this name can be restored (deleted_replicas.h). */
static bool is_restorable(const struct shard *s, const char *topic)
{
    const struct meta_deleted *x;
    for (x = s->image.deleted; x != NULL; x = x->hh.next) {
        if (strcmp(x->topic->name, topic) == 0) return true;
    }
    return false;
}

static void log_names(const struct shard *s, uint32_t dir, const char *names)
{
    if (names[0] == '\0') return;
    log_warn(s->env,
             "log directory %s: ignoring directories that are not replicas of this broker (those "
             "of topics that the metadata lack may be the only copy, as after a restore of the "
             "controllers; remove only what you do not need):%s",
             s->host.log_dirs->dirs[dir].path, names);
}

/* DESIGN 6.15: directories of reassigned replicas are removed if that is safe. Unknown ones are
 * only logged. There may be thousands, so one line lists many. */
static void handle_unopened_directories(struct shard *s)
{
    char names[NAMES_SIZE] = "";
    uint32_t named_dir = 0;
    const struct dir_entry *e;
    for (e = s->host.log_dirs->entries; e != NULL; e = e->hh.next) {
        char topic[META_NAME_MAX + 1];
        int32_t number;
        if (!dir_name_parse(e->name, topic, &number)) continue;
        if (shard_of_partition(s->options, topic, number) != s->number) continue;
        if (e->is_taken) continue; /* Only the owning shard writes this flag. */
        if (surplus_replicas_add(s, topic, number)) continue;
        if (is_restorable(s, topic) || deleted_replicas_have_missed(s, topic)) continue;
        uint32_t dir = e->dir == DIR_NONE ? e->future : e->dir;
        const char *name = e->dir == DIR_NONE ? e->future_name : e->name;
        size_t used = strlen(names);
        if (dir != named_dir || used + 1 + strlen(name) >= sizeof names) {
            log_names(s, named_dir, names);
            used = 0;
        }
        named_dir = dir;
        (void)snprintf(names + used, sizeof names - used, " %s", name);
    }
    log_names(s, named_dir, names);
}

/* After a start, the metadata are replayed from the beginning, including topics that were deleted
 * since. Acting on those would remove the directories of same-name topics. Partitions therefore
 * follow the image only from this broker's registration on. Returns true if the image has just
 * reached it; all partitions are then up to date. */
static bool become_current(struct shard *s)
{
    if (s->is_current || s->image.index < s->registered_index) return false;

    s->is_current = true;
    enum meta_relation relation = meta_relation_to(&s->image, &s->host.log_dirs->seen);
    if (!s->has_served) epoch_check_begin(&s->host, relation == META_CONTAINS);
    metadata_copy_begin(s, relation);
    s->is_becoming_current = true;
    deleted_replicas_sweep(s);
    sync_all(s, NULL);
    s->is_becoming_current = false;
    handle_unopened_directories(s);
    surplus_replicas_begin(s);
    quarantine_begin_lists(s);
    unused_configs_log_all(s);
    telemetry_on_new_image(s);
    return true;
}

static void note_self(struct shard *s)
{
    const struct meta_broker *self = meta_broker_find(&s->image, s->options->id);
    if (self == NULL || self->epoch != s->broker_epoch) return;
    s->is_fenced = self->fenced;
    s->has_served |= !self->fenced;
}

static void delete_topic_replicas(struct shard *s, struct uuid topic_id, uint32_t partition_count)
{
    for (uint32_t i = 0; i < partition_count; i++) {
        struct partition *p = shard_partition(s, topic_id, (int32_t)i);
        if (p != NULL) delete_replica(s, p);
    }
}

/* Returns, by record, the partitions of the topic that it deletes; NULL if the batch deletes none.
 * Call it before the batch is applied. The caller frees the array. */
static uint32_t *count_deleted(const struct shard *s, const struct meta_batch *batch)
{
    uint32_t *counts = NULL;
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct meta_record *r = &batch->records[i];
        bool is_final = r->kind == META_TOPIC_DELETED;
        if (!is_final && r->kind != META_TOPIC_SOFT_DELETED) continue;
        struct uuid id = is_final ? r->topic_deleted.id : r->topic_soft_deleted.id;
        const struct meta_topic *t = meta_kept_find(&s->image, id).topic;
        if (t == NULL) continue;
        if (counts == NULL) counts = zeroed(batch->count * sizeof *counts);
        counts[i] = t->partition_count;
    }
    return counts;
}

/* Handles final deletions before the batch removes their topics from the image. */
static void before_records(struct shard *s, const struct meta_batch *batch)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        if (batch->records[i].kind != META_TOPIC_DELETED) continue;
        struct uuid id = batch->records[i].topic_deleted.id;
        const struct meta_deleted *x = meta_deleted_find(&s->image, id);
        const struct meta_topic *t = x != NULL ? x->topic : meta_topic_by_id(&s->image, id);
        quarantine_on_topic_deleted(s, id, x != NULL ? x->index : s->image.index + 1);
        if (t != NULL && !s->is_current)
            deleted_replicas_miss(s, id, t->name, t->partition_count);
        else if (x != NULL)
            deleted_replicas_remove(s, id, t->name, 0, t->partition_count);
    }
}

static void on_soft_deleted(struct shard *s, struct uuid topic_id, uint32_t partition_count)
{
    struct meta_kept after = meta_kept_find(&s->image, topic_id);
    if (after.is_deleted)
        services_on_topic_soft_deleted(s, (struct meta_kept){after.topic, false}, after);
    delete_topic_replicas(s, topic_id, partition_count);
}

static void on_tier(struct shard *s, const struct meta_record *record)
{
    struct partition *p = shard_partition(s, record->tier.topic_id, record->tier.partition);
    if (p != NULL && tier_commit_refresh(p)) partition_on_tier(p);
}

static void on_trim(struct shard *s, const struct meta_record *record)
{
    struct partition *p = shard_partition(s, record->trim.topic_id, record->trim.partition);
    if (p == NULL) return;

    (void)tier_commit_refresh(p);
    partition_on_tier(p);
}

static void on_mirror(struct shard *s, const struct meta_record *record, bool has_new_config)
{
    const struct meta_topic *topic = NULL;
    if (record->kind == META_MIRROR_REWIND) {
        topic = meta_topic_by_id(&s->image, record->mirror_rewind.topic_id);
        if (topic != NULL)
            sync_partition(s, topic, record->mirror_rewind.partition, has_new_config);
        return;
    }
    if (record->kind == META_MIRROR_TOPIC)
        topic = meta_topic_by_id(&s->image, record->mirror_topic.topic_id);
    if (topic != NULL) sync_topic(s, topic);
}

/* Updates the local partitions after the record's batch has been applied. A snapshot must have the
 * same effects: see image_on_snapshot(). */
static void on_record(struct shard *s, const struct meta_record *record, bool has_new_config,
                      uint32_t deleted_count)
{
    const struct meta_topic *topic = NULL;
    switch (record->kind) {
    case META_PARTITION:
        topic = meta_topic_by_id(&s->image, record->partition.topic_id);
        if (topic != NULL) sync_partition(s, topic, record->partition.partition, has_new_config);
        return;
    case META_CONFIG:
        if (record->config.type == META_CONFIG_CLIENT_METRICS) {
            telemetry_on_subscription(s, record->config.name);
            return;
        }
        if (record->config.type == 4) {
            sync_all(s, NULL); /* A cluster default may affect every topic. */
            if (record->config.value.data != NULL)
                unused_configs_log(s, record->config.name, record->config.key);
            return;
        }
        topic = meta_topic_by_name(&s->image, record->config.name);
        if (topic != NULL) sync_topic(s, topic);
        return;
    case META_TOPIC_DELETED:
        services_on_topic_deleted(s, record->topic_deleted.id);
        delete_topic_replicas(s, record->topic_deleted.id, deleted_count);
        return;
    case META_TOPIC_SOFT_DELETED:
        on_soft_deleted(s, record->topic_soft_deleted.id, deleted_count);
        return;
    case META_TOPIC_RESTORED:
        topic = meta_topic_by_id(&s->image, record->topic_restored.id);
        if (topic == NULL) return;
        s->is_restoring = true;
        sync_topic(s, topic);
        s->is_restoring = false;
        services_on_topic_restored(s, topic->name);
        return;
    case META_TIER: on_tier(s, record); return;
    case META_TRIM: on_trim(s, record); return;
    case META_MIRROR_KINDS: on_mirror(s, record, has_new_config); return;
    case META_NOOP:
    case META_CLUSTER:
    case META_FEATURE:
    case META_BROKER:
    case META_BROKER_STATE:
    case META_BROKER_REMOVED:
    case META_TOPIC:
    case META_HOLES: /* The record of its partition follows. */
    case META_BUCKET:
    case META_LAST_COPIES:
    case META_PRODUCER_IDS:
    case META_SECURITY_KINDS:
    case META_VOTERS: return;
    }
    UNREACHABLE();
}

/* This broker was paused or cut off. If only the clocks differ, a removal takes a moment longer. */
static void note_if_late(struct shard *s, const struct meta_batch *batch)
{
    int64_t wall_ms = env_wall_ms(s->env);
    if (batch->wall_ms >= wall_ms - LATE_MS && batch->wall_ms <= wall_ms + LATE_MS) return;

    for (uint32_t i = 0; i < batch->count; i++) {
        const struct meta_record *r = &batch->records[i];
        if (r->kind != META_PARTITION) continue;
        struct partition *p = shard_partition(s, r->partition.topic_id, r->partition.partition);
        if (p != NULL) removal_on_late_metadata(p);
    }
}

static bool apply_batch(struct shard *s, struct meta_batch batch,
                        const struct record_batch_header *h, const uint32_t *deleted_counts)
{
    if (CANARY(apply_differently) && batch.count > 1 &&
        batch.records[batch.count - 1].kind == META_PARTITION)
        batch.count--;
    metadata_copy_on_change(s, &batch);
    before_records(s, &batch);
    uint64_t term = (uint64_t)h->partition_leader_epoch;
    const char *why = "has an earlier term";
    if (term < s->image.term ||
        meta_apply(&s->image, (uint64_t)h->base_offset, term, &batch, &why) != 0)
        return halt_diverged(s, h, why);
    for (uint32_t i = 0; i < batch.count; i++) {
        enum meta_kind kind = batch.records[i].kind;
        if (kind != META_TIER && kind != META_TRIM && kind != META_PARTITION && kind != META_TOPIC)
            s->roles_index = s->image.index;
    }
    if (become_current(s) || !s->is_current) return true;
    note_if_late(s, &batch);
    /* The batch is atomic: no partition gets its new state with the old configuration. */
    bool has_config = false;
    for (uint32_t i = 0; i < batch.count; i++) has_config |= batch.records[i].kind == META_CONFIG;
    for (uint32_t i = 0; i < batch.count; i++)
        on_record(s, &batch.records[i], has_config, deleted_counts != NULL ? deleted_counts[i] : 0);
    return true;
}

static bool apply_one(struct shard *s, struct slice bytes, const struct record_batch_header *h)
{
    struct record_cursor cursor = kafka_batch_records(bytes);
    struct record record;
    struct meta_batch batch;
    struct arena large = {0};
    s->scratch.used = 0;
    int rc = kafka_record_next(&cursor, &record)
                 ? meta_batch_decode(record.value, &s->scratch, &batch)
                 : -ERR_CORRUPT;
    if (rc == -ERR_LIMIT) {
        large.size = META_DECODE_BYTES(record.value.size);
        large.base = malloc(large.size);
        CHECK(large.base != NULL);
        rc = meta_batch_decode(record.value, &large, &batch);
    }
    if (rc != 0) halt(s, "an entry", rc);
    uint32_t *deleted_counts = rc == 0 ? count_deleted(s, &batch) : NULL;
    bool is_applied = rc == 0 && apply_batch(s, batch, h, deleted_counts);
    free(deleted_counts);
    free(large.base);
    return is_applied;
}

static void note_term(struct shard *s, uint64_t before)
{
    if (s->image.term == before) return;

    struct partition *p, *next;
    HASH_ITER(hh, s->partitions, p, next) partition_on_term(p, s->image.term);
}

/* The link finds controllers that joined after this broker was configured. */
static void copy_voters(const struct shard *s, struct post_voters *out)
{
    if (s->number != 1) return;
    for (uint32_t i = 0; i < s->image.voter_count; i++) {
        const struct meta_image_voter *from = &s->image.voters[i];
        struct node_voter *to = &out->items[out->count++];
        to->id = from->id;
        to->port = from->port;
        (void)snprintf(to->host, sizeof to->host, "%s", from->host);
    }
}

static uint32_t isr_missing_count(const struct shard *s)
{
    const struct meta_broker *self = meta_broker_find(&s->image, s->options->id);
    return self != NULL && !CANARY(ready_outside_isr) ? self->isr_missing_count : 0;
}

void image_on_records(struct shard *s, struct post_records *post)
{
    uint64_t term = s->image.term;
    struct slice rest = buf_slice(post->batches);
    struct slice bytes;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &bytes, &h)) {
        bool is_known = (uint64_t)h.base_offset <= s->image.index;
        if (is_known && (uint64_t)h.partition_leader_epoch > s->image.term) {
            (void)halt_diverged(s, &h, "has a later term");
            return;
        }
        if (is_known) continue;
        CHECK((uint64_t)h.base_offset == s->image.index + 1);
        if (!apply_one(s, bytes, &h)) return;
    }
    note_term(s, term);
    note_self(s);
    copy_voters(s, &post->voters);
    post->isr_missing_count = isr_missing_count(s);
    post->cordoned_dirs = cordoned_dirs(s);
}

void image_give_back(struct shard *s, struct post *post)
{
    struct post_seen *seen = post->link.kind == POST_RECORDS
                                 ? &((struct post_records *)(void *)post)->seen
                                 : &((struct post_snapshot *)(void *)post)->seen;
    if (s->number == 1 && s->is_current) seen->position = meta_position_of(&s->image);
    seen->has_later_epochs = s->host.epoch_check.has_failed;
    env_give_back(s->env, post);
}

/* Returns whether the snapshot may replace the image. It does not show why something is missing,
 * so it removes a replica only if it proves that it contains the image (DESIGN 6.19). Controllers
 * of earlier releases give no proof. */
static bool check_snapshot(struct shard *s, const struct meta_image *image)
{
    struct meta_position position = meta_position_of(&s->image);
    enum meta_relation relation = meta_relation_to(image, &position);
    bool is_usable = relation == META_CONTAINS || relation == META_UNPROVEN;
    for (const struct partition *p = s->partitions; p != NULL && is_usable; p = p->hh.next) {
        struct uuid id = p->key.topic_id;
        const struct meta_partition *old = meta_partition_find(&s->image, id, p->key.partition);
        const struct meta_partition *new = meta_partition_find(image, id, p->key.partition);
        if (old == NULL || meta_deleted_find(image, id) != NULL) continue;
        if (new != NULL &&new->leader_epoch >= old->leader_epoch) continue;

        is_usable = relation == META_CONTAINS;
        if (is_usable)
            log_burst(s->env, LOG_INFO,
                      "%s-%d: removing the replica: its topic was deleted before decision %llu",
                      p->topic, p->key.partition, (unsigned long long)image->index);
    }
    if (is_usable || CANARY(admits_lost_decisions)) return true;

    char why[512];
    (void)snprintf(why, sizeof why,
                   "the controllers' snapshot at index %llu (term %llu) may be older than this "
                   "broker's metadata at index %llu (term %llu), and is not applied. Restart this "
                   "broker: a start removes no directory of an unknown topic",
                   (unsigned long long)image->index, (unsigned long long)image->term,
                   (unsigned long long)s->image.index, (unsigned long long)s->image.term);
    s->is_halted = true;
    env_halt(s->env, why);
    return false;
}

static void report_if_gone(struct shard *s, const struct meta_image *next, struct uuid topic_id)
{
    if (meta_kept_find(next, topic_id).topic == NULL) services_on_topic_deleted(s, topic_id);
}

/* Reports the final deletions, if the snapshot proves them (see check_snapshot()). They may be from
 * before a takeover of the bucket, so the image is still the old one (leftovers.h, rule 2). */
static void report_gone_topics(struct shard *s, const struct meta_image *next)
{
    struct meta_position position = meta_position_of(&s->image);
    if (meta_relation_to(next, &position) != META_CONTAINS) return;

    for (const struct meta_topic *t = s->image.topics_by_id; t != NULL; t = t->by_id.next)
        report_if_gone(s, next, t->id);
    for (const struct meta_deleted *x = s->image.deleted; x != NULL; x = x->hh.next)
        report_if_gone(s, next, x->id);
}

/* A topic may have been deleted and restored many times. The epochs of its partitions show that. */
static void report_kept(struct shard *s, const struct meta_image *old, struct meta_kept after)
{
    struct meta_kept before = meta_kept_find(old, after.topic->id);
    int64_t known = meta_kept_deleted_epochs(before, 0);
    if (meta_kept_deleted_epochs(after, 0) > known)
        services_on_topic_soft_deleted(s, before, after);

    int64_t restored_epoch = meta_kept_deleted_epochs((struct meta_kept){after.topic, false}, 0);
    int64_t known_restored = meta_kept_deleted_epochs((struct meta_kept){before.topic, false}, 0);
    if (restored_epoch > known_restored) services_on_topic_restored(s, after.topic->name);
}

/* Reports the other deletions since the image `old`, and the restores. */
static void report_kept_topics(struct shard *s, const struct meta_image *old)
{
    for (const struct meta_topic *t = s->image.topics_by_id; t != NULL; t = t->by_id.next)
        report_kept(s, old, (struct meta_kept){t, false});
    for (const struct meta_deleted *x = s->image.deleted; x != NULL; x = x->hh.next)
        report_kept(s, old, (struct meta_kept){x->topic, true});
}

void image_on_snapshot(struct shard *s, struct post_snapshot *post)
{
    struct meta_image image = {0};
    int rc = meta_snapshot_read(buf_slice(post->image), &image);
    if (rc != 0) {
        halt(s, "a snapshot", rc);
        return;
    }
    bool was_recovered = is_recovered(s, &image);
    if (was_recovered) halt_recovered(s, &image);
    /* An older snapshot comes from a controller that is briefly behind. */
    if (was_recovered || image.index < s->image.index ||
        (s->is_current && !check_snapshot(s, &image))) {
        meta_image_close(&image);
        return;
    }
    metadata_copy_on_change(s, NULL);
    report_gone_topics(s, &image);
    struct meta_image before = s->image;
    s->image = image;
    s->roles_index = image.index;
    if (!become_current(s) && s->is_current) {
        for (struct partition *p = s->partitions; p != NULL; p = p->hh.next)
            removal_on_late_metadata(p);
        deleted_replicas_sweep(s);
        sync_all(s, &before);
        report_kept_topics(s, &before);
        unused_configs_log_all(s);
        telemetry_on_new_image(s);
    }
    note_term(s, before.term);
    meta_image_close(&before);
    note_self(s);
    copy_voters(s, &post->voters);
    post->isr_missing_count = isr_missing_count(s);
    post->cordoned_dirs = cordoned_dirs(s);
}
