/* What the fork after a recovery of the quorum proves about the objects in the bucket. */
#include "tests/sim/scenarios/uploads/older_rig.h"

#define COMPACTED "cleanup.policy=compact,delete min.compaction.lag.ms=10000000"

TestSuite(recovered_forks, .fini = close_rig);

static int64_t fork_offset(void)
{
    return meta_partition_find(first()->host->image, r->topic_id, 0)->history.fork_offset;
}

static uint32_t count_data(void)
{
    return upload_rig_count_data(r, CLUSTER_RIG_TOPIC);
}

/* ---- The recovery loses nothing. ---- */

/* The leader cannot commit its last upload. The next one has more records. */
static void expect_no_entry_for_interrupted_upload(const char *settings)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, settings);
    upload_rig_set(r, "remote.upload.interval.ms=500");
    put_keys(12);
    cluster_rig_run_ms(r, 10000);
    uint32_t count = count_data();
    put_keys(4);
    back_up_controller();
    sim_node_kill(controller()->node);
    while (count_data() == count) cluster_rig_run_ms(r, 10);
    put_keys(1);
    cluster_rig_run_ms(r, 6000);

    recover_from_backup();
    cluster_rig_run_ms(r, OWNER_WAIT_MS + 3 * UPLOAD_SWEEP_MS);
    cr_assert(fork_offset() == 17 && upload_rig_tier(r, 0)->end == 17);
    cr_expect_eq(upload_rig_entries(r, 0, UPLOAD_ANY_REASON).count, 0);
    cr_expect_eq(count_data(), upload_rig_tier(r, 0)->object_count);
}

Test(recovered_forks, an_upload_that_the_loss_of_the_quorum_has_interrupted_is_no_last_copy)
{
    expect_no_entry_for_interrupted_upload(ENABLE);
}

Test(recovered_forks, nor_is_that_of_a_compacted_log)
{
    expect_no_entry_for_interrupted_upload(COMPACTED);
}

Test(recovered_forks, nor_are_the_objects_of_an_idle_partition_whose_tiering_ends_later)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, ENABLE);
    put_keys(25);
    cluster_rig_run_ms(r, 10000);
    back_up_controller();
    recover_from_backup();
    cluster_rig_run_ms(r, OWNER_WAIT_MS + 3 * UPLOAD_SWEEP_MS);
    cr_assert(fork_offset() == 25 && count_data() > 0);

    upload_rig_set(r, "remote.storage.enable=false remote.log.delete.on.disable=true");
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
    cr_expect_eq(upload_rig_entries(r, 0, UPLOAD_ANY_REASON).count, 0);
    cr_expect_eq(count_data(), 0);
}

/* ---- Only broker 0 has the records from 12 to 26. The bucket has others of broker 1. ---- */

static void upload_other_copy(void)
{
    write_two_histories(COMPACTED, 12, 1);
    upload_rig_set(r, "min.insync.replicas=1 remote.upload.interval.ms=200");
    for (int key = 20; key < 28; key++) {
        upload_rig_put(r, 0, key, false);
        cluster_rig_run_ms(r, key == 20 ? OWNER_WAIT_MS : 1000);
    }
    cr_assert_eq(upload_rig_tier(r, 0)->end, 20);
}

static void expect_other_copy_saved(void)
{
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
    cr_assert_eq(fork_offset(), 27);
    struct bucket_entries entries = upload_rig_entries(r, 0, UPLOAD_ANY_REASON);
    cr_expect(entries.last_copy_count > 0 && entries.start <= 12 && entries.end == 20,
              "%u entries from %lld to %lld", entries.count, (long long)entries.start,
              (long long)entries.end);
}

Test(recovered_forks, a_copy_with_other_epochs_is_saved_below_the_fork_too)
{
    upload_other_copy();
    recover_first_history();
    expect_other_copy_saved();
}

Test(recovered_forks, a_trim_of_the_elected_log_does_not_free_the_copy_that_it_has_replaced)
{
    upload_other_copy();
    back_up_controller();
    recover_first_history();
    cr_assert_eq(upload_rig_entries(r, 0, KEPT_REPLACED).last_copy_count, 1);
    upload_rig_delete_records(r, 22);
    expect_other_copy_saved();
}
