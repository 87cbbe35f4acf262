#include "broker/partition/steps/recorder.h"

#include "broker/partition/replica/replica_record.h"
#include "broker/partition/replica/verdict_record.h"
#include "common/base/check.h"

static void begin_bank(struct partition_host *host)
{
    ring_switch_bank(&host->ring);
    host->recorder.slot_count = 0;
    ring_put_clock(&host->ring, env_now_ms(host->env), env_wall_ms(host->env));
}

static void put_state(struct partition *p, struct replica *replica)
{
    struct serializer to = ring_begin(&p->host->ring, REPLICA_RECORD_STATE);
    struct slice topic = slice_of_text(p->topic);
    p->recorder.generation = p->host->ring.generation;
    p->recorder.slot = p->host->recorder.slot_count++;
    serialize_u32(&to, &p->recorder.slot);
    serialize_slice(&to, &topic);
    serialize_i32(&to, &p->key.partition);
    serialize_bool(&to, &p->recorder.is_new_core);
    replica_serialize_state(&to, replica);
    p->recorder.is_new_core = false;
    CHECK(ring_put(&p->host->ring));
}

/* Ensures that the current bank holds the replica's state and has space for its next step. */
static void prepare(struct partition *p, struct replica *replica)
{
    if (!ring_has_space(&p->host->ring, REPLICA_RECORD_MAX_BYTES)) begin_bank(p->host);
    if (p->recorder.generation != p->host->ring.generation) put_state(p, replica);
}

void recorder_before_step(struct partition *p, const struct replica_event *event)
{
    if (!ring_is_on(&p->host->ring)) return;
    /* Whether a tick changes something is known only afterwards. */
    if (event->kind == REPLICA_TICK)
        p->host->recorder.before_tick = p->replica;
    else
        prepare(p, &p->replica);
}

static bool is_idle(const struct partition *p, const struct replica_effects *e)
{
    bool any =
        e->role_changed || e->isr_changed || e->watermark_moved || e->propose_isr || e->opened;
    return !any && p->replica.handover == p->host->recorder.before_tick.handover;
}

void recorder_after_step(struct partition *p, const struct replica_event *event,
                         const struct replica_effects *effects)
{
    struct ring *ring = &p->host->ring;
    if (!ring_is_on(ring)) return;
    if (event->kind == REPLICA_TICK && is_idle(p, effects)) return;
    if (CANARY(ring_forgets) && event->kind == REPLICA_FETCHED) return;
    if (event->kind == REPLICA_TICK) prepare(p, &p->host->recorder.before_tick);
    if (effects->role_changed || effects->propose_isr) ring->is_urgent = true;

    uint8_t entry[REPLICA_RECORD_MAX_BYTES];
    size_t size = replica_store_step(entry, p->recorder.slot, &p->replica, event, effects);
    ring_add(ring, slice_of(entry, size));
}

void recorder_on_verdict(struct partition *p, const struct verdict *v,
                         const struct log_facts *facts)
{
    struct ring *ring = &p->host->ring;
    if (!ring_is_on(ring)) return;
    if (!ring_has_space(ring, REPLICA_RECORD_MAX_BYTES)) begin_bank(p->host);

    struct verdict_record record = {.now_ms = env_now_ms(p->host->env),
                                    .topic = slice_of_text(p->topic),
                                    .partition = p->key.partition,
                                    .verdict = *v,
                                    .has_facts = facts != NULL};
    if (facts != NULL) record.facts = *facts;
    struct serializer to = ring_begin(ring, REPLICA_RECORD_VERDICT);
    verdict_serialize(&to, &record);
    CHECK(ring_put(ring));
}

void recorder_on_new_core(struct partition *p)
{
    p->recorder.generation = 0;
    p->recorder.is_new_core = true;
}
