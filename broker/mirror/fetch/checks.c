#include "broker/mirror/fetch/checks.h"

#include <inttypes.h>
#include <stdio.h>

#include "broker/mirror/fetch/histories.h"
#include "broker/mirror/fetch/progress.h"
#include "broker/mirror/fetch/results.h"
#include "broker/mirror/fetch/retries.h"
#include "broker/mirror/fetch/session.h"
#include "broker/partition/steps/tier.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/min_max.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/list_offsets.h"
#include "proto/msg/data/offset_for_leader_epoch.h"

/* A topic that is created again begins at the first leader epoch, and an election raises it. */
static bool has_had_election(const struct mirror_fetch *f)
{
    return f->sent.source_epoch > f->sent.log.last_epoch;
}

static enum fetch_check check_without_id(const struct mirror_fetch *f,
                                         const struct fetch_result *result)
{
    bool is_explained = result->fields.diverging_epoch.end_offset >= 0 && has_had_election(f);
    return fetch_is_rewinding(f) || is_explained ? FETCH_CHECK_NONE : FETCH_CHECK_TIME;
}

enum fetch_check checks_needed(const struct mirror_fetch *f, const struct fetch_result *result)
{
    const struct fetch_response_partition *a = &result->fields;
    if (a->error_code != KAFKA_NONE && a->error_code != KAFKA_OFFSET_OUT_OF_RANGE)
        return FETCH_CHECK_NONE;
    if (CANARY(mirror_ignores_topic_id)) return FETCH_CHECK_NONE;

    bool is_regular = a->error_code == KAFKA_NONE && a->diverging_epoch.end_offset < 0 &&
                      a->high_watermark >= f->source_end;
    if (is_regular && f->checked_run == f->fetcher->run) return FETCH_CHECK_NONE;
    return uuid_is_zero(f->topic->source_id) ? check_without_id(f, result) : FETCH_CHECK_ID;
}

static void take_held(struct mirror_fetch *f)
{
    struct fetch_result result = *f->held;
    (void)buf_ref(result.frame);
    source_session_end_check(f);
    f->checked_run = f->fetcher->run;
    (void)results_take(f, &result);
    source_session_touch(f);
    buf_unref(result.frame);
}

static void end_request(struct source_fetcher *x)
{
    for (struct mirror_fetch *f = TAILQ_FIRST(&x->checks), *next; f != NULL; f = next) {
        next = TAILQ_NEXT(f, check_link);
        if (f->is_asked) retries_add(f, "the source does not report the partition");
    }
    x->is_busy = false;
}

/* ---- The end of an epoch (KIP-320), and the history ---- */

static const void *build_epochs(struct source_request *r, int16_t version, struct arena *arena)
{
    (void)version;
    struct source_fetcher *x = fetcher_of_request(r);
    struct offset_for_leader_epoch_request *q = arena_take(arena, 1, sizeof *q);
    struct offset_for_leader_epoch_request_topic *topics =
        arena_take(arena, x->check_count + 1, sizeof *topics);
    struct offset_for_leader_epoch_request_partition *part =
        arena_take(arena, x->check_count + 1, sizeof *part);
    if (q == NULL || topics == NULL || part == NULL) return NULL;

    *q = (struct offset_for_leader_epoch_request){
        .replica_id = -1, .topics = {topics, 0}, .wants_history = x->has_histories};
    const struct fetch_topic *last = NULL;
    struct mirror_fetch *f;
    TAILQ_FOREACH(f, &x->checks, check_link)
    {
        f->is_asked = f->check == FETCH_CHECK_EPOCH;
        if (!f->is_asked) continue;
        if (f->topic != last)
            topics[q->topics.count++] = (struct offset_for_leader_epoch_request_topic){
                .topic = slice_of_text(f->topic->name), .partitions = {part, 0}};
        last = f->topic;
        topics[q->topics.count - 1].partitions.count++;
        *part++ = (struct offset_for_leader_epoch_request_partition){
            .partition = f->partition->key.partition,
            .current_leader_epoch = f->sent.source_epoch,
            /* The end of an old epoch may cost the source a read from its bucket. */
            .leader_epoch = x->validates ? f->sent.asked.last_epoch : -1,
        };
    }
    return q;
}

