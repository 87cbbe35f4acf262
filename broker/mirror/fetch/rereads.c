#include "broker/mirror/fetch/rereads.h"

#include "broker/mirror/fetch/proposals.h"
#include "broker/mirror/fetch/second_pass.h"
#include "broker/mirror/fetch/session.h"
#include "broker/partition/steps/tier.h"
#include "common/base/check.h"
#include "common/log_bursts.h"
#include "proto/kafka/kafka_errors.h"

#define TIMEOUT_MS 30000u
#define WAIT_MS 100
#define RETRY_MS 200u
#define BYTES_MAX (2u << 20)
#define EMPTY_RESULTS_MAX 3
#define KEY_BYTES 128 /* The memory of a key in a pass. */
#define KEY_COUNT_MAX (1u << 20)

/* ---- The queue ---- */

static void set_queued(struct mirror_fetch *f, bool is_queued)
{
    struct fetch_rereads *all = &f->topic->mirror->rereads;
    if (f->is_queued && !is_queued) TAILQ_REMOVE(&all->queue, f, reread_link);
    if (!f->is_queued && is_queued) TAILQ_INSERT_TAIL(&all->queue, f, reread_link);
    f->is_queued = is_queued;
}

void rereads_cancel(struct fetch_mirror *m)
{
    source_cancel(&m->rereads.request);
    m->rereads.asker = NULL;
}

static void cancel_own(struct mirror_fetch *f, bool is_question)
{
    struct fetch_mirror *m = f->topic->mirror;
    if (m->rereads.asker == f && m->rereads.is_question == is_question) rereads_cancel(m);
}

void rereads_wake_at(struct mirror_fetch *f, uint64_t due_ms)
{
    if (f->question.is_open) return; /* Its answer leads to the next advance. */

    f->reread_ms = due_ms;
    set_queued(f, due_ms != ENV_NEVER);
}

void rereads_begin_pass(struct mirror_fetch *f)
{
    struct fetch_mirror *m = f->topic->mirror;
    if (f->pass == NULL) {
        uint64_t count = broker_shard_limit(m->host->options, MEMORY_REPLICATION) / 4 / KEY_BYTES;
        f->pass = second_pass_open(f->partition, &m->rereads.key_count,
                                   fetch_earlier(count, KEY_COUNT_MAX));
        f->reread_ms = 0;
    }
    set_queued(f, true);
}

void rereads_end_pass(struct mirror_fetch *f)
{
    cancel_own(f, false);
    second_pass_close(f->pass);
    f->pass = NULL;
}

void rereads_on_gap(struct mirror_fetch *f, int64_t source_stable)
{
    if (f->pass != NULL && source_stable >= 0) second_pass_on_stable(f->pass, source_stable);
}

void rereads_ask(struct mirror_fetch *f, int64_t open_offset, int64_t commit_end)
{
    f->question =
        (struct fetch_question){.is_open = true, .offset = open_offset, .commit_end = commit_end};
    f->reread_ms = 0;
    f->reread_count = 0;
    /* The copy waits for it, and a pass does not. */
    set_queued(f, false);
    TAILQ_INSERT_HEAD(&f->topic->mirror->rereads.queue, f, reread_link);
    f->is_queued = true;
}

void rereads_drop_question(struct mirror_fetch *f)
{
    cancel_own(f, true);
    f->question = (struct fetch_question){0};
}

void rereads_remove(struct mirror_fetch *f)
{
    rereads_drop_question(f);
    rereads_end_pass(f);
    set_queued(f, false);
}

/* ---- Responses ---- */

static struct fetch_mirror *mirror_of(struct source_request *r)
{
    return FETCH_OWNER(r, struct fetch_mirror, rereads.request);
}

static bool is_usable(const struct mirror_fetch *f)
{
    if (fetch_is_rewinding(f)) return false;
    return fetch_is_active(f) && f->fetcher != NULL && !f->awaits_lookup &&
           f->partition->state == PARTITION_READY &&
           f->truncation_count == f->partition->steps.truncation_count;
}

static void on_answer(struct mirror_fetch *f, struct slice records)
{
    struct partition *p = f->partition;
    struct fetch_question *q = &f->question;
    struct record_batch_header h;
    q->is_open = false;
    q->has_batch = kafka_batch_peek(records, &h) == BATCH_OK && h.base_offset == q->offset;
    if (q->has_batch) {
        mirrored_allow_commit(p, q->commit_end);
        source_session_touch(f);
        return;
    }
    int64_t start = partition_log_start(p), offset = producers_first_open(&p->producers);
    log_burst(p->host->env, LOG_WARN,
              "%s-%d: the source has compacted the transaction that is open here at offset %lld, "
              "and maybe its marker: copying it again",
              p->topic, p->key.partition, (long long)q->offset);
    proposals_report(f, MIRROR_REPORT_LOST_MARKER, offset > start ? offset : start,
                     journal_assigned(p->journal));
}

