#include "broker/partition/write/mirrored.h"

#include <stdarg.h>
#include <stdio.h>

#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/storage/retention.h"
#include "broker/partition/storage/space.h"
#include "common/base/check.h"
#include "proto/kafka/kafka_rebatch.h"

#define UNCOMMITTED_MAX_BYTES (16u * 1024 * 1024)
#define OFFSET_MAX (INT64_MAX / 2) /* Later offsets cannot overflow. */
#define ROLLS_MAX 32 /* In one call. Each large gap between offsets needs a segment. */

__attribute__((format(printf, 4, 5))) static void report(const struct partition *p,
                                                         struct mirrored_outcome *out,
                                                         enum mirror_stop stop, const char *format,
                                                         ...)
{
    out->result = stop == MIRROR_STOP_NONE ? MIRRORED_WAIT : MIRRORED_STOP;
    out->stop = stop;
    int used = snprintf(out->message, sizeof out->message, "partition %d: ", p->key.partition);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(out->message + used, sizeof out->message - (size_t)used, format, args);
    va_end(args);
}

/* ---- Waiting ---- */

static bool is_copying(const struct partition *p)
{
    return p->mirror.state == MIRROR_COPYING && p->state == PARTITION_READY && partition_leads(p);
}

static bool is_writable(const struct partition *p)
{
    if (!is_copying(p) || !replica_is_open(&p->replica) || p->mover.is_swapping) return false;
    /* The followers must see the fork that ends a rewind before the first record after it. */
    if (p->assign_is_due) return false;
    if (space_is_lacking(p) || partition_needs_download(p)) return false;
    return tier_commit_pending_start(p) <= journal_assigned(p->journal);
}

/* A follower leaves the ISR unless it reaches the log end now and then (DESIGN 6.9). */
static bool has_late_follower(const struct replica *r, uint64_t now_ms)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct replica_peer *peer = &r->peers[i];
        if (!id_set_has(&r->isr, peer->id) || peer->end >= replica_local_end(r)) continue;
        if (now_ms - peer->caught_up_ms > r->options.lag_max_ms / 4) return true;
    }
    return false;
}

/* The epochs are the source's, so they show a follower's uncommitted tail only until this log has
 * those offsets again. The core learns of a fetch only if the follower's log does not diverge. */
static bool may_have_tail_in_isr(const struct replica *r)
{
    for (uint32_t i = 0; i < r->peer_count; i++) {
        if (id_set_has(&r->isr, r->peers[i].id) && !r->peers[i].has_fetched) return true;
    }
    return false;
}

/* See restart_higher(). */
static bool awaits_followers_at_gap(const struct partition *p)
{
    int64_t end = journal_assigned(p->journal);
    if (p->mirror.skip_offset <= end) return false;
    if (partition_log_start(p) < end) return p->replica.high_watermark < end;
    return !mirrored_has_common_start(p);
}

bool mirrored_can_append(const struct partition *p)
{
    const struct replica *r = &p->replica;
    if (!is_writable(p) || !replica_has_min_isr(r) || r->handover != HANDOVER_NONE) return false;
    /* The source may have compacted a value of that tail, and its tombstone (DESIGN 17.9). */
    if (may_have_tail_in_isr(r)) return false;
    if (awaits_followers_at_gap(p)) return false;

    int64_t end = journal_assigned(p->journal);
    if (r->high_watermark == end) return true;
    return journal_bytes_between(p->journal, r->high_watermark, end) < UNCOMMITTED_MAX_BYTES &&
           !has_late_follower(r, env_now_ms(p->host->env));
}

/* ---- The position and the log start offset ---- */

/* Returns whether the log is empty after a rewind that could not truncate it: its records were
 * deleted, or the cut is below the start of the objects, which cannot decrease. Its last leader
 * epoch is then one of the removed tail. */
static bool is_empty_since_cut(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    int64_t end = journal_assigned(p->journal);
    bool objects_start_at_end = t != NULL && t->start == end;
    if (partition_log_start(p) != end && !objects_start_at_end) return false;
    if (partition_is_rewinding(p)) return false;

    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    const struct meta_mirror_topic *m = topic != NULL ? topic->mirror : NULL;
    if (m == NULL || (uint32_t)p->key.partition >= m->cut_count) return false;

    int64_t cut = m->cut_offsets[p->key.partition];
    if (cut == end) return true;
    return objects_start_at_end && cut >= 0 && cut < end &&
           m->logs[p->key.partition].known_end == end;
}

