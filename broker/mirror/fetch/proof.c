#include "broker/mirror/fetch/proof.h"

#include <stdio.h>

#include "broker/mirror/fetch/progress.h"
#include "broker/mirror/fetch/proposals.h"
#include "broker/mirror/fetch/rereads.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/source_start.h"
#include "common/base/check.h"
#include "common/log_bursts.h"

#define CAUGHT_UP_MS 10000 /* A busy partition is never quite at the source's end. */
/* A slow copy misses further tombstones while the source is written. So only the first copies begin
 * at once. The others wait for an idle source. Each saves the log, so their number is limited. */
#define PROMPT_RECOPIES_MAX 2
#define RECOPIES_MAX 5
#define RECOPY_CHECK_MS 1000
#define IDLE_MIN_MS 1000u
#define IDLE_MAX_MS 30000u
#define DOUBT_SIZE 1024

/* ---- Late gaps ---- */

/* Redpanda begins each transaction with a batch that it does not serve. So it has gaps without
 * compaction. If the topic turns out to be compacted, proof_advance() doubts them. */
static bool has_harmless_gaps(const struct mirror_fetch *f)
{
    const struct fetch_mirror *m = f->topic->mirror;
    return m->is_from_redpanda && !m->excludes_compaction && !f->partition->config.is_compacted;
}

/* The source counts delete.retention.ms from the beginning of a compaction, which takes time. */
static uint64_t window_ms(const struct mirror_fetch *f)
{
    const struct partition_config *c = &f->partition->config;
    if (has_harmless_gaps(f)) return UINT64_MAX / 4;

    bool is_known = c->is_compacted && !f->topic->mirror->excludes_compaction;
    return is_known && c->delete_retention_ms > 0 ? (uint64_t)c->delete_retention_ms / 2 : 0;
}

static bool is_recent(const struct mirror_fetch *f, uint64_t ms)
{
    return ms != 0 && fetch_now_ms(f->topic->mirror) - ms < window_ms(f);
}

static void set_proof(struct mirror_fetch *f, enum fetch_proof proof)
{
    rereads_end_pass(f);
    progress_set_fault(&f->doubt, NULL);
    f->proof = proof;
    f->trusted_ms = 0;
}

/* An incremental response leaves out the partitions that have not changed. */
void proof_on_listed(struct mirror_fetch *f)
{
    const struct partition *p = f->partition;
    if (!f->is_listed || f->times.current_ms == 0 || p->state != PARTITION_READY) return;

    uint64_t sent_ms = f->fetcher->answered_sent_ms;
    if (f->source_end <= journal_assigned(p->journal) && sent_ms > f->times.current_ms)
        f->times.current_ms = sent_ms;
}

static void follow_truncation(struct mirror_fetch *f)
{
    if (f->truncation_count == f->partition->steps.truncation_count) return;

    f->truncation_count = f->partition->steps.truncation_count;
    f->times = (struct fetch_times){0};
    progress_on_truncation(f);
    set_proof(f, FETCH_PROOF_UNKNOWN);
}

void proof_prepare(struct mirror_fetch *f, struct mirrored_records *records)
{
    struct partition *p = f->partition;
    struct fetch_times *t = &f->times;
    int64_t end = journal_assigned(p->journal);
    uint64_t sent_ms = f->fetcher->sent_ms;
    follow_truncation(f);
    /* An earlier leader may have passed a late gap. */
    if (!f->has_appended && p->mirror.is_unproved) mirrored_doubt_markers(p);
    f->has_appended = true;

    bool is_empty = end == partition_log_start(p);
    if (is_empty) {
        set_proof(f, FETCH_PROOF_WHOLE);
        *t = (struct fetch_times){.current_ms = sent_ms};
    }
    if (t->copied[1].ms == 0 || sent_ms - t->copied[1].ms >= window_ms(f) / 2) {
        t->copied[0] = t->copied[1];
        t->copied[1] = (struct fetch_sample){end, sent_ms};
    }
    records->is_late = !is_empty && !has_harmless_gaps(f) && !is_recent(f, t->current_ms);
    if (!records->is_late) return;

    records->stale_end = end;
    if (is_recent(f, t->copied[1].ms)) records->stale_end = t->copied[1].offset;
    if (is_recent(f, t->copied[0].ms)) records->stale_end = t->copied[0].offset;
}

