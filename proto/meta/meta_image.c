/* The changes that records make to an image. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/min_max.h"
#include "proto/meta/meta.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_holes.h"
#include "proto/meta/meta_internal.h"
#include "proto/meta/topic_names.h"
#include "proto/meta/trim.h"

/* ---- Applying records. One function per kind; each assumes a validated record. ---- */

static void apply_feature(struct meta_image *image, const struct meta_record *r)
{
    struct meta_feature *feature = NULL;
    HASH_FIND(hh, image->features, r->feature.name.data, r->feature.name.size, feature);
    if (feature == NULL) {
        feature = meta_allocate(sizeof *feature);
        COPY_TEXT(feature->name, r->feature.name);
        HASH_ADD_KEYPTR(hh, image->features, feature->name, r->feature.name.size, feature);
    }
    feature->level = r->feature.level;
}

/* Counts a partition for the broker of one of its replicas. `step` is 1 or -1. */
static void count_replica(struct meta_broker *b, const struct meta_partition *p, int step)
{
    uint32_t one = (uint32_t)step;
    bool is_preferred = p->replicas.ids[0] == b->id;
    b->replica_count += one;
    if (is_preferred) b->preferred_count += one;
    if (id_set_has(&p->isr, b->id)) b->isr_count += one;
    if (meta_isr_misses(p, b->id)) b->isr_missing_count += one;
    if (p->leader != b->id) return;

    b->leader_count += one;
    if (is_preferred) b->preferred_led_count += one;
    if (meta_is_under_replicated(p)) b->isr_short_count += one;
}

static void count_partition(struct meta_image *image, struct meta_topic *topic,
                            const struct meta_partition *p, int step)
{
    uint32_t one = (uint32_t)step;
    struct meta_totals *totals = &image->totals;
    if (p->leader == META_NOBODY) totals->leaderless += one;
    if (p->leader != META_NOBODY && p->leader != p->replicas.ids[0]) totals->not_preferred += one;
    if (p->adding.count > 0 || p->removing.count > 0) totals->reassigning += one;
    if (p->move_reason != META_MOVE_NONE) totals->balancing += one;
    if (meta_is_under_replicated(p)) totals->isr_short += one;
    totals->by_loss_state[known_losses_state(p->losses)] += one;
    if (p->isr.count < meta_replication_factor(p)) topic->short_isr_counts[p->isr.count] += one;

    for (uint32_t i = 0; i < p->replicas.count; i++) {
        struct meta_broker *broker = meta_broker_find(image, p->replicas.ids[i]);
        if (broker != NULL) count_replica(broker, p, step);
    }
}

/* An imported cluster has replicas on brokers that have not registered yet. */
static void count_replicas_of_new(const struct meta_image *image, struct meta_broker *broker)
{
    for (const struct meta_topic *t = image->topics_by_id; t != NULL; t = t->by_id.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            if (id_set_has(&p->replicas, broker->id) && !id_set_has(&p->isr, broker->id))
                count_replica(broker, p, 1);
        }
    }
}

static void clear_isr_exits(struct meta_topic *topic, int32_t id)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct meta_partition *p = &topic->partitions[i];
        for (uint32_t j = 0; j < p->isr_exit_count; j++) {
            if (p->isr_exits[j].id != id) continue;
            p->isr_exits[j].leader_epoch = 0;
            p->replaced_exits |= 1u << j;
            p->eligible_exits &= ~(1u << j);
        }
    }
}