static void on_epoch(struct mirror_fetch *f,
                     const struct offset_for_leader_epoch_response_partition *a)
{
    struct mirrored_position at = f->sent.asked;
    if (a->error_code != KAFKA_NONE) {
        retries_on_error(f, a->error_code);
    } else if (!histories_on_response(f, a)) {
        retries_add(f, "the source reports an invalid history");
    } else if (!fetch_needs_validation(f, at)) {
        source_session_end_check(f);
        source_session_touch(f);
    } else if (a->leader_epoch < 0 || a->end_offset < 0) {
        retries_add(f, "the source has no leader epochs for the partition; Kafka keeps none while "
                       "message.format.version is below 0.11");
    } else {
        f->validation = (struct fetch_validation){
            .is_done = true,
            .diverges = a->leader_epoch != at.last_epoch || a->end_offset < at.offset,
            .position = at,
            .end = {a->leader_epoch, a->end_offset},
        };
        source_session_end_check(f);
        source_session_touch(f);
    }
}

static void on_epochs(struct source_request *r, const void *response, struct buf *frame)
{
    (void)frame;
    struct source_fetcher *x = fetcher_of_request(r);
    const struct offset_for_leader_epoch_response *a = response;
    const struct offset_for_leader_epoch_response_topic *topics = a->topics.items;
    for (int32_t i = 0; i < a->topics.count; i++) {
        const struct fetch_topic *t = fetch_topic_by_name(x->mirror, topics[i].topic);
        const struct offset_for_leader_epoch_response_partition *parts = topics[i].partitions.items;
        for (int32_t k = 0; k < topics[i].partitions.count; k++) {
            struct mirror_fetch *f = fetch_partition_of(t, parts[k].partition);
            if (f != NULL && f->fetcher == x && f->is_asked) on_epoch(f, &parts[k]);
        }
    }
    end_request(x);
}

void checks_add_divergence(const struct mirror_fetch *f, struct fetch_result *result)
{
    const struct fetch_validation *v = &f->validation;
    struct fetch_response_partition *a = &result->fields;
    if (!v->diverges || !fetch_is_validated(f, f->sent.asked)) return;

    /* An offset below the source's log start stays out of range. */
    bool is_past_end =
        a->error_code == KAFKA_OFFSET_OUT_OF_RANGE && v->end.end_offset < v->position.offset;
    if (a->error_code != KAFKA_NONE && !is_past_end) return;

    a->error_code = KAFKA_NONE;
    a->records = (struct records){0};
    a->diverging_epoch = v->end;
}

/* ---- The topic ID. A broker learns of a deletion before it has the log of a new topic. ---- */

static const void *build_metadata(struct source_request *r, int16_t version, struct arena *arena)
{
    (void)version;
    struct source_fetcher *x = fetcher_of_request(r);
    struct metadata_request *q = arena_take(arena, 1, sizeof *q);
    struct metadata_request_topic *topics = arena_take(arena, x->check_count + 1, sizeof *topics);
    if (q == NULL || topics == NULL) return NULL;

    *q = (struct metadata_request){.topics = {topics, 0}, .allow_auto_topic_creation = false};
    uint64_t mark = ++x->mirror->mark;
    struct mirror_fetch *f;
    TAILQ_FOREACH(f, &x->checks, check_link)
    {
        f->is_asked = f->check == FETCH_CHECK_ID;
        if (!f->is_asked || f->topic->mark == mark) continue;
        f->topic->mark = mark;
        topics[q->topics.count++] =
            (struct metadata_request_topic){.name = slice_of_text(f->topic->name)};
    }
    return q;
}

/* A source that is downgraded no longer has the ID. */
static void on_no_id(struct mirror_fetch *f)
{
    if (check_without_id(f, f->held) == FETCH_CHECK_NONE) {
        take_held(f);
        return;
    }
    f->check = FETCH_CHECK_TIME;
    f->is_asked = false;
}

