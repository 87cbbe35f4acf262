#include "broker/partition/fetch.h"

#include "broker/partition/corruption.h"
#include "broker/partition/position.h"
#include "broker/partition/steps.h"
#include "broker/partition/waiters.h"
#include "common/check.h"
#include "proto/kafka_errors.h"

#define BARE_MAX 100 /* Ranges without a record, in one turn. */

static bool is_follower(const struct op *op)
{
    return op->group->replica_id >= 0;
}

/* A consumer has read more than we have. What it has read is committed: either we are a leader of
 * the past, or there was an unclean election. */
static int16_t error_of_ahead(const struct partition *p)
{
    return partition_holds_lease(p) ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

/* Who has read from a later leader than we are would be told that the logs part. */
static int16_t check_last_epoch(const struct partition *p, const struct op *op)
{
    if (op->fetch.last_epoch <= p->replica.leader_epoch) return KAFKA_NONE;
    return is_follower(op) ? KAFKA_UNKNOWN_LEADER_EPOCH : error_of_ahead(p);
}

/* Rule 4: whoever speaks of another epoch is fenced, both ways. */
static int16_t check_epoch(const struct partition *p, const struct op *op)
{
    bool is_served = partition_leads(p) || op_is_of_debugger(op);
    if (!is_served || p->state != PARTITION_READY) return KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (op->current_leader_epoch == -1 && !is_follower(op)) return check_last_epoch(p, op);
    if (CANARY(no_epoch_fence)) return KAFKA_NONE;
    if (op->current_leader_epoch < p->replica.leader_epoch) return KAFKA_FENCED_LEADER_EPOCH;
    if (op->current_leader_epoch > p->replica.leader_epoch) return KAFKA_UNKNOWN_LEADER_EPOCH;
    return check_last_epoch(p, op);
}

/* KIP-320, rule 3: the logs part where the last epoch that the other has read ends here. */
static bool diverges(const struct partition *p, struct op *op)
{
    if (op->fetch.last_epoch < 0) return false;
    bool is_served = CANARY(no_epoch_fence) && op->current_leader_epoch != p->replica.leader_epoch;
    if (is_served || CANARY(no_divergence)) return false;

    struct epoch_end told = {-1, journal_start(p->journal)};
    if (is_follower(op)) {
        (void)epochs_end_of(journal_epochs(p->journal), op->fetch.last_epoch,
                            journal_assigned(p->journal), &told.epoch, &told.end_offset);
    } else {
        told = partition_reported_end(p, op->fetch.last_epoch);
    }
    if (told.epoch == op->fetch.last_epoch && told.end_offset >= op->fetch.offset) return false;
    /* Everything that it has lies before our log's start: its copy is old, not another. A consumer
     * hears that its offset is out of range. */
    if (told.epoch < 0 && op->fetch.offset <= journal_start(p->journal)) return false;
    if (!is_follower(op) && op->fetch.offset < journal_start(p->journal)) return false;

    op->fetch.diverging_epoch = told.epoch;
    op->fetch.diverging_end = told.end_offset;
    return true;
}

static int64_t visible_end(const struct partition *p, const struct op *op)
{
    if (is_follower(op) || op_is_of_debugger(op)) return p->replica.written;
    if (CANARY(fetch_uncommitted)) {
        return p->replica.written;
    }
    return p->replica.high_watermark;
}

static void note_follower(struct partition *p, const struct op *op)
{
    const struct meta_broker *broker = meta_broker_find(p->host->image, op->group->replica_id);
    struct replica_event event = {.kind = REPLICA_FETCHED};
    event.fetched.id = op->group->replica_id;
    event.fetched.broker_epoch = op->group->replica_epoch;
    event.fetched.is_eligible = broker != NULL && !broker->fenced && !broker->stopping &&
                                broker->epoch == op->group->replica_epoch;
    event.fetched.alive_ms = op->group->replica_alive_ms;
    event.fetched.offset = op->fetch.offset;
    event.fetched.log_start = op->fetch.log_start;
    partition_step(p, &event);
    waiters_on_follower(p);
}

/* Whoever has none could not lead in our place, if our disk is full (disks.h). */
static void note_room(struct partition *p, const struct op *op)
{
    if (p->roomy_epoch != p->replica.leader_epoch) p->roomy = (struct id_set){0};
    p->roomy_epoch = p->replica.leader_epoch;
    if (op_lacks_room(op)) {
        (void)id_set_remove(&p->roomy, op->group->replica_id);
    } else {
        (void)id_set_add(&p->roomy, op->group->replica_id);
    }
}

static void fill_state(const struct partition *p, struct op *op)
{
    op->fetch.high_watermark = p->replica.high_watermark;
    op->fetch.start = journal_start(p->journal);
    if (op->fetch.reported_watermark != op->fetch.high_watermark) op->fetch.says_something = true;
    if (op->fetch.reported_start != op->fetch.start) op->fetch.says_something = true;
}

static void say_error(struct partition *p, struct op *op, int16_t error)
{
    op->fetch.says_something = true;
    op->group->has_news = true;
    op->fetch.high_watermark = -1;
    op->fetch.start = -1;
    if (error == KAFKA_OFFSET_OUT_OF_RANGE) fill_state(p, op);
    op_refuse(p->host, op, error);
}

void partition_watch(struct partition *p, struct op *op)
{
    op->fetch.read_from = op->fetch.offset;
    op->fetch.diverging_epoch = -1;
    op->fetch.diverging_end = -1;
    int16_t error = check_epoch(p, op);
    if (error != KAFKA_NONE) {
        say_error(p, op, error);
        return;
    }
    if (is_follower(op) && !id_set_has(&p->replica.replicas, op->group->replica_id)) {
        say_error(p, op, KAFKA_UNKNOWN_LEADER_EPOCH); /* It knows more, or less, than we do. */
        return;
    }
    if (diverges(p, op)) {
        /* What a consumer has read is committed. If the logs part there, we are a leader of the
         * past, unless there was an unclean election: then our lease holds. */
        if (!is_follower(op) && !partition_holds_lease(p)) {
            say_error(p, op, KAFKA_NOT_LEADER_OR_FOLLOWER);
            return;
        }
        op->group->has_news = true;
        fill_state(p, op);
        op->fetch.says_something = true;
        op_finish(p->host, op, KAFKA_NONE);
        return;
    }
    int64_t end = is_follower(op) ? journal_assigned(p->journal) : journal_written(p->journal);
    if (op->fetch.offset < journal_start(p->journal) || op->fetch.offset > end) {
        bool is_ahead = !is_follower(op) && op->fetch.offset > end;
        say_error(p, op, is_ahead ? error_of_ahead(p) : KAFKA_OFFSET_OUT_OF_RANGE);
        return;
    }
    /* Whoever has no room is in sync for as long as there is nothing that it would have to take. */
    bool falls_behind = op_lacks_room(op) && op->fetch.offset < p->replica.written;
    if (is_follower(op)) note_room(p, op);
    if (is_follower(op) && !falls_behind) note_follower(p, op);
    if (!partition_leads(p) && !op_is_of_debugger(op)) {
        say_error(p, op, KAFKA_NOT_LEADER_OR_FOLLOWER); /* Taking note changed our role. */
        return;
    }
    fill_state(p, op);
    waiters_watch(p, op);
}

/* Segments of which compaction has left no record are passed over, up to the last: librdkafka asks
 * for twice as much after each answer without a record, and after eight in a row gives up.
 * Followers take them as they are. */
static enum journal_read read_records(struct partition *p, struct op *op, int64_t end,
                                      uint32_t max_bytes, bool at_least_one)
{
    struct journal_range *range = &op->fetch.range;
    for (uint32_t passed = 0;; passed++) {
        enum journal_read result =
            journal_read(p->journal, op->fetch.read_from, end, max_bytes, at_least_one, range);
        bool is_empty = result == JOURNAL_READ_OK && range->is_bare && !is_follower(op);
        if (!is_empty || range->end_offset >= end || passed == BARE_MAX) return result;
        op->fetch.read_from = range->end_offset;
        env_file_unref(p->host->env, range->file);
        *range = (struct journal_range){0};
    }
}

enum journal_read partition_read(struct op *op, uint64_t max_bytes, bool at_least_one)
{
    CHECK(op->is_waiting);
    struct partition *p = op->replica;

    fill_state(p, op);
    op->fetch.range = (struct journal_range){0};
    int64_t end = visible_end(p, op);
    bool is_throttled = waiters_is_throttled(p, op);
    uint64_t now_ms = env_now_ms(p->host->env);
    bool is_shut = is_throttled && !throttle_is_open(&p->host->leading, now_ms);
    enum journal_read result = JOURNAL_READ_OK;
    bool wants_any = !op_lacks_room(op) && (max_bytes > 0 || at_least_one);
    if (op->fetch.offset < end && !is_shut && wants_any) {
        uint64_t wanted = op->fetch.max_bytes < max_bytes ? op->fetch.max_bytes : max_bytes;
        result = read_records(p, op, end, (uint32_t)wanted, at_least_one);
    }
    if (result == JOURNAL_READ_WAIT) return result;

    corruption_suspect(p, op->fetch.offset, &op->fetch.range);
    if (is_throttled) throttle_spend(&p->host->leading, op->fetch.range.size, now_ms);
    waiters_remove(op);
    int16_t error = result == JOURNAL_READ_OK       ? KAFKA_NONE
                    : result == JOURNAL_READ_BEYOND ? KAFKA_OFFSET_OUT_OF_RANGE
                                                    : KAFKA_KAFKA_STORAGE_ERROR;
    if (error != KAFKA_NONE) op->fetch.says_something = true;
    op_finish(p->host, op, error);
    return result;
}
