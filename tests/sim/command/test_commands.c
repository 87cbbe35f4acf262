/* Each verb that the manual names for a recovery runs in the simulator, and has its effect. */
#include <criterion/criterion.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/read/position.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/executor.h"
#include "broker/tier/status.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/admin/delete_topics.h"
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"
#include "tests/sim/world/sim_files.h"
#include "tests/sim/world/sim_guest.h"

#define REPLICA_DIR CLUSTER_LOG_DIR "/data-0"

static struct cluster_rig rig;
static struct cluster other;
static struct command_result last;

#define WAIT(condition)                                               \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 20) {     \
        cr_assert_lt(waited_ms, 200000, "timed out: %s", #condition); \
        cluster_rig_run_ms(&rig, 20);                                 \
    }

#define EXPECT(expected, call)                                                            \
    do {                                                                                  \
        last = (call);                                                                    \
        cr_assert_eq(last.status, expected, "%d\n%s%s", last.status, last.out, last.err); \
    } while (0)
#define RUN(...) EXPECT(0, command_run(&rig.cluster, __VA_ARGS__))
#define RUN_OTHER(...) EXPECT(0, command_run(&other, __VA_ARGS__))
#define SAYS(text) \
    cr_assert(strstr(last.out, text) || strstr(last.err, text), "%s%s", last.out, last.err)

static struct cluster_node *broker(int32_t id)
{
    return &rig.cluster.brokers[id - 1];
}

static const struct meta_image *image_of(const struct cluster *c)
{
    WAIT(cluster_active(c) != NULL);
    return controller_image(cluster_active(c));
}

static const struct meta_topic *topic_of(const struct cluster *c, const char *name)
{
    return meta_topic_by_name(image_of(c), slice_of_text(name));
}

static const struct meta_partition *state(void)
{
    return &topic_of(&rig.cluster, "data")->partitions[0];
}

/* Returns the high watermark of the leader of partition 0, or -1. */
static int64_t end_of(const struct cluster *c, const char *name)
{
    const struct meta_topic *t = topic_of(c, name);
    if (t == NULL || t->partitions[0].leader < 1) return -1;
    const struct partition *p = cluster_replica(&c->brokers[t->partitions[0].leader - 1], t->id, 0);
    return p != NULL ? p->replica.high_watermark : -1;
}

static void kill_broker(int32_t id)
{
    sim_node_kill(broker(id)->node);
    WAIT(meta_broker_find(image_of(&rig.cluster), id)->fenced);
}

static void start_broker(int32_t id)
{
    cluster_start(broker(id));
    WAIT(!meta_broker_find(image_of(&rig.cluster), id)->fenced);
}

/* The client reads the clock only in a turn. */
static void find_leader(void)
{
    WAIT(end_of(&rig.cluster, "data") >= 0);
    sim_node_wake(rig.client.node);
    cluster_rig_run_ms(&rig, 200);
    rig.leader = (uint32_t)state()->leader - 1;
}

static void write_records(uint32_t count)
{
    find_leader();
    upload_rig_fill(&rig, 0, count);
}

static void open_with(struct cluster_options o)
{
    o.world.verbose = getenv("VERBOSE") != NULL;
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, 1);
    write_records(5);
}

static void open_other(struct cluster_options o)
{
    (void)snprintf(o.prefix, sizeof o.prefix, "b.");
    cluster_open_in(&other, &o, rig.cluster.sim);
    cluster_start_all(&other);
    RUN_OTHER("health --wait 30");
}

static void close_all(void)
{
    cluster_rig_close(&rig);
    cluster_close(&other);
}

/* ---- The process. ---- */

static uint64_t trace_of_some_commands(void)
{
    open_with(cluster_rig_options(2, 1));
    for (int i = 0; i < 2; i++) {
        RUN("topics trim data-0 --before-offset 1");
        SAYS("topics trim acts on the cluster at broker-1:9092,broker-2:9092");
    }
    RUN("why data --json");
    cr_assert_not_null(command_json(last));
    EXPECT(2, command_run(&rig.cluster, "topics 'no such subcommand'"));
    SAYS("no such subcommand");
    uint64_t hash = sim_trace_hash(rig.cluster.sim);
    cluster_rig_close(&rig);
    return hash;
}

Test(commands, each_command_is_a_new_process_with_the_same_trace)
{
    uint64_t first = trace_of_some_commands();
    cr_assert_eq(trace_of_some_commands(), first);
}

static bool never(void *arg)
{
    (void)arg;
    return false;
}

Test(commands, success_without_the_effect_is_a_violation)
{
    open_with(cluster_rig_options(1, 1));
    EXPECT(0, command_run_checked(&rig.cluster, never, NULL, "brokers list"));
    cr_assert_not_null(strstr(sim_violated(rig.cluster.sim), "[command] `jackdaw brokers list`"));
    cluster_close(&rig.cluster);
    client_close(&rig.client);
}

