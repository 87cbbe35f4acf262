/* `quorum recover` on a controller that has not finished joining, or has formed a new cluster. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/world/sim_files.h"

static struct cluster_rig rig;

/* Controller 1 gets a snapshot on an empty disk, and no entry after it, because the majority is
 * lost. Returns it, with all controllers down and the other two empty. */
static struct cluster_node *keep_only_a_snapshot(void)
{
    struct cluster_options o = cluster_rig_options(2, 1);
    o.controller_count = 3;
    o.controller.snapshot_entries = 1;
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, 1);
    struct cluster_node *all = rig.cluster.controllers;
    cluster_rig_run_ms(&rig, 1000);
    while (cluster_active(&rig.cluster) == all[0].controller) {
        sim_node_kill(all[0].node);
        cluster_rig_run_ms(&rig, 5000);
        cluster_start(&all[0]);
        cluster_rig_run_ms(&rig, 1000);
    }
    const struct controller *active = cluster_active(&rig.cluster);
    for (uint32_t i = 0; i < 3; i++) {
        if (all[i].controller != active) sim_node_kill(all[i].node);
    }
    sim_disk_wipe(all[0].node);
    cluster_start(&all[0]);
    cluster_rig_run_ms(&rig, 2000);
    cr_assert_gt(controller_image(all[0].controller)->topic_count, 0);
    for (uint32_t i = 0; i < 3; i++) sim_node_kill(all[i].node);
    for (uint32_t i = 1; i < 3; i++) sim_disk_wipe(all[i].node);
    cluster_rig_run_ms(&rig, 100);
    return &all[0];
}

Test(quorum_commands, a_snapshot_stores_the_cluster_id_and_suffices_for_a_recovery)
{
    const char *path = CLUSTER_LOG_DIR "/meta.properties";
    struct cluster_node *host = keep_only_a_snapshot();
    struct fs *fs = sim_node_fs(host->node);
    uint8_t *bytes = NULL;
    size_t size = 0;
    cr_assert_eq(fs_read_file(fs, path, 4096, &bytes, &size), 0);
    const uint8_t *line = memmem(bytes, size, "cluster.id=", strlen("cluster.id="));
    cr_expect_not_null(line);

    /* As after a crash between the two writes. */
    if (line != NULL) cr_assert_eq(fs_replace_file(fs, path, bytes, (size_t)(line - bytes)), 0);
    free(bytes);
    struct command_result r = command_run_on(host, "quorum recover controller.properties --yes");
    cr_assert_eq(r.status, 0, "%s%s", r.out, r.err);

    cluster_start(host);
    cluster_rig_run_ms(&rig, 2000);
    cr_assert_not_null(cluster_active(&rig.cluster));
    const struct meta_image *image = controller_image(cluster_active(&rig.cluster));
    cr_expect_not_null(meta_topic_by_name(image, slice_of_text("data")));
    cluster_rig_close(&rig);
}

static void restart(struct cluster_node *n)
{
    sim_node_kill(n->node);
    cluster_start(n);
    cluster_rig_run_ms(&rig, 5000);
}

/* The first disk and the controller are lost, while the second disk is unmounted. */
static void join_new_cluster(struct cluster_node *broker, struct cluster_node *controller)
{
    sim_node_kill(broker->node);
    sim_node_kill(controller->node);
    sim_disk_wipe(controller->node);
    sim_files_remove(broker->node, CLUSTER_LOG_DIR);
    sim_files_unmount(broker->node, CLUSTER_LOG_DIR_2);
    cluster_start(controller);
    restart(broker);
    cr_assert(broker->broker.shards[0]->has_served);
    sim_node_kill(broker->node);
    sim_files_mount(broker->node, CLUSTER_LOG_DIR_2);
}

Test(quorum_commands, a_broker_with_disks_of_two_clusters_halts_and_its_advice_keeps_the_records)
{
    struct cluster_options o = cluster_rig_options(1, 1);
    o.log_dir_count = 2;
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, 2);
    struct cluster_node *broker = rig.cluster.brokers, *host = rig.cluster.controllers;
    int32_t kept = sim_files_exist(broker->node, CLUSTER_LOG_DIR_2 "/data-1");
    cluster_rig_write(&rig, kept);
    cluster_rig_run_ms(&rig, 5000);
    join_new_cluster(broker, host);

    restart(broker);
    cr_assert_eq(sim_node_state(broker->node), SIM_DOWN);
    const char *why = sim_node_why_down(broker->node);
    cr_expect_not_null(strstr(why, "move the contents of the wrong directory"), "%s", why);

    struct fs *fs = sim_node_fs(broker->node);
    sim_files_move(broker->node, CLUSTER_LOG_DIR, "/unwanted");
    cr_assert_eq(fs_make_directories(fs, CLUSTER_LOG_DIR), 0);
    cr_assert_eq(fs_replace_file(fs, CLUSTER_LOG_DIR "/jackdaw-new-disk", "", 0), 0);
    sim_node_kill(host->node);
    cr_assert(
        command_copy_file(broker, CLUSTER_LOG_DIR_2 "/metadata.copy", host, "/b/metadata.copy"));
    struct command_result r =
        command_run_on(host, "quorum recover controller.properties --from-broker /b --yes");
    cr_assert_eq(r.status, 0, "%s%s", r.out, r.err);

    cluster_start(host);
    restart(broker);
    const struct partition *p = cluster_replica(broker, rig.topic_id, kept);
    cr_assert_not_null(p);
    cr_expect_eq(p->replica.high_watermark, 1);
    cluster_rig_close(&rig);
}