/* The source cannot confirm the epoch of the empty batch that ends a gap. */
static bool ends_with_gap(const struct partition *p)
{
    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    if (topic == NULL || partition_is_rewinding(p)) return false;

    const struct meta_mirror_log *log = meta_mirror_log_of(topic, p->key.partition);
    int64_t end = journal_assigned(p->journal);
    return end > 0 && log->skipped_end == end && log->known_end == end;
}

struct mirrored_position mirrored_position(const struct partition *p)
{
    int64_t end = journal_assigned(p->journal);
    if (p->mirror.skip_offset > end) return (struct mirrored_position){p->mirror.skip_offset, -1};
    if (is_empty_since_cut(p) || ends_with_gap(p)) return (struct mirrored_position){end, -1};

    /* The source may have compacted the marker of an open transaction, so it is copied again. */
    bool may_be_stale =
        partition_is_rewinding(p) && p->config.is_compacted && p->state == PARTITION_READY;
    int64_t open = may_be_stale ? producers_first_open(&p->producers) : -1;
    if (open < journal_start(p->journal))
        return (struct mirrored_position){end, partition_last_epoch(p)};
    return (struct mirrored_position){open, epochs_of(journal_epochs(p->journal), open - 1)};
}

void mirrored_skip_to(struct partition *p, int64_t source_start)
{
    if (!is_copying(p) || source_start <= journal_assigned(p->journal)) return;
    if (source_start > OFFSET_MAX) return;

    p->mirror.skip_offset = source_start;
}

void mirrored_follow_start(struct partition *p)
{
    if (!is_copying(p) || partition_needs_download(p) || mirrored_keeps_start(p)) return;

    int64_t start = p->mirror.source_start;
    if (start > p->replica.high_watermark) start = p->replica.high_watermark;
    if (start > partition_log_start(p)) retention_delete_below(p, start);
}

static bool keeps_records(const struct partition *p)
{
    return mirrored_keeps_start(p) && partition_log_start(p) < journal_assigned(p->journal);
}

int64_t mirrored_end_before_gap(const struct partition *p)
{
    int64_t start = partition_log_start(p), open = producers_first_open(&p->producers);
    if (!keeps_records(p)) return INT64_MAX;
    if (p->config.is_compacted) return start;
    if (open < 0) return INT64_MAX;
    return open > start ? open : start;
}

/* Only a rewind removes records that a reversal keeps. Returns whether the topic must stop. */
static bool maybe_stop_at_gap(const struct partition *p, struct mirrored_outcome *out)
{
    int64_t end = journal_assigned(p->journal), cut = mirrored_end_before_gap(p);
    if (p->mirror.skip_offset <= end || cut >= end) return false;

    report(p, out, MIRROR_STOP_TRUNCATED,
           "the offsets that the source has deleted may have had %s, so a rewind must cut offsets "
           "%lld to %lld",
           p->config.is_compacted ? "a tombstone" : "the end of an open transaction",
           (long long)cut, (long long)end - 1);
    return true;
}

/* Any follower in the ISR may lead next, and a log that has passed the gap then starts again at its
 * start. So that start must first reach the end of the committed records. */
static void restart_higher(struct partition *p, int64_t offset)
{
    int64_t end = journal_assigned(p->journal), committed = p->replica.high_watermark;
    CHECK(offset > end);

    if (partition_is_tiered(p) && p->tier.committed->start < offset) {
        /* The log is reset when that is committed. */
        tier_commit_source_start(p, offset, -1, source_start_keep_from(p));
        return;
    }
    if (!partition_is_tiered(p)) {
        if (partition_log_start(p) < committed) retention_delete_below(p, committed);
        if (partition_log_start(p) < end || !mirrored_has_common_start(p)) return;
    }
    struct proof proof = mirrored_keeps_start(p) ? NO_PROOF : proof_of_all(PROOF_REQUESTED);
    executor_apply(p, verdict_start_again(REASON_BEHIND_SOURCE, offset, proof));
}

void mirrored_reset(struct partition *p, struct verdict v)
{
    CHECK(p->mirror.state != 0);
    CHECK(v.action == VERDICT_START_AGAIN);

    if (v.offset < p->replica.log_start) partition_resign(p);
    executor_apply(p, v);
}

