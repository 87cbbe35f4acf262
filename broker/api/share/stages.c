#include "broker/api/share/stages.h"

#include "broker/share/leader/leaders.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"

#define COMMIT_WAIT_MS 15000 /* Clients give up a request after 30 s. */

_Static_assert(RPC_SHARDS_MAX <= 64, "a set of shards is one word");

struct share_request *share_request_new(struct slice group, const struct share_member *member)
{
    struct share_request *q = zeroed(sizeof *q + group.size);
    if (group.size > 0) memcpy(q->group, group.data, group.size);
    q->order.group = slice_of(q->group, group.size);
    q->order.member = *member;
    return q;
}

void share_request_free(struct share_request *q)
{
    for (uint32_t i = 0; i < q->op_count; i++) {
        buf_unref(q->ops[i].records.buf);
        free(q->ops[i].acquired.items);
    }
    free(q->ops);
    free(q->acks);
    free(q->works);
    free(q->work_ops);
    free(q);
}

/* ---- Splitting ---- */

/* Returns 0 if the op needs no owner. */
static uint32_t owner_of(const struct shard *s, const struct share_op *op)
{
    if (!op->fetches && op->acks.count == 0) return 0;
    if (s->options->shard_count == 1) return s->number;

    const struct meta_topic *topic = meta_topic_by_id(&s->image, op->key.topic_id);
    CHECK(topic != NULL);
    return shard_of_partition(s->options, topic->name, op->key.partition);
}

static struct share_work *work_of(struct share_request *q, struct share_work **works,
                                  uint32_t owner)
{
    if (works[owner] == NULL) {
        works[owner] = &q->works[q->work_count++];
        *works[owner] = (struct share_work){.post.link.kind = POST_SHARE_WORK,
                                            .recall.link.kind = POST_SHARE_RECALL,
                                            .order = &q->order,
                                            .request = q,
                                            .owner = owner};
    }
    return works[owner];
}

/* The works are in the order of their first ops. */
static void split(struct shard *s, struct share_request *q, uint32_t first, uint64_t *owners)
{
    struct share_work *works[RPC_SHARDS_MAX + 1] = {0};
    q->works = zeroed(s->options->shard_count * sizeof *q->works);
    q->work_ops = zeroed((q->op_count + 1) * sizeof *q->work_ops);
    for (uint32_t i = 0; i < q->op_count; i++) {
        struct share_op *op = &q->ops[(first + i) % q->op_count];
        uint32_t owner = owner_of(s, op);
        if (owner == 0) continue;
        op->work = work_of(q, works, owner);
        op->work->op_count++;
    }
    for (uint32_t n = 1; n <= s->options->shard_count; n++) {
        uint64_t bit = UINT64_C(1) << (n - 1);
        if (works[n] != NULL) *owners |= bit;
        if ((*owners & bit) != 0) (void)work_of(q, works, n);
    }
    if (q->work_count == 0) (void)work_of(q, works, s->number); /* It only waits. */

    struct share_op **next = q->work_ops;
    for (uint32_t i = 0; i < q->work_count; i++) {
        q->works[i].ops = next;
        next += q->works[i].op_count;
        q->works[i].op_count = 0;
    }
    for (uint32_t i = 0; i < q->op_count; i++) {
        struct share_op *op = &q->ops[(first + i) % q->op_count];
        if (op->work != NULL) op->work->ops[op->work->op_count++] = op;
    }
}

/* ---- The home shard ---- */

/* conn -> owner */
static void send_work(struct shard *s, struct share_work *work, enum share_work_kind kind,
                      uint64_t deadline_ms)
{
    CHECK(!work->is_out);

    work->kind = kind;
    work->deadline_ms = deadline_ms;
    work->post.home = s->number;
    work->is_out = true;
    work->is_recalled = false;
    work->request->pending++;
    if (work->owner == s->number) {
        share_leaders_start(s->share_leaders, work);
    } else {
        shard_post(s, work->owner, &work->post);
    }
}

static void recall_works(struct shard *s, struct share_request *q)
{
    for (uint32_t i = 0; i < q->work_count; i++) {
        struct share_work *work = &q->works[i];
        if (!work->is_out || work->is_recalled) continue;
        work->is_recalled = true;
        if (work->owner == s->number) {
            share_leaders_recall(s->share_leaders, work);
        } else {
            q->pending++;
            shard_post(s, work->owner, &work->recall);
        }
    }
}