static void cut_power(void *node)
{
    sim_node_power_fail(node);
}

Test(commands, a_command_ends_with_the_power_of_its_host)
{
    open_with(cluster_rig_options(2, 1));
    sim_at(rig.cluster.sim, sim_now_us(rig.cluster.sim) + 1, cut_power, broker(2)->node);
    EXPECT(COMMAND_KILLED, command_run_on(broker(2), "doctor"));
    RUN("brokers list");
    cluster_rig_close(&rig);
}

Test(commands, a_verb_that_needs_librdkafka_fails_a_check, .signal = SIGABRT)
{
    open_with(cluster_rig_options(1, 1));
    (void)command_run(&rig.cluster, "bench --records 1");
}

/* ---- Partitions and brokers. ---- */

Test(commands, topics_are_trimmed_elected_and_undeleted)
{
    open_with(cluster_rig_options(3, 1));
    RUN("topics trim data-0 --before-offset 3");
    cr_assert_eq(partition_log_start(cluster_rig_partition(&rig, 0)), 3);

    kill_broker(1);
    start_broker(1);
    WAIT(state()->isr.count == 3);
    RUN("topics elect data");
    cr_assert_eq(state()->leader, 1);

    RUN("topics create more --partitions 1");
    RUN("topics partitions more --partitions 2");
    RUN("topics delete data");
    cr_assert_null(topic_of(&rig.cluster, "data"));
    RUN("topics undelete data");
    WAIT(end_of(&rig.cluster, "data") == 5);
    RUN("topics describe data");
    RUN("txn hanging");
    RUN("features");
    RUN("disks");
    RUN("cluster");
    cluster_rig_close(&rig);
}

Test(commands, a_broker_is_drained_and_removed_and_the_rest_balanced)
{
    open_with(cluster_rig_options(3, 1));
    RUN("partitions move data-0 --to 1,2 --fewer --wait");
    RUN("brokers drain 1");
    cr_assert_eq(state()->leader, 2);
    EXPECT(3, command_run(&rig.cluster, "brokers remove 1"));
    cr_assert(!id_set_has(&state()->replicas, 1));
    kill_broker(1);
    RUN("brokers remove 1");
    cr_assert_null(meta_broker_find(image_of(&rig.cluster), 1));

    RUN("balance cancel");
    RUN("balance show");
    SAYS("paused");
    RUN("balance resume");
    RUN("balance apply --wait");
    cr_assert_eq(end_of(&rig.cluster, "data"), 5);
    cluster_rig_close(&rig);
}

/* Broker 1 sets ten records aside, and the partition goes on with five. */
static void set_a_copy_aside(void)
{
    open_with(cluster_rig_options(3, 1));
    RUN("partitions move data-0 --to 1,2 --fewer --wait");
    kill_broker(2);
    write_records(5);
    kill_broker(1);
    start_broker(2);
    EXPECT(1, command_run(&rig.cluster, "why data-0"));
    SAYS("partitions recover");
    RUN("partitions recover data-0 --yes");
    WAIT(end_of(&rig.cluster, "data") == 5);

    RUN("partitions move data-0 --to 2,3 --wait");
    start_broker(1);
    cluster_rig_run_ms(&rig, 20000);
}

Test(commands, a_corrupt_copy_fails_the_recovery_at_once_and_is_repaired)
{
    char path[FS_PATH_MAX];
    set_a_copy_aside();
    RUN("partitions recover data-0 --json");
    const json_t *copies = json_object_get(json_array_get(command_json(last), 0), "copies");
    (void)snprintf(path, sizeof path, "%s/00000000000000000000.log",
                   json_string_value(json_object_get(json_array_get(copies, 0), "path")));
    cr_assert_eq(sim_disk_flip(broker(1)->node, path, 9, 1), 0); /* The first length. */

    uint64_t from_us = sim_now_us(rig.cluster.sim);
    EXPECT(1, command_run(&rig.cluster, "partitions recover data-0 --yes"));
    SAYS("jackdaw log repair");
    cr_assert_lt(sim_now_us(rig.cluster.sim) - from_us, 5000000);
    kill_broker(1);
    EXPECT(0, command_run_on(broker(1), "log repair " REPLICA_DIR " --yes"));
    start_broker(1);
    WAIT(end_of(&rig.cluster, "data") == 10);
    cluster_rig_close(&rig);
}

