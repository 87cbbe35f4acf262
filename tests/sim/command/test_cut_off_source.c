/* A mirror leaves a broker of its source that has lost its controller. */
#include <criterion/criterion.h>

#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/cluster_rig.h"

static struct cluster_rig rig;
static struct cluster target;

static void run(const char *line)
{
    struct command_result r = command_run(&target, "%s", line);
    cr_assert_eq(r.status, 0, "%s: %d\n%s%s", line, r.status, r.out, r.err);
}

static void open_mirror(void)
{
    struct cluster_options source = cluster_rig_options(2, 1), o = cluster_rig_options(1, 1);
    cluster_rig_open(&rig, &source);
    cluster_rig_create_topic(&rig, 1);
    (void)snprintf(o.prefix, sizeof o.prefix, "b.");
    cluster_open_in(&target, &o, rig.cluster.sim);
    cluster_start_all(&target);
    run("health --wait 30");
    run("mirror create m --from broker-1:9092,broker-2:9092 --set mirror.replication.factor=1 "
        "--wait");
}

static void close_all(void)
{
    cluster_rig_close(&rig);
    cluster_close(&target);
}

static void cut_off_first(void)
{
    sim_block_both(rig.cluster.brokers[0].node, rig.cluster.controllers[0].node, true);
}

static void expect_copy_of_new_topic(void)
{
    cluster_rig_run_ms(&rig, 20000);
    run("topics create new --replication-factor 1 -b broker-2:9092");
    cluster_rig_run_ms(&rig, 180000);
    const struct meta_image *image = controller_image(cluster_active(&target));
    cr_expect_not_null(meta_topic_by_name(image, slice_of_text("new")));
}

TestSuite(cut_off_source, .init = open_mirror, .fini = close_all);

Test(cut_off_source, a_mirror_leaves_a_broker_that_lists_another_one)
{
    cut_off_first();
    expect_copy_of_new_topic();
}

Test(cut_off_source, a_mirror_leaves_a_broker_that_lists_only_itself)
{
    sim_node_stop(rig.cluster.brokers[1].node);
    cluster_rig_run_ms(&rig, 60000);
    cut_off_first();
    cluster_start(&rig.cluster.brokers[1]);
    expect_copy_of_new_topic();
}
