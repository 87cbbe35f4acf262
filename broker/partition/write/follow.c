#include "broker/partition/write/follow.h"

#include "broker/log_dirs/aside.h"
#include "broker/partition/read/loans.h"
#include "broker/partition/read/nearest.h"
#include "broker/partition/steps/corruption.h"
#include "broker/partition/steps/first_sync.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/loss_note.h"
#include "broker/partition/storage/retention.h"
#include "broker/partition/storage/space.h"
#include "common/base/check.h"
#include "common/log_bursts.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"

struct partition_position partition_position(const struct partition *p)
{
    CHECK(p->state == PARTITION_READY);

    const struct epochs *epochs = journal_epochs(p->journal);
    int64_t offset = replica_fetch_offset(&p->replica), corruption = corruption_refetch_offset(p);
    if (offset < journal_start(p->journal)) offset = journal_start(p->journal);
    if (corruption >= 0 && corruption < offset) offset = corruption;
    return (struct partition_position){
        .offset = offset,
        .log_start = partition_log_start(p),
        .cleaned = partition_cleaned(p),
        .watermark = nearest_offer(p),
        .last_epoch = offset > 0 ? epochs_of(epochs, offset - 1) : -1,
        .leader_epoch = p->replica.leader_epoch,
        .truncation_count = p->steps.truncation_count,
        .is_for_corruption = corruption >= 0 && corruption == offset,
    };
}

void partition_note_fetch(struct partition *p, const struct partition_position *at)
{
    if (p->follow.reported_epoch != at->leader_epoch) p->follow.reported_end = 0;
    p->follow.reported_epoch = at->leader_epoch;
    if (at->offset > p->follow.reported_end) p->follow.reported_end = at->offset;
}

bool partition_is_below_reported_end(const struct partition *p)
{
    bool follows = (p->state == PARTITION_READY || p->state == PARTITION_TRUNCATING) &&
                   p->replica.role == REPLICA_FOLLOWER;
    if (!follows || !p->follow.may_be_behind) return false;
    return p->replica.leader_epoch == p->follow.reported_epoch &&
           journal_written(p->journal) < p->follow.reported_end;
}

void follow_on_assign(struct partition *p, const struct meta_partition *state)
{
    int32_t id = p->host->options->id;
    if (state->leader == id) p->tier.removal.reset_end = 0;
    p->follow.is_added = id_set_has(&state->adding, id);
    /* A snapshot of the metadata can hide that the replica was removed in between. */
    if (p->follow.is_added && state->partition_epoch - 1 > p->replica.partition_epoch)
        p->follow.is_proven = false;
    if (id_set_has(&state->isr, id)) p->follow.is_proven = true;
}

void follow_on_opened(struct partition *p)
{
    /* The files do not show whether the last run has ended between a reset and ReplicaStart. */
    int64_t start = journal_start(p->journal);
    p->follow.lacks_producers = start > 0 && start == journal_assigned(p->journal) &&
                                p->producers.by_id == NULL && p->producers.evicted.count == 0;

    /* The checkpoint is lost, or older than all records. They may be from a compacted log. */
    const struct partition_checkpoint *stored = &p->checkpoint.stored;
    int64_t end = journal_assigned(p->journal);
    if (p->config.is_compacted && stored->watermark <= stored->log_start && end > start)
        cleaned_on_removal(&p->cleaned, end);
}

void follow_on_reopen(struct partition *p)
{
    p->follow.may_be_behind = true;
}

void follow_on_written(struct partition *p)
{
    if (!p->follow.may_be_behind || p->replica.role == REPLICA_NONE ||
        partition_is_below_reported_end(p))
        return;
    p->follow.may_be_behind = false;
    p->host->health_changed = true;
}

/* The leader has no part of this log. After an unclean election of an empty replica, this may be
 * the last copy. The segments above the leader's log start offset are therefore kept. */
static void reset_keeping_segments(struct partition *p, const struct partition_fetch_result *result)
{
    int64_t from = retention_is_newer_than_start(p) ? journal_start(p->journal) : result->log_start;
    partition_reset_keeping(p, result->log_start >= 0 ? result->log_start : 0, from);
}