/* The copy's own fetches find and report the cause. */
static void retry_later(struct fetch_mirror *m, struct mirror_fetch *f)
{
    f->reread_ms = fetch_now_ms(m) + RETRY_MS;
    if (!m->rereads.is_question) return;

    f->question.is_open = false;
    source_session_touch(f);
}

static void on_failure(struct source_request *r, int16_t error, const char *cause)
{
    (void)error;
    (void)cause;
    struct fetch_mirror *m = mirror_of(r);
    struct mirror_fetch *f = m->rereads.asker;
    m->rereads.asker = NULL;
    retry_later(m, f);
}

/* Returns the valid batches at the beginning. */
static struct slice valid_batches(struct records records)
{
    struct slice all = slice_of(records.data, records.size_bytes), rest = all, batch;
    struct record_batch_header h;
    size_t size = 0;
    while (kafka_batch_next(&rest, &batch, &h) && kafka_batch_check_crc(batch) == BATCH_OK &&
           h.base_offset < INT64_MAX / 2)
        size += batch.size;
    return slice_of(all.data, size);
}

/* A source returns nothing while it reads from its bucket, and also if it has no further batch.
 * Returns false if the same fetch is repeated. A question then stays open, because the copy's own
 * fetch would use up what the source has read. */
static bool accepts_empty_result(struct mirror_fetch *f)
{
    struct fetch_mirror *m = f->topic->mirror;
    /* A wrong guess costs a new copy. */
    bool may_lack = fetch_may_lack_tail(f) || m->excludes_compaction;
    if (may_lack && ++f->reread_count >= EMPTY_RESULTS_MAX) return true;

    f->reread_ms = fetch_now_ms(m) + RETRY_MS;
    return false;
}

/* Returns false if the result shows a fault. */
static bool take_result(struct mirror_fetch *f, const struct fetch_response_partition *a,
                        struct buf *frame)
{
    const struct fetch_rereads *all = &f->topic->mirror->rereads;
    if (a->error_code != KAFKA_NONE || a->preferred_read_replica >= 0) return false;
    if (a->partition_index != f->partition->key.partition || !is_usable(f)) return false;

    bool is_empty = a->records.size_bytes == 0;
    if (a->high_watermark <= all->offset) return false;
    if (is_empty && !accepts_empty_result(f)) return true;

    struct mirrored_records records = {
        .records = valid_batches(a->records),
        .frame = frame,
        .high_watermark = a->high_watermark,
        .last_stable = a->last_stable_offset >= 0 ? a->last_stable_offset : a->high_watermark,
        .log_start = a->log_start_offset,
    };
    if (!is_empty && records.records.size == 0) return false;

    f->reread_count = 0;
    if (all->is_question) {
        on_answer(f, records.records);
    } else {
        f->pass_start = records.log_start;
        second_pass_on_records(f->pass, &records);
    }
    return true;
}

static void on_response(struct source_request *r, const void *response, struct buf *frame)
{
    struct fetch_mirror *m = mirror_of(r);
    struct mirror_fetch *f = m->rereads.asker;
    const struct fetch_response *a = response;
    const struct fetch_response_topic *topic = a->responses.items;
    m->rereads.asker = NULL;
    if (a->error_code != KAFKA_NONE || a->responses.count != 1 || topic->partitions.count != 1) {
        retry_later(m, f);
        return;
    }
    const struct fetch_response_partition *result = topic->partitions.items;
    throttle_spend(&m->throttle, result->records.size_bytes, fetch_now_ms(m));
    if (!take_result(f, result, frame)) retry_later(m, f);
}

/* ---- Requests ---- */