Test(commands, a_partition_is_recovered_and_then_takes_a_copy_that_was_set_aside)
{
    set_a_copy_aside();
    EXPECT(1, command_run(&rig.cluster, "doctor"));
    SAYS("aside");
    kill_broker(1);
    EXPECT(1, command_run(&rig.cluster, "brokers remove 1"));
    SAYS("data-0: broker 1 has reported");
    start_broker(1);
    RUN("partitions recover data-0 --yes");
    WAIT(end_of(&rig.cluster, "data") == 10);
    cluster_rig_close(&rig);
}

/* Broker 2 has records of the last leader, so its high watermark does not matter. */
Test(commands, why_and_doctor_name_the_lost_offsets_also_after_a_restart)
{
    open_with(cluster_rig_options(2, 1));
    kill_broker(2);
    write_records(5);
    cr_assert_eq(state()->leader_epoch, 0);
    kill_broker(1);
    sim_files_remove(broker(2)->node, CLUSTER_LOG_DIR "/offset-checkpoint");
    start_broker(2);
    RUN("topics elect data-0 --unclean");
    for (int i = 0; i < 2; i++) {
        WAIT(end_of(&rig.cluster, "data") == 5);
        cluster_rig_run_ms(&rig, 100);
        RUN("why data-0");
        SAYS("Committed records from offset 5 on may be lost.");
        EXPECT(1, command_run(&rig.cluster, "doctor"));
        SAYS("data-0 from offset 5 on");
        kill_broker(2);
        start_broker(2);
    }
    RUN("partitions accept-loss data-0 --yes");
    WAIT(known_losses_state(state()->losses) == LOSS_STATE_NONE);
    cluster_rig_close(&rig);
}

/* The partition is idle, so no record shows that broker 3 has followed the elected leader. */
Test(commands, a_later_clean_election_reports_no_loss)
{
    open_with(cluster_rig_options(3, 1));
    kill_broker(2);
    kill_broker(3);
    kill_broker(1);
    sim_disk_wipe(broker(1)->node);
    sim_files_remove(broker(2)->node, CLUSTER_LOG_DIR "/last-run-checkpoint");
    sim_files_remove(broker(3)->node, CLUSTER_LOG_DIR "/last-run-checkpoint");
    cluster_start_all(&rig.cluster);
    WAIT(state()->isr.count == 3);
    cr_assert_eq(state()->leader, 2);
    cluster_rig_run_ms(&rig, 100);
    kill_broker(1);
    kill_broker(2);
    kill_broker(3);
    start_broker(3);
    WAIT(state()->leader == 3);
    start_broker(2);
    cluster_rig_run_ms(&rig, 100);
    RUN("why data-0");
    SAYS("Committed records from offset 5 on are lost.");
    cr_expect_eq(state()->losses->count, 1);
    cluster_rig_close(&rig);
}

Test(commands, a_log_is_repaired_on_its_host)
{
    open_with(cluster_rig_options(1, 1));
    EXPECT(1, command_run_on(broker(1), "log repair " REPLICA_DIR " --yes"));
    SAYS("is running");
    sim_node_stop(broker(1)->node);
    WAIT(sim_node_state(broker(1)->node) == SIM_DOWN);
    cr_assert_eq(sim_disk_flip(broker(1)->node, REPLICA_DIR "/00000000000000000000.log", 700, 1),
                 0);
    EXPECT(1, command_run_on(broker(1), "log dump --summary " REPLICA_DIR));
    EXPECT(0, command_run_on(broker(1), "log repair " REPLICA_DIR " --yes"));
    SAYS("lost: offset 1\n");
    EXPECT(0, command_run_on(broker(1), "log dump --summary " REPLICA_DIR));
    start_broker(1);
    WAIT(end_of(&rig.cluster, "data") == 5);
    last = command_run(&rig.cluster, "why data-0");
    SAYS("Committed records at offset 1 are lost.");
    cluster_rig_close(&rig);
}

Test(commands, an_election_after_a_repair_names_the_offset_that_the_repair_has_lost)
{
    open_with(cluster_rig_options(1, 1));
    sim_node_stop(broker(1)->node);
    WAIT(sim_node_state(broker(1)->node) == SIM_DOWN);
    cr_assert_eq(sim_disk_flip(broker(1)->node, REPLICA_DIR "/00000000000000000000.log", 700, 1),
                 0);
    sim_files_remove(broker(1)->node, REPLICA_DIR "/.jackdaw-digest");
    cluster_start(broker(1));
    WAIT(id_set_has(&state()->offline, 1));
    kill_broker(1);
    EXPECT(0, command_run_on(broker(1), "log repair " REPLICA_DIR " --yes"));
    start_broker(1);
    WAIT(end_of(&rig.cluster, "data") == 5);
    last = command_run(&rig.cluster, "why data-0");
    SAYS("Committed records at offset 1 are lost.");
    cluster_rig_close(&rig);
}