/* DeleteRecords can split a batch, but the source sends complete ones. So the log starts with the
 * batch, and its start offset rises when that is committed. Returns true if the log is reset. */
static bool maybe_restart(struct partition *p, const struct mirrored_records *records)
{
    int64_t end = journal_assigned(p->journal), offset = mirrored_position(p).offset;
    struct record_batch_header first;
    bool has_batch = kafka_batch_peek(records->records, &first) == BATCH_OK;
    if (!has_batch) {
        if (records->high_watermark > offset) return false; /* The batch is still to come. */
    } else if (first.base_offset >= 0 && first.base_offset < offset &&
               batch_last_offset(&first) >= offset) {
        offset = first.base_offset;
    }
    if (offset > end && keeps_records(p)) return false;
    if (offset > end) {
        restart_higher(p, offset);
        return true;
    }
    /* The segments still have the deleted tail, and epochs must not decrease within them. */
    int32_t last_epoch = epochs_last(journal_epochs(p->journal));
    bool has_tail = has_batch && last_epoch >= 0 && first.partition_leader_epoch < last_epoch &&
                    is_empty_since_cut(p);
    if ((offset == end && !has_tail) || journal_start(p->journal) < end) return false;
    const struct meta_tier *t = p->tier.committed;
    bool is_below_start = t != NULL && t->start == t->end && t->start > offset;
    if (!is_below_start && partition_is_tiered(p) && t->end > offset) return false;
    if (p->replica.is_proposing) return true; /* The core must not forget a proposal. */

    /* The start of the objects cannot decrease. The log ends below it until it has the batch. */
    if (is_below_start && p->mirror.skip_offset < t->start) p->mirror.skip_offset = t->start;
    mirrored_reset(p,
                   verdict_start_again(REASON_SOURCE_BATCH, offset, proof_of_all(PROOF_REQUESTED)));
    return true;
}

/* ---- Markers that the source has compacted ----
 *
 * Compaction removes the records of an aborted transaction, and its marker delete.retention.ms
 * later. If the records were copied before that, the producer's next commit would expose them. */

static void report_lost_marker(const struct partition *p, struct mirrored_outcome *out, int64_t id,
                               int64_t first_offset)
{
    report(p, out, MIRROR_STOP_LOST_MARKER,
           "the transaction of producer %lld at offset %lld is open here, and the source may have "
           "compacted its marker; a rewind copies it again",
           (long long)id, (long long)first_offset);
    out->open_offset = first_offset;
}

/* The batches of a later transaction may join an open one: only a commit exposes them. */
static void check_marker(const struct partition *p, const struct record_batch_header *h,
                         struct slice batch, struct mirrored_outcome *out)
{
    struct producer_txn open = producers_transaction(&p->producers, h->producer_id);
    if (open.first_offset < 0) return;

    struct txn_marker marker;
    bool is_marker = txn_marker_read(batch, &marker);
    bool has_next_epoch =
        p->mirror.gap_offset > open.first_offset && h->producer_epoch > open.epoch;
    if (!is_marker && (batch_is_control(h) ? h->record_count == 0 : has_next_epoch)) {
        report_lost_marker(p, out, h->producer_id, open.first_offset);
    } else if (is_marker && marker.is_commit && open.first_offset < p->mirror.stale_end &&
               h->base_offset + 1 != p->mirror.commit_end) {
        report_lost_marker(p, out, h->producer_id, open.first_offset);
        out->commit_end = h->base_offset + 1;
    }
}

void mirrored_doubt_markers(struct partition *p)
{
    p->mirror.gap_offset = p->mirror.stale_end = journal_assigned(p->journal);
}

void mirrored_allow_commit(struct partition *p, int64_t commit_end)
{
    p->mirror.commit_end = commit_end;
}

/* At the source's end, both sides must have the same open transactions. */
static void check_open_at_end(const struct partition *p, const struct mirrored_records *records,
                              struct mirrored_outcome *out)
{
    int64_t open = producers_first_open(&p->producers), end = journal_assigned(p->journal);
    if (open < 0 || end < records->high_watermark || end < records->last_stable) return;
    if (records->last_stable <= open || records->last_stable <= records->log_start) return;
    /* The source may have forgotten it. Only a gap can have had the marker. */
    bool has_gap = p->config.is_compacted && p->mirror.gap_offset > open;
    if (open < records->log_start && !has_gap) return;