/* The leader has no part of this log. If its records may have been committed, it is set aside as a
 * whole, so that an operator can choose it. A bucket or a mirror's source would overrule that. */
static bool maybe_set_aside(struct partition *p, const struct partition_fetch_result *result)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    int64_t end = journal_assigned(p->journal);
    int32_t self = p->host->options->id;
    if (state == NULL || id_set_has(&state->isr, self) || id_set_has(&state->elr, self))
        return false;
    if (end == journal_start(p->journal) || end <= result->log_start) return false;
    if (partition_is_tiered(p) || p->mirror.state != 0 || p->host->dirs[p->dir].is_full)
        return false;

    const char *doubt = aside_find_doubt(state, partition_last_epoch(p));
    if (doubt != NULL) partition_set_aside(p, doubt);
    return doubt != NULL;
}

/* After a mirror's rewind, the leader may have new records below the start of this log. The cuts do
 * not tell, because each rewind replaces them. The start of a tiered log is in the metadata. */
static bool may_have_missed_rewind(const struct partition *p)
{
    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    if (topic == NULL || topic->mirror == NULL || partition_is_tiered(p)) return false;
    if ((uint32_t)p->key.partition >= topic->mirror->cut_count) return false;

    const struct meta_partition *state = &topic->partitions[p->key.partition];
    int32_t self = p->host->options->id;
    if (id_set_has(&state->isr, self) || id_set_has(&state->elr, self)) return false;
    return state->promoted_epoch == 0 || partition_last_epoch(p) < state->promoted_epoch;
}

/* Rules 2 and 3: truncates to the end of the last common epoch that this response shows. The next
 * fetch may require a further truncation. Returns false if other shards are still sending from the
 * log; the caller retries. */
static bool on_divergence(struct partition *p, const struct partition_fetch_result *result)
{
    p->follow.reported_end = 0; /* The leader has rejected that offset. */
    if (result->diverging_epoch < 0) {
        if (maybe_set_aside(p, result)) return false;
        reset_keeping_segments(p, result);
        return true;
    }
    if (!loans_revoke(p)) return false;
    int32_t epoch = -1;
    int64_t end = journal_start(p->journal);
    (void)epochs_end_of(journal_epochs(p->journal), result->diverging_epoch,
                        journal_assigned(p->journal), &epoch, &end);
    if (result->diverging_end < end) end = result->diverging_end;
    if (end <= journal_start(p->journal) && maybe_set_aside(p, result)) return false;
    bool would_start_later = end == journal_start(p->journal) && result->log_start < end;
    if (end < journal_start(p->journal) || (would_start_later && may_have_missed_rewind(p))) {
        reset_keeping_segments(p, result);
        return true;
    }
    if (end >= journal_assigned(p->journal)) return true;

    /* A replica may have been offline from the rewind until after the next promotion. */
    if (p->mirror.state != 0 && partition_may_have_compacted(p, end)) {
        partition_log_recopy(p, end);
        partition_reset_to_snapshot(p, result->log_start >= 0 ? result->log_start : 0,
                                    journal_start(p->journal), (struct slice){0});
    } else if (partition_may_have_compacted(p, end) && !CANARY(unproven_log_kept)) {
        /* After an unclean election, the leader has records that the tail has replaced here. It
         * may not have synced those below the tail, so they are kept, too (DESIGN 6.18). */
        partition_reset_keeping(p, result->log_start >= 0 ? result->log_start : 0,
                                journal_start(p->journal));
    } else {
        partition_truncate(p, end);
    }
    return true;
}

/* Returns whether the log is empty and starts inside this batch. DeleteRecords can split a batch,
 * but the leader sends complete ones. The log must then start with the batch. Its start offset
 * rises again when the batch is committed. */
static bool begins_within(struct partition *p, const struct record_batch_header *header)
{
    int64_t start = journal_start(p->journal);
    return start == journal_assigned(p->journal) && header->base_offset < start;
}

/* An empty log keeps the epoch of its deleted records, but no fetch compares that. After a rewind
 * or an unclean election, the leader may continue with an earlier one. */