/* ---- The quorum. ---- */

static void lose_controllers(uint32_t first)
{
    struct cluster_options o = cluster_rig_options(2, 1);
    o.controller_count = 3;
    open_with(o);
    cluster_rig_run_ms(&rig, 1000);
    EXPECT(1, command_run_on(&rig.cluster.controllers[0], "quorum recover controller.properties"));
    for (uint32_t i = 0; i < 3; i++) {
        sim_node_kill(rig.cluster.controllers[i].node);
        if (i >= first) sim_disk_wipe(rig.cluster.controllers[i].node);
    }
    cluster_rig_run_ms(&rig, 100);
}

static void rebuild_quorum(void)
{
    cluster_start(&rig.cluster.controllers[0]);
    cr_assert_eq(image_of(&rig.cluster)->voter_count, 1);
    for (uint32_t i = 1; i < 3; i++) {
        cluster_start(&rig.cluster.controllers[i]);
        cluster_rig_run_ms(&rig, 500);
        EXPECT(0, command_run_on(&rig.cluster.controllers[i],
                                 "quorum add %u@controller-%u:9093 --from " CLUSTER_LOG_DIR
                                 " --bootstrap-controller controller-1:9093",
                                 CLUSTER_CONTROLLER_ID(i), i + 1));
    }
    cr_assert_eq(image_of(&rig.cluster)->voter_count, 3);
    cluster_rig_run_ms(&rig, 10000);
    cluster_start_all(&rig.cluster);
    RUN("health --wait 60");
    WAIT(end_of(&rig.cluster, "data") == 5);
    cluster_rig_close(&rig);
}

Test(commands, the_quorum_is_recovered_from_a_controller)
{
    lose_controllers(1);
    EXPECT(0, command_run_on(&rig.cluster.controllers[0],
                             "quorum recover controller.properties --yes"));
    rebuild_quorum();
}

Test(commands, the_quorum_is_recovered_from_a_broker)
{
    struct cluster_node *host = &rig.cluster.controllers[0];
    lose_controllers(0);
    EXPECT(1, command_run_on(host, "quorum recover controller.properties --yes"));
    cr_assert(command_copy_file(broker(1), CLUSTER_LOG_DIR "/metadata.copy", host,
                                "/fetched/metadata.copy"));
    EXPECT(0, command_run_on(host, "quorum recover controller.properties --from-broker /fetched "
                                   "--yes"));
    rebuild_quorum();
}

/* Controller 1 becomes a voter with its disk unmounted. Returns whether its real disk, which knows
 * nothing of the votes since then, elects a leader with controller 2. */
static bool votes_with_replaced_disk(void)
{
    struct cluster_options o = cluster_rig_options(1, 1);
    o.controller_count = 3;
    open_with(o);
    struct cluster_node *all = rig.cluster.controllers;
    cluster_rig_run_ms(&rig, 1000);
    sim_node_kill(all[0].node);
    sim_files_unmount(all[0].node, CLUSTER_LOG_DIR);
    cluster_start(&all[0]);
    WAIT(image_of(&rig.cluster)->voters[0].is_learner);
    WAIT(!image_of(&rig.cluster)->voters[0].is_learner);
    cluster_rig_run_ms(&rig, 1000);

    for (uint32_t i = 0; i < 3; i++) sim_node_kill(all[i].node);
    sim_files_mount(all[0].node, CLUSTER_LOG_DIR);
    for (uint32_t i = 0; i < 2; i++) cluster_start(&all[i]);
    bool has_leader = false;
    for (uint32_t ms = 0; ms < 5000; ms++) {
        cluster_rig_run_ms(&rig, 1);
        has_leader |= cluster_active(&rig.cluster) != NULL;
    }
    cluster_start(&all[2]);
    RUN("health --wait 60");
    cluster_rig_close(&rig);
    return has_leader;
}

Test(commands, the_vote_of_a_replaced_disk_does_not_count)
{
    cr_expect(!votes_with_replaced_disk());
}

Test(commands, canary_a_replaced_disk_elects_a_leader)
{
    canary_active = CANARY_replaced_disk_votes;
    cr_expect(votes_with_replaced_disk());
}

/* ---- Mirrors. ---- */

static void open_mirror_with(struct cluster_options source)
{
    open_with(source);
    open_other(cluster_rig_options(2, 1));
    RUN_OTHER("mirror create m --from broker-1:9092 --set mirror.replication.factor=2 --wait");
    cr_assert_eq(end_of(&other, "data"), 5);
}

static void open_mirror(void)
{
    open_mirror_with(cluster_rig_options(1, 1));
}

