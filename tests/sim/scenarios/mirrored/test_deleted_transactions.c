/* A source's transaction without a marker, whose records are deleted, after a promotion. */
#include <criterion/criterion.h>

#include "broker/partition/steps/stable.h"
#include "broker/partition/storage/retention.h"
#include "broker/partition/write/produce.h"
#include "tests/sim/scenarios/mirrored/three_replicas.h"

TestSuite(deleted_transactions, .init = open_mirror, .fini = close_mirror);

static void check_retention(void)
{
    for (uint32_t i = 0; i < BROKER_COUNT; i++)
        retention_apply((struct partition *)(uintptr_t)replica(i));
}

/* The leader has ended the transaction of producer 7, so the promotion appends no marker. */
static void promote_with_deleted_transaction(void)
{
    SOURCE_COPY(leader(), 0, .producer_id = 7, .kind = SOURCE_TRANSACTIONAL);
    copy(1, 5, 0);
    settle_for(SETTLE_MS);
    (void)source_respond(leader(), (struct slice){0},
                         (struct mirrored_records){.high_watermark = 5, .log_start = 2});
    settle_for(4 * SETTLE_MS);
    check_retention();
    cr_assert_eq(partition_last_stable(leader()), 5);
    alter(MIRROR_PROMOTE, 0);
    expect_logs(2, 5, 0);
}

static void write_as(int64_t producer_id, int16_t attributes)
{
    struct record_spec record = {.timestamp_ms = env_wall_ms(leader()->host->env)};
    struct batch_spec spec = batch_spec_of(&record, 1);
    spec.attributes = attributes;
    spec.producer_id = producer_id;
    spec.producer_epoch = 0;
    spec.base_sequence = 0;
    struct writer bytes = writer_with(1000);
    kafka_batch_build(&spec, &bytes);
    struct buf *batch = buf_of(writer_slice(&bytes));
    int64_t end;
    cr_assert_eq(partition_append_internal(leader(), batch, &end), KAFKA_NONE);
    buf_unref(batch);
    writer_close(&bytes);
    cluster_rig_write(&rig, 0);
    cluster_rig_run_ms(&rig, SETTLE_MS);
}

static void expect_stable_after_restart(int64_t offset)
{
    sim_node_kill(node(2));
    restart(2);
    check_retention();
    for (uint32_t i = 0; i < BROKER_COUNT; i++)
        cr_expect_eq(partition_last_stable(replica(i)), offset, "broker %u", i);
}

Test(deleted_transactions, a_deleted_transaction_does_not_return_after_a_promotion)
{
    promote_with_deleted_transaction();
    expect_stable_after_restart(5);
}

Test(deleted_transactions, nor_does_it_if_an_idempotent_producer_has_its_id)
{
    promote_with_deleted_transaction();
    sim_node_kill(node(2));
    restart(2);
    cr_assert_eq(producers_first_open(&replica(2)->producers), 0);
    write_as(7, 0);
    check_retention();
    cr_expect_eq(partition_last_stable(replica(2)), 7);
    expect_stable_after_restart(7);
}

Test(deleted_transactions, a_transaction_from_after_a_promotion_stays_open_when_it_is_deleted)
{
    promote_with_deleted_transaction();
    write_as(8, BATCH_TRANSACTIONAL);
    retention_delete_below(leader(), 6);
    cluster_rig_write(&rig, 0);
    cluster_rig_run_ms(&rig, 4 * SETTLE_MS);
    expect_stable_after_restart(6);
    cr_expect_eq(producers_first_open(&leader()->producers), 5);
}
