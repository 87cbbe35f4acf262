/* All hosts lose power, and the replica with the longest log returns first but starts slowly
 * (DESIGN.md, replication rule 10). */
#include <criterion/criterion.h>
#include <stdio.h>

#include "common/base/canary.h"
#include "tests/sim/scenarios/cluster_rig.h"

#define BROKERS 3
#define FIRST_ID 1
#define SLOW_LINK_US 80000
#define LIMIT_US 60000000

static const struct meta_image *image(const struct cluster_rig *r)
{
    const struct controller *active = cluster_active(&r->cluster);
    return active == NULL ? NULL : controller_tentative(active);
}

static const struct meta_partition *partition(const struct cluster_rig *r)
{
    return image(r) == NULL ? NULL : meta_partition_find(image(r), r->topic_id, 0);
}

static bool has_first_registered(void *arg)
{
    const struct meta_partition *p = partition(arg);
    return p != NULL && !id_set_has(&p->isr, FIRST_ID);
}

static bool has_no_isr(void *arg)
{
    return partition(arg)->isr.count == 0;
}

static bool has_leader(void *arg)
{
    return partition(arg)->leader != META_NOBODY;
}

static void run_until(struct cluster_rig *r, bool (*is_done)(void *arg))
{
    struct sim *sim = r->cluster.sim;
    cr_assert(sim_run_while_not(sim, is_done, r, sim_now_us(sim) + LIMIT_US));
}

static void boot(struct cluster_node *n)
{
    sim_node_boot(n->node);
    cluster_start(n);
}

/* Runs until all brokers have registered again. Only the first one has the second record. */
static void lose_power(struct cluster_rig *r)
{
    struct cluster_options o = cluster_rig_options(BROKERS, 1);
    struct node_options *node = &o.broker.node;
    (void)snprintf(node->seeds[node->seed_count++], sizeof node->seeds[0],
                   "log.flush.interval.messages=1");
    cluster_rig_open(r, &o);
    cluster_rig_create_topic(r, 1);
    cluster_rig_write(r, 0);

    struct cluster_node *brokers = r->cluster.brokers, *controller = &r->cluster.controllers[0];
    for (uint32_t i = 1; i < BROKERS; i++) sim_node_power_fail(brokers[i].node);
    r->acks = 1;
    cluster_rig_write(r, 0);
    sim_node_power_fail(controller->node);
    sim_node_power_fail(brokers[0].node);

    sim_link_delay(controller->node, brokers[0].node, SLOW_LINK_US);
    boot(controller);
    boot(&brokers[0]);
    run_until(r, has_first_registered);
    for (uint32_t i = 1; i < BROKERS; i++) boot(&brokers[i]);
    run_until(r, has_no_isr);
    cr_assert(meta_broker_find(image(r), FIRST_ID)->fenced);
    cr_assert_not(id_set_has(&partition(r)->last_known_elr, FIRST_ID));
}

static int64_t recovered_end(void)
{
    struct cluster_rig r;
    lose_power(&r);
    run_until(&r, has_leader);
    r.leader = (uint32_t)partition(&r)->leader - 1;
    cluster_rig_run_ms(&r, 1000);
    int64_t end = journal_written(cluster_rig_partition(&r, 0)->journal);
    cluster_rig_close(&r);
    return end;
}

Test(cluster_recovery, the_longest_log_is_elected_although_its_broker_starts_slowly)
{
    cr_expect_eq(recovered_end(), 2);
}

Test(cluster_recovery, a_recovery_that_does_not_wait_is_noticed)
{
    canary_active = CANARY_recover_early;
    cr_expect_eq(recovered_end(), 1);
}

Test(cluster_recovery, the_others_recover_if_the_first_broker_never_finishes_its_start)
{
    void (*const faults[])(struct sim_node *) = {sim_node_kill, sim_node_pause};
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        struct cluster_rig r;
        lose_power(&r);
        faults[i](r.cluster.brokers[0].node);
        run_until(&r, has_leader);
        cr_expect_neq(partition(&r)->leader, FIRST_ID);
        cluster_rig_close(&r);
    }
}