static void apply_broker(struct meta_image *image, const struct meta_record *r)
{
    if (r->broker.has_other_logs) {
        for (struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next)
            clear_isr_exits(t, r->broker.id);
        for (struct meta_deleted *d = image->deleted; d != NULL; d = d->hh.next)
            clear_isr_exits(d->topic, r->broker.id);
    }
    struct meta_broker *broker = meta_broker_find(image, r->broker.id);
    if (broker == NULL) {
        broker = meta_allocate(sizeof *broker);
        broker->id = r->broker.id;
        HASH_ADD(hh, image->brokers, id, sizeof broker->id, broker);
        count_replicas_of_new(image, broker);
    }
    CHECK(broker->isr_count == 0);
    CHECK(broker->leader_count == 0);

    broker->epoch = r->broker.epoch;
    broker->intact_since = r->broker.intact_since != 0 ? r->broker.intact_since : r->broker.epoch;
    broker->reboot_epoch = r->broker.reboot_epoch;
    broker->incarnation = r->broker.incarnation;
    struct reader dir_incarnation = reader_of(r->broker.dir_incarnation);
    broker->dir_incarnation = read_uuid(&dir_incarnation);
    broker->is_log_verified = r->broker.is_log_verified;
    broker->secret = r->broker.secret;
    broker->fenced = true;
    broker->stopping = false;
    broker->is_being_fenced = false;
    broker->shard_count = r->broker.shard_count;
    COPY_TEXT(broker->rack, r->broker.rack);
    broker->level_max = r->broker.level_max;
    broker->has_store = r->broker.has_store;
    COPY_TEXT(broker->replication_listener, r->broker.replication_listener);
    COPY_TEXT(broker->version, r->broker.version);

    memset(broker->listeners, 0, sizeof broker->listeners);
    broker->listener_count = r->broker.listener_count;
    for (uint32_t i = 0; i < r->broker.listener_count; i++) {
        const struct meta_listener *from = &r->broker.listeners[i];
        struct meta_image_listener *to = &broker->listeners[i];
        COPY_TEXT(to->name, from->name);
        COPY_TEXT(to->host, from->host);
        to->port = from->port;
        COPY_TEXT(to->protocol, from->protocol);
    }
}

static void apply_broker_state(struct meta_image *image, const struct meta_record *r)
{
    struct meta_broker *broker = meta_broker_find(image, r->broker_state.id);
    if (!broker->fenced && broker->stopping == r->broker_state.stopping &&
        r->broker_state.intact_since == 0)
        broker->is_being_fenced = true;
    if (r->broker_state.fenced) broker->is_being_fenced = false;

    broker->fenced = r->broker_state.fenced;
    broker->stopping = r->broker_state.stopping;
    if (r->broker_state.intact_since != 0) broker->intact_since = r->broker_state.intact_since;
}

static void apply_broker_removed(struct meta_image *image, const struct meta_record *r)
{
    struct meta_broker *broker = meta_broker_find(image, r->broker_removed.id);
    HASH_DELETE(hh, image->brokers, broker);
    free(broker);
}

/* A report that does not fit is dropped. The broker repeats it with each heartbeat. */
static void apply_last_copies(struct meta_image *image, const struct meta_record *r)
{
    struct meta_broker *b = meta_broker_find(image, r->last_copies.broker);
    struct last_copies *x = b->last_copies, *end = x + b->reported_dir_count;
    while (x < end && !uuid_equal(x->dir_id, r->last_copies.dir_id)) x++;

    b->has_reported |= r->last_copies.is_complete;
    if (r->last_copies.count == 0 && x < end) {
        *x = b->last_copies[--b->reported_dir_count];
    } else if (r->last_copies.count > 0 && x < b->last_copies + META_REPORTED_DIRS_MAX) {
        b->reported_dir_count += x == end;
        *x = (struct last_copies){.dir_id = r->last_copies.dir_id,
                                  .count = r->last_copies.count,
                                  .topic_id = r->last_copies.topic_id,
                                  .partition = r->last_copies.partition,
                                  .is_missing = r->last_copies.is_missing};
    }
}

static void attach_topic(struct meta_image *image, uint64_t index, struct meta_topic *topic)
{
    HASH_ADD(by_id, image->topics_by_id, id, sizeof topic->id, topic);
    HASH_ADD_KEYPTR(by_name, image->topics_by_name, topic->name, strlen(topic->name), topic);
    HASH_ADD(by_folded, image->topics_by_folded, folded_hash, sizeof topic->folded_hash, topic);
    image->topic_count++;
    image->partition_count += topic->partition_count;
    image->topics_index = index;
    for (uint32_t i = 0; i < topic->partition_count; i++)
        count_partition(image, topic, &topic->partitions[i], 1);
}

static void apply_topic(struct meta_image *image, uint64_t index, const struct meta_record *r)
{
    struct meta_topic *topic = meta_allocate(sizeof *topic);
    topic->id = r->topic.id;
    COPY_TEXT(topic->name, r->topic.name);
    topic->created_index = index;
    topic->folded_hash = topic_name_folded_hash(r->topic.name);
    attach_topic(image, index, topic);
}

/* The logs and the metadata may be older than the bucket and than what clients have seen, as after
 * a start from copied files. */
