/* DescribeLogDirs: the size and directory of each local replica. The owning shards report the
 * sizes. The free space is from the last disk probe (disks.h). */
#include <stdlib.h>

#include "broker/api/common.h"
#include "broker/api/handlers.h"
#include "broker/maintenance/aside_copies.h"
#include "broker/net/router.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_recovery.h"
#include "proto/msg/cluster/describe_log_dirs.h"

#define WAIT_MS 30000
#define LISTINGS_MAX 64 /* Of a job: the writes of its lane wait for it. */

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

static bool fill_election(struct shard *s, const struct op *op,
                          struct describe_log_dirs_response_partition *out)
{
    const struct meta_partition *p = meta_partition_find(&s->image, op->topic_id, op->partition);
    if (p == NULL || op->log_size.epochs == NULL) return true;
    struct describe_log_dirs_response_epoch *epochs =
        arena_take(&s->scratch, op->log_size.epoch_count + 1, sizeof *epochs);
    struct describe_log_dirs_response_isr_exit *exits =
        arena_take(&s->scratch, p->isr_exit_count + 1, sizeof *exits);
    if (epochs == NULL || exits == NULL) return false;

    for (uint32_t i = 0; i < op->log_size.epoch_count; i++) {
        epochs[i].epoch = op->log_size.epochs[i].epoch;
        epochs[i].start_offset = op->log_size.epochs[i].start_offset;
    }
    for (uint32_t i = 0; i < p->isr_exit_count; i++) {
        exits[i].id = p->isr_exits[i].id;
        exits[i].leader_epoch = p->isr_exits[i].leader_epoch;
    }
    out->unclean_epoch = meta_unclean_epoch(p);
    out->epochs.items = epochs;
    out->epochs.count = (int32_t)op->log_size.epoch_count;
    out->isr_exits.items = exits;
    out->isr_exits.count = (int32_t)p->isr_exit_count;
    return true;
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

static struct describe_log_dirs_response_copy
describe_copy(const struct shard *s, const struct op *op, const struct listed_copy *c)
{
    const struct meta_partition *p = meta_partition_find(&s->image, op->topic_id, op->partition);
    bool is_behind = p != NULL && meta_bucket_is_later(p->tier, c->found.last_epoch, c->found.end);
    return (struct describe_log_dirs_response_copy){.topic = topic_name(s, op->topic_id),
                                                    .partition = op->partition,
                                                    .name = slice_of_text(c->name),
                                                    .last_epoch = c->found.last_epoch,
                                                    .log_start = c->found.start,
                                                    .log_end = c->found.end,
                                                    .size_bytes = (int64_t)c->found.size_bytes,
                                                    .expires_in_ms = c->expires_in_ms,
                                                    .is_behind_bucket = is_behind};
}

static bool fill_copies(struct shard *s, const struct request *r, uint32_t dir,
                        struct describe_log_dirs_response_copy_array *out)
{
    uint32_t op_count = 0, total = 0;
    for (uint32_t i = 0; i < r->group_count; i++) op_count += r->groups[i]->count;
    for (uint32_t slot = 0; slot < op_count; slot++)
        total += route_op(r, slot)->log_size.copy_count;
    if (total == 0) return true;
    struct describe_log_dirs_response_copy *copies = arena_take(&s->scratch, total, sizeof *copies);
    if (copies == NULL) return false;

    int32_t count = 0;
    for (uint32_t slot = 0; slot < op_count; slot++) {
        const struct op *op = route_op(r, slot);
        for (uint32_t i = 0; i < op->log_size.copy_count; i++) {
            const struct listed_copy *c = &op->log_size.copies[i];
            if (c->dir == dir && !c->is_replica) copies[count++] = describe_copy(s, op, c);
        }
    }
    *out = (struct describe_log_dirs_response_copy_array){copies, count};
    return true;
}

static const struct listed_copy *find_kept(const struct op *op, uint32_t dir)
{
    for (uint32_t i = 0; i < op->log_size.copy_count; i++) {
        const struct listed_copy *c = &op->log_size.copies[i];
        if (c->dir == dir && c->kept.files > 0) return c;
    }
    return NULL;
}

static bool fill_kept(struct shard *s, const struct request *r, uint32_t dir,
                      struct describe_log_dirs_response_kept_array *out)
{
    uint32_t total = 0;
    for (uint32_t slot = 0; slot < r->op_count; slot++)
        total += find_kept(route_op(r, slot), dir) != NULL;
    if (total == 0) return true;
    struct describe_log_dirs_response_kept *kept = arena_take(&s->scratch, total, sizeof *kept);
    if (kept == NULL) return false;