static bool has_deleted_tail(const struct partition *p, struct slice records)
{
    struct record_batch_header first;
    return partition_log_start(p) == journal_assigned(p->journal) &&
           kafka_batch_peek(records, &first) == BATCH_OK && first.partition_leader_epoch >= 0 &&
           first.partition_leader_epoch < epochs_last(journal_epochs(p->journal));
}

static void reset_to_batch(struct partition *p, struct slice batch, struct buf *frame,
                           const struct record_batch_header *header)
{
    partition_reset(p, header->base_offset);
    p->follow.first_frame = buf_ref(frame);
    p->follow.first_at = (uint32_t)(batch.data - frame->data);
    p->follow.first_size = (uint32_t)batch.size;
}

static void note_producer(struct partition *p, const struct record_batch_header *header,
                          struct slice batch)
{
    p->follow.lacks_producers = false; /* Otherwise it would have asked before this fetch. */
    if (!CANARY(forget_producers)) partition_note_batch(p, header, batch);
}

void partition_append_first(struct partition *p)
{
    if (p->follow.first_frame == NULL) return;

    struct slice batch =
        slice_of(p->follow.first_frame->data + p->follow.first_at, p->follow.first_size);
    struct record_batch_header header;
    CHECK(kafka_batch_peek(batch, &header) == BATCH_OK);
    if (p->replica.role == REPLICA_FOLLOWER && journal_assigned(p->journal) == header.base_offset) {
        journal_append(p->journal, p->follow.first_frame, p->follow.first_at, p->follow.first_size,
                       &header);
        note_producer(p, &header, batch);
        partition_appended(p);
    }
    follow_drop_first_batch(&p->follow);
}

/* Leader epochs never decrease within a log, but the checksum does not cover them. A corrupt epoch
 * that is higher than all later ones would cause a divergence on every fetch. */
static bool is_out_of_order(const struct partition *p, const struct record_batch_header *header,
                            struct slice rest)
{
    int32_t epoch = header->partition_leader_epoch;
    struct record_batch_header next;
    struct slice batch;
    bool is_followed = false;
    if (epoch > p->replica.leader_epoch) return true;
    if (epoch <= epochs_last(journal_epochs(p->journal))) return false;
    while (kafka_batch_next(&rest, &batch, &next)) {
        if (next.partition_leader_epoch >= epoch) return false;
        is_followed = true;
    }
    return is_followed;
}

/* Nor does the checksum cover a base offset. One that is too high leaves a gap before its batch,
 * which then overlaps the next one. One that is too low looks like a known batch before a gap. */
static bool is_misplaced(const struct partition *p, const struct record_batch_header *header,
                         struct slice rest, bool follows_known)
{
    if (header->base_offset <= journal_assigned(p->journal)) return false;
    if (follows_known && !p->config.is_compacted) return true;

    struct record_batch_header next;
    return kafka_batch_peek(rest, &next) == BATCH_OK &&
           next.base_offset <= batch_last_offset(header);
}

/* Appends the new batches. Returns false if one of them is invalid. */
static bool append_batches(struct partition *p, const struct partition_fetch_result *result)
{
    struct slice rest = result->records;
    struct slice batch;
    struct record_batch_header header;
    bool any = false;
    while (kafka_batch_next(&rest, &batch, &header)) {
        if (!any && batch_last_offset(&header) < journal_assigned(p->journal)) continue;
        enum batch_fault fault = kafka_batch_check_crc(batch);
        bool has_invalid_epoch = is_out_of_order(p, &header, rest);
        if (fault == BATCH_OK && !has_invalid_epoch && begins_within(p, &header)) {
            reset_to_batch(p, batch, result->frame, &header);
            return true;
        }
        bool follows_known = !any && batch.data != result->records.data;
        if (fault != BATCH_OK || has_invalid_epoch ||
            is_misplaced(p, &header, rest, follows_known) ||
            header.base_offset < journal_assigned(p->journal)) {
            log_warn(p->host->env, "%s-%d: the leader sent an invalid batch at offset %lld: %s",
                     p->topic, p->key.partition, (long long)header.base_offset,
                     fault != BATCH_OK ? batch_fault_text(fault) : "offset or epoch out of order");
            if (any) partition_appended(p); /* The earlier batches are still written. */
            return false;
        }
        size_t at = (size_t)(batch.data - result->frame->data);
        journal_append(p->journal, result->frame, (uint32_t)at, (uint32_t)batch.size, &header);
        note_producer(p, &header, batch);
        space_consume(p->host, p->dir, batch.size);
        p->follow.continued_epoch = result->leader_epoch;
        any = true;
    }
    if (any) partition_appended(p);
    return true;
}