Test(commands, a_mirror_is_paused_verified_promoted_and_reversed)
{
    open_mirror();
    RUN_OTHER("mirror pause m");
    write_records(2);
    RUN_OTHER("mirror describe m --json");
    cr_assert_str_eq(json_string_value(json_object_get(command_json(last), "state")), "paused");
    RUN_OTHER("mirror verify m");
    SAYS("the mirror is behind");
    RUN_OTHER("mirror alter m --rate 1MB");
    RUN_OTHER("mirror resume m --wait");
    RUN_OTHER("mirror sync m");
    RUN_OTHER("mirror verify m");
    SAYS("the same 7 records");
    RUN_OTHER("mirror check m");
    RUN_OTHER("mirror promote m");
    cr_assert(!meta_topic_is_mirrored(topic_of(&other, "data")));
    cr_assert_eq(end_of(&other, "data"), 7);

    write_records(1);
    EXPECT(1, command_run(&rig.cluster, "mirror create back --from b.broker-1:9092 --set "
                                        "mirror.replication.factor=1 --reverse"));
    RUN("mirror create back --from b.broker-1:9092 --set mirror.replication.factor=1 --reverse "
        "--yes --wait");
    WAIT(end_of(&rig.cluster, "data") == 7);
    close_all();
}

Test(commands, the_plan_for_a_mirrored_partition_uses_no_copy_that_is_set_aside)
{
    set_a_copy_aside();
    open_other(cluster_rig_options(1, 1));
    RUN_OTHER("mirror create m --from broker-1:9092 --set mirror.replication.factor=1 --wait");
    RUN_OTHER("mirror promote m");
    RUN("mirror create back --from b.broker-1:9092 --set mirror.replication.factor=1 --reverse "
        "--yes --wait");
    RUN("partitions recover data-0");
    SAYS("cannot be used while the topic is mirrored");
    cr_assert_null(strstr(last.out, "--yes"));
    close_all();
}

Test(commands, with_a_backup_from_before_a_rewind_the_loss_begins_at_the_rewind)
{
    open_mirror();
    RUN_OTHER("mirror promote m");
    write_records(3);
    struct sim_node *archive = sim_files_archive(rig.cluster.sim), *node = broker(1)->node;
    cluster_rig_run_ms(&rig, 65000); /* The checkpoint has the high watermark. */
    cr_assert(sim_files_copy(node, CLUSTER_LOG_DIR, archive, "/backup", SIM_COPY_CURRENT));
    kill_broker(1);
    start_broker(1);
    RUN("mirror create back --from b.broker-1:9092 --set mirror.replication.factor=1 --reverse "
        "--yes --wait");
    kill_broker(1);
    cr_assert(sim_files_copy(archive, "/backup", node, CLUSTER_LOG_DIR, SIM_COPY_CURRENT));
    start_broker(1);
    cluster_rig_run_ms(&rig, 1000);
    last = command_run(&rig.cluster, "why data-0");
    SAYS("Committed records from offset 5 on are lost.");
    cr_expect_eq(known_losses_state(state()->losses), LOSS_STATE_NONE, "it is copied again");
    close_all();
}

static void kill_before_checkpoint(void *arg)
{
    const struct partition *p = arg;
    if (p->checkpoint.is_stale) {
        sim_node_kill(broker(1)->node);
        return;
    }
    sim_at(rig.cluster.sim, sim_now_us(rig.cluster.sim) + 20, kill_before_checkpoint, arg);
}

/* Returns whether the crash has left the old checkpoint: a kill may let its write finish. */
static bool crash_in_rewind(uint64_t seed)
{
    struct cluster_options o = cluster_rig_options(1, 1);
    o.world.seed = seed;
    open_mirror_with(o);
    RUN_OTHER("mirror promote m");
    write_records(3);
    WAIT(cluster_rig_partition(&rig, 0)->checkpoint.stored.watermark == 8);
    cluster_rig_run_ms(&rig, 200);
    kill_before_checkpoint(cluster_rig_partition(&rig, 0));
    (void)command_run(&rig.cluster, "mirror create back --from b.broker-1:9092 --set "
                                    "mirror.replication.factor=1 --reverse --yes --timeout 4");
    WAIT(meta_broker_find(image_of(&rig.cluster), 1)->fenced);
    last = command_run_on(broker(1), "log dump --summary " REPLICA_DIR);
    bool is_short = last.status == 1;
    if (is_short) SAYS("the log ends at offset 5, but it had records up to offset 7");

    start_broker(1);
    WAIT(end_of(&rig.cluster, "data") == 5);
    RUN("mirror resume back --wait");
    RUN("mirror verify back");
    SAYS("the same 5 records");
    close_all();
    return is_short;
}

Test(commands, the_only_replica_continues_after_a_crash_in_a_rewind)
{
    for (uint64_t seed = 1; !crash_in_rewind(seed); seed++) cr_assert_lt(seed, 20);
}

