#include "broker/partition/read/lookups.h"

#include "broker/partition/read/lag.h"
#include "broker/partition/read/position.h"
#include "broker/partition/read/reads.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/waiters.h"
#include "broker/partition/storage/holes.h"
#include "broker/partition/storage/mover.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/partition/storage/retention.h"
#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/list_offsets.h"

/* ---- ListOffsets ---- */

static bool sees_all(const struct op *op)
{
    return op->list.is_follower || op_is_of_debugger(op);
}

static int64_t visible_end(const struct partition *p, const struct op *op)
{
    if (sees_all(op)) return p->replica.written;
    return op->reads_committed ? partition_last_stable(p) : p->replica.high_watermark;
}

/* Returns the leader epoch that goes with an end offset. In a mirrored log, the next records have
 * an epoch below the current one, and clients order positions by their epochs. */
static int32_t epoch_at_end(const struct partition *p, int64_t offset)
{
    if (!partition_is_mirrored(p)) return p->replica.leader_epoch;
    return epochs_of(journal_epochs(p->journal), offset - 1);
}

/* Sets the result to an offset of the local log, or to the log start offset. */
static void set_position(const struct partition *p, struct op *op, int64_t offset)
{
    op->list.offset = offset;
    if (partition_is_remote(p, offset)) {
        op->list.epoch = p->tier.committed->start_epoch;
    } else if (offset == p->replica.written) {
        op->list.epoch = epoch_at_end(p, offset);
    } else {
        op->list.epoch = epochs_of(journal_epochs(p->journal), offset);
    }
}

/* KIP-1005 and KIP-1023. As in Kafka, an offset that the client may not read is no result. */
static void set_tier_position(const struct partition *p, struct op *op)
{
    const struct meta_tier *t = partition_is_tiered(p) ? p->tier.committed : NULL;
    if (!p->config.tier.is_enabled || p->config.is_compacted) return;

    int64_t start = partition_log_start(p), end = visible_end(p, op);
    bool has_objects = t != NULL && t->end > t->start;
    if (op->list.timestamp_ms == LIST_OFFSETS_EARLIEST_PENDING_UPLOAD) {
        int64_t pending = has_objects ? t->end : start;
        if (pending < journal_start(p->journal)) pending = journal_start(p->journal);
        if (pending < end) set_position(p, op, pending);
    } else if (has_objects && t->end <= end) {
        op->list.offset = t->end - 1;
        op->list.epoch = t->end_epoch;
    }
}

static void finish_remote(struct partition *p, struct op *op, enum remote_result result,
                          const struct time_search *found)
{
    if (result == REMOTE_WAIT) {
        op->list.cookie = 0;
        waiters_add(p, op);
        return;
    }
    if (result == REMOTE_OK) {
        op->list.offset = found->offset;
        op->list.found_ms = found->timestamp_ms;
        op->list.epoch = found->leader_epoch;
    }
    op_finish(p->host, op, result == REMOTE_FAILED ? KAFKA_KAFKA_STORAGE_ERROR : KAFKA_NONE);
}

/* The local log was searched first, because it usually has the result. It wins a tie. */
static void find_newest_in_bucket(struct partition *p, struct op *op)
{
    struct time_search found = {0};
    int64_t known_ms = op->list.found_ms > -1 ? op->list.found_ms : -1;
    finish_remote(p, op, remote_find_newest(p, known_ms, &found), &found);
}

static void find_time(struct partition *p, struct op *op)
{
    int64_t timestamp_ms = op->list.timestamp_ms;
    struct time_search found = {0};
    enum remote_result result =
        timestamp_ms >= 0 ? remote_find_time(p, timestamp_ms, &found) : REMOTE_END;
    if (result != REMOTE_END) {
        finish_remote(p, op, result, &found);
        return;
    }
    uint64_t cookie = waiters_add_time_lookup(p, op);
    journal_find_time(p->journal, timestamp_ms, visible_end(p, op), cookie);
}

static void on_found(struct partition *p)
{
    struct journal_found found;
    while (journal_found_time(p->journal, &found)) {
        struct op *op;
        TAILQ_FOREACH(op, &p->waiters.time_lookups, wait)
        {
            if (op->group->kind == OP_LIST_OFFSETS && op->list.cookie == found.cookie) break;
        }
        if (op == NULL) continue;
        waiters_remove(op);
        op->list.offset = found.offset;
        op->list.found_ms = found.offset < 0 ? -1 : found.timestamp_ms;
        op->list.epoch = found.leader_epoch;
        if (found.rc == -ERR_AGAIN && partition_is_tiered(p)) {
            partition_list_offsets(p, op); /* Local retention has removed a segment meanwhile. */
        } else if (found.rc == 0 && op->list.timestamp_ms == LIST_OFFSETS_MAX_TIMESTAMP) {
            find_newest_in_bucket(p, op);
        } else {
            op_finish(p->host, op, found.rc == 0 ? KAFKA_NONE : KAFKA_KAFKA_STORAGE_ERROR);
        }
    }
}