void stages_recall(struct shard *s, struct share_request *q, bool is_void)
{
    if (is_void) (void)count_add(&q->order.claims, 1);
    q->fetches &= !is_void;
    q->is_recalled = true;
    if (q->stage == SHARE_STAGE_WAIT) recall_works(s, q);
}

static bool has_acks(const struct share_work *work)
{
    for (uint32_t i = 0; i < work->op_count; i++) {
        if (work->ops[i]->acks.count > 0) return true;
    }
    return false;
}

static bool has_records(const struct share_request *q)
{
    for (uint32_t i = 0; i < q->op_count; i++) {
        if (q->ops[i].record_count > 0) return true;
    }
    return false;
}

static bool has_new_error(const struct share_request *q)
{
    for (uint32_t i = 0; i < q->op_count; i++) {
        const struct share_op *op = &q->ops[i];
        if (op->error != KAFKA_NONE && op->error != op->reported_error) return true;
    }
    return false;
}

/* Records are acquired after the commit, so that they do not count against the lock limit while
 * nobody works on them. Polling in turn keeps a busy shard from starving the others. */
static void advance(struct shard *s, struct share_request *q)
{
    CHECK(q->pending == 0);

    uint64_t now_ms = env_now_ms(s->env);
    if (q->stage == SHARE_STAGE_NEW) {
        q->stage = SHARE_STAGE_ACKNOWLEDGE;
        for (uint32_t i = 0; i < q->work_count; i++) {
            if (q->order.closes_session || has_acks(&q->works[i]))
                send_work(s, &q->works[i], SHARE_WORK_ACKNOWLEDGE, now_ms + COMMIT_WAIT_MS);
        }
        if (q->pending > 0) return;
    }
    if (!q->fetches || q->stage == SHARE_STAGE_WAIT || has_records(q)) {
        q->on_done(s, q);
    } else if (q->work_count > 1 && q->polled_count < q->work_count) {
        q->stage = SHARE_STAGE_POLL;
        send_work(s, &q->works[q->polled_count++], SHARE_WORK_FETCH, now_ms);
    } else {
        q->stage = SHARE_STAGE_WAIT;
        uint64_t deadline_ms = q->is_recalled || has_new_error(q) ? now_ms : q->deadline_ms;
        for (uint32_t i = 0; i < q->work_count; i++)
            send_work(s, &q->works[i], SHARE_WORK_FETCH, deadline_ms);
    }
}

void stages_start(struct shard *s, struct share_request *q, uint32_t first, uint64_t *owners)
{
    uint64_t used = q->order.closes_session ? *owners : 0;
    split(s, q, first, &used);
    *owners |= used;
    advance(s, q);
}

static void on_back(struct shard *s, struct share_request *q)
{
    CHECK(q->pending > 0);

    if (q->stage == SHARE_STAGE_WAIT) recall_works(s, q);
    if (--q->pending == 0) advance(s, q);
}

/* ---- The shard ---- */

bool stages_on_post(struct shard *s, struct post *post)
{
    bool is_recall = post->link.kind == POST_SHARE_RECALL;
    if (!is_recall && post->link.kind != POST_SHARE_WORK) return false;

    struct share_work *work = is_recall ? TIMER_OWNER(post, struct share_work, recall)
                                        : TIMER_OWNER(post, struct share_work, post);
    if (post->is_back) {
        if (!is_recall) work->is_out = false;
        on_back(s, work->request);
    } else if (is_recall) {
        /* The work may have returned, but it is not used again before this post returns. */
        share_leaders_recall(s->share_leaders, work);
        env_give_back(s->env, post);
    } else {
        share_leaders_start(s->share_leaders, work);
    }
    return true;
}

bool stages_run(struct shard *s, uint64_t *next_ms)
{
    *next_ms = share_leaders_run(s->share_leaders);
    bool any = false;
    struct share_work *work;
    while ((work = share_leaders_next_finished(s->share_leaders)) != NULL) {
        any = true;
        if (work->post.home != s->number) {
            env_give_back(s->env, &work->post); /* owner -> conn */
        } else {
            work->is_out = false;
            on_back(s, work->request);
        }
    }
    return any;
}
