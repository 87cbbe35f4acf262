#include "broker/partition/storage/executor.h"

#include "broker/partition/steps/recorder.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/waiters.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/partition/storage/source_start.h"
#include "common/base/check.h"
#include "common/log_bursts.h"
#include "proto/kafka/kafka_errors.h"

/* ---- Log lines ---- */

static void log_truncation(const struct partition *p, const struct verdict *v)
{
    long long end = journal_assigned(p->journal), offset = v->offset;
    if (v->reason == REASON_CORRUPT_BATCH && v->doubt == NULL) {
        log_warn(
            p->host->env,
            "%s-%d: truncating at the corrupt batch at offset %lld; broker %d has a valid copy",
            p->topic, p->key.partition, offset, p->replica.leader);
    } else if (offset >= p->replica.high_watermark) {
        log_burst(p->host->env, LOG_INFO, "%s-%d: truncating from %lld to %lld: %s", p->topic,
                  p->key.partition, end, offset, verdict_reason_text(v->reason));
    } else if (partition_is_mirrored(p)) {
        log_burst(
            p->host->env, LOG_WARN,
            "%s-%d: rewinding from %lld to %lld for the mirror; the removed records go to the "
            "quarantine",
            p->topic, p->key.partition, end, offset);
    } else if (v->reason == REASON_OTHER_EPOCHS) {
        /* The leader has not been asked, and may have all these records. */
        log_error(p->host->env, "%s-%d: truncating to %lld, below the high watermark %lld: %s",
                  p->topic, p->key.partition, offset, (long long)p->replica.high_watermark,
                  verdict_reason_text(v->reason));
    } else {
        log_error(p->host->env,
                  "%s-%d: truncating to %lld, below the high watermark %lld: the leader of epoch "
                  "%d is missing committed records",
                  p->topic, p->key.partition, offset, (long long)p->replica.high_watermark,
                  p->replica.leader_epoch);
    }
}

static void log_new_start(const struct partition *p, const struct verdict *v)
{
    long long start = journal_start(p->journal), end = journal_assigned(p->journal);
    long long offset = v->offset;
    enum verdict_reason reason = v->reason;
    bool is_first_fill = reason == REASON_DOWNLOAD || reason == REASON_BEHIND_SOURCE ||
                         reason == REASON_SOURCE_BATCH;
    if ((is_first_fill && start == end) || (reason == REASON_DIFFERS_FROM_BUCKET && end == 0))
        return;

    if (reason == REASON_REWIND || reason == REASON_COMPACTED_REWIND) {
        log_burst(
            p->host->env, LOG_WARN,
            "%s-%d: rewinding from %lld to %lld for the mirror: the whole log is copied again, and "
            "the old segments go to the quarantine",
            p->topic, p->key.partition, end, (long long)v->diverges_at);
    } else if (reason == REASON_OUTDATED) {
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: this replica has missed a rewind for the mirror: the whole log is "
                  "replicated again, and the old segments go to the quarantine",
                  p->topic, p->key.partition);
    } else if (reason == REASON_IN_BUCKET) {
        log_burst(
            p->host->env, LOG_INFO,
            "%s-%d: replicating from offset %lld (had %lld to %lld): earlier records are in the "
            "bucket",
            p->topic, p->key.partition, offset, start, end);
    } else if (reason == REASON_BEHIND_TRIM) {
        log_burst(p->host->env, LOG_INFO,
                  "%s-%d: the log ends at %lld: continuing at the trim, %lld", p->topic,
                  p->key.partition, end, offset);
    } else if (reason == REASON_DIFFERS_FROM_BUCKET) {
        log_burst(
            p->host->env, LOG_WARN,
            "%s-%d: the log (%lld to %lld) differs from the bucket: continuing at offset %lld",
            p->topic, p->key.partition, start, end, offset);
    } else {
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: resetting the log to offset %lld (had %lld to %lld): %s", p->topic,
                  p->key.partition, offset, start, end, verdict_reason_text(reason));
    }
}

static void log_removal(const struct partition *p, const struct verdict *v)
{
    if (v->action == VERDICT_SET_ASIDE) {
        log_burst(p->host->env, LOG_WARN, "%s-%d: starting again in a new directory: %s", p->topic,
                  p->key.partition, verdict_reason_text(v->reason));
    }
    if (v->action == VERDICT_TRUNCATE) log_truncation(p, v);
    if (v->action == VERDICT_START_AGAIN) log_new_start(p, v);
}

/* ---- Verdicts ---- */

/* Returns whether the records that a takeover has chosen continue this log. A follower may
 * have compared it with a leader that still downloads them. What it has sought in the bucket and
 * not found stays a last copy. */
static bool is_continued(const struct partition *p, const struct verdict *v)
{
    bool is_replaced = v->reason == REASON_ADOPTION || v->reason == REASON_IN_BUCKET ||
                       v->reason == REASON_BEHIND_LEADER || v->reason == REASON_NO_COMMON_RECORD ||
                       v->reason == REASON_DIVERGED || v->reason == REASON_COMPACTED_TAIL;
    if (!is_replaced || v->proof.kind == PROOF_DURABLE_ELSEWHERE) return false;

    return verdict_is_below_takeover(
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition),
        recorded_history_of(p), partition_last_epoch(p), journal_assigned(p->journal));
}

