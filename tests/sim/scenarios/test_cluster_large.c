/* Hundreds of brokers, and decisions that are made in slices (DESIGN 5). */
#include <criterion/criterion.h>

#include "common/base/canary.h"
#include "controller/history/history.h"
#include "controller/history/store.h"
#include "controller/metrics/status.h"
#include "controller/state/internal.h"
#include "proto/msg/admin/create_topics.h"
#include "tests/sim/scenarios/cluster_rig.h"

#define LIMIT_MS 20000
#define PARTITIONS 60

static struct controller *active(struct cluster_rig *r)
{
    for (uint32_t i = 0; i < r->cluster.options.controller_count; i++) {
        struct controller *c = r->cluster.controllers[i].controller;
        if (c != NULL && c == cluster_active(&r->cluster)) return c;
    }
    return NULL;
}

static bool runs_until(struct cluster_rig *r, bool (*is_done)(void *rig))
{
    struct sim *sim = r->cluster.sim;
    return sim_run_while_not(sim, is_done, r, sim_now_us(sim) + LIMIT_MS * 1000ull);
}

static void open_rig(struct cluster_rig *r, uint32_t broker_count, uint32_t shard_count)
{
    struct cluster_options o = cluster_rig_options(broker_count, shard_count);
    o.broker.groups.topic_replication = 3;
    o.broker.node.ring_bytes = 0;
    cluster_rig_open(r, &o);
}

/* The controller places three replicas of each partition. */
static void create_placed(struct cluster_rig *r, int32_t partition_count)
{
    struct create_topics_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                .num_partitions = partition_count,
                                                .replication_factor = 3};
    cluster_rig_send(r, KAFKA_API_CREATE_TOPICS,
                     &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 60000});
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
}

/* ---- Many brokers. ---- */

static bool is_healthy(void *rig)
{
    const struct meta_totals *totals = &active(rig)->committed.totals;
    return totals->leaderless == 0 && totals->isr_short == 0;
}

/* Returns the brokers that the controller visits in its loops, for each heartbeat in three seconds.
 * Meanwhile its images have no partitions, so that a visit of one ends the test. */
static double visits_per_heartbeat(struct cluster_rig *r)
{
    cluster_rig_run_ms(r, 2000); /* The balancer plans once after a change of the brokers. */
    struct controller *c = active(r);
    struct meta_topic *topics[] = {c->committed.topics_by_id, c->tentative.topics_by_id};
    struct meta_partition *partitions[] = {topics[0]->partitions, topics[1]->partitions};
    uint64_t before = c->liveness.visit_count;

    topics[0]->partitions = topics[1]->partitions = NULL;
    cluster_rig_run_ms(r, 3000);
    struct writer out = writer_with(1u << 20);
    status_write_status(c, &out);
    status_write_metrics(c, &out);
    cr_expect(writer_ok(&out));
    writer_close(&out);
    for (int i = 0; i < 2; i++) topics[i]->partitions = partitions[i];

    const struct cluster_options *o = &r->cluster.options;
    uint32_t heartbeats = o->broker_count * 3000 / o->broker.heartbeat_ms;
    cr_expect_gt(c->liveness.visit_count, before);
    return (double)(c->liveness.visit_count - before) / heartbeats;
}

Test(cluster_large, three_hundred_brokers_converge_and_a_heartbeat_costs_what_it_does_with_three,
     .disabled = SEED_STEP > 1)
{
    struct cluster_rig r;
    open_rig(&r, 300, 1);
    create_placed(&r, 300);
    const struct meta_image *image = &active(&r)->committed;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next)
        cr_expect(b->leader_count == 1 && b->isr_count <= 5, "broker %d", b->id);

    for (uint32_t i = 5; i < 300; i += 10) sim_node_kill(r.cluster.brokers[i].node);
    cluster_rig_run_ms(&r, 500);
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next)
        cr_expect_eq(b->fenced, b->id % 10 == 6, "broker %d", b->id);
    cr_expect_gt(image->totals.isr_short, 0);
    cr_expect_lt(visits_per_heartbeat(&r), 0.5);

    cluster_start_all(&r.cluster);
    cr_assert(runs_until(&r, is_healthy));
    cluster_rig_run_ms(&r, 100);
    meta_image_check(image);
    for (uint32_t i = 0; i < 300; i++)
        cr_expect_eq(r.cluster.brokers[i].broker.shards[0]->image.index, image->index);
    cluster_rig_write(&r, 0);
    cluster_rig_close(&r);

    open_rig(&r, 3, 1);
    create_placed(&r, 3);
    cluster_rig_run_ms(&r, 500);
    cr_expect_lt(visits_per_heartbeat(&r), 0.5);
    cluster_rig_close(&r);
}

Test(cluster_large, a_follower_has_one_connection_to_a_leader_for_each_shard)
{
    for (uint32_t shards = 1; shards <= 4; shards *= 2) {
        struct cluster_rig r;
        open_rig(&r, 3, shards);
        create_placed(&r, 2 * PARTITIONS);
        cluster_rig_run_ms(&r, 1000);
        for (uint32_t i = 0; i < 3; i++) {
            const struct cluster_node *all = r.cluster.brokers;
            cr_expect_eq(sim_count_dialled(all[i].node, all[(i + 1) % 3].node), shards);
        }
        cluster_rig_close(&r);
    }
}

/* ---- Slices. Broker 1 leads all partitions. ---- */

