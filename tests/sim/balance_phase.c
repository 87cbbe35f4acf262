#include "tests/sim/balance_phase.h"

#include "proto/config/topic_configs.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/oracles/balancer.h"

#define BALANCE_MAX_MS 120000u
#define STEP_MS 100u
#define QUIET_INTERVALS 15 /* Longer than any wait of the balancer. */
#define FOREVER_US (3600ull * 1000 * 1000)

static void start_call(void *node)
{
    struct cluster_node *n = node;
    if (n->busy == 0) cluster_start(n);
}

void balance_phase_add_brokers(struct nemesis *n)
{
    const struct cluster_options *o = &n->cluster->options;
    for (uint32_t i = o->first_broker_count; i < o->broker_count; i++) {
        uint64_t at_us = nemesis_now_us(n) + prng_range(&n->prng, 1, o->duration_ms) * 1000;
        sim_at(n->cluster->sim, at_us, start_call, &n->cluster->brokers[i]);
    }
}

/* A balance by this oracle may precede the planner's last moves, so it waits for a quiet time. */
static bool await_balance(struct nemesis *n, const char *when)
{
    struct sim *sim = n->cluster->sim;
    const struct oracles *o = n->oracles;
    uint64_t quiet_ms =
        (uint64_t)cluster_config_number(&o->committed_image, BALANCER_INTERVAL) * QUIET_INTERVALS;
    uint64_t decision_count = o->balancer.decision_count, since_ms = 0;
    char text[200];
    const char *last_reason = "no quiet time has passed";
    for (uint64_t ms = 0; ms < BALANCE_MAX_MS; ms += STEP_MS) {
        if (!sim_run_for_ms(sim, STEP_MS)) return false;
        const char *left = balancer_what_is_left(&o->committed_image, text, sizeof text);
        if (left == NULL && o->balancer.decision_count != decision_count)
            left = "the balancer still moves replicas";
        if (left != NULL) {
            since_ms = ms;
            last_reason = left;
        }
        decision_count = o->balancer.decision_count;
        if (ms - since_ms >= quiet_ms) return true;
    }
    sim_violation(sim, "[balance] %u ms %s: %s", BALANCE_MAX_MS, when, last_reason);
    return false;
}

static bool has_only_replica(const struct meta_image *image, const struct cluster_node *node)
{
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct id_set *replicas = &t->partitions[i].replicas;
            if (replicas->count == 1 && id_set_has(replicas, (int32_t)node->index + 1)) return true;
        }
    }
    return false;
}

/* Returns a broker whose replicas the others can take, or NULL. */
static struct cluster_node *draw_victim(struct nemesis *n)
{
    const struct meta_image *image = &n->oracles->committed_image;
    struct cluster_node *serving[CLUSTER_BROKERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < n->cluster->options.broker_count; i++) {
        if (!broker_is_drained(image, (int32_t)i + 1)) serving[count++] = &n->cluster->brokers[i];
    }
    bool has_room = count > n->cluster->options.first_broker_count;
    /* In a mirror's target, a reassignment may have the source's replication factor. */
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++)
            has_room &= count > t->partitions[i].replicas.count;
    }
    if (!has_room) return NULL;

    uint64_t first = prng_range(&n->prng, 0, count - 1);
    for (uint32_t i = 0; i < count; i++) {
        struct cluster_node *node = serving[(first + i) % count];
        if (!has_only_replica(image, node)) return node;
    }
    return NULL;
}

bool balance_phase_run(struct nemesis *n)
{
    if (!await_balance(n, "after the faults")) return false;
    struct cluster_node *victim = draw_victim(n);
    if (victim == NULL) return true;

    nemesis_inject(n, FAULT_kill_broker, victim, NULL, FOREVER_US);
    uint32_t session_ms = n->cluster->options.controller.broker_session_timeout_ms;
    if (!sim_run_for_ms(n->cluster->sim, session_ms)) return false;
    if (!await_balance(n, "after a broker was lost")) return false;

    bool may_wipe = n->oracles->committed_image.deleted == NULL && !ledger_is_only_witness(victim);
    if (may_wipe && prng_chance(&n->prng, 1, 2)) nemesis_wipe(n, victim);
    nemesis_end(n);
    return await_balance(n, "after a broker has returned");
}