/* Returns whether compaction has removed an offset between the log end and the last new batch. */
static bool has_gap(const struct partition *p, struct slice rest)
{
    int64_t next = journal_assigned(p->journal);
    struct slice batch;
    struct record_batch_header header;
    while (kafka_batch_next(&rest, &batch, &header)) {
        int64_t end = batch_last_offset(&header) + 1;
        if (end <= next) continue;
        if (header.base_offset > next || header.record_count <= header.last_offset_delta)
            return true;
        next = end;
    }
    return false;
}

/* Such a leader does not say what it has removed, and its tombstones wait for nobody. */
static bool follows_earlier_release(const struct partition *p)
{
    const struct meta_broker *leader = meta_broker_find(p->host->image, p->replica.leader);
    return leader != NULL && uuid_is_zero(leader->dir_incarnation);
}

static bool may_have_missed_removals(const struct partition *p,
                                     const struct partition_fetch_result *result)
{
    int64_t end = journal_assigned(p->journal);
    if (p->follow.is_proven || CANARY(unproven_log_kept)) return false;
    /* A log that reaches the high watermark may be about to join the ISR (rule 7). It is not if a
     * gap follows it: that is below the epoch's start offset, unless the leader appends gaps. */
    bool may_join = end >= result->high_watermark && end >= result->epoch_start;
    if ((may_join && partition_gets_gaps(p)) || result->log_start < 0) return false;
    bool is_in_doubt =
        p->follow.is_added || end < p->cleaned.removed_below || follows_earlier_release(p);
    return is_in_doubt && has_gap(p, result->records);
}

/* The leader's log continues this one, and compaction has synced it. The segments are kept if it is
 * the only other copy although there should be more. */
static void copy_again(struct partition *p, const struct partition_fetch_result *result)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    bool keeps = state == NULL || (state->isr.count < 2 && meta_replication_factor(state) > 1);
    log_burst(p->host->env, LOG_WARN,
              "%s-%d: copying the log again: it ends at offset %lld, and compaction may have "
              "removed later tombstones or transaction markers",
              p->topic, p->key.partition, (long long)journal_assigned(p->journal));
    partition_reset_to_snapshot(p, result->log_start, keeps ? result->log_start : INT64_MAX,
                                (struct slice){0});
}

static void follow_start(struct partition *p, int64_t leader_start)
{
    if (retention_is_newer_than_start(p)) return;

    int64_t start = leader_start;
    if (start > journal_written(p->journal)) start = journal_written(p->journal);
    if (start > p->replica.high_watermark) start = p->replica.high_watermark;
    partition_set_start(p, start);
}

/* Returns whether the first new batch cannot follow the last one of this log. */
static bool contradicts_log(const struct partition *p, struct slice rest)
{
    int64_t end = journal_assigned(p->journal);
    struct slice batch;
    struct record_batch_header header;
    while (kafka_batch_next(&rest, &batch, &header)) {
        if (batch_last_offset(&header) < end) continue;
        int32_t epoch = header.partition_leader_epoch;
        bool is_earlier = epoch >= 0 && epoch < partition_last_epoch(p);
        return (is_earlier || header.base_offset < end) && kafka_batch_check_crc(batch) == BATCH_OK;
    }
    return false;
}

/* Restored controllers assign leader epochs again, so the leader may accept the position of a log
 * with other records. Two such logs meet only after an unclean election, as that of a recovery.
 * Once a leader has continued the log, a batch that does not fit is corrupt. */
static bool has_other_history(const struct partition *p, struct slice records)
{
    if (journal_start(p->journal) == journal_assigned(p->journal)) return false;
    if (!contradicts_log(p, records)) return false;

    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    int32_t self = p->host->options->id;
    if (state == NULL || id_set_has(&state->isr, self) || id_set_has(&state->elr, self))
        return false;
    return partition_last_epoch(p) < meta_unclean_epoch(state) &&
           p->follow.continued_epoch < meta_unclean_epoch(state);
}