static void on_counted(struct partition *p)
{
    struct op_list counting = TAILQ_HEAD_INITIALIZER(counting);
    struct op *op, *next;
    OP_LIST_EACH_SAFE(op, &p->waiters.time_lookups, next)
    {
        if (op->group->kind != OP_LIST_OFFSETS || op->list.lag == NULL) continue;
        waiters_remove(op);
        TAILQ_INSERT_TAIL(&counting, op, wait);
    }
    /* The first one had the job. It goes last, so that requests take turns. */
    if ((op = TAILQ_FIRST(&counting)) != NULL) {
        TAILQ_REMOVE(&counting, op, wait);
        TAILQ_INSERT_TAIL(&counting, op, wait);
    }
    while ((op = TAILQ_FIRST(&counting)) != NULL) {
        TAILQ_REMOVE(&counting, op, wait);
        lag_continue(p, op);
    }
}

void partition_on_lookup_job(struct partition *p, unsigned events)
{
    if ((events & JOURNAL_EVENT_FOUND) != 0) on_found(p);
    if ((events & JOURNAL_EVENT_COUNTED) != 0) on_counted(p);
}

void partition_list_offsets(struct partition *p, struct op *op)
{
    op->list.offset = -1;
    op->list.found_ms = -1;
    op->list.epoch = -1;
    int16_t error = reads_check(p, op);
    if (error != KAFKA_NONE) {
        op_refuse(p->host, op, error);
        return;
    }
    const struct replica *r = &p->replica;
    int64_t wanted = op->list.timestamp_ms, start = partition_log_start(p);
    if (wanted == LIST_OFFSETS_EARLIEST) {
        set_position(p, op, start);
    } else if (wanted == LIST_OFFSETS_EARLIEST_LOCAL) {
        set_position(p, op, partition_is_remote(p, start) ? journal_start(p->journal) : start);
    } else if (!sees_all(op) && r->high_watermark < r->epoch_start) {
        /* KIP-207: until the new leader's watermark has reached the start of its epoch, "latest"
         * would go back in time. */
        error = KAFKA_OFFSET_NOT_AVAILABLE;
    } else if (wanted == LIST_OFFSETS_LATEST) {
        op->list.offset = visible_end(p, op);
        op->list.epoch = epoch_at_end(p, op->list.offset);
        if (op->list.lag != NULL) {
            lag_begin(p, op);
            return;
        }
    } else if (wanted < LIST_OFFSETS_EARLIEST_LOCAL) {
        set_tier_position(p, op);
    } else {
        find_time(p, op);
        return;
    }
    op_finish(p->host, op, error);
}

/* ---- The others ---- */

