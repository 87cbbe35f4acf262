#include "broker/partition/follow.h"

#include "broker/partition/corruption.h"
#include "broker/partition/loans.h"
#include "broker/partition/room.h"
#include "broker/partition/steps.h"
#include "broker/partition/waiters.h"
#include "common/check.h"
#include "proto/kafka_errors.h"

struct partition_position partition_position(const struct partition *p)
{
    CHECK(p->state == PARTITION_READY);

    const struct epochs *epochs = journal_epochs(p->journal);
    int64_t offset = replica_fetch_offset(&p->replica), corruption = corruption_wanted(p);
    if (offset < journal_start(p->journal)) offset = journal_start(p->journal);
    if (corruption >= 0 && corruption < offset) offset = corruption;
    return (struct partition_position){
        .offset = offset,
        .log_start = journal_start(p->journal),
        .last_epoch = offset > 0 ? epochs_of(epochs, offset - 1) : -1,
        .leader_epoch = p->replica.leader_epoch,
        .is_for_corruption = corruption >= 0 && corruption == offset,
    };
}

void partition_note_fetch(struct partition *p, const struct partition_position *at)
{
    if (p->fetched_epoch != at->leader_epoch) p->fetched_end = 0;
    p->fetched_epoch = at->leader_epoch;
    if (at->offset > p->fetched_end) p->fetched_end = at->offset;
}

bool partition_owes(const struct partition *p)
{
    bool follows = (p->state == PARTITION_READY || p->state == PARTITION_TRUNCATING) &&
                   p->replica.role == REPLICA_FOLLOWER;
    if (!follows || !p->has_fallen_back) return false;
    return p->replica.leader_epoch == p->fetched_epoch &&
           journal_written(p->journal) < p->fetched_end;
}

/* The leader has nothing of this log. After an unclean election of an empty replica it may be the
 * last copy: it is kept, but for what lies below the leader's start. */
static void begin_from_start(struct partition *p, const struct partition_answer *answer,
                             int64_t offset)
{
    partition_set_aside(p, offset, answer->log_start);
}

/* Rules 2 and 3: truncate to where both logs have the same epoch for the last time, as far as one
 * answer tells. If that is not far enough, the next fetch says so. False: ask again, other shards
 * still send bytes of ours. */
static bool on_divergence(struct partition *p, const struct partition_answer *answer)
{
    p->fetched_end = 0; /* It is not believed. */
    if (answer->diverging_epoch < 0) {
        begin_from_start(p, answer, answer->log_start >= 0 ? answer->log_start : 0);
        return true;
    }
    if (!loans_revoke(p)) return false;
    int32_t epoch = -1;
    int64_t end = journal_start(p->journal);
    (void)epochs_end_of(journal_epochs(p->journal), answer->diverging_epoch,
                        journal_assigned(p->journal), &epoch, &end);
    if (answer->diverging_end < end) end = answer->diverging_end;
    if (end < journal_start(p->journal)) {
        begin_from_start(p, answer, end);
        return true;
    }
    if (end < journal_assigned(p->journal)) partition_truncate(p, end);
    return true;
}

/* The log is empty and begins within this batch: DeleteRecords knows no batches, and a leader sends
 * whole ones. It is to begin where the batch does; its start rises again when that is committed. */
static bool begins_within(struct partition *p, const struct record_batch_header *header)
{
    int64_t start = journal_start(p->journal);
    return start == journal_assigned(p->journal) && header->base_offset < start;
}

static void begin_with(struct partition *p, struct slice batch, struct buf *frame,
                       const struct record_batch_header *header)
{
    partition_reset(p, header->base_offset);
    p->first_frame = buf_ref(frame);
    p->first_at = (uint32_t)(batch.data - frame->data);
    p->first_size = (uint32_t)batch.size;
}

static void note_producer(struct partition *p, const struct record_batch_header *header)
{
    if (!CANARY(forget_producers)) producers_note(&p->producers, header);
}

void partition_append_first(struct partition *p)
{
    if (p->first_frame == NULL) return;

    struct slice batch = slice_of(p->first_frame->data + p->first_at, p->first_size);
    struct record_batch_header header;
    CHECK(kafka_batch_peek(batch, &header) == BATCH_OK);
    if (p->replica.role == REPLICA_FOLLOWER && journal_assigned(p->journal) == header.base_offset) {
        journal_append(p->journal, p->first_frame, p->first_at, p->first_size, &header);
        note_producer(p, &header);
        partition_appended(p);
    }
    buf_unref(p->first_frame);
    p->first_frame = NULL;
}

/* Epochs do not fall within a log. They lie outside of the checksum: one that is too high, as all
 * that follows says, would tell us that our log has parted from the leader's, again and again. */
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