/* The epochs do not show where the histories part, so no record of this log can stay. */
static void leave_history(struct partition *p, const struct partition_fetch_result *result)
{
    log_burst(p->host->env, LOG_WARN,
              "%s-%d: copying the log again: the leader has other records in leader epoch %d, as "
              "after a restore of the controllers",
              p->topic, p->key.partition, partition_last_epoch(p));
    p->follow.reported_end = 0;
    if (!maybe_set_aside(p, result)) reset_keeping_segments(p, result);
}

/* After an unclean election, the leader may lack records of this log. */
static bool may_have_only_copy(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    int32_t epoch = partition_last_epoch(p);
    if (p->follow.matched_epoch > epoch) epoch = p->follow.matched_epoch;
    return state != NULL && aside_find_doubt(state, epoch) != NULL;
}

/* Returns the `keep_from` of a reset after which the leader cannot compare this log with its own.
 */
static int64_t keep_in_doubt(const struct partition *p, int64_t keep_from)
{
    const struct meta_tier *t = p->tier.committed;
    bool is_in_bucket = partition_is_tiered(p) && journal_assigned(p->journal) <= t->end &&
                        partition_last_epoch(p) == t->end_epoch;
    return !is_in_bucket && may_have_only_copy(p) ? journal_start(p->journal) : keep_from;
}

static bool has_deleted_all(const struct partition *p)
{
    int64_t start = journal_start(p->journal);
    return start > 0 && start == journal_assigned(p->journal) && !partition_is_tiered(p);
}

/* Otherwise follow_maybe_reset() would reset the log after each restart. */
static void note_election(struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    if (state == NULL || meta_unclean_epoch(state) > p->follow.matched_epoch) return;
    if (p->steps.loss_note.epoch < meta_unclean_epoch(state))
        loss_note_set_epoch(p, meta_unclean_epoch(state));
}

bool follow_maybe_reset(struct partition *p, const struct meta_partition *state)
{
    int32_t self = p->host->options->id, unclean = meta_unclean_epoch(state);
    if (!has_deleted_all(p)) return false;
    if (state->leader == META_NOBODY || id_set_has(&state->isr, self) ||
        id_set_has(&state->elr, self))
        return false;
    /* After a fetch, that leader may be adding this replica to the ISR (rule 7). */
    bool missed_election = p->follow.reported_epoch < unclean &&
                           p->steps.loss_note.epoch < unclean && may_have_only_copy(p);
    bool missed_rewind =
        p->follow.reported_epoch < state->leader_epoch && may_have_missed_rewind(p);
    if (!missed_election && !missed_rewind) return false;

    if (partition_leads(p)) partition_resign(p); /* The reset may have to wait. */
    if (!p->mover.is_swapping) partition_reset(p, 0);
    return true;
}

/* The leader does not have the requested offset. */
static bool on_out_of_range(struct partition *p, const struct partition_fetch_result *result)
{
    if (result->log_start < 0) return false;

    if (replica_fetch_offset(&p->replica) < result->log_start) {
        /* The leader has deleted those offsets, perhaps with other records. */
        partition_reset_keeping(p, result->log_start, keep_in_doubt(p, INT64_MAX));
        return true;
    }
    /* All records here are deleted, and after an unclean election the leader's log ends below them.
     * No epoch is left from which to find the divergence. */
    if (journal_start(p->journal) == journal_assigned(p->journal) &&
        corruption_refetch_offset(p) < 0) {
        p->follow.reported_end = 0;
        partition_reset(p, result->log_start);
        return true;
    }
    if (corruption_refetch_offset(p) >= 0)
        follow_start(p, result->log_start); /* This may delete the corrupt batch. */
    return false;
}

/* Overwrites the corrupt batch with the leader's copy. If that is impossible, truncates the log at
 * the batch, and the rest is fetched again. */