    report_lost_marker(p, out, producers_first_open_id(&p->producers), open);
}

/* DESIGN 17.9. A batch that lacks some of its offsets is a gap, too. Skipped offsets are none. */
static void check_gap(struct partition *p, const struct record_batch_header *h,
                      const struct mirrored_records *records, struct mirrored_outcome *out)
{
    bool lacks_batches = h->base_offset > mirrored_position(p).offset;
    if (!lacks_batches && h->record_count > h->last_offset_delta) return;
    if (CANARY(mirror_trusts_gaps)) return;

    out->has_gap = true;
    if (records->is_late && !p->mirror.is_unproved) {
        out->result = MIRRORED_WAIT;
    } else if (lacks_batches) {
        p->mirror.gap_offset = h->base_offset;
        if (records->stale_end > p->mirror.stale_end) p->mirror.stale_end = records->stale_end;
    }
}

/* ---- Appending ---- */

/* Compaction leaves fewer records than offsets. The records themselves are not read. */
static enum batch_fault check_bytes(const struct record_batch_header *h, struct slice batch)
{
    enum batch_fault fault = kafka_batch_check_crc(batch);
    if (fault != BATCH_OK) return fault;
    if (h->record_count - 1 > h->last_offset_delta) return BATCH_BAD_COUNT;
    if (h->base_offset > OFFSET_MAX) return BATCH_BAD_COUNT;
    if (batch_codec(h) > BATCH_CODEC_ZSTD) return BATCH_BAD_CODEC;
    if (!batch_is_transactional(h)) return BATCH_OK;
    if (!producers_is_tracked(h)) return BATCH_BAD_PRODUCER;

    struct txn_marker marker;
    bool needs_marker = batch_is_control(h) && h->record_count > 0;
    return needs_marker && !txn_marker_read(batch, &marker) ? BATCH_BAD_RECORD : BATCH_OK;
}

static void report_fault(const struct partition *p, struct mirrored_outcome *out,
                         enum batch_fault fault)
{
    report(p, out, fault == BATCH_OLD_MAGIC ? MIRROR_STOP_OLD_FORMAT : MIRROR_STOP_CORRUPT,
           "offset %lld: %s", (long long)mirrored_position(p).offset, batch_fault_text(fault));
}

/* Changes `out` unless the batch may be appended. */
static void check_batch(struct partition *p, const struct record_batch_header *h,
                        struct slice batch, const struct mirrored_records *records,
                        struct mirrored_outcome *out)
{
    int64_t end = journal_assigned(p->journal);
    enum batch_fault fault = check_bytes(h, batch);
    if (fault != BATCH_OK) {
        report_fault(p, out, fault);
    } else if (h->base_offset < end) {
        report(p, out, MIRROR_STOP_TRUNCATED,
               "the log ends at offset %lld, within the source's batch of offsets %lld to %lld",
               (long long)end, (long long)h->base_offset, (long long)batch_last_offset(h));
    } else if (h->partition_leader_epoch >= p->replica.leader_epoch) {
        report(p, out, MIRROR_STOP_NONE,
               "the source's leader epoch %d at offset %lld is not below the local one, %d; "
               "waiting for the mirror's coordinator to raise that",
               h->partition_leader_epoch, (long long)h->base_offset, p->replica.leader_epoch);
    }
    if (out->result == MIRRORED_OK) check_gap(p, h, records, out);
    if (out->result == MIRRORED_OK && batch_is_transactional(h)) check_marker(p, h, batch, out);
}

static void append_batch(struct partition *p, struct buf *frame, struct record_batch_header *h,
                         struct slice batch)
{
    CHECK(h->partition_leader_epoch < p->replica.leader_epoch);
    uint32_t at = (uint32_t)(batch.data - frame->data);

    /* Without an epoch in each batch, followers could not find a divergence (KIP-101). */
    int32_t lowest = is_empty_since_cut(p) ? 0 : partition_last_epoch(p);
    if (lowest < 0) lowest = 0;
    if (h->partition_leader_epoch < lowest) {
        h->partition_leader_epoch = lowest;
        kafka_batch_set_leader_epoch(frame->data + at, lowest);
    }
    journal_append(p->journal, frame, at, (uint32_t)batch.size, h);
    partition_note_batch(p, h, batch);
}