/* Records without a proof may be the last copy. There are three exceptions, which expire unless a
 * later fork puts them in doubt: the leader has them but may not have synced them; they are the
 * uncommitted tail of a mirror's failover; or the bucket has them after a takeover. */
static struct quarantine_cause cause_of(const struct partition *p, const struct verdict *v)
{
    bool is_at_leader = v->proof.kind != PROOF_NONE && v->proof.below >= v->offset &&
                        (v->reason == REASON_MISSED_REMOVALS || v->reason == REASON_IN_BUCKET);
    is_at_leader |= v->reason == REASON_CORRUPT_BATCH || v->reason == REASON_CORRUPT_START;
    bool is_uncommitted = v->reason == REASON_DIVERGED && !partition_is_rewinding(p) &&
                          v->offset >= p->replica.high_watermark;
    bool expires = (v->doubt == NULL && (is_at_leader || is_uncommitted)) || is_continued(p, v);
    return (struct quarantine_cause){verdict_reason_text(v->reason), !expires, -1};
}

/* A request to delete the records below `end` may be that of a mirror's source. */
static void keep_unrequested(struct partition *p, int64_t end)
{
    int64_t from = source_start_applies(p) ? source_start_local_keep_from(p) : end;
    journal_keep(p->journal, source_start_range(from, end));
}

static void truncate_log(struct partition *p, const struct verdict *v)
{
    waiters_fail_all(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
    if (v->proof.kind != PROOF_NONE && v->proof.below >= journal_assigned(p->journal)) {
        (void)journal_truncate(p->journal, v->offset);
    } else {
        (void)journal_truncate_keeping(p->journal, v->offset, cause_of(p, v));
    }
}

static void start_again(struct partition *p, const struct verdict *v)
{
    /* A leader's log start offset cannot decrease. A deposed one may not have its new role yet. */
    if (v->offset < p->replica.log_start && p->replica.role == REPLICA_LEADER) partition_resign(p);
    follow_drop_first_batch(&p->follow);
    follow_on_reset(&p->follow, v->producers.size > 0);
    p->first_sync.is_due = !CANARY(join_unsynced);
    waiters_fail_all(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
    if (v->proof.kind == PROOF_REQUESTED && source_start_applies(p)) {
        int64_t end = journal_assigned(p->journal);
        keep_unrequested(p, v->proof.below < end ? v->proof.below : end);
    }
    journal_reset_to_snapshot(p->journal, v->offset,
                              proof_keep_from(v->proof, journal_start(p->journal)), cause_of(p, v),
                              v->producers);
    partition_reset_times(p);
}

static void set_aside(struct partition *p, const struct verdict *v)
{
    CHECK(v->doubt != NULL);
    if (p->deletion.is_requested) return;

    p->deletion.doubt = v->doubt;
    partition_mark_changed(p);
}

void executor_apply(struct partition *p, struct verdict v)
{
    CHECK(v.action != VERDICT_CONTINUE && v.action != VERDICT_WAIT);
    CHECK(IMPLIES(v.action != VERDICT_SET_ASIDE, p->state == PARTITION_READY));

    log_removal(p, &v);
    recorder_on_verdict(p, &v, NULL);
    if (v.action == VERDICT_SET_ASIDE) {
        set_aside(p, &v);
        return;
    }
    p->steps.truncation_count++;
    if (v.action == VERDICT_TRUNCATE) {
        truncate_log(p, &v);
    } else {
        start_again(p, &v);
    }
    partition_advance(p, LIFE_TRUNCATE);
    partition_offsets_changed(p);
}

/* ---- The start of a log, and whole logs ---- */

void executor_raise_start(struct partition *p, int64_t offset, enum proof_kind proof)
{
    if (offset <= journal_start(p->journal) || proof == PROOF_NONE) return;

    if (proof == PROOF_REQUESTED) keep_unrequested(p, offset);
    journal_set_start(p->journal, offset);
    partition_forget_producers(p); /* Starts the expiry of producers without records. */
    struct host_dir *d = &p->host->dirs[p->dir];
    /* The active segment normally rolls at the next retention check. On a full disk it rolls
     * now. */
    if (d->is_full) journal_roll_if_expired(p->journal);
    d->checkpoint_is_due = true;
    partition_offsets_changed(p);
}

void executor_give_up_kept(struct partition *p)
{
    journal_keep(p->journal, source_start_range(INT64_MAX, 0));
    p->host->dirs[p->dir].checkpoint_is_due = true;
}

void executor_remove_segments(struct partition *p)
{
    if (p->journal != NULL) journal_remove_below(p->journal, p->checkpoint.stored.log_start);
}

void executor_drop_unwritten(struct partition *p)
{
    p->steps.drop_count++;
    (void)journal_truncate(p->journal, journal_assigned(p->journal));
}

void executor_delete(struct journal *journal, enum proof_kind proof)
{
    if (proof == PROOF_NONE) {
        journal_stop(journal);
    } else {
        journal_delete(journal, proof != PROOF_REQUESTED);
    }
}

void executor_reset_copy(struct journal *copy, int64_t offset, struct slice producers)
{
    journal_reset_to_snapshot(copy, offset, INT64_MAX, (struct quarantine_cause){0}, producers);
}

void executor_delete_copy(struct journal *copy)
{
    journal_delete(copy, false);
}

void executor_delete_original(struct journal *original, struct journal *copy)
{
    journal_set_start(copy, journal_start(original));
    executor_delete(original, PROOF_DURABLE_ELSEWHERE);
}