static bool repair_corruption(struct partition *p, const struct partition_fetch_result *result)
{
    struct slice batch;
    struct record_batch_header header;
    int64_t offset = corruption_find_replacement(p, result, &batch, &header);
    if (offset < 0) return false;
    if (journal_repair(p->journal, result->frame, batch, &header)) return true;
    if (!loans_revoke(p)) return false;
    p->follow.may_be_behind = true;
    /* The batch begins below the log start offset, so a truncation would not remove it. */
    if (journal_corruption(p->journal)->offset < journal_start(p->journal)) {
        bool starts_lower = may_have_only_copy(p) && result->log_start >= 0;
        partition_reset_keeping(p, starts_lower ? result->log_start : journal_start(p->journal),
                                keep_in_doubt(p, INT64_MAX));
        return true;
    }

    log_warn(p->host->env,
             "%s-%d: truncating at the corrupt batch at offset %lld; broker %d has a valid copy",
             p->topic, p->key.partition, (long long)offset, p->replica.leader);
    if (may_have_only_copy(p)) {
        partition_truncate(p, offset);
    } else {
        partition_truncate_corrupt(p, offset);
    }
    return true;
}

/* ---- Starting above the log start offset ---- */

/* Returns false, so that the fetcher ignores the responses that are still in flight. */
static bool request_start(struct partition *p, int64_t offset)
{
    /* The leader builds a snapshot of its producers for each request. */
    if (retention_delays_reset(p)) return false;

    p->follow.wants_start = true;
    p->follow.wanted_start = offset;
    partition_mark_changed(p);
    return false;
}

/* KIP-1023: a new replica copies only what is not in the bucket. */
static bool starts_at_tier_end(const struct partition *p)
{
    if (!partition_is_tiered(p) || journal_assigned(p->journal) > 0 || p->follow.has_asked)
        return false;

    const struct broker_options *o = p->host->options;
    return p->tier.committed->end > p->tier.committed->start &&
           broker_config_or(p->host->image, o->id, "follower.fetch.last.tiered.offset.enable",
                            o->tier.follows_from_tier_end) != 0;
}

bool follow_lacks_producers(const struct partition *p)
{
    int64_t start = journal_start(p->journal);
    return p->follow.lacks_producers && start == journal_assigned(p->journal) &&
           start > partition_log_start(p);
}

/* Returns whether the leader has no producers either, so that a reset would change nothing. */
static bool has_same_start(struct partition *p, const struct replica_start_response *start)
{
    if (!follow_lacks_producers(p) || start->offset != journal_start(p->journal)) return false;

    struct writer own = writer_with(start->producers.size + 1);
    producers_save(&p->producers, &own);
    bool is_same = writer_ok(&own) && slice_equal(writer_slice(&own), start->producers);
    writer_close(&own);
    return is_same;
}

/* A transaction that is open below the tier end has ended. A leader that has reset its log there
 * may not have the marker, which this replica would then wait for. Such a leader continues with a
 * later epoch. */
static bool may_miss_marker(const struct partition *p, const struct partition_fetch_result *result)
{
    int64_t first = producers_first_open(&p->producers), end = journal_assigned(p->journal);
    if (first < 0 || !partition_is_tiered(p) || journal_start(p->journal) == end) return false;
    if (end > p->tier.committed->end || first < p->tier.committed->start) return false;

    struct record_batch_header next;
    if (kafka_batch_peek(result->records, &next) != BATCH_OK) return result->high_watermark == end;
    return next.partition_leader_epoch > epochs_last(journal_epochs(p->journal));
}

static bool on_moved_to_bucket(struct partition *p)
{
    /* The leader has rejected that offset. One from before a repair still counts. */
    if (!p->fetcher.sent.is_for_corruption) p->follow.reported_end = 0;
    return request_start(p, starts_at_tier_end(p) ? INT64_MAX : 0);
}

bool follow_request_producers(struct partition *p)
{
    if (p->state != PARTITION_READY || p->replica.role != REPLICA_FOLLOWER) return false;
    if (!follow_lacks_producers(p)) return false;

    p->follow.wants_start = true;
    p->follow.wanted_start = journal_start(p->journal);
    return true;
}

void follow_cancel_start(struct partition *p)
{
    p->follow.wants_start = false;
}