static void on_metadata(struct source_request *r, const void *response, struct buf *frame)
{
    (void)frame;
    struct source_fetcher *x = fetcher_of_request(r);
    const struct metadata_response *a = response;
    const struct metadata_response_topic *topics = a->topics.items;
    uint64_t with_id = ++x->mirror->mark, without_id = ++x->mirror->mark;
    for (int32_t i = 0; i < a->topics.count; i++) {
        char text[FETCH_TEXT_SIZE];
        struct fetch_topic *t = fetch_topic_by_name(x->mirror, topics[i].name);
        if (t != NULL && retries_topic_fault(t, &topics[i], text) == NULL)
            t->mark = uuid_is_zero(topics[i].topic_id) ? without_id : with_id;
    }
    for (struct mirror_fetch *f = TAILQ_FIRST(&x->checks), *next; f != NULL; f = next) {
        next = TAILQ_NEXT(f, check_link);
        if (f->is_asked && f->topic->mark == with_id)
            take_held(f);
        else if (f->is_asked && f->topic->mark == without_id)
            on_no_id(f);
    }
    end_request(x);
}

/* ---- Offsets ---- */

/* Returns the latest time that the source can have below our end. The records that were deleted or
 * compacted here are older than our last write, unless their producer has dated them ahead. */
static int64_t latest_copied_ms(const struct mirror_fetch *f)
{
    const struct partition *p = f->partition;
    if (p->state != PARTITION_READY) return INT64_MAX;

    int64_t max_ms = partition_is_tiered(p) ? p->tier.committed->max_timestamp_ms : -1;
    int64_t written_ms = 0;
    for (int64_t offset = journal_start(p->journal);;) {
        struct journal_segment segment = journal_segment_at(p->journal, offset);
        max_ms = higher(max_ms, segment.max_timestamp_ms);
        written_ms = higher(written_ms, segment.written_ms);
        if (segment.is_active || segment.end_offset <= offset) break;
        offset = segment.end_offset;
    }
    if (written_ms == 0) { /* The only segment is new. */
        struct env *env = p->host->env;
        uint64_t known_ms = f->contact_ms > 0 ? f->contact_ms : f->began_ms;
        written_ms = env_wall_ms(env) - (int64_t)(env_now_ms(env) - known_ms);
    }
    /* A rewind may leave out the source's records below our log start offset. */
    const struct meta_topic *t = meta_topic_by_id(p->host->image, p->key.topic_id);
    if (t != NULL && t->mirror != NULL) max_ms = higher(max_ms, t->mirror->cut_ms);
    return higher(max_ms, written_ms);
}

static int64_t asked_timestamp(const struct mirror_fetch *f)
{
    if (f->check == FETCH_CHECK_START) return LIST_OFFSETS_EARLIEST;
    if (f->check != FETCH_CHECK_TIME) return LIST_OFFSETS_LATEST;

    int64_t max_ms = latest_copied_ms(f);
    return max_ms == INT64_MAX ? INT64_MAX : max_ms + 1;
}

static const void *build_offsets(struct source_request *r, int16_t version, struct arena *arena)
{
    (void)version;
    struct source_fetcher *x = fetcher_of_request(r);
    struct list_offsets_request *q = arena_take(arena, 1, sizeof *q);
    struct list_offsets_request_topic *topics =
        arena_take(arena, x->check_count + 1, sizeof *topics);
    struct list_offsets_request_partition *part =
        arena_take(arena, x->check_count + 1, sizeof *part);
    if (q == NULL || topics == NULL || part == NULL) return NULL;

    *q = (struct list_offsets_request){.replica_id = -1, .topics = {topics, 0}};
    const struct fetch_topic *last = NULL;
    struct mirror_fetch *f;
    TAILQ_FOREACH(f, &x->checks, check_link)
    {
        f->is_asked = f->check != FETCH_CHECK_ID && f->check != FETCH_CHECK_EPOCH;
        if (!f->is_asked) continue;
        if (f->topic != last)
            topics[q->topics.count++] = (struct list_offsets_request_topic){
                .name = slice_of_text(f->topic->name), .partitions = {part, 0}};
        last = f->topic;
        topics[q->topics.count - 1].partitions.count++;
        *part++ = (struct list_offsets_request_partition){
            .partition_index = f->partition->key.partition,
            .current_leader_epoch = f->sent.source_epoch,
            .timestamp = asked_timestamp(f),
        };
    }
    return q;
}