static bool may_elect_older_log(const struct meta_image *image, const struct meta_partition *old,
                                int32_t leader)
{
    if (leader == META_NOBODY || id_set_has(&old->isr, leader)) return false;

    const struct meta_broker *b = meta_broker_find(image, leader);
    bool may_be_copy =
        b != NULL && (b->reboot_epoch == b->epoch || b->reboot_epoch > (int64_t)old->changed_index);
    return may_be_copy || !id_set_has(&old->elr, leader);
}

static uint32_t next_removed_mask(const struct meta_partition *old, const struct meta_record *r)
{
    if (r->partition.leader_epoch != old->leader_epoch) return 0;

    struct id_set removed = id_set_without(&old->replicas, &r->partition.replicas);
    return old->removed_mask | id_set_mask(&removed);
}

/* Sets the isr_exits of `next` from the state before it. */
static void derive_isr_exits(const struct meta_partition *old, struct meta_partition *next,
                             bool is_below_min_isr)
{
    struct id_set outside = id_set_without(&next->replicas, &next->isr);
    next->isr_exit_count = next->replaced_exits = next->eligible_exits = 0;
    for (uint32_t i = 0; i < old->isr_exit_count; i++) {
        if (!id_set_remove(&outside, old->isr_exits[i].id)) continue;
        next->replaced_exits |= (old->replaced_exits >> i & 1) << next->isr_exit_count;
        next->eligible_exits |= (old->eligible_exits >> i & 1) << next->isr_exit_count;
        next->isr_exits[next->isr_exit_count++] = old->isr_exits[i];
    }
    for (uint32_t i = 0; i < old->isr.count; i++) {
        struct isr_exit left = {old->isr.ids[i], old->leader_epoch};
        if (!id_set_remove(&outside, left.id)) continue;
        next->eligible_exits |= 1u << next->isr_exit_count;
        next->isr_exits[next->isr_exit_count++] = left;
    }
    if (!is_below_min_isr) next->eligible_exits = 0;
}

static void apply_losses(struct meta_partition *p, const struct meta_record *r)
{
    if (p->losses != NULL && r->partition.accepted_epoch > 0)
        known_losses_accept(p->losses, r->partition.accepted_epoch);
    for (uint32_t i = 0; i < r->partition.loss_count; i++) {
        if (p->losses == NULL) p->losses = meta_allocate(sizeof *p->losses);
        known_losses_add(p->losses, r->partition.losses[i]);
    }
}

/* A mirrored log has only copies, also above the offset that an election can prove as committed.
 * A log from before a rewind may have others. Its fork then has another parent. */
static bool elects_copy(const struct meta_topic *topic, const struct meta_partition *old,
                        const struct meta_partition *next)
{
    if (!meta_topic_is_mirrored(topic) || next->history.cause != HISTORY_ELECTION) return false;
    if (next->ancestors == NULL) return false;

    const struct log_history *parent = history_last(next->ancestors);
    return parent->id == old->history.id && parent->first_epoch == old->history.first_epoch;
}

/* Returns the offset below which a fork keeps the log of `before`. The fork offset alone holds only
 * for the fork's parent, whose trim may be above the cut of a rewind that it has missed. */
static int64_t kept_end(const struct histories *before, const struct meta_partition *next)
{
    const struct histories after = meta_histories(next);
    return lower(next->history.fork_offset, history_compare(before, &after).common_end);
}

