#include "tests/sim/tiered/store_faults.h"

#include <string.h>

#define DAMAGE_ATTEMPTS 20

static void call_within(struct store_faults *f, uint64_t max_ms, void (*call)(void *faults))
{
    struct sim *sim = f->cluster->sim;
    sim_at(sim, sim_now_us(sim) + prng_range(&f->prng, 1, max_ms) * 1000, call, f);
}

static enum sim_s3_outage draw_outage(struct store_faults *f)
{
    return (enum sim_s3_outage)prng_range(&f->prng, OUTAGE_RESETS, OUTAGE_DENIES);
}

static void switch_outage(void *faults)
{
    struct store_faults *f = faults;
    struct cluster *c = f->cluster;
    f->has_outage_timer = !f->is_over;
    if (f->is_over) return;

    if (c->s3.outage != OUTAGE_NONE) {
        if (!f->is_held) c->s3.outage = OUTAGE_NONE;
        call_within(f, 2 * c->options.tier.outage_pause_ms, switch_outage);
        return;
    }
    uint64_t index = prng_range(&f->prng, 0, c->options.broker_count - 1);
    c->s3.outage = draw_outage(f);
    c->s3.outage_node = prng_chance(&f->prng, 1, 3) ? c->brokers[index].node : NULL;
    call_within(f, c->options.fault_length_ms, switch_outage);
}

static void repair_objects(struct sim_bucket *b)
{
    for (uint32_t i = 0; i < b->count; i++) {
        if (!b->objects[i]->stays_damaged) b->objects[i]->damage = DAMAGE_NONE;
    }
}

/* No manifest is lost: a leader would then adopt another one, and drop records for good. */
static void damage_objects(void *faults)
{
    struct store_faults *f = faults;
    struct sim_bucket *b = &f->cluster->s3.bucket;
    f->has_damage_timer = !f->is_over;
    if (f->is_over) return;

    repair_objects(b);
    for (uint32_t i = 0; i < DAMAGE_ATTEMPTS && b->count > 0; i++) {
        struct sim_object *o = b->objects[prng_range(&f->prng, 0, b->count - 1)];
        if (o->bytes == NULL || strstr(o->key, "/topics/") == NULL) continue;
        o->damage = (enum sim_damage)prng_range(&f->prng, DAMAGE_LOST, DAMAGE_SHORT);
        if (strstr(o->key, "/manifests/") != NULL) o->damage = DAMAGE_FLIPPED;
        o->damaged_bit = prng_range(&f->prng, 0, 8 * buf_slice(o->bytes).size - 1);
    }
    call_within(f, 4000, damage_objects);
}

void store_faults_resume(struct store_faults *f)
{
    const struct tier_run_options *o = &f->cluster->options.tier;
    f->is_over = false;
    f->cluster->s3.faults = o->faults;
    if (o->outage_pause_ms > 0 && !f->has_outage_timer)
        call_within(f, o->outage_pause_ms, switch_outage);
    if (o->damages_objects && !f->has_damage_timer) call_within(f, 4000, damage_objects);
    f->has_outage_timer = f->has_damage_timer = true;
}

void store_faults_begin(struct store_faults *f, struct cluster *cluster)
{
    *f = (struct store_faults){.cluster = cluster,
                               .prng = sim_prng(cluster->sim, cluster->options.salt + 12100)};
    store_faults_resume(f);
}

void store_faults_hold(struct store_faults *f, bool is_down)
{
    f->is_held = is_down;
    f->cluster->s3.outage = is_down ? draw_outage(f) : OUTAGE_NONE;
    f->cluster->s3.outage_node = NULL;
}

void store_faults_end(struct store_faults *f, bool stays_down)
{
    struct sim_s3 *s3 = &f->cluster->s3;
    f->is_over = true;
    repair_objects(&s3->bucket);
    s3->faults = (struct sim_s3_faults){.delay_max_ms = 10};
    s3->outage = stays_down ? draw_outage(f) : OUTAGE_NONE;
    s3->outage_node = NULL;
}