bool follow_on_start(struct partition *p, const struct replica_start_response *start)
{
    CHECK(p->state == PARTITION_READY);
    CHECK(p->replica.role == REPLICA_FOLLOWER);

    follow_cancel_start(p);
    partition_mark_changed(p);
    p->follow.has_asked |= start->error_code == KAFKA_KAFKA_STORAGE_ERROR;
    if (start->error_code != KAFKA_NONE || start->offset < 0 || p->mover.is_swapping) return false;
    /* With older metadata, this replica would take its local start for the log start offset. */
    if (!partition_is_tiered(p) || p->tier.committed->end < start->tier_end) return false;
    /* A leader with older metadata would take back offsets that this replica has reported. */
    if (start->tier_end < p->tier.committed->end && start->offset < journal_assigned(p->journal))
        return false;
    if (has_same_start(p, start)) {
        p->follow.lacks_producers = false;
        return true;
    }
    bool is_repair = corruption_refetch_offset(p) >= 0;
    int64_t keep_from = keep_in_doubt(p, is_repair ? INT64_MAX : start->offset);
    if (!retention_check_reset(p, start->offset, &keep_from)) return false;

    log_burst(p->host->env, LOG_INFO,
              "%s-%d: replicating from offset %lld (had %lld to %lld): earlier records are in the "
              "bucket",
              p->topic, p->key.partition, (long long)start->offset,
              (long long)journal_start(p->journal), (long long)journal_assigned(p->journal));
    p->follow.has_asked = true;
    p->follow.may_be_behind |= is_repair;
    partition_reset_to_snapshot(p, start->offset, keep_from,
                                CANARY(tier_no_producers) ? (struct slice){0} : start->producers);
    p->follow.lacks_producers = false;
    return true;
}

bool partition_on_fetch_result(struct partition *p, const struct partition_fetch_result *result)
{
    if (p->state != PARTITION_READY || p->replica.role != REPLICA_FOLLOWER) return true;
    if (p->mover.is_swapping) return true; /* The records are fetched again. */
    if (result->leader_epoch != p->replica.leader_epoch)
        return true; /* The response is for an earlier epoch. */
    if (result->error == KAFKA_OFFSET_OUT_OF_RANGE) return on_out_of_range(p, result);
    if (result->error == KAFKA_OFFSET_MOVED_TO_TIERED_STORAGE) return on_moved_to_bucket(p);
    if (result->error != KAFKA_NONE) return false;
    if (result->diverging_end >= 0) {
        return on_divergence(p, result);
    }

    if (p->fetcher.sent.is_for_corruption) {
        /* The leader has not validated our log end, which may diverge from its log. */
        bool is_repaired = corruption_refetch_offset(p) < 0 || repair_corruption(p, result);
        if (p->state == PARTITION_READY && result->log_start >= 0)
            follow_start(p, result->log_start);
        return is_repaired;
    }
    if (starts_at_tier_end(p)) return request_start(p, INT64_MAX);
    if (follow_lacks_producers(p)) return request_start(p, journal_start(p->journal));
    if (may_miss_marker(p, result)) return request_start(p, journal_assigned(p->journal));
    if (has_other_history(p, result->records)) {
        leave_history(p, result);
        return false;
    }
    p->follow.matched_epoch = result->leader_epoch;
    p->tier.removal.reset_end = 0; /* This log is continued. */
    cleaned_on_response(&p->cleaned, result->leader_epoch, result->cleaned_by_all);
    cleaned_on_removal(&p->cleaned, result->removed_below);
    if (journal_start(p->journal) == journal_assigned(p->journal)) p->follow.is_proven = true;
    if (may_have_missed_removals(p, result)) {
        copy_again(p, result);
        return false; /* The fetcher then ignores the responses that are in flight. */
    }
    if (has_deleted_tail(p, result->records)) {
        partition_reset(p, journal_assigned(p->journal));
        return false;
    }
    bool is_valid = append_batches(p, result);
    if (p->state != PARTITION_READY) return is_valid;
    if (result->high_watermark >= 0) {
        struct replica_event event = {.kind = REPLICA_FOLLOWED};
        event.followed.high_watermark = result->high_watermark;
        partition_step(p, &event);
    }
    first_sync_check(p);
    if (result->log_start >= 0) follow_start(p, result->log_start);
    if (has_deleted_all(p)) note_election(p);
    return is_valid;
}