Test(commands, a_mirror_fails_over_and_is_rewound)
{
    open_mirror();
    EXPECT(1, command_run(&other, "mirror failover m"));
    kill_broker(1);
    RUN_OTHER("mirror failover m data");
    cr_assert(!meta_topic_is_mirrored(topic_of(&other, "data")));
    start_broker(1);
    write_records(2);
    RUN_OTHER("mirror resume m data --rewind --yes --wait");
    WAIT(end_of(&other, "data") == 7);
    close_all();
}

/* Broker 1, which the command asks first, has not heard of the pause. */
Test(commands, a_mirror_is_resumed_through_a_broker_that_is_behind)
{
    open_mirror();
    sim_block(other.controllers[0].node, other.brokers[0].node, true);
    RUN_OTHER("mirror pause m -b b.broker-2:9092");
    last = command_run(&other, "mirror resume m --timeout 5");
    sim_heal_all(rig.cluster.sim);
    if (last.status != 0) RUN_OTHER("mirror resume m");
    write_records(1);
    WAIT(end_of(&other, "data") == 6);
    close_all();
}

static int64_t wall_ms(void)
{
    return SIM_WALL_START_MS + (int64_t)cluster_rig_now_ms(&rig);
}

/* Returns the time until which a failover calls the copy complete; 0: unknown. */
static int64_t complete_until_ms(const char *options)
{
    RUN_OTHER("mirror failover m --dry-run --json %s", options);
    return json_integer_value(json_object_get(command_json(last), "complete_until_ms"));
}

/* KIP-207: the restarted leader is alone, so its high watermark stays outdated. */
Test(commands, a_failover_does_not_trust_the_high_watermark_of_a_new_leader)
{
    open_with(cluster_rig_options(2, 1));
    open_other(cluster_rig_options(1, 1));
    RUN("configs set topic data min.insync.replicas=2");
    RUN_OTHER("mirror create m --from broker-1:9092,broker-2:9092 --set "
              "mirror.replication.factor=1 --wait");
    RUN_OTHER("mirror pause m");
    write_records(2);
    int64_t written_ms = wall_ms();
    sim_node_kill(broker(1)->node);
    kill_broker(2);
    WAIT(state()->leader == META_NOBODY);
    start_broker(1);
    WAIT(end_of(&rig.cluster, "data") >= 0);
    RUN_OTHER("mirror resume m");
    cluster_rig_run_ms(&rig, 5000);
    cr_assert_lt(end_of(&other, "data"), 7);
    cr_expect_leq(complete_until_ms("--force"), written_ms);

    start_broker(2);
    WAIT(end_of(&other, "data") == 7);
    cluster_rig_run_ms(&rig, 5000);
    for (int32_t id = 1; id <= 2; id++) sim_node_kill(broker(id)->node);
    int64_t lost_ms = wall_ms();
    cr_expect_gt(complete_until_ms(""), lost_ms - 1000);
    close_all();
}

Test(commands, a_broker_that_does_not_answer_does_not_make_the_time_of_a_failover_later)
{
    open_mirror();
    uint32_t leader = (uint32_t)topic_of(&other, "data")->partitions[0].leader - 1;
    char options[64];
    (void)snprintf(options, sizeof options, "--timeout 4 -b b.broker-%u:9092", leader + 1);
    sim_block(other.brokers[1 - leader].node,
              sim_guest(rig.cluster.sim, "b.operator", "b.operator"), true);
    sim_node_kill(broker(1)->node);
    int64_t lost_ms = wall_ms(), until_ms = complete_until_ms(options);
    cr_expect_gt(until_ms, lost_ms - 2000);
    cr_expect_leq(until_ms, lost_ms + 100);
    close_all();
}

/* The topic exists, but has too few replicas in sync to take a record. */
Test(commands, a_failover_names_no_time_for_a_copy_that_has_not_begun)
{
    open_with(cluster_rig_options(1, 1));
    open_other(cluster_rig_options(2, 1));
    RUN_OTHER("configs set cluster min.insync.replicas=2");
    sim_node_kill(other.brokers[1].node);
    WAIT(meta_broker_find(image_of(&other), 2)->fenced);
    RUN_OTHER("mirror create m --from broker-1:9092 --set mirror.replication.factor=2 "
              "--accept-missing");
    cluster_rig_run_ms(&rig, 6000);
    cr_assert_eq(end_of(&other, "data"), 0);
    cr_expect_eq(complete_until_ms("--force"), 0);
    close_all();
}

static int64_t local_start_of(const struct cluster *c)
{
    const struct meta_topic *t = topic_of(c, "data");
    int32_t id = t->partitions[0].leader;
    const struct partition *p = id < 1 ? NULL : cluster_replica(&c->brokers[id - 1], t->id, 0);
    return p != NULL ? journal_start(p->journal) : -1;
}

