/* DescribeLogDirs: the size and directory of each local replica. The owning shards report the
 * sizes. The free space is from the last disk probe (disks.h). */
#include <string.h>

#include "broker/api/common.h"
#include "broker/api/handlers.h"
#include "broker/api/quarantine/bucket_entries.h"
#include "broker/net/router.h"
#include "broker/quarantine/quarantine.h"
#include "broker/quarantine/rules.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_recovery.h"
#include "proto/msg/cluster/describe_log_dirs.h"

#define WAIT_MS 30000

/* ---- The response. ---- */

static void fill_partition(const struct request *r, const struct op *op, bool is_future,
                           struct describe_log_dirs_response_partition *out)
{
    kafka_defaults(&schema_describe_log_dirs_response_partition, out);
    out->partition_index = op->partition;
    out->partition_size = op->log_size.size_bytes;
    out->offset_lag = op->log_size.lag;
    if (is_future) {
        out->is_future_key = true;
        out->partition_size = op->log_size.future_bytes;
        out->offset_lag = op->log_size.future_lag;
    }
    if (r->version.number < 4) return;
    out->waits_for_space = is_future && op->log_size.future_waits;
    out->is_corrupt = !is_future && op->log_size.is_corrupt;
    out->hole_from = is_future ? 0 : op->log_size.hole_from;
    out->hole_end = is_future ? 0 : op->log_size.hole_end;
    out->remote_only_size = is_future ? 0 : op->log_size.remote_only_bytes;
    out->last_epoch = op->log_size.epoch;
    out->log_start = op->log_size.start;
    out->log_end = op->log_size.end;
    out->high_watermark = op->log_size.high_watermark;
}

static bool fill_histories(struct shard *s, const struct histories *h, struct slice *out)
{
    char text[HISTORY_TEXT_MAX];
    size_t size = history_format(h, text);
    uint8_t *bytes = arena_take(&s->scratch, size + 1, 1);
    if (bytes == NULL) return false;

    memcpy(bytes, text, size);
    *out = slice_of(bytes, size);
    return true;
}

static bool fill_election(struct shard *s, const struct op *op,
                          struct describe_log_dirs_response_partition *out)
{
    const struct meta_partition *p = meta_partition_find(&s->image, op->topic_id, op->partition);
    const struct candidate_log *log = op->log_size.candidate;
    if (p == NULL || log == NULL) return true;
    struct describe_log_dirs_response_epoch *epochs =
        arena_take(&s->scratch, log->epoch_count + 1, sizeof *epochs);
    struct describe_log_dirs_response_isr_exit *exits =
        arena_take(&s->scratch, p->isr_exit_count + 1, sizeof *exits);
    if (epochs == NULL || exits == NULL) return false;

    for (uint32_t i = 0; i < log->epoch_count; i++) {
        epochs[i].epoch = log->epochs[i].epoch;
        epochs[i].start_offset = log->epochs[i].start_offset;
    }
    for (uint32_t i = 0; i < p->isr_exit_count; i++) {
        exits[i].id = p->isr_exits[i].id;
        exits[i].leader_epoch = p->isr_exits[i].leader_epoch;
    }
    out->unclean_epoch = meta_unclean_epoch(p);
    out->epochs.items = epochs;
    out->epochs.count = (int32_t)log->epoch_count;
    out->isr_exits.items = exits;
    out->isr_exits.count = (int32_t)p->isr_exit_count;
    out->eligible_exits = (int32_t)p->eligible_exits;

    const struct histories all = meta_histories(p);
    const struct histories own = meta_log_histories(p, &log->histories, op->log_size.epoch);
    return fill_histories(s, &all, &out->histories) && fill_histories(s, &own, &out->log_histories);
}

/* Lists the replicas in this directory. Adjacent ops of one topic share its entry. */
static bool fill_topics(struct shard *s, const struct request *r, uint32_t dir,
                        struct describe_log_dirs_response_topic_array *out)
{
    uint32_t total = 0, count = 0;
    for (uint32_t i = 0; i < r->group_count; i++) total += r->groups[i]->count;
    for (uint32_t slot = 0; slot < total; slot++) count += route_op(r, slot)->error == KAFKA_NONE;
    struct describe_log_dirs_response_topic *topics =
        arena_take(&s->scratch, count, sizeof *topics);
    struct describe_log_dirs_response_partition *parts =
        arena_take(&s->scratch, count, sizeof *parts);
    if ((topics == NULL || parts == NULL) && count > 0) return false;

    const struct op *last = NULL;
    int32_t topic_count = 0;
    uint32_t used = 0;
    for (uint32_t slot = 0; slot < total; slot++) {
        const struct op *op = route_op(r, slot);
        struct slice name = topic_name(s, op->topic_id);
        bool is_future = op->log_size.future_dir == dir;
        if (op->error != KAFKA_NONE || name.size == 0) continue;
        if (op->log_size.dir != dir && !is_future) continue;
        if (last == NULL || !uuid_equal(last->topic_id, op->topic_id)) {
            topics[topic_count++] = (struct describe_log_dirs_response_topic){
                .name = name, .partitions = {.items = &parts[used]}};
        }
        topics[topic_count - 1].partitions.count++;
        fill_partition(r, op, is_future, &parts[used]);
        if (r->version.number >= 4 && !fill_election(s, op, &parts[used])) return false;
        used++;
        last = op;
    }
    *out = (struct describe_log_dirs_response_topic_array){topics, topic_count};
    return true;
}