static void apply_partition(struct meta_image *image, uint64_t index, const struct meta_record *r)
{
    struct meta_topic *topic = meta_topic_by_id(image, r->partition.topic_id);
    uint32_t number = (uint32_t)r->partition.partition;
    CHECK(number <= topic->partition_count);

    struct meta_partition next = meta_partition_of(r, index);
    int64_t link_end_max = INT64_MAX;
    next.restored_epoch = r->partition.restored_epoch;
    next.promoted_epoch = r->partition.promoted_epoch;
    if (number == topic->partition_count) {
        topic->partitions = grow_to(topic->partitions, &topic->partition_capacity, number + 1,
                                    sizeof *topic->partitions);
        topic->partition_count++;
        image->partition_count++;
        image->topics_index = index;
        meta_history_apply(image, NULL, r, &next);
        trim_load(r, &next);
    } else {
        struct meta_partition *old = &topic->partitions[number];
        count_partition(image, topic, old, -1);
        next.restored_epoch = old->restored_epoch;
        next.promoted_epoch = old->promoted_epoch;
        next.removed_mask = next_removed_mask(old, r);
        next.created_index = old->created_index;
        next.break_index = old->break_index;
        next.is_restored |= old->is_restored;
        next.tier = old->tier;
        next.losses = old->losses;
        const struct histories before = meta_histories(old);
        meta_history_apply(image, old, r, &next);
        trim_inherit(old, &before, r, &next);
        next.holes = old->holes;
        meta_holes_follow_partition(old, r, &next);
        meta_holes_prune(&next);
        derive_isr_exits(old, &next, r->partition.is_below_min_isr);
        bool is_fork =
            r->partition.history_count > 0 || next.history.first_epoch != old->history.first_epoch;
        if (is_fork && !elects_copy(topic, old, &next)) link_end_max = kept_end(&before, &next);
        bool is_older = may_elect_older_log(image, old, next.leader);
        if (is_older && next.tier != NULL && next.tier->check_epoch == 0)
            next.tier->check_epoch = next.leader_epoch;
        if (is_fork || is_older || r->partition.loss_count > 0) next.break_index = index;
    }
    apply_losses(&next, r);
    topic->partitions[number] = next;
    count_partition(image, topic, &topic->partitions[number], 1);
    if (topic->mirror != NULL) meta_mirror_on_partition(topic, number, link_end_max);
}

static void apply_holes(struct meta_image *image, const struct meta_record *r)
{
    struct meta_partition *p = meta_partition_find(image, r->holes.topic_id, r->holes.partition);
    if (p->holes == NULL) p->holes = meta_allocate(sizeof *p->holes);
    if (r->holes.broker == META_HOLES_FILLED) {
        struct meta_topic *topic = meta_topic_by_id(image, r->holes.topic_id);
        count_partition(image, topic, p, -1);
        meta_holes_end_losses(p, &r->holes.holes);
        count_partition(image, topic, p, 1);
    } else {
        meta_holes_set(p->holes, r->holes.broker, &r->holes.holes);
    }
    if (r->holes.broker >= 0 && r->holes.broker == p->leader) meta_holes_follow_leader(p);
    meta_holes_prune(p);
}

static void apply_tier(struct meta_image *image, const struct meta_record *r)
{
    struct meta_partition *p = meta_partition_find(image, r->tier.topic_id, r->tier.partition);
    if (p->tier == NULL) p->tier = meta_allocate(sizeof *p->tier);
    *p->tier = r->tier.state;
}

static void free_config(struct meta_config **configs, struct meta_config *config)
{
    HASH_DELETE(hh, *configs, config);
    free(config->id);
    free(config->name);
    free(config->key);
    free(config->value);
    free(config);
}

static void free_topic(struct meta_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) free(topic->partitions[i].tier);
    for (uint32_t i = 0; i < topic->partition_count; i++) free(topic->partitions[i].ancestors);
    for (uint32_t i = 0; i < topic->partition_count; i++) free(topic->partitions[i].inherited);
    for (uint32_t i = 0; i < topic->partition_count; i++) free(topic->partitions[i].losses);
    for (uint32_t i = 0; i < topic->partition_count; i++) free(topic->partitions[i].holes);
    if (topic->mirror != NULL) free(topic->mirror->rewind_offsets);
    if (topic->mirror != NULL) free(topic->mirror->cut_offsets);
    if (topic->mirror != NULL) free(topic->mirror->logs);
    free(topic->mirror);
    free(topic->partitions);
    free(topic);
}

/* Removes the topic from all tables and counts, and moves its configuration to `configs`. */
static void detach_topic(struct meta_image *image, uint64_t index, struct meta_topic *topic,
                         struct meta_config **configs)
{
    for (uint32_t i = 0; i < topic->partition_count; i++)
        count_partition(image, topic, &topic->partitions[i], -1);

    for (struct meta_config *config = topic->configs; config != NULL; config = config->next) {
        HASH_DELETE(hh, image->configs, config);
        HASH_ADD_KEYPTR(hh, *configs, config->id, strlen(config->id), config);
    }
    image->topic_count--;
    image->partition_count -= topic->partition_count;
    image->topics_index = index;
    HASH_DELETE(by_id, image->topics_by_id, topic);
    HASH_DELETE(by_name, image->topics_by_name, topic);
    HASH_DELETE(by_folded, image->topics_by_folded, topic);
}