static void count_appended(struct partition *p, uint64_t record_count, uint64_t size_bytes)
{
    p->host->mirror.copied_records += record_count;
    p->host->mirror.copied_bytes += size_bytes;
    p->load.in.bytes += size_bytes;
    uint64_t *traffic = traffic_of(&p->host->traffic, &p->key.topic_id);
    traffic[TRAFFIC_RECORDS_IN] += record_count;
    traffic[TRAFFIC_BYTES_IN] += size_bytes;
    space_consume(p->host, p->dir, size_bytes);
    partition_appended(p);
}

static void append_batches(struct partition *p, const struct mirrored_records *records,
                           struct mirrored_outcome *out)
{
    struct slice rest = records->records, batch;
    struct record_batch_header h;
    uint64_t record_count = 0, size_bytes = 0;
    uint32_t roll_count = 0;
    while (roll_count < ROLLS_MAX && kafka_batch_next(&rest, &batch, &h)) {
        if (batch_last_offset(&h) < mirrored_position(p).offset) continue;
        if (CANARY(mirror_skips_batch) && h.base_offset % 16 == 5 && rest.size > 0) continue;
        check_batch(p, &h, batch, records, out);
        if (out->result != MIRRORED_OK) break;

        int64_t base = journal_active_base(p->journal);
        append_batch(p, records->frame, &h, batch);
        roll_count += journal_active_base(p->journal) != base;
        record_count += (uint64_t)h.record_count;
        size_bytes += batch.size;
    }
    if (size_bytes > 0) count_appended(p, record_count, size_bytes);
    if (out->result != MIRRORED_OK) return;

    enum batch_fault fault = kafka_batch_peek(rest, &h);
    if (fault != BATCH_OK && fault != BATCH_TOO_SHORT) report_fault(p, out, fault);
}

/* No batch of an empty source takes a kept log past its gap, so an empty batch does. Otherwise a
 * promotion would use the source's offsets again. */
static void maybe_end_gap(struct partition *p, const struct mirrored_records *records)
{
    int64_t end = p->mirror.skip_offset;
    if (end <= journal_assigned(p->journal) || records->high_watermark != end) return;
    if (!keeps_records(p)) return;

    struct record_batch_header h;
    struct writer out = writer_with(BATCH_HEADER_SIZE);
    kafka_batch_build_hole(end - 1, end, -1, NO_TIMESTAMP, &out);
    CHECK(writer_ok(&out));
    struct buf *batch = buf_of(writer_slice(&out));
    CHECK(kafka_batch_peek(buf_slice(batch), &h) == BATCH_OK);
    append_batch(p, batch, &h, buf_slice(batch));
    buf_unref(batch);
    writer_close(&out);
    partition_appended(p);
}

void mirrored_append(struct partition *p, const struct mirrored_records *records,
                     struct mirrored_outcome *out)
{
    CHECK(IMPLIES(records->records.size > 0, records->frame != NULL));

    *out = (struct mirrored_outcome){.result = MIRRORED_WAIT};
    if (!is_copying(p)) return;
    if (records->high_watermark >= 0) p->mirror.source_end = records->high_watermark;
    if (records->log_start >= 0) p->mirror.source_start = records->log_start;
    if (!is_writable(p) || maybe_stop_at_gap(p, out) || maybe_restart(p, records)) return;

    out->result = MIRRORED_OK;
    int64_t end = journal_assigned(p->journal);
    if (p->mirror.gap_offset > end) mirrored_doubt_markers(p); /* After a truncation. */
    append_batches(p, records, out);
    if (out->result == MIRRORED_OK) maybe_end_gap(p, records);
    /* Kafka reads its high watermark before the records. */
    if (journal_assigned(p->journal) > end && journal_assigned(p->journal) > p->mirror.source_end)
        p->mirror.source_end = journal_assigned(p->journal);
    if (out->result == MIRRORED_OK) check_open_at_end(p, records, out);
    if (out->stop == MIRROR_STOP_TRUNCATED) p->mirror.source_start = 0; /* Of another history. */
    mirrored_follow_start(p);
}

/* ---- REWINDING ---- */