static void on_gap(struct mirror_fetch *f, const struct mirrored_records *records)
{
    if (records->is_late) {
        f->times.has_caught_up = false;
        if (f->proof != FETCH_PROOF_MISSED) set_proof(f, FETCH_PROOF_DOUBTED);
        return;
    }
    uint64_t age_ms = fetch_now_ms(f->topic->mirror) - f->times.current_ms;
    if (f->times.current_ms == 0) age_ms = window_ms(f); /* Unknown; the gap seems harmless. */
    if (age_ms > f->trusted_ms && window_ms(f) > 0) f->trusted_ms = age_ms;
    rereads_on_gap(f, records->last_stable);
}

void proof_on_outcome(struct mirror_fetch *f, const struct mirrored_records *records,
                      const struct mirrored_outcome *outcome)
{
    if (outcome->has_gap) on_gap(f, records);
    if (outcome->result != MIRRORED_OK) return;

    struct fetch_times *t = &f->times;
    struct fetch_sample now = {records->high_watermark, f->fetcher->sent_ms};
    int64_t end = journal_assigned(f->partition->journal);
    if (t->target.ms == 0 || end >= now.offset) t->target = now;
    if (end < t->target.offset) return;

    if (t->target.ms > t->current_ms) t->current_ms = t->target.ms;
    t->has_caught_up = now.ms - t->target.ms < CAUGHT_UP_MS;
    t->target = now;
}

/* ---- Reports ---- */

static void describe_missed(struct mirror_fetch *f, uint32_t recopy_count)
{
    const struct partition *p = f->partition;
    char text[DOUBT_SIZE];
    if (f->unreadable_at != NULL) {
        (void)snprintf(text, sizeof text,
                       "it may have keys that the source has deleted, although it was copied %u "
                       "times: the logs differ in the batch at offset %lld, which cannot be "
                       "decompressed %s (it is faulty or too large). Stop the source's producers; "
                       "then run `jackdaw mirror resume %s %s --rewind --yes`",
                       recopy_count + 1, (long long)f->missed_offset, f->unreadable_at,
                       f->topic->mirror->name, p->topic);
    } else {
        (void)snprintf(text, sizeof text,
                       "it has keys that the source has deleted, although it was copied %u times: "
                       "a copy takes longer than the source keeps tombstones "
                       "(delete.retention.ms=%lld). Raise that setting at the source above the "
                       "duration of a copy, or stop its producers; then run `jackdaw mirror "
                       "resume %s %s --rewind --yes`",
                       recopy_count + 1, (long long)p->config.delete_retention_ms,
                       f->topic->mirror->name, p->topic);
    }
    progress_set_fault(&f->doubt, text);
    log_burst(p->host->env, LOG_ERROR, "%s-%d: the mirror's copy is wrong: %s", p->topic,
              p->key.partition, text);
}

/* A new copy would lack the records that a reversal keeps. Only a rewind removes those. */
static void stop_for_rewind(struct mirror_fetch *f)
{
    const struct partition *p = f->partition;
    char text[FETCH_TEXT_SIZE];
    (void)snprintf(text, sizeof text,
                   "partition %d: the offsets that the source has compacted may have had a "
                   "tombstone for offset %lld, so a rewind must cut offsets %lld to %lld",
                   p->key.partition, (long long)f->missed_offset, (long long)partition_log_start(p),
                   (long long)journal_assigned(p->journal) - 1);
    f->stop = MIRROR_STOP_TRUNCATED;
    progress_set_fault(&f->fault, text);
    proposals_add(f, FETCH_PROPOSAL_STOP, -1);
}

