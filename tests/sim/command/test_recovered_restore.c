/* `restore` after a recovery of the quorum. */
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/older_rig.h"

TestSuite(recovered_restore, .fini = close_rig);

/* Broker 1 has deleted its records below 18. Broker 0 has others from 12 on, and is elected. */
Test(recovered_restore, the_start_offset_in_a_backup_hides_no_records_of_the_other_log)
{
    char backup[UPLOAD_BACKUP_NAME_SIZE];
    write_two_histories(ENABLE, 12, 1);
    upload_rig_set(r, "min.insync.replicas=1 file.delete.delay.ms=10000000");
    put_keys(10);
    cluster_rig_run_ms(r, OWNER_WAIT_MS);
    upload_rig_delete_records(r, 18);
    upload_rig_set(r, "retention.ms=-1"); /* It causes a backup. */
    cluster_rig_run_ms(r, 10000);
    upload_rig_newest_backup(r, backup);

    recover_first_history();
    cr_assert(upload_rig_tier(r, 0)->start == 0 && upload_rig_tier(r, 0)->end == 20);
    struct command_result done = command_run(
        &r->cluster, "restore --config broker.properties --backup %s --topic data=NEW", backup);
    cr_assert_eq(done.status, 0, "%s%s", done.out, done.err);
    const struct meta_tier *t = upload_rig_topic(r, "NEW")->partitions[0].tier;
    cr_expect(t->start <= 12 && t->end == 20, "%s", done.out);
}