static void open_sliced(struct cluster_rig *r)
{
    struct cluster_options o = cluster_rig_options(3, 2);
    o.controller_count = 3;
    o.controller.slice_records = 2;
    /* A slice is committed while the next ones are still to be decided. */
    o.world.turn_delay = (struct sim_range){2000, 3000};
    cluster_rig_open(r, &o);
    cluster_rig_create_topic(r, PARTITIONS);
}

static const struct meta_broker *first_broker(struct cluster_rig *r)
{
    return active(r) == NULL ? NULL : meta_broker_find(&active(r)->committed, 1);
}

static bool has_committed_a_slice(void *rig)
{
    return active(rig)->committed.topics_by_id->partitions[0].partition_epoch > 0;
}

static bool leads_nothing(void *rig)
{
    return first_broker(rig) != NULL && first_broker(rig)->leader_count == 0;
}

static void kill_controller_between_slices(struct cluster_rig *r)
{
    cr_assert(runs_until(r, has_committed_a_slice));
    const struct controller *c = active(r);
    cr_assert_eq(c->tentative.topics_by_id->partitions[PARTITIONS - 1].partition_epoch, 0);
    sim_node_kill(r->cluster.controllers[c->options.node_id - CLUSTER_CONTROLLER_ID(0)].node);
}

/* Otherwise the broker would get a lease again, although others lead some of its partitions. */
static bool is_fencing_finished(void)
{
    struct cluster_rig r;
    open_sliced(&r);
    sim_node_pause(r.cluster.brokers[0].node);
    kill_controller_between_slices(&r);
    sim_node_resume(r.cluster.brokers[0].node);
    bool is_finished = runs_until(&r, leads_nothing);
    cr_expect(runs_until(&r, is_healthy));
    cluster_rig_close(&r);
    return is_finished;
}

Test(cluster_large, the_next_controller_finishes_a_fencing)
{
    cr_expect(is_fencing_finished());
    canary_active = CANARY_fencing_unmarked;
    cr_expect_not(is_fencing_finished());
}

/* Returns whether the broker has handed over everything before a handover can time out. */
static bool is_shutdown_finished(void)
{
    struct cluster_rig r;
    open_sliced(&r);
    r.acks = 1;
    for (int32_t i = 0; i < PARTITIONS; i++) cluster_rig_write(&r, i);
    uint64_t began_ms = cluster_rig_now_ms(&r);
    sim_node_stop(r.cluster.brokers[0].node);
    kill_controller_between_slices(&r);
    cr_expect(runs_until(&r, leads_nothing));
    bool is_in_time = cluster_rig_now_ms(&r) - began_ms < 4000;

    cluster_rig_run_ms(&r, 1000);
    r.leader = 1;
    for (int32_t i = 0; i < PARTITIONS; i++)
        cr_expect_eq(cluster_rig_partition(&r, i)->replica.high_watermark, 1);
    cluster_rig_close(&r);
    return is_in_time;
}

Test(cluster_large, the_next_controller_continues_a_controlled_shutdown)
{
    cr_expect(is_shutdown_finished());
    canary_active = CANARY_slices_forgotten;
    cr_expect_not(is_shutdown_finished());
}

static bool names_broker(void *count, const struct sim_node *node, const char *text)
{
    (void)node;
    *(uint32_t *)count += strncmp(text, "decision", 8) == 0 && strstr(text, "broker 1 ") != NULL;
    return false;
}

static uint32_t count_lines(const struct cluster_rig *r)
{
    uint32_t count = 0;
    sim_print_lines(r->cluster.sim, 0, names_broker, &count, stderr);
    return count / 2; /* It asks twice. */
}

Test(cluster_large, a_fencing_in_slices_is_one_log_line_and_its_event_has_all_counts)
{
    struct cluster_rig r;
    open_sliced(&r);
    uint32_t before = count_lines(&r);
    uint64_t index = active(&r)->committed.index;
    sim_node_kill(r.cluster.brokers[0].node);
    cr_assert(runs_until(&r, leads_nothing));
    cr_expect_eq(active(&r)->committed.index - index, PARTITIONS / 2);
    cr_expect_eq(count_lines(&r) - before, 1);

    const struct history_event *e =
        history_store_event(history_store_of(active(&r)), active(&r)->committed.index);
    cr_expect_eq(e->facts.state, HISTORY_FENCED);
    cr_expect_eq(e->facts.moved_count, PARTITIONS);
    cluster_rig_close(&r);
}

/* ---- Many decisions at once. ---- */

static uint32_t writes_max;

static bool has_recovered(void *rig)
{
    const struct controller *c = active(rig);
    uint32_t count = 0;
    const struct write *w;
    TAILQ_FOREACH(w, &c->writes, link) count++;
    if (count > writes_max) writes_max = count;
    return c->committed.topics_by_id->partitions[0].leader_epoch > 1 && is_healthy(rig);
}

/* After a power failure, each partition has its own decision. Each turn visits all writes. */
Test(cluster_large, the_decisions_of_a_turn_share_one_write)
{
    struct cluster_rig r;
    open_rig(&r, 3, 1);
    cluster_rig_create_topic(&r, PARTITIONS);
    uint64_t index = active(&r)->committed.index;
    for (uint32_t i = 0; i < 3; i++) {
        sim_node_power_fail(r.cluster.brokers[i].node);
        sim_node_boot(r.cluster.brokers[i].node);
    }
    cluster_start_all(&r.cluster);
    cr_assert(runs_until(&r, has_recovered));
    cr_expect_gt(active(&r)->committed.index - index, PARTITIONS);
    cr_expect(writes_max > 0 && writes_max < PARTITIONS / 2, "%u writes", writes_max);
    cluster_rig_close(&r);
}