/* Appends the batches that we do not have. False: one of them is not sound. */
static bool append_batches(struct partition *p, const struct partition_answer *answer)
{
    struct slice rest = answer->records;
    struct slice batch;
    struct record_batch_header header;
    bool any = false;
    while (kafka_batch_next(&rest, &batch, &header)) {
        if (batch_last_offset(&header) < journal_assigned(p->journal)) continue;
        enum batch_fault fault = kafka_batch_check_crc(batch);
        bool is_odd = is_out_of_order(p, &header, rest);
        if (fault == BATCH_OK && !is_odd && begins_within(p, &header)) {
            begin_with(p, batch, answer->frame, &header);
            return true;
        }
        if (fault != BATCH_OK || is_odd || header.base_offset < journal_assigned(p->journal)) {
            log_warn(p->host->env, "%s-%d: the leader sent a batch at %lld that is not sound: %s",
                     p->topic, p->key.partition, (long long)header.base_offset,
                     fault != BATCH_OK ? batch_fault_text(fault) : "offset or epoch out of order");
            if (any) partition_appended(p); /* What came before it is to be written. */
            return false;
        }
        size_t at = (size_t)(batch.data - answer->frame->data);
        journal_append(p->journal, answer->frame, (uint32_t)at, (uint32_t)batch.size, &header);
        note_producer(p, &header);
        room_take(p->host, p->dir, batch.size);
        any = true;
    }
    if (any) partition_appended(p);
    return true;
}

static void follow_start(struct partition *p, int64_t leader_start)
{
    int64_t start = leader_start;
    if (start > journal_written(p->journal)) start = journal_written(p->journal);
    if (start > p->replica.high_watermark) start = p->replica.high_watermark;
    partition_set_start(p, start);
}

/* The leader does not have the offset we asked for. */
static bool on_out_of_range(struct partition *p, const struct partition_answer *answer)
{
    if (answer->log_start < 0) return false;

    if (replica_fetch_offset(&p->replica) < answer->log_start) {
        partition_reset(p, answer->log_start); /* Retention was faster than we were. */
        return true;
    }
    /* All that was here is deleted, and who leads (after an unclean election) ends before that: no
     * epoch of ours would ever show where the logs part. */
    if (journal_start(p->journal) == journal_assigned(p->journal) && corruption_wanted(p) < 0) {
        p->fetched_end = 0;
        partition_reset(p, answer->log_start);
        return true;
    }
    if (corruption_wanted(p) >= 0)
        follow_start(p, answer->log_start); /* The bad batch may go with it. */
    return false;
}

/* A bad batch, which the leader has, is written over with it; or it goes, and with it all that
 * follows: then that is fetched again. */
static bool repair_corruption(struct partition *p, const struct partition_answer *answer)
{
    struct slice batch;
    struct record_batch_header header;
    int64_t offset = corruption_sent(p, answer, &batch, &header);
    if (offset < 0) return false;
    if (journal_mend(p->journal, answer->frame, batch, &header)) return true;
    if (!loans_revoke(p)) return false;
    p->has_fallen_back = true;
    /* It begins before the log does: a cut at the start would leave it where it is. */
    if (journal_corruption(p->journal)->offset < journal_start(p->journal)) {
        partition_reset(p, journal_start(p->journal));
        return true;
    }

    log_warn(p->host->env, "%s-%d: cut at %lld, where a batch is bad: broker %d has sent it",
             p->topic, p->key.partition, (long long)offset, p->replica.leader);
    p->cut_count++;
    waiters_fail_all(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
    (void)journal_cut(p->journal, offset);
    p->state = PARTITION_TRUNCATING;
    partition_ends_moved(p);
    return true;
}

bool partition_on_answer(struct partition *p, const struct partition_answer *answer)
{
    if (p->state != PARTITION_READY || p->replica.role != REPLICA_FOLLOWER) return true;
    if (p->is_swapping) return true; /* It is asked for once more. */
    if (answer->leader_epoch != p->replica.leader_epoch)
        return true; /* Of an epoch that is over. */
    if (answer->error == KAFKA_OFFSET_OUT_OF_RANGE) return on_out_of_range(p, answer);
    if (answer->error != KAFKA_NONE) return false;
    if (answer->diverging_end >= 0) {
        return on_divergence(p, answer);
    }

    if (p->sent_for_corruption) {
        /* Of our end the leader has not heard: what lies there may part from its log. */
        bool heals = corruption_wanted(p) < 0 || repair_corruption(p, answer);
        if (p->state == PARTITION_READY && answer->log_start >= 0)
            follow_start(p, answer->log_start);
        return heals;
    }
    bool sound = append_batches(p, answer);
    if (p->state != PARTITION_READY) return sound;
    if (answer->high_watermark >= 0) {
        struct replica_event event = {.kind = REPLICA_FOLLOWED};
        event.followed.high_watermark = answer->high_watermark;
        partition_step(p, &event);
    }
    if (answer->log_start >= 0) follow_start(p, answer->log_start);
    return sound;
}
