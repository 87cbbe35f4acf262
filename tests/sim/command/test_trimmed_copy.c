/* A copy in the quarantine that a trim has reached. */
#include <criterion/criterion.h>
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/older_rig.h"

TestSuite(trimmed_copy, .fini = close_rig);

static struct command_result succeed(struct command_result result)
{
    cr_assert_eq(result.status, 0, "%s%s", result.out, result.err);
    cluster_rig_run_ms(r, 20000);
    return result;
}

static void kill_broker(int32_t id)
{
    sim_node_kill(r->cluster.brokers[id - 1].node);
    cluster_rig_run_ms(r, 3000);
}

static void start_broker(int32_t id)
{
    cluster_start(&r->cluster.brokers[id - 1]);
    cluster_rig_run_ms(r, 20000);
}

/* Broker 1 sets ten records aside, and the partition goes on with five. */
static void set_a_copy_aside(void)
{
    struct cluster_options o = upload_rig_options(3);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "retention.ms=-1 min.insync.replicas=1");
    upload_rig_fill(r, 0, 5);
    succeed(command_run(&r->cluster, "partitions move data-0 --to 1,2 --fewer --wait"));
    kill_broker(2);
    upload_rig_fill(r, 0, 5);
    kill_broker(1);
    start_broker(2);
    succeed(command_run(&r->cluster, "partitions recover data-0 --yes"));
    succeed(command_run(&r->cluster, "partitions move data-0 --to 2,3 --wait"));
    start_broker(1);
}

Test(trimmed_copy, it_keeps_its_start_although_the_metadata_have_lost_the_trim)
{
    set_a_copy_aside();
    back_up_controller();
    succeed(command_run(&r->cluster, "topics trim --before-offset 3 data/0"));
    recover_from_backup();

    struct command_result plan = command_run(&r->cluster, "partitions recover data-0 --json");
    const json_t *copy =
        json_array_get(json_object_get(json_array_get(command_json(plan), 0), "copies"), 0);
    cr_assert_eq(json_integer_value(json_object_get(copy, "start")), 3, "%s", plan.out);
    succeed(command_run(&r->cluster, "partitions recover data-0 --yes --copy %s",
                        json_string_value(json_object_get(copy, "id"))));

    const struct partition *p = cluster_replica(&r->cluster.brokers[0], r->topic_id, 0);
    cr_assert(p != NULL && p->replica.high_watermark == 10);
    cr_expect_eq(partition_log_start(p), 3);
}