/* ---- The quarantine. ---- */

static const struct meta_partition *partition_of(const struct shard *s, const struct label *l)
{
    return meta_partition_find(&s->image, l->topic_id, (int32_t)l->partition);
}

static struct describe_log_dirs_response_copy describe_copy(const struct shard *s,
                                                            const struct quarantine_entry *e)
{
    const struct label *l = &e->label;
    const struct meta_partition *p = partition_of(s, l);
    return (struct describe_log_dirs_response_copy){
        .topic = p != NULL ? topic_name(s, l->topic_id) : slice_of_text(l->topic),
        .partition = (int32_t)l->partition,
        .name = slice_of_text(e->name),
        .last_epoch = (int32_t)l->last_epoch,
        .log_start = l->first_offset,
        .log_end = l->end_offset,
        .size_bytes = l->size_bytes,
        .expires_in_ms = -1,
        .trimmed_end = rules_trimmed_end(&s->image, e),
        .is_behind_bucket =
            p != NULL && meta_bucket_is_later(p->tier, (int32_t)l->last_epoch, l->end_offset)};
}

static bool describe_entry(struct shard *s, const struct quarantine_entry *e,
                           struct describe_log_dirs_response_entry *out)
{
    const struct label *l = &e->label;
    struct describe_log_dirs_response_copy c = describe_copy(s, e);
    char *id = arena_take(&s->scratch, QUARANTINE_ID_SIZE + HISTORY_TEXT_MAX, 1);
    if (id == NULL) return false;

    char *history = id + QUARANTINE_ID_SIZE;
    struct histories last = {.count = l->histories.count > 0, {*history_last(&l->histories)}};
    size_t history_size = history_format(&last, history);
    struct shared_records shared = rules_shared_records(e, partition_of(s, l));
    quarantine_id(s, e, id);
    *out = (struct describe_log_dirs_response_entry){
        .id = slice_of_text(id),
        .topic = slice_of_text(l->topic),
        .topic_id = l->topic_id,
        .partition = c.partition,
        .name = c.name,
        .reason = slice_of_text(l->reason),
        .history = slice_of(history, history_size - (history_size > 0)),
        .last_epoch = c.last_epoch,
        .log_start = c.log_start,
        .log_end = c.log_end,
        .trimmable_end = shared.trimmable_end,
        .shared_end = shared.end,
        .trimmed_end = c.trimmed_end,
        .file_count = (int32_t)l->file_count,
        .size_bytes = c.size_bytes,
        .created_ms = l->created_ms,
        .age_ms = l->age_ms,
        .expires_in_ms = e->expires_in_ms,
        .is_last_copy = l->is_last_copy,
        .is_whole_log = l->is_whole_log,
        .has_partition = partition_of(s, l) != NULL,
        .is_behind_bucket = c.is_behind_bucket};
    return true;
}

static bool is_requested(const struct describe_log_dirs_request *q, const struct label *l)
{
    for (int32_t i = 0; i < q->topics.count; i++) {
        const struct describe_log_dirs_request_topic *t = &q->topics.items[i];
        if (!slice_equal(t->topic, slice_of_text(l->topic))) continue;
        for (int32_t k = 0; k < t->partitions.count; k++) {
            if (t->partitions.items[k] == l->partition) return true;
        }
    }
    return q->topics.count < 0;
}

static bool fill_quarantine(struct shard *s, const struct request *r,
                            const struct describe_log_dirs_request *q, uint32_t dir,
                            struct describe_log_dirs_response_result *out)
{
    const struct post_quarantine *post = r->state;
    uint32_t total = post->entries.count + 1;
    for (uint32_t slot = 0; slot < r->op_count; slot++)
        total += route_op(r, slot)->log_size.copy_count;
    out->copies.items = arena_take(&s->scratch, total, sizeof *out->copies.items);
    out->quarantine.items = arena_take(&s->scratch, total, sizeof *out->quarantine.items);
    if (out->copies.items == NULL || out->quarantine.items == NULL) return false;

    out->is_quarantine_stale = (post->stale_dirs >> dir & 1) != 0;
    if (s->host.log_dirs != NULL)
        out->leaving_count = (int32_t)count_get(&s->host.log_dirs->leaving);
    for (uint32_t slot = 0; slot < r->op_count; slot++) {
        const struct op *op = route_op(r, slot);
        for (uint32_t i = 0; i < op->log_size.copy_count; i++) {
            const struct quarantine_entry *e = &op->log_size.copies[i];
            if (e->dir != dir) continue;
            if (!e->is_head) {
                out->copies.items[out->copies.count++] = describe_copy(s, e);
            } else if (!describe_entry(s, e, &out->quarantine.items[out->quarantine.count++])) {
                return false;
            }
        }
    }
    for (uint32_t i = 0; i < post->entries.count; i++) {
        const struct quarantine_entry *e = &post->entries.items[i];
        const struct label *l = &e->label;
        if (e->dir != dir || !is_requested(q, l)) continue;
        if (!describe_entry(s, e, &out->quarantine.items[out->quarantine.count++])) return false;
        if (!l->is_last_copy || !l->is_whole_log || partition_of(s, l) == NULL) continue;
        out->copies.items[out->copies.count] = describe_copy(s, e);
        out->copies.items[out->copies.count++].is_entry = true;
    }
    return true;
}