static const void *build(struct source_request *r, int16_t version, struct arena *arena)
{
    (void)version;
    const struct fetch_rereads *all = &mirror_of(r)->rereads;
    struct fetch_request *q = arena_take(arena, 1, sizeof *q);
    struct fetch_request_topic *topic = arena_take(arena, 1, sizeof *topic);
    struct fetch_request_partition *part = arena_take(arena, 1, sizeof *part);
    if (q == NULL || topic == NULL || part == NULL) return NULL;

    const struct mirror_fetch *f = all->asker;
    kafka_defaults(&schema_fetch_request_partition, part);
    part->partition = f->partition->key.partition;
    part->current_leader_epoch = all->source_epoch;
    part->fetch_offset = all->offset;
    part->partition_max_bytes = (int32_t)all->max_bytes;
    *topic = (struct fetch_request_topic){.topic = slice_of_text(f->topic->name),
                                          .topic_id = f->topic->source_id,
                                          .partitions = {part, 1}};
    kafka_defaults(&schema_fetch_request, q);
    q->max_wait_ms = WAIT_MS;
    q->min_bytes = 1;
    q->max_bytes = (int32_t)all->max_bytes;
    q->isolation_level = FETCH_READ_UNCOMMITTED;
    q->session_epoch = -1; /* None. */
    q->is_mirror = fetch_may_be_copy(all->source_epoch);
    q->topics = (struct fetch_request_topic_array){topic, 1};
    return q;
}

static void send_fetch(struct mirror_fetch *f, int64_t offset, uint64_t max_bytes)
{
    static const struct source_ops by_name = {
        KAFKA_API_FETCH, FETCH_VERSION_MIN, FETCH_VERSION_NAMED_MAX,
        build,           on_response,       on_failure};
    static const struct source_ops by_id = {KAFKA_API_FETCH, FETCH_VERSION_MIN, FETCH_VERSION_MAX,
                                            build,           on_response,       on_failure};
    struct fetch_mirror *m = f->topic->mirror;
    struct fetch_rereads *all = &m->rereads;
    CHECK(all->asker == NULL);

    int64_t source_start = f->partition->mirror.source_start;
    all->asker = f;
    all->is_question = f->question.is_open;
    all->offset = offset > source_start ? offset : source_start;
    all->source_epoch = f->source_epoch;
    all->max_bytes = (uint32_t)fetch_earlier(max_bytes, BYTES_MAX);
    f->fetcher->unsettled_ms = fetch_now_ms(m); /* It waits for the long poll on that connection. */
    source_send(m->source, &all->request, uuid_is_zero(f->topic->source_id) ? &by_name : &by_id,
                f->fetcher->broker_id, TIMEOUT_MS);
}

/* Returns the time of its next turn. */
static uint64_t advance_pass(struct mirror_fetch *f)
{
    struct fetch_mirror *m = f->topic->mirror;
    uint64_t now_ms = fetch_now_ms(m);
    int64_t offset = 0;
    enum pass_result result = second_pass_advance(f->pass, &offset);
    if (result == PASS_WAITS) return now_ms + RETRY_MS;
    if (result == PASS_GOES_ON) return now_ms;

    if (result != PASS_NEEDS_SOURCE) {
        f->proof = result == PASS_PROVED ? FETCH_PROOF_PROVED : FETCH_PROOF_MISSED;
        f->missed_offset = offset;
        f->unreadable_at = result == PASS_UNREADABLE_HERE     ? "here"
                           : result == PASS_UNREADABLE_SOURCE ? "at the source"
                                                              : NULL;
        rereads_end_pass(f);
        return now_ms;
    }
    uint64_t allowed = throttle_allowance(&m->throttle, now_ms);
    if (allowed == 0) return throttle_retry_ms(&m->throttle, m->host->env->actor, now_ms);

    send_fetch(f, offset, allowed);
    return ENV_NEVER;
}

uint64_t rereads_turn(struct fetch_mirror *m, void (*advance)(struct mirror_fetch *f))
{
    uint64_t now_ms = fetch_now_ms(m), next_ms = ENV_NEVER;
    for (struct mirror_fetch *f = TAILQ_FIRST(&m->rereads.queue), *next;
         f != NULL && m->rereads.asker == NULL; f = next) {
        next = TAILQ_NEXT(f, reread_link);
        if (f->reread_ms > now_ms) {
            next_ms = fetch_earlier(next_ms, f->reread_ms);
        } else if (!f->question.is_open && f->pass == NULL) {
            set_queued(f, false);
            advance(f);
            if (f->is_queued) next_ms = fetch_earlier(next_ms, f->reread_ms);
        } else if (!is_usable(f)) {
            continue;
        } else if (f->question.is_open) {
            send_fetch(f, f->question.offset, 1);
        } else {
            /* One pass at a time uses memory, unless its source fails. */
            return fetch_earlier(next_ms, advance_pass(f));
        }
    }
    return next_ms;
}