/* The logs diverge at 5. The leader has deleted the offsets below 10, so it does not compare them.
 * Its successor still has them. */
Test(commands, a_rewind_cuts_the_diverged_records_that_only_the_next_leader_has)
{
    open_with(cluster_rig_options(2, 1));
    open_other(cluster_rig_options(2, 1));
    kill_broker(2);
    write_records(5);
    RUN_OTHER("mirror create m --from broker-1:9092,broker-2:9092 --set "
              "mirror.replication.factor=2 --wait");
    RUN_OTHER("mirror promote m data");
    kill_broker(1);
    start_broker(2);
    RUN("partitions recover data-0 --yes");
    write_records(7);
    RUN("topics trim data-0 --before-offset 10");

    uint32_t leader = (uint32_t)topic_of(&other, "data")->partitions[0].leader - 1;
    sim_block(other.brokers[leader].node, other.brokers[1 - leader].node, true);
    struct broker_process *b = &other.brokers[leader].broker;
    struct shard *s = b->shards[shard_of_partition(&b->options, "data", 0) - 1];
    executor_raise_start(shard_partition(s, topic_of(&other, "data")->id, 0), 10, PROOF_REQUESTED);
    RUN_OTHER("mirror resume m data --rewind --yes");
    cluster_rig_run_ms(&rig, 200);
    cr_assert_eq(topic_of(&other, "data")->mirror->state, MIRROR_REWINDING);
    sim_node_kill(other.brokers[leader].node);
    WAIT(end_of(&other, "data") == 12);
    cr_expect_leq(topic_of(&other, "data")->mirror->cut_offsets[0], 5);
    close_all();
}

/* The logs diverge at 10. Both clusters have the offsets below 40 only in their buckets, and the
 * source cannot read its own at first. The mirror's log begins at `start`. Returns the offset to
 * which it rewinds. */
static int64_t rewind_in_outage(int start)
{
    static const char tiers[] = "remote.storage.enable=true local.retention.bytes=2000";
    struct cluster_options o = upload_rig_options(1);
    o.mirror.is_target = true;
    open_with(upload_rig_options(2));
    open_other(o);
    RUN("configs set topic data min.insync.replicas=1 segment.bytes=%d", UPLOAD_SEGMENT_BYTES);
    write_records(5);
    kill_broker(2);
    write_records(45);
    RUN_OTHER("mirror create m --from broker-1:9092,broker-2:9092 --set "
              "mirror.replication.factor=1 --wait");
    RUN_OTHER("mirror pause m");
    RUN_OTHER("configs set topic data %s", tiers);
    WAIT(local_start_of(&other) == 50);
    if (start > 0) {
        RUN_OTHER("mirror promote m data");
        RUN_OTHER("topics trim data-0 --before-offset %d", start);
        WAIT(topic_of(&other, "data")->partitions[0].tier->start == start);
    }

    kill_broker(1);
    start_broker(2);
    RUN("partitions recover data-0 --yes");
    write_records(35);
    RUN("configs set topic data %s", tiers);
    WAIT(local_start_of(&rig.cluster) == 40);
    RUN_OTHER("mirror resume m data --rewind --yes"); /* The mirror stays paused. */
    rig.cluster.s3.outage = OUTAGE_HANGS;
    kill_broker(2);
    start_broker(2);
    RUN_OTHER("mirror resume m");
    cluster_rig_run_ms(&rig, 10000);
    rig.cluster.s3.outage = OUTAGE_NONE;
    WAIT(topic_of(&other, "data")->mirror->state == MIRROR_COPYING && end_of(&other, "data") == 45);
    return topic_of(&other, "data")->mirror->cut_offsets[0];
}

Test(commands, a_rewind_finds_a_divergence_that_only_the_buckets_show)
{
    cr_expect_eq(rewind_in_outage(0), 10);
    RUN_OTHER("mirror verify m");
    close_all();
}

Test(commands, a_rewind_checks_the_end_of_an_epoch_below_its_log_start_offset)
{
    cr_expect_eq(rewind_in_outage(45), 10);
    const struct meta_mirror_log *log = &topic_of(&other, "data")->mirror->logs[0];
    cr_expect_eq(log->skipped_start, 10);
    cr_expect_eq(log->skipped_end, 45);
    close_all();
}

Test(commands, canary_a_rewind_trusts_a_source_that_cannot_read_its_bucket)
{
    canary_active = CANARY_mirror_trusts_epoch_end;
    cr_expect_eq(rewind_in_outage(0), 40);
    EXPECT(1, command_run(&other, "mirror verify m"));
    close_all();
}