struct mirrored_position mirrored_position_before(const struct partition *p,
                                                  struct mirrored_position at,
                                                  int32_t diverging_epoch, int64_t diverging_end)
{
    const struct epochs *epochs = journal_epochs(p->journal);
    /* Each step goes back, whatever the source says. */
    if (diverging_epoch >= at.last_epoch && diverging_end >= at.offset)
        diverging_epoch = at.last_epoch - 1;

    int32_t epoch;
    int64_t start = journal_start(p->journal), offset = partition_log_start(p);
    (void)epochs_end_of(epochs, diverging_epoch, at.offset, &epoch, &offset);
    if (offset > at.offset) offset = at.offset;
    if (diverging_end >= 0 && diverging_end < offset) offset = diverging_end;
    return (struct mirrored_position){offset, offset > start ? epochs_of(epochs, offset - 1) : -1};
}

bool mirrored_lacks_bucket(const struct partition *p)
{
    if (!partition_is_rewinding(p) || !partition_is_tiered(p)) return false;

    const struct meta_tier *t = p->tier.committed;
    return t->end > t->start && journal_start(p->journal) > t->end;
}

int64_t mirrored_lasting_start(const struct partition *p)
{
    int64_t start = partition_log_start(p);
    if (!partition_is_rewinding(p) || partition_is_tiered(p)) return start;
    return p->checkpoint.written_start < start ? p->checkpoint.written_start : start;
}

bool mirrored_has_common_start(const struct partition *p)
{
    const struct replica *r = &p->replica;
    int64_t start = partition_log_start(p);
    if (partition_is_tiered(p)) return true; /* That one is in the metadata. */
    if (!replica_has_min_isr(r) || mirrored_lasting_start(p) < start) return false;

    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct replica_peer *peer = &r->peers[i];
        bool may_lead = id_set_has(&r->isr, peer->id) ||
                        (r->is_proposing && id_set_has(&r->proposed, peer->id));
        if (may_lead && (!peer->has_fetched || peer->start < start)) return false;
    }
    return true;
}

void mirrored_cut_bucket(struct partition *p, int64_t offset)
{
    CHECK(offset >= 0);
    CHECK(partition_is_rewinding(p));

    if (p->tier.committed == NULL) return;
    if (offset >= journal_assigned(p->journal) && offset >= p->tier.committed->end) return;
    if (p->mirror.cuts_bucket && p->mirror.bucket_cut <= offset) return;

    p->mirror.cuts_bucket = true;
    p->mirror.bucket_cut = offset;
    partition_mark_changed(p);
}

/* The tail has ended this transaction, and the source or a failover may end it otherwise. A replica
 * may have compacted its records as aborted, or the values that they had replaced. */
static bool may_have_compacted_open(const struct partition *p, int64_t open)
{
    return p->config.is_compacted && open >= 0 && open < p->mirror.rewind_offset &&
           partition_log_start(p) < p->mirror.rewind_offset;
}

int64_t mirrored_end_rewind(struct partition *p)
{
    int64_t open = producers_first_open(&p->producers);
    if (!partition_is_tiered(p)) {
        if (!may_have_compacted_open(p, open)) return MIRROR_REWIND_DONE;
        if (open < partition_log_start(p)) open = partition_log_start(p);
        mirrored_cut_bucket(p, open);
        return partition_has_tail_in_bucket(p) ? MIRROR_REWIND_UNKNOWN : open;
    }
    int64_t end = p->tier.committed->end;
    if (open >= 0 && open < end) mirrored_cut_bucket(p, open);
    if (partition_has_tail_in_bucket(p)) return MIRROR_REWIND_UNKNOWN;

    /* The next leader epoch resets the replicas that have deleted those records. */
    return p->mirror.cuts_bucket && end < p->mirror.rewind_offset ? end : MIRROR_REWIND_DONE;
}

bool mirrored_is_rewound(const struct partition *p)
{
    const struct replica *r = &p->replica;
    if (!partition_is_rewinding(p) || p->state != PARTITION_READY || !partition_leads(p))
        return false;
    if (p->mirror.rewind_offset < 0 || p->assign_is_due) return false;
    /* Otherwise an eligible leader replica could still have the tail. */
    if (!replica_has_min_isr(r)) return false;

    /* The core learns of a fetch only if the follower's log does not diverge. A follower
     * that copies its log again must have all committed records before it can be promoted. */
    for (uint32_t i = 0; i < r->peer_count; i++) {
        const struct replica_peer *peer = &r->peers[i];
        if (!id_set_has(&r->isr, peer->id)) continue;
        if (!peer->has_fetched || peer->end < r->high_watermark) return false;
    }
    return mirrored_has_common_start(p);
}