void partition_epoch_end(struct partition *p, struct op *op)
{
    op->epoch_end.epoch = -1;
    op->epoch_end.end_offset = -1;
    int16_t error = reads_check(p, op);
    if (error != KAFKA_NONE) {
        op_refuse(p->host, op, error);
        return;
    }
    /* No position is past the end of an epoch that may go on at the source. */
    struct epoch_end end = {op->epoch_end.asked, INT64_MAX};
    enum remote_result result = REMOTE_OK;
    if (!reads_ends_at_cut(p, op, &end) && !reads_awaits_mirror(p, op))
        result = partition_reported_end(p, op->epoch_end.asked, !op->epoch_end.is_exact, &end);
    if (result == REMOTE_WAIT) {
        waiters_add(p, op);
        return;
    }
    if (result == REMOTE_FAILED) {
        op_finish(p->host, op, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    op->epoch_end.epoch = end.epoch;
    op->epoch_end.end_offset = end.end_offset;
    op->epoch_end.current_epoch = p->replica.leader_epoch;
    op->epoch_end.is_source_unproved = p->mirror.is_source_unproved;
    op_finish(p->host, op, KAFKA_NONE);
}

void partition_continue_lookups(struct partition *p)
{
    /* Those that go on waiting are appended again. */
    struct op *last = TAILQ_LAST(&p->waiters.time_lookups, op_list), *op, *next;
    OP_LIST_EACH_SAFE(op, &p->waiters.time_lookups, next)
    {
        bool is_last = op == last;
        if (op->group->kind == OP_EPOCH_END) {
            waiters_remove(op);
            partition_epoch_end(p, op);
        } else if (op->list.cookie == 0 && op->list.timestamp_ms == LIST_OFFSETS_MAX_TIMESTAMP) {
            waiters_remove(op);
            find_newest_in_bucket(p, op);
        } else if (op->list.cookie == 0 && op->list.lag == NULL) {
            waiters_remove(op);
            partition_list_offsets(p, op);
        }
        if (is_last) return;
    }
}

/* A mirrored partition may repeat a deletion of its source, which has only moved the records to the
 * quarantine, or has not reached a partition that keeps them. */
static bool may_trim(const struct partition *p, int64_t before)
{
    /* DeleteRecords is rejected for cleanup.policy=compact, but allowed for an empty policy. */
    if (p->mirror.is_fenced || (p->config.is_compacted && !p->config.has_retention)) return false;
    if (!partition_is_mirrored(p)) return true;

    return p->mirror.state == MIRROR_COPYING && before > 0 &&
           (before <= p->mirror.source_start || before <= partition_log_start(p));
}

void partition_delete_records(struct partition *p, struct op *op)
{
    op->delete_records.log_start = -1;
    if (!partition_leads(p) || p->state != PARTITION_READY || partition_needs_download(p)) {
        op_refuse(p->host, op, KAFKA_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    int64_t before = op->delete_records.before;
    if (before == -1) before = p->replica.high_watermark;
    if (!may_trim(p, before)) {
        op_finish(p->host, op, KAFKA_POLICY_VIOLATION);
        return;
    }
    if (before < 0 || before > p->replica.high_watermark) {
        op_finish(p->host, op, KAFKA_OFFSET_OUT_OF_RANGE);
        return;
    }
    int64_t start = partition_log_start(p);
    op->delete_records.before = before;
    op->delete_records.log_start = before > start ? before : start;
    op->delete_records.trim = retention_trim(p, before);
    waiters_add(p, op);
    waiters_on_follower(p);
}

/* The bucket also has a part of the local log, whose size is estimated from the index. */
static int64_t remote_only_bytes(const struct partition *p)
{
    if (!partition_is_remote(p, partition_log_start(p)) && !partition_needs_download(p)) return 0;

    const struct meta_tier *t = p->tier.committed;
    uint64_t all = t->bytes + journal_bytes_between(p->journal, t->end, INT64_MAX);
    uint64_t local = journal_size_bytes(p->journal);
    return all > local ? (int64_t)(all - local) : 0;
}

void partition_log_size(struct partition *p, struct op *op)
{
    if (p->state != PARTITION_READY && p->state != PARTITION_TRUNCATING) {
        op_finish(p->host, op, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    const struct replica *r = &p->replica;
    int64_t committed =
        r->leader_watermark > r->high_watermark ? r->leader_watermark : r->high_watermark;
    int64_t lag = committed - journal_written(p->journal);
    op->log_size.dir = p->dir;
    if (!mover_progress(p, &op->log_size.future_dir, &op->log_size.future_bytes,
                        &op->log_size.future_lag))
        op->log_size.future_dir = DIR_NONE;
    op->log_size.future_waits = mover_waits_for_space(p);
    op->log_size.is_corrupt = p->corruption.is_detected;
    struct holes holes = holes_pending(p);
    op->log_size.hole_from = holes.items[0].from;
    op->log_size.hole_end = holes.count > 0 ? holes.items[holes.count - 1].end : 0;
    op->log_size.size_bytes = (int64_t)journal_size_bytes(p->journal);
    op->log_size.remote_only_bytes = remote_only_bytes(p);
    op->log_size.lag = lag > 0 ? lag : 0;
    op->log_size.epoch = partition_last_epoch(p);
    op->log_size.start = partition_log_start(p);
    op->log_size.end = journal_written(p->journal);
    op->log_size.high_watermark = r->high_watermark;
    if (r->leader == META_NOBODY) {
        struct candidate_log *log = op->log_size.candidate = calloc(1, sizeof *log);
        CHECK(log != NULL);
        log->epoch_count = partition_last_epochs(p, log->epochs);
        if (recorded_history_of(p) != NULL) log->histories = *recorded_history_of(p);
    }
    op_finish(p->host, op, KAFKA_NONE);
}

void partition_producers(struct partition *p, struct op *op)
{
    int16_t error = reads_check(p, op);
    if (error != KAFKA_NONE) {
        op_refuse(p->host, op, error);
        return;
    }
    op->producers.states = producers_list(&p->producers, &op->producers.count);
    for (uint32_t i = 0; p->produce.doubts != NULL && i < op->producers.count; i++) {
        struct producer_state *x = &op->producers.states[i];
        const struct doubt *d = NULL;
        HASH_FIND(hh, p->produce.doubts, &x->id, sizeof x->id, d);
        x->is_hanging =
            d != NULL && d->state == DOUBT_HANGING && d->first_offset == x->txn_first_offset;
    }
    op_finish(p->host, op, KAFKA_NONE);
}
