/* A refused `mirror failover` names the sign that the source runs, and a switch is cancelled. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/config/key_names.h"
#include "proto/config/topic_configs.h"
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

static struct cluster_rig rig;
static struct cluster target;
static struct command_result last;

#define EXPECT(expected, ...)                                                             \
    do {                                                                                  \
        last = command_run(&target, __VA_ARGS__);                                         \
        cr_assert_eq(last.status, expected, "%d\n%s%s", last.status, last.out, last.err); \
    } while (0)
#define SAYS(text) cr_assert_not_null(strstr(last.err, text), "%s", last.err)

static const struct meta_topic *copy(void)
{
    return meta_topic_by_name(controller_image(cluster_active(&target)), slice_of_text("data"));
}

static void open_mirror(void)
{
    struct cluster_options source = cluster_rig_options(1, 1), o = cluster_rig_options(2, 1);
    source.access_pause_ms = 1000; /* This adds a listener with a login. */
    cluster_rig_open(&rig, &source);
    cluster_rig_create_topic(&rig, 1);
    upload_rig_fill(&rig, 0, 5);
    (void)snprintf(o.prefix, sizeof o.prefix, "b.");
    cluster_open_in(&target, &o, rig.cluster.sim);
    cluster_start_all(&target);
    EXPECT(0, "health --wait 30");
    EXPECT(0, "mirror create m --from broker-1:9092 --set mirror.replication.factor=2 --wait");
}

static void close_all(void)
{
    cluster_rig_close(&rig);
    cluster_close(&target);
}

TestSuite(failover_commands, .init = open_mirror, .fini = close_all);

Test(failover_commands, a_refused_login_shows_that_the_source_runs)
{
    const int ports[] = {CLUSTER_KAFKA_PORT, CLUSTER_SASL_PORT};
    const char *causes[] = {"its listener has no login", "check the credentials"};
    for (int i = 0; i < 2; i++) {
        EXPECT(0, "mirror alter m --from broker-1:%d --source-config source.properties --force",
               ports[i]);
        EXPECT(1, "mirror failover m");
        SAYS("the source still answers (it has refused the login: ");
        SAYS(causes[i]);
    }
    cr_expect(meta_topic_is_mirrored(copy()));
}

Test(failover_commands, so_does_a_response_to_a_leader_if_the_probing_broker_has_no_route)
{
    int32_t prober = 3 - copy()->partitions[0].leader;
    sim_block_both(target.brokers[prober - 1].node, rig.cluster.brokers[0].node, true);
    EXPECT(1, "mirror failover m -b b.broker-%d:9092", prober);
    SAYS("the source still answers (a leader here has just had a response from it)");
    cr_expect(meta_topic_is_mirrored(copy()));
}

static bool is_fenced(void)
{
    return meta_config_find(controller_image(cluster_active(&target)), CONFIG_RESOURCE_TOPIC,
                            "data", TOPIC_FENCED_BY) != NULL;
}

Test(failover_commands, a_topic_that_cannot_be_switched_does_not_prevent_a_cancellation)
{
    EXPECT(0, "topics create other --replication-factor 1 -b broker-1:9092");
    EXPECT(0, "mirror sync m");
    EXPECT(0, "mirror promote m");
    EXPECT(0, "mirror create back --reverse --from b.broker-1:9092 --topics data --yes --wait "
              "--set mirror.replication.factor=1 -b broker-1:9092");
    for (uint64_t ms = 1; !is_fenced(); ms += 2) {
        command_kill_next(ms);
        EXPECT(COMMAND_KILLED, "mirror switch b.broker-1:9092 broker-1:9092 --name back "
                               "--set mirror.replication.factor=2");
        cr_assert(sim_run_for_ms(target.sim, 100));
    }

    EXPECT(1, "mirror switch broker-1:9092 b.broker-1:9092");
    SAYS("other: the patterns of the way back do not select it");
    cr_assert_not(is_fenced());
    cr_expect_not_null(strstr(last.out, "b.broker-1:9092 accepts writes again"), "%s", last.out);
    EXPECT(0, "mirror switch broker-1:9092 b.broker-1:9092 --name back");
}