static void free_deleted_topic(struct meta_image *image, struct meta_deleted *deleted)
{
    struct meta_config *config, *next;
    HASH_ITER(hh, deleted->configs, config, next)
    free_config(&deleted->configs, config);
    HASH_DELETE(hh, image->deleted, deleted);
    if (deleted->topic != NULL) free_topic(deleted->topic);
    free(deleted);
}

static void apply_topic_deleted(struct meta_image *image, uint64_t index,
                                const struct meta_record *r)
{
    struct meta_deleted *deleted = meta_deleted_find(image, r->topic_deleted.id);
    if (deleted != NULL) {
        free_deleted_topic(image, deleted);
        return;
    }
    struct meta_topic *topic = meta_topic_by_id(image, r->topic_deleted.id);
    struct meta_config *configs = NULL, *config, *next;
    detach_topic(image, index, topic, &configs);
    HASH_ITER(hh, configs, config, next)
    free_config(&configs, config);
    free_topic(topic);
}

static void apply_topic_soft_deleted(struct meta_image *image, uint64_t index,
                                     const struct meta_record *r)
{
    struct meta_deleted *deleted = meta_allocate(sizeof *deleted);
    deleted->id = r->topic_soft_deleted.id;
    deleted->index = index;
    deleted->wall_ms = r->topic_soft_deleted.wall_ms;
    deleted->due_ms = r->topic_soft_deleted.due_ms;
    deleted->topic = meta_topic_by_id(image, deleted->id);
    detach_topic(image, index, deleted->topic, &deleted->configs);
    HASH_ADD(hh, image->deleted, id, sizeof deleted->id, deleted);
}

static void add_all(struct id_set *to, const struct id_set *from)
{
    for (uint32_t i = 0; i < from->count; i++) (void)id_set_add(to, from->ids[i]);
}

static void apply_topic_restored(struct meta_image *image, uint64_t index,
                                 const struct meta_record *r)
{
    struct meta_deleted *deleted = meta_deleted_find(image, r->topic_restored.id);
    struct meta_topic *topic = deleted->topic;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct meta_partition *p = &topic->partitions[i];
        const struct meta_partition old = *p;
        struct id_set known = p->isr;
        add_all(&known, &p->elr);
        add_all(&known, &p->last_known_elr);
        p->last_known_elr = known;
        p->isr = p->elr = p->successor = (struct id_set){0};
        p->leader = META_NOBODY;
        derive_isr_exits(&old, p, false);
        /* The source ends the transactions of a mirrored topic. */
        if (meta_has_transactions(image) && !meta_topic_is_mirrored(topic) &&
            p->leader_epoch < INT32_MAX)
            p->restored_epoch = p->leader_epoch + 1;
        p->changed_index = index;
    }
    attach_topic(image, index, topic);

    struct meta_config *config, *next;
    HASH_ITER(hh, deleted->configs, config, next)
    {
        HASH_DELETE(hh, deleted->configs, config);
        HASH_ADD_KEYPTR(hh, image->configs, config->id, strlen(config->id), config);
    }
    deleted->topic = NULL;
    free_deleted_topic(image, deleted);
}

static void apply_config(struct meta_image *image, const struct meta_record *r)
{
    struct meta_config *config =
        meta_config_entry(image, r->config.type, r->config.name, r->config.key);
    struct meta_topic *topic =
        r->config.type == META_CONFIG_TOPIC ? meta_topic_by_name(image, r->config.name) : NULL;

    if (r->config.value.data == NULL) {
        if (config != NULL && topic != NULL) DL_DELETE(topic->configs, config);
        if (config != NULL) free_config(&image->configs, config);
        return;
    }
    if (config == NULL) {
        config = meta_allocate(sizeof *config);
        config->type = r->config.type;
        config->name = meta_duplicate_text(r->config.name);
        config->key = meta_duplicate_text(r->config.key);
        config->id = meta_allocate(META_CONFIG_ID_MAX + 1);
        int size = snprintf(config->id, META_CONFIG_ID_MAX + 1, "%d/%s/%s", config->type,
                            config->name, config->key);
        HASH_ADD_KEYPTR(hh, image->configs, config->id, (size_t)size, config);
        if (topic != NULL) DL_APPEND(topic->configs, config);
    }
    free(config->value);
    config->value = meta_duplicate_text(r->config.value);
}

