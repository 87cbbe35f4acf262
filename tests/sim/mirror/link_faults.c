#include "tests/sim/mirror/link_faults.h"

#define TICK_US 100000
#define DELAY_MAX_US 300000

enum link_fault { LINK_HEALED, LINK_CUT, LINK_CUT_ONE_WAY, LINK_SLOW, LINK_RESET };

static void apply(struct sim_node *a, struct sim_node *b, enum link_fault fault, uint64_t delay_us)
{
    switch (fault) {
    case LINK_HEALED:
        sim_block_both(a, b, false);
        sim_link_delay(a, b, 0);
        sim_link_delay(b, a, 0);
        return;
    case LINK_CUT: sim_block_both(a, b, true); return;
    case LINK_CUT_ONE_WAY: sim_block(a, b, true); return;
    case LINK_SLOW: sim_link_delay(a, b, delay_us); return;
    case LINK_RESET: sim_reset_connections(a, b); return;
    }
}

static void apply_to_links(struct link_faults *f, enum link_fault fault, bool hits_all)
{
    uint64_t side = prng_range(&f->prng, 0, 1);
    uint64_t delay_us = prng_range(&f->prng, 1000, DELAY_MAX_US);
    const struct cluster *from = f->clusters[side], *to = f->clusters[1 - side];
    for (uint32_t i = 0; i < from->options.broker_count; i++) {
        for (uint32_t k = 0; k < to->options.broker_count; k++) {
            if (hits_all || prng_chance(&f->prng, 1, 2))
                apply(from->brokers[i].node, to->brokers[k].node, fault, delay_us);
        }
    }
}

static void inject(struct link_faults *f, uint64_t now_us)
{
    const struct cluster_options *o = &f->clusters[0]->options;
    enum link_fault fault = (enum link_fault)prng_range(&f->prng, LINK_CUT, LINK_RESET);
    apply_to_links(f, fault, prng_chance(&f->prng, 1, 2));
    f->counts->link_faults++;
    f->end_us = now_us + prng_range(&f->prng, 1, o->fault_length_ms) * 1000;
    f->next_us = f->end_us + prng_range(&f->prng, 1, 2 * o->mirror.link_pause_ms) * 1000;
}

static void on_tick(void *faults)
{
    struct link_faults *f = faults;
    struct sim *sim = f->clusters[0]->sim;
    uint64_t now_us = sim_now_us(sim);
    bool has_faults = f->is_on && f->clusters[0]->options.mirror.link_pause_ms > 0;
    if (f->is_cut) {
        apply_to_links(f, LINK_CUT, true);
    } else if (f->end_us != 0 && now_us >= f->end_us) {
        apply_to_links(f, LINK_HEALED, true);
        f->end_us = 0;
    } else if (has_faults && now_us >= f->next_us) {
        inject(f, now_us);
    }
    sim_at(sim, now_us + TICK_US, on_tick, f);
}

void link_faults_cut(struct link_faults *f, bool is_cut)
{
    f->is_cut = is_cut;
    apply_to_links(f, is_cut ? LINK_CUT : LINK_HEALED, true);
}

void link_faults_open(struct link_faults *f, struct cluster *a, struct cluster *b,
                      struct mirror_counts *counts)
{
    *f =
        (struct link_faults){.clusters = {a, b}, .counts = counts, .prng = sim_prng(a->sim, 13000)};
    on_tick(f);
}