static void on_newer_record(struct mirror_fetch *f, int64_t offset, int64_t timestamp_ms)
{
    const struct partition *p = f->partition;
    bool may_be_removed = p->config.is_compacted || offset < partition_log_start(p);
    bool is_dated_ahead = timestamp_ms > env_wall_ms(p->host->env);
    if (offset < 0 || offset >= journal_assigned(p->journal) ||
        (may_be_removed && is_dated_ahead)) {
        take_held(f);
        return;
    }
    char text[FETCH_TEXT_SIZE];
    (void)snprintf(text, sizeof text,
                   "partition %d has a record at offset %" PRId64
                   " of the source that is newer than all that were copied",
                   p->key.partition, offset);
    results_suspect(f, has_had_election(f) ? MIRROR_STOP_TRUNCATED : MIRROR_STOP_RECREATED, text);
}

static void on_offset(struct mirror_fetch *f, const struct list_offsets_response_partition *a)
{
    enum fetch_check check = f->check;
    bool is_withheld = a->error_code == KAFKA_OFFSET_NOT_AVAILABLE;
    if (check == FETCH_CHECK_WATERMARK && (a->error_code == KAFKA_NONE || is_withheld)) {
        /* The session reports a higher high watermark, and that result asks again. */
        if (!is_withheld) progress_on_current_end(f, a->offset);
        source_session_end_check(f);
        source_session_touch(f);
    } else if (a->error_code != KAFKA_NONE) {
        retries_on_error(f, a->error_code);
    } else if (f->partition->state != PARTITION_READY ||
               !fetch_same_position(mirrored_position(f->partition), f->sent.log)) {
        source_session_leave(f);
    } else if (check == FETCH_CHECK_TIME) {
        on_newer_record(f, a->offset, a->timestamp);
    } else if (check == FETCH_CHECK_START && a->offset > f->sent.asked.offset) {
        results_on_start(f, a->offset);
    } else if (check == FETCH_CHECK_START) {
        f->check = FETCH_CHECK_END;
        f->is_asked = false;
    } else if (a->offset >= 0 && a->offset < f->sent.asked.offset) {
        results_on_end(f, a->offset);
    } else {
        /* Kafka also responds so if it cannot find a segment in its remote storage. */
        retries_on_error(f, KAFKA_OFFSET_OUT_OF_RANGE);
    }
}

static void on_offsets(struct source_request *r, const void *response, struct buf *frame)
{
    (void)frame;
    struct source_fetcher *x = fetcher_of_request(r);
    const struct list_offsets_response *a = response;
    const struct list_offsets_response_topic *topics = a->topics.items;
    for (int32_t i = 0; i < a->topics.count; i++) {
        const struct fetch_topic *t = fetch_topic_by_name(x->mirror, topics[i].name);
        const struct list_offsets_response_partition *parts = topics[i].partitions.items;
        for (int32_t k = 0; k < topics[i].partitions.count; k++) {
            struct mirror_fetch *f = fetch_partition_of(t, parts[k].partition_index);
            if (f != NULL && f->fetcher == x && f->is_asked) on_offset(f, &parts[k]);
        }
    }
    end_request(x);
}

const struct source_ops *checks_request(const struct source_fetcher *x)
{
    static const struct source_ops metadata = {KAFKA_API_METADATA, FETCH_METADATA_MIN,
                                               FETCH_METADATA_MAX, build_metadata,
                                               on_metadata,        retries_on_failure};
    /* A new leader withholds its end until its high watermark is current. Version 4, the last of
     * Redpanda, only has another error for that. */
    static const struct source_ops offsets = {
        KAFKA_API_LIST_OFFSETS, 4, 7, build_offsets, on_offsets, retries_on_failure};
    static const struct source_ops epochs = {
        KAFKA_API_OFFSET_FOR_LEADER_EPOCH, 2, 4, build_epochs, on_epochs, retries_on_failure};
    CHECK(x->check_count > 0);

    enum fetch_check first = TAILQ_FIRST(&x->checks)->check;
    return first == FETCH_CHECK_EPOCH ? &epochs : first == FETCH_CHECK_ID ? &metadata : &offsets;
}