static void apply_voters(struct meta_image *image, const struct meta_record *r)
{
    memset(image->voters, 0, sizeof image->voters);
    image->voter_count = r->voters.count;
    for (uint32_t i = 0; i < r->voters.count; i++) {
        const struct meta_voter *from = &r->voters.voters[i];
        struct meta_image_voter *to = &image->voters[i];
        to->id = from->id;
        to->disk = from->disk;
        COPY_TEXT(to->host, from->host);
        to->port = from->port;
        to->is_learner = from->is_learner;
    }
}

void meta_apply_record(struct meta_image *image, uint64_t index, const struct meta_record *r)
{
    switch (r->kind) {
    case META_NOOP: meta_terms_apply(image, index, r); return;
    case META_CLUSTER: COPY_TEXT(image->cluster_id, r->cluster.cluster_id); return;
    case META_FEATURE: apply_feature(image, r); return;
    case META_BROKER: apply_broker(image, r); return;
    case META_BROKER_STATE: apply_broker_state(image, r); return;
    case META_BROKER_REMOVED: apply_broker_removed(image, r); return;
    case META_LAST_COPIES: apply_last_copies(image, r); return;
    case META_TOPIC: apply_topic(image, index, r); return;
    case META_TOPIC_DELETED: apply_topic_deleted(image, index, r); return;
    case META_TOPIC_SOFT_DELETED: apply_topic_soft_deleted(image, index, r); return;
    case META_TOPIC_RESTORED: apply_topic_restored(image, index, r); return;
    case META_PARTITION: apply_partition(image, index, r); return;
    case META_CONFIG: apply_config(image, r); return;
    case META_PRODUCER_IDS:
        image->next_producer_id = r->producer_ids.next;
        if (r->producer_ids.skipped != 0) image->skipped_producer_ids = r->producer_ids.skipped;
        return;
    case META_VOTERS: apply_voters(image, r); return;
    case META_HOLES: apply_holes(image, r); return;
    case META_TIER: apply_tier(image, r); return;
    case META_TRIM:
        meta_partition_find(image, r->trim.topic_id, r->trim.partition)->trim = r->trim.offset;
        return;
    case META_BUCKET:
        image->bucket_id = r->bucket.id;
        image->generation = r->bucket.generation;
        return;
    case META_SECURITY_KINDS: meta_security_apply(&image->security, index, r); return;
    case META_MIRROR_KINDS: meta_mirror_apply(image, index, r); return;
    }
    UNREACHABLE();
}

int meta_apply(struct meta_image *image, uint64_t index, uint64_t term,
               const struct meta_batch *batch, const char **why)
{
    CHECK(index == image->index + 1);
    CHECK(term >= image->term);
    CHECK(batch->level <= META_LEVEL);

    *why = NULL;
    int64_t ids_before = meta_producer_ids_used(image);
    for (uint32_t i = 0; i < batch->count; i++) {
        int rc = meta_check(image, &batch->records[i], why);
        if (rc < 0) return rc;
        meta_apply_record(image, index, &batch->records[i]);
    }
    image->index = index;
    image->term = term;
    /* The last decision of a recovery skips producer ids. */
    int64_t ids = meta_producer_ids_used(image);
    meta_terms_on_batch(image, ids > ids_before && ids - META_PRODUCER_IDS_GAP / 2 >= ids_before);
    return 0;
}

void meta_image_close(struct meta_image *image)
{
    struct meta_broker *broker, *next_broker;
    HASH_ITER(hh, image->brokers, broker, next_broker)
    {
        HASH_DELETE(hh, image->brokers, broker);
        free(broker);
    }
    struct meta_topic *topic, *next_topic;
    HASH_ITER(by_id, image->topics_by_id, topic, next_topic)
    {
        HASH_DELETE(by_id, image->topics_by_id, topic);
        HASH_DELETE(by_name, image->topics_by_name, topic);
        HASH_DELETE(by_folded, image->topics_by_folded, topic);
        free_topic(topic);
    }
    struct meta_deleted *deleted, *next_deleted;
    HASH_ITER(hh, image->deleted, deleted, next_deleted)
    free_deleted_topic(image, deleted);

    struct meta_config *config, *next_config;
    HASH_ITER(hh, image->configs, config, next_config)
    free_config(&image->configs, config);

    struct meta_feature *feature, *next_feature;
    HASH_ITER(hh, image->features, feature, next_feature)
    {
        HASH_DELETE(hh, image->features, feature);
        free(feature);
    }
    meta_security_close(&image->security);
    meta_mirrors_close(image);
    free(image->terms);
    *image = (struct meta_image){0};
}
