#include "broker/net/validator.h"

#include <stdlib.h>

#include "broker/partition/batch/validate.h"
#include "broker/partition/storage/config.h"
#include "broker/partition/write/produce.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

struct conn_key {
    uint64_t home;
    uint64_t conn;
};

/* A connection that has jobs on this shard. */
struct validating_conn {
    struct conn_key key;
    uint32_t job_count;
    UT_hash_handle hh;
};

struct validator_job {
    struct job job;
    struct env *env;
    struct op_group *group;
    uint64_t submitted_ms;
    struct validation results[]; /* One per op. */
};

static struct conn_key key_of(const struct op_group *g)
{
    return (struct conn_key){.home = g->post.home, .conn = g->conn};
}

static struct validating_conn *find_conn(const struct shard *s, const struct op_group *g)
{
    struct conn_key key = key_of(g);
    struct validating_conn *c = NULL;
    HASH_FIND(hh, s->validating, &key, sizeof key, c);
    return c;
}

/* Returns false if the op has no batch, or this shard would refuse it unread. */
static bool read_rules(const struct shard *s, const struct op *op, struct batch_rules *out)
{
    if (op->error != 0 || op->produce.marker != NULL) return false;
    const struct partition *p = shard_partition(s, op->topic_id, op->partition);
    if (p == NULL || !partition_can_produce(p, op)) return false;
    *out = partition_batch_rules(p);
    return true;
}

static bool is_expensive(const struct shard *s, const struct op_group *g)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < g->count; i++) {
        struct slice batch = g->ops[i].produce.records;
        struct batch_rules rules;
        if (!read_rules(s, &g->ops[i], &rules)) continue;
        bytes += batch.size;
        if (bytes > s->options->validate_inline_bytes || batch_needs_codec(batch, &rules))
            return true;
    }
    return false;
}

static void run(struct fs *fs, struct job *job)
{
    (void)fs;
    const struct validator_job *v = (const struct validator_job *)(void *)job;
    struct op_group *g = v->group;
    uint64_t began_us = env_clock_us(v->env);
    for (uint32_t i = 0; i < g->count; i++) {
        struct op *op = &g->ops[i];
        if (op->produce.validation != NULL)
            batch_validate(op_batch(op), op->produce.records.size, op->produce.validation);
    }
    g->validated_us = env_clock_us(v->env) - began_us;
}

bool validator_submit(struct shard *s, struct op_group *g)
{
    CHECK(g->kind == OP_PRODUCE && g->validator == NULL);

    struct validating_conn *c = find_conn(s, g);
    bool must_follow = c != NULL && !CANARY(overtake_validation);
    if (!must_follow && !is_expensive(s, g)) return false;

    if (c == NULL) {
        c = zeroed(sizeof *c);
        c->key = key_of(g);
        HASH_ADD(hh, s->validating, key, sizeof c->key, c);
    }
    c->job_count++;
    struct validator_job *v = zeroed(sizeof *v + g->count * sizeof v->results[0]);
    v->job = (struct job){.link.kind = VALIDATOR_JOB_KIND, .run = run, .lane = ENV_LANE_BATCHES};
    v->env = s->env;
    v->group = g;
    v->submitted_ms = env_now_ms(s->env);
    for (uint32_t i = 0; i < g->count; i++) {
        if (read_rules(s, &g->ops[i], &v->results[i].rules))
            g->ops[i].produce.validation = &v->results[i];
    }
    g->validator = v;
    s->jobs_out++;
    env_submit(s->env, &v->job);
    return true;
}

struct op_group *validator_on_job(struct shard *s, struct job *job)
{
    const struct validator_job *v = (const struct validator_job *)(void *)job;
    struct op_group *g = v->group;
    struct validating_conn *c = find_conn(s, g);
    CHECK(c != NULL && c->job_count > 0);
    CHECK(s->jobs_out > 0);

    s->jobs_out--;
    g->deadline_ms += env_now_ms(s->env) - v->submitted_ms;
    if (--c->job_count == 0) {
        HASH_DEL(s->validating, c);
        free(c);
    }
    return g;
}

void validator_free(struct op_group *g)
{
    if (g->validator == NULL) return;

    for (uint32_t i = 0; i < g->count; i++) buf_unref(g->validator->results[i].converted);
    free(g->validator);
    g->validator = NULL;
}

void validator_close(struct shard *s)
{
    struct validating_conn *c = s->validating;
    HASH_CLEAR(hh, s->validating);
    while (c != NULL) {
        struct validating_conn *next = c->hh.next;
        free(c);
        c = next;
    }
}