    int32_t count = 0;
    for (uint32_t slot = 0; slot < r->op_count; slot++) {
        const struct op *op = route_op(r, slot);
        const struct listed_copy *c = find_kept(op, dir);
        if (c == NULL) continue;
        kept[count++] =
            (struct describe_log_dirs_response_kept){.topic = topic_name(s, op->topic_id),
                                                     .partition = op->partition,
                                                     .name = slice_of_text(c->name),
                                                     .file_count = (int32_t)c->kept.files,
                                                     .size_bytes = (int64_t)c->kept.bytes,
                                                     .has_tails = c->kept.has_tails};
    }
    *out = (struct describe_log_dirs_response_kept_array){kept, count};
    return true;
}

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
    return fill_topics(s, r, dir, &out->topics) && fill_copies(s, r, dir, &out->copies) &&
           fill_kept(s, r, dir, &out->kept);
}

static void answer(struct shard *s, struct request *r)
{
    s->scratch.used = 0;
    struct describe_log_dirs_response response;
    struct describe_log_dirs_response_result results[BROKER_DIRS_MAX];
    kafka_defaults(&schema_describe_log_dirs_response, &response);
    uint32_t count = s->options->log_dir_count;
    for (uint32_t i = 0; i < count; i++) {
        if (fill_dir(s, r, i, &results[i])) continue;
        request_answer_nothing(s, r, true);
        return;
    }
    response.results = (struct describe_log_dirs_response_result_array){results, (int32_t)count};
    request_answer(s, r, &response);
}

/* ---- Kept files. Only the replicas that are known to have had some are listed. ---- */

struct kept_job {
    struct job job; /* Must be first. */
    struct request *request;
    uint32_t dir;
    uint32_t next_slot;
    const char *log_dir;
    uint32_t count;
    struct listed_copy *replicas[LISTINGS_MAX]; /* In the ops of the request. */
};

static void count_kept(struct fs *fs, struct job *job)
{
    struct kept_job *x = (struct kept_job *)(void *)job;
    for (uint32_t i = 0; i < x->count; i++) {
        struct path path = files_named(x->log_dir, x->replicas[i]->name);
        /* The replica may have left meanwhile. Its own jobs report a failed disk. */
        (void)!kept_count(fs, path.text, &x->replicas[i]->kept);
    }
}

static void take_replicas(struct kept_job *x)
{
    x->count = 0;
    while (x->next_slot < x->request->op_count && x->count < LISTINGS_MAX) {
        const struct op *op = route_op(x->request, x->next_slot++);
        struct listed_copy *c = op->log_size.copies;
        for (uint32_t i = 0; i < op->log_size.copy_count && x->count < LISTINGS_MAX; i++) {
            if (c[i].is_replica && c[i].dir == x->dir) x->replicas[x->count++] = &c[i];
        }
    }
}

/* Submits the next job, or answers. A slow disk must not delay the rest of the response. */
static void continue_listing(struct shard *s, struct kept_job *x)
{
    bool is_wanted = x->request->conn != NULL && s->stop_post == NULL;
    for (; is_wanted && x->dir < s->options->log_dir_count; x->dir++, x->next_slot = 0) {
        if (s->host.dirs[x->dir].is_offline || s->host.dirs[x->dir].is_slow) continue;
        take_replicas(x);
        if (x->count == 0) continue;

        x->log_dir = s->options->log_dirs[x->dir];
        x->job = (struct job){.link.kind = KEPT_FILES_JOB_KIND,
                              .run = count_kept,
                              .lane = dir_lane(s->options, x->dir, 0)};
        s->jobs_out++;
        env_submit(s->env, &x->job);
        return;
    }
    answer(s, x->request);
}

void describe_log_dirs_on_job(struct shard *s, struct job *job)
{
    CHECK(s->jobs_out > 0);

    s->jobs_out--;
    continue_listing(s, (struct kept_job *)(void *)job);
}

static void free_job(struct shard *s, void *state)
{
    (void)s;
    free(state);
}

static void begin_listing(struct shard *s, struct request *r)
{
    struct kept_job *x = zeroed(sizeof *x);
    x->request = r;
    r->state = x;
    r->free_state = free_job;
    continue_listing(s, x);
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
    r->join = q.wants_copies ? begin_listing : answer;
    route_start(s, &route, &(struct route_limits){.wait_ms = WAIT_MS, .replica_id = -1});
    return true;
}