static void maybe_recopy(struct mirror_fetch *f)
{
    struct partition *p = f->partition;
    if (mirrored_keeps_keys(p, f->pass_start) || mirrored_keeps_keys(p, p->mirror.source_start)) {
        stop_for_rewind(f);
        return;
    }
    uint32_t count = fetch_log_of(f)->recopy_count;
    if (count >= PROMPT_RECOPIES_MAX) {
        uint64_t idle_ms = fetch_earlier(2 * window_ms(f) + IDLE_MIN_MS, IDLE_MAX_MS);
        uint64_t due_ms = count < RECOPIES_MAX ? f->appended_ms + idle_ms : ENV_NEVER;
        if (f->doubt == NULL) describe_missed(f, count);
        if (due_ms > fetch_now_ms(f->topic->mirror)) {
            rereads_wake_at(f, due_ms);
            return;
        }
    }
    if (f->unreadable_at != NULL) {
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: the logs differ in the batch at offset %lld, which cannot be "
                  "decompressed %s (it is faulty or too large), so a tombstone may be missing: "
                  "copying the partition again",
                  p->topic, p->key.partition, (long long)f->missed_offset, f->unreadable_at);
    } else {
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: the source has deleted the key at offset %lld, and has compacted the "
                  "tombstone before it was copied: copying the partition again",
                  p->topic, p->key.partition, (long long)f->missed_offset);
    }
    proposals_report(f, MIRROR_REPORT_LOST_TOMBSTONE, partition_log_start(p),
                     journal_assigned(p->journal));
}

/* A new copy that needs no proof ends when the offsets of the old one are committed. */
static void maybe_end_recopy(struct mirror_fetch *f)
{
    const struct meta_mirror_log *log = fetch_log_of(f);
    if (log->recopy_count == 0 || log->is_unproved || f->basis.state != MIRROR_COPYING) return;
    if (f->proposal != FETCH_PROPOSAL_NONE || f->question.is_open) return;

    if (f->partition->replica.high_watermark >= log->known_end) {
        proposals_report(f, MIRROR_REPORT_PROOF, 0, 0);
    } else {
        rereads_wake_at(f, fetch_now_ms(f->topic->mirror) + RECOPY_CHECK_MS);
    }
}

void proof_advance(struct mirror_fetch *f)
{
    struct partition *p = f->partition;
    if (p->state != PARTITION_READY) return;

    follow_truncation(f);
    maybe_end_recopy(f);
    if (!fetch_is_active(f) || fetch_is_rewinding(f)) return;
    /* The source's setting was lower than the one that had been copied. */
    if (f->trusted_ms > window_ms(f) && f->proof != FETCH_PROOF_MISSED) {
        set_proof(f, FETCH_PROOF_DOUBTED);
        mirrored_doubt_markers(p);
    }
    bool has_doubt = f->proof == FETCH_PROOF_DOUBTED || f->proof == FETCH_PROOF_MISSED;
    if (!p->mirror.is_unproved) {
        if (has_doubt) proposals_report(f, MIRROR_REPORT_DOUBT, 0, 0);
        return;
    }
    if (!f->times.has_caught_up) return;

    switch (f->proof) {
    case FETCH_PROOF_UNKNOWN:
    case FETCH_PROOF_DOUBTED: rereads_begin_pass(f); return;
    case FETCH_PROOF_WHOLE:
    case FETCH_PROOF_PROVED: proposals_report(f, MIRROR_REPORT_PROOF, 0, 0); return;
    case FETCH_PROOF_MISSED: maybe_recopy(f); return;
    }
    UNREACHABLE();
}

/* A source that learns of a lower delete.retention.ms doubts gaps that it has served already. */
void proof_on_unproved_source(struct mirror_fetch *f)
{
    const struct partition *p = f->partition;
    follow_truncation(f);
    bool is_empty = journal_assigned(p->journal) == partition_log_start(p);
    if (is_empty || f->proof == FETCH_PROOF_MISSED) return;

    set_proof(f, FETCH_PROOF_DOUBTED);
    proof_advance(f);
}