/* ---- Directories. ---- */

static bool fill_dir(struct shard *s, const struct request *r, uint32_t dir,
                     struct describe_log_dirs_response_result *out)
{
    const struct host_dir *d = &s->host.dirs[dir];
    kafka_defaults(&schema_describe_log_dirs_response_result, out);
    out->log_dir = slice_of_text(s->options->log_dirs[dir]);
    out->is_cordoned = d->is_cordoned;
    if (d->is_offline) {
        out->error_code = KAFKA_KAFKA_STORAGE_ERROR;
        return true;
    }
    if (d->space.total_bytes > 0) {
        out->total_bytes = (int64_t)d->space.total_bytes;
        out->usable_bytes = (int64_t)d->space.free_bytes;
    }
    out->is_full = r->version.number >= 4 && d->is_full;
    return fill_topics(s, r, dir, &out->topics);
}

void describe_log_dirs_answer(struct shard *s, struct request *r)
{
    struct describe_log_dirs_request q = {0};
    s->scratch.used = 0;
    bool ok = r->state == NULL || request_decode_again(s, r, &q);
    struct describe_log_dirs_response response;
    struct describe_log_dirs_response_result results[BROKER_DIRS_MAX];
    kafka_defaults(&schema_describe_log_dirs_response, &response);
    uint32_t count = s->options->log_dir_count;
    for (uint32_t i = 0; i < count; i++) {
        ok = ok && fill_dir(s, r, i, &results[i]);
        if (ok && q.wants_copies && results[i].error_code == KAFKA_NONE)
            ok = fill_quarantine(s, r, &q, i, &results[i]);
        if (ok) continue;
        request_answer_nothing(s, r, true);
        return;
    }
    response.results = (struct describe_log_dirs_response_result_array){results, (int32_t)count};
    request_answer(s, r, &response);
}

static void ask_for_entries(struct shard *s, struct request *r)
{
    if (s->host.is_stopping) {
        describe_log_dirs_answer(s, r);
    } else {
        quarantine_ask(s, quarantine_post_for(r));
    }
}

/* ---- The request. ---- */

static uint32_t count_requested(const struct shard *s, const struct describe_log_dirs_request *q)
{
    uint32_t count = 0;
    if (q->topics.count < 0) {
        for (const struct meta_topic *t = s->image.topics_by_name; t != NULL; t = t->by_name.next) {
            count += t->partition_count;
        }
        return count;
    }
    const struct describe_log_dirs_request_topic *topics = q->topics.items;
    for (int32_t i = 0; i < q->topics.count; i++) {
        if (topics[i].partitions.count > 0) count += (uint32_t)topics[i].partitions.count;
    }
    return count;
}

static void add_op(const struct shard *s, struct route *route, const struct meta_topic *topic,
                   int32_t number, bool wants_copies)
{
    if (topic == NULL || number < 0 || (uint32_t)number >= topic->partition_count) return;
    if (!wants_copies && !id_set_has(&topic->partitions[number].replicas, s->options->id)) return;
    route_add(route, topic->id, number)->log_size.wants_copies = wants_copies;
}

static void add_all(const struct shard *s, struct route *route, bool wants_copies)
{
    for (const struct meta_topic *t = s->image.topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++)
            add_op(s, route, t, (int32_t)i, wants_copies);
    }
}

bool handle_describe_log_dirs(struct shard *s, struct request *r, struct slice body)
{
    struct describe_log_dirs_request q;
    if (request_decode(s, r, body, &q) != 0) return false;
    if (q.wants_bucket) {
        bucket_entries_list(s, r, q.topics.count < 0);
        return true;
    }
    struct route route;
    if (!route_begin(s, r, OP_LOG_SIZE, count_requested(s, &q), &route)) return false;

    const struct describe_log_dirs_request_topic *topics = q.topics.items;
    if (q.topics.count < 0) add_all(s, &route, q.wants_copies);
    for (int32_t i = 0; i < q.topics.count; i++) {
        const struct meta_topic *topic = meta_topic_by_name(&s->image, topics[i].topic);
        const int32_t *numbers = topics[i].partitions.items;
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            add_op(s, &route, topic, numbers[j], q.wants_copies);
        }
    }
    r->join = q.wants_copies ? ask_for_entries : describe_log_dirs_answer;
    route_start(s, &route, &(struct route_limits){.wait_ms = WAIT_MS, .replica_id = -1});
    return true;
}
