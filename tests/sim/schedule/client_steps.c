#include "tests/sim/schedule/client_steps.h"

#include <string.h>

#include "common/base/check.h"

static const char PAST_GUARANTEES[] = "the client has stopped for the mistakes phase";

static struct client *producer_of(struct client_steps *c, const char *word)
{
#define X(name, text, acks, is_idempotent) {acks, is_idempotent},
    static const struct producer_kind kinds[PRODUCER_KIND_COUNT] = {PRODUCER_KINDS(X)};
#undef X
    struct run *r = c->scope->run;
    uint32_t kind;
    CHECK(word_to_producer(word, &kind));
    if (c->producers[kind] != NULL) return c->producers[kind];

    CHECK(r->producer_count < CLIENTS_MAX);
    c->producers[kind] =
        producer_open_idle(&r->cluster, &r->history, r->producer_count, kinds[kind]);
    return r->producers[r->producer_count++] = c->producers[kind];
}

static bool has_records(const struct meta_topic *t)
{
    return t != NULL && (t->name[0] == 't' || t->name[0] == 'v');
}

static const char *produce(struct client_steps *c, const struct step *step)
{
    struct named_partition p = targets_partition(c->scope, step->args[0]);
    uint64_t count;
    CHECK(word_to_number(step->args[1], &count));
    if (p.state == NULL || !has_records(p.topic)) return "there is no such partition for records";
    if (count < 1 || count > HISTORY_BATCH_RECORDS_MAX) return "a batch has 1 to 12 records";

    bool is_queued =
        producer_write(producer_of(c, step->args[2]), p.topic, p.number, (uint32_t)count);
    return is_queued ? NULL : "the producer has too many batches without a response";
}

static const char *send_away(struct run *r, const struct step *step)
{
    struct client *const *const kinds[] = {r->producers, r->consumers, r->members, r->workers,
                                           r->txn_producers};
    uint64_t until_us = sim_now_us(r->cluster.sim) + step->time_us;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0] * CLIENTS_MAX; i++) {
        struct client *client = kinds[i / CLIENTS_MAX][i % CLIENTS_MAX];
        if (client == NULL || strcmp(client->name, step->args[0]) != 0) continue;
        client->away_until_us = until_us;
        sim_node_wake(client->node);
        return NULL;
    }
    return "there is no such client";
}

const char *client_steps_act(struct client_steps *c, const struct step *step)
{
    if (c->scope->run->cluster.is_past_guarantees) return PAST_GUARANTEES;
    if (step->verb == VERB_away) return send_away(c->scope->run, step);
    if (step->verb == VERB_produce) return produce(c, step);

    uint32_t kind;
    CHECK(step->verb == VERB_vanish);
    CHECK(word_to_producer(step->args[0], &kind));
    if (c->producers[kind] == NULL) return "that producer has not written yet";
    producer_vanish(c->producers[kind]);
    return NULL;
}

/* ---- The admin client. ---- */

/* Prefers a broker without a fault. */
static uint32_t choose_broker(const struct cluster *c)
{
    uint32_t best = 0, best_rank = 0;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct cluster_node *n = &c->brokers[i];
        uint32_t rank = sim_node_state(n->node) != SIM_RUNNING ? 0 : n->busy > 0 ? 1 : 2;
        if (rank <= best_rank) continue;
        best = i;
        best_rank = rank;
    }
    return best;
}

static const char *describe_trim(struct run *r, const struct step *step, struct named_partition p,
                                 struct admin_order *out)
{
    uint32_t part = history_part(&r->history, p.topic->id, p.topic->name, p.number);
    uint64_t offset, end = (uint64_t)r->history.parts[part].committed_end;
    if (!word_to_number(step->args[1], &offset)) offset = end;
    if (p.topic->name[0] != 't') return "only a permanent topic can be trimmed";
    if (p.state->leader == META_NOBODY) return "the partition has no leader";
    if (offset > end) return "that offset is not committed";

    out->action = ACTION_delete_records;
    out->offset = (int64_t)offset;
    out->broker = (uint32_t)p.state->leader - 1;
    return NULL;
}

static const char *describe_for_partition(const struct scope *scope, const struct step *step,
                                          struct admin_order *out)
{
    struct named_partition p = targets_partition(scope, step->args[0]);
    if (p.state == NULL) return "there is no such partition";

    (void)snprintf(out->topic.name, sizeof out->topic.name, "%.31s", p.topic->name);
    out->topic.id = p.topic->id;
    out->number = p.number;
    if (step->verb == VERB_trim) return describe_trim(scope->run, step, p, out);

    out->action = ACTION_move;
    if (step->verb == VERB_move)
        CHECK(word_to_ids(step->args[1], out->replicas.ids, &out->replicas.count));
    return NULL;
}

static const char *describe_for_topic(const struct scope *scope, const struct step *step,
                                      struct admin_order *out)
{
    const char *name = step->args[0];
    const struct meta_topic *t =
        meta_topic_by_name(&scope->run->oracles.committed_image, slice_of_text(name));
    if (step->verb != VERB_config && name[0] != 'v')
        return "the name of a temporary topic begins with v";
    if (step->verb != VERB_create && t == NULL) return "there is no such topic";

    (void)snprintf(out->topic.name, sizeof out->topic.name, "%.31s", name);
    if (t != NULL) out->topic.id = t->id;
    out->action = step->verb == VERB_create   ? ACTION_create
                  : step->verb == VERB_delete ? ACTION_delete
                                              : ACTION_config;
    out->key = step->args[1];
    out->value = step->args[2];
    return NULL;
}

static const char *describe(const struct scope *scope, const struct step *step,
                            struct admin_order *out)
{
    char type = verb_arguments(step->verb)[0];
    if (type == 'p') return describe_for_partition(scope, step, out);
    if (type == 't') return describe_for_topic(scope, step, out);

    out->action = step->verb == VERB_elect ? ACTION_elect : ACTION_undelete;
    if (step->verb != VERB_admin) return NULL;

    out->is_drawn = true;
    out->draw = step->draw;
    out->action = admin_find_action(step->args[0]);
    return out->action == ACTION_COUNT ? "the admin client has no such action" : NULL;
}

const char *client_steps_request(struct client_steps *c, const struct step *step)
{
    struct run *r = c->scope->run;
    struct admin_order order = {.broker = choose_broker(&r->cluster), .is_detached = step->is_try};
    const char *why =
        r->cluster.is_past_guarantees ? PAST_GUARANTEES : describe(c->scope, step, &order);
    if (why != NULL) return why;
    return admin_order(r->admin, &order) ? NULL : "the admin client has too many requests";
}