/* ---- The bucket. ---- */

static void lose_data_object(void)
{
    struct sim_bucket *b = &rig.cluster.s3.bucket;
    struct remote_key dir = layout_objects(upload_rig_dir(&rig, 0).text, OBJECT_DATA);
    for (uint32_t i = sim_bucket_seek(b, dir.text);; i++) {
        cr_assert(strncmp(b->objects[i]->key, dir.text, strlen(dir.text)) == 0);
        if (b->objects[i]->bytes == NULL) continue;
        sim_object_delete(b->objects[i]);
        return;
    }
}

/* A compacted topic is downloaded at its restore, and its batches keep their leader epochs. Returns
 * where the last one's epoch ends for a consumer that has read it. */
static int64_t end_of_downloaded_epoch(void)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(&rig, &o, 1);
    upload_rig_set(&rig, "cleanup.policy=compact remote.storage.enable=true "
                         "remote.upload.interval.ms=200");
    for (int key = 0; key < 15; key++) upload_rig_put(&rig, 0, key, false);
    WAIT(state()->tier != NULL && state()->tier->end == 15);
    cluster_rig_run_ms(&rig, 5000);
    RUN("restore --config broker.properties --cluster %s --topic data=old",
        image_of(&rig.cluster)->cluster_id);
    WAIT(end_of(&rig.cluster, "old") == 15);

    struct broker_process *b = &broker(1)->broker;
    struct shard *s = b->shards[shard_of_partition(&b->options, "old", 0) - 1];
    struct partition *p = shard_partition(s, topic_of(&rig.cluster, "old")->id, 0);
    struct epoch_end end;
    int32_t epoch = epochs_of(journal_epochs(p->journal), 14);
    cr_assert_lt(epoch, p->replica.leader_epoch);
    cr_assert_eq(partition_reported_end(p, epoch, true, &end), REMOTE_OK);
    cluster_rig_close(&rig);
    return end.end_offset;
}

Test(commands, a_consumer_of_downloaded_records_is_told_of_no_truncation)
{
    cr_expect_eq(end_of_downloaded_epoch(), 15);
}

Test(commands, canary_their_epoch_ends_where_the_download_began)
{
    canary_active = CANARY_download_ends_epoch;
    cr_expect_lt(end_of_downloaded_epoch(), 15);
}

Test(commands, a_topic_and_a_cluster_are_restored)
{
    open_with(upload_rig_options(1));
    RUN("configs set topic data remote.storage.enable=true remote.upload.interval.ms=200");
    write_records(25);
    WAIT(state()->tier != NULL && state()->tier->end == 30);
    cluster_rig_run_ms(&rig, 5000);
    RUN("restore --config broker.properties --list --json");
    char id[64];
    const json_t *row = json_array_get(command_json(last), 0);
    (void)snprintf(id, sizeof id, "%s", json_string_value(json_object_get(row, "cluster")));
    RUN("restore --config broker.properties --cluster %s --topic data=old", id);
    WAIT(end_of(&rig.cluster, "old") == 30);
    RUN("configs set cluster remote.log.storage.takeover.generation=1");

    cluster_rig_run_ms(&rig, 5000);
    lose_data_object();
    kill_broker(1);
    open_other(upload_rig_options(1)); /* The first S3 server of the world serves both. */
    EXPECT(1, command_run(&other, "restore --config broker.properties"));
    cr_assert_null(topic_of(&other, "data"));
    RUN_OTHER("restore --config broker.properties --accept-loss");
    SAYS("loses records");
    WAIT(end_of(&other, "data") == 30 && end_of(&other, "old") == 30);
    close_all();
}

Test(commands, a_cluster_is_restored_although_all_its_backups_are_corrupt)
{
    open_with(upload_rig_options(1));
    RUN("configs set topic data remote.storage.enable=true remote.upload.interval.ms=200");
    WAIT(state()->tier != NULL && state()->tier->end == 5);
    cluster_rig_run_ms(&rig, 5000);
    kill_broker(1);
    const struct sim_bucket *b = &rig.cluster.s3.bucket;
    for (uint32_t i = 0; i < b->count; i++) {
        if (strstr(b->objects[i]->key, "/backups/") != NULL) b->objects[i]->damage = DAMAGE_FLIPPED;
    }
    char id[64];
    (void)snprintf(id, sizeof id, "%s", image_of(&rig.cluster)->cluster_id);
    open_other(upload_rig_options(1));
    EXPECT(1, command_run(&other, "restore --config broker.properties --cluster %s", id));
    SAYS("no other backup is intact; with --accept-loss");
    RUN_OTHER("restore --config broker.properties --cluster %s --accept-loss", id);
    WAIT(end_of(&other, "data") == 5);
    close_all();
}
