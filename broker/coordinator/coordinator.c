#include "broker/coordinator/coordinator.h"

#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/confirmation.h"
#include "broker/coordinator/load.h"
#include "broker/coordinator/requests.h"
#include "broker/coordinator/writes.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/write/markers.h"
#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"

#define ARENA_BYTES (16u << 20) /* Touched only as far as it is used. */
#define RESPONSE_MAX_BYTES (128u << 20)

void coordinators_init(struct coordinators *cs, const struct coordinator_ops *ops, struct env *env,
                       const struct broker_options *options)
{
    *cs = (struct coordinators){.ops = ops, .env = env, .options = options};
    cs->arena = (struct arena){.base = malloc(ARENA_BYTES), .size = ARENA_BYTES};
    CHECK(cs->arena.base != NULL);
    cs->out = writer_with(RESPONSE_MAX_BYTES);
    TAILQ_INIT(&cs->unconfirmed);
    TAILQ_INIT(&cs->finished);
    TAILQ_INIT(&cs->busy);
}

static void become_idle(struct coordinator *c)
{
    if (!c->is_busy) return;
    c->is_busy = false;
    TAILQ_REMOVE(&c->host->busy, c, busy_link);
}

static void begin(struct coordinators *cs, struct partition *p)
{
    struct coordinator *c = cs->ops->create(cs);
    *c = (struct coordinator){
        .host = cs,
        .partition = p,
        .key = p->key,
        .leader_epoch = p->replica.leader_epoch,
        .load_at = journal_start(p->journal),
        .load_end = journal_assigned(p->journal),
        .load_began_ms = env_now_ms(cs->env),
    };
    TAILQ_INIT(&c->queued);
    TAILQ_INIT(&c->appended);
    HASH_ADD(hh, cs->table, key, sizeof c->key, c);
    if (cs->ops->on_marker != NULL) markers_observe(p, coordinator_on_marker, c);
    coordinator_wake(c);
}

static void end(struct coordinator *c, bool is_closing)
{
    coordinator_drop_writes(c, is_closing ? WRITE_CLOSED : WRITE_DROPPED);
    markers_observe(c->partition, NULL, NULL);
    load_cancel(c);
    become_idle(c);
    HASH_DEL(c->host->table, c);
    c->host->generation++;
    c->host->ops->destroy(c, is_closing);
}

void coordinators_close(struct coordinators *cs)
{
    while (cs->table != NULL) end(cs->table, true);
    free(cs->arena.base);
    writer_close(&cs->out);
    *cs = (struct coordinators){0};
}

void coordinators_on_moved(struct coordinators *cs, struct partition *p)
{
    if (strcmp(p->topic, cs->ops->topic) != 0) return;

    struct coordinator *c = coordinators_find(cs, &p->key);
    bool leads = partition_leads(p) && !partition_needs_download(p);
    if (c != NULL && (!leads || c->leader_epoch != p->replica.leader_epoch)) {
        end(c, false);
        c = NULL;
    }
    if (!leads) return;
    if (c == NULL) {
        begin(cs, p);
    } else {
        /* A full disk removes the batches that were not written. */
        int64_t log_end = journal_assigned(p->journal);
        if (c->load_end > log_end) c->load_end = log_end;
        coordinator_lose_writes(c, log_end, KAFKA_KAFKA_STORAGE_ERROR);
    }
}

void coordinators_on_job(struct job *job)
{
    load_on_job(job);
}

/* Returns whether the coordinator stays busy. */
static bool turn_of(struct coordinator *c)
{
    if (c->state == COORDINATOR_LOADING) {
        if (!load_continue(c)) return true;
        c->state = COORDINATOR_ACTIVE;
        c->host->ops->on_loaded(c);
    }
    coordinator_writes_turn(c);
    return !TAILQ_EMPTY(&c->queued) || !TAILQ_EMPTY(&c->appended) || c->markers != NULL;
}

uint64_t coordinators_turn(struct coordinators *cs)
{
    uint64_t next_ms = ENV_NEVER;
    cs->is_loading = false;
    if (TAILQ_EMPTY(&cs->busy) && TAILQ_EMPTY(&cs->unconfirmed)) return ENV_NEVER;

    struct coordinator *c, *next;
    for (c = TAILQ_FIRST(&cs->busy); c != NULL; c = next) {
        bool is_busy = turn_of(c);
        next = TAILQ_NEXT(c, busy_link);
        if (!is_busy) become_idle(c);
        uint64_t deadline_ms = coordinator_writes_deadline(c);
        if (deadline_ms < next_ms) next_ms = deadline_ms;
    }
    uint64_t confirmations_ms = confirmations_turn(cs);
    if (confirmations_ms < next_ms) next_ms = confirmations_ms;
    return cs->is_loading ? env_now_ms(cs->env) : next_ms;
}
