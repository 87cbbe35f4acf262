/* Kafka's checkpoint files use topic names. They are read if ours is missing or corrupt. */
#include <criterion/criterion.h>
#include <string.h>

#include "broker/maintenance/checkpoint.h"
#include "tests/sim/broker_rig.h"

static void write_file(struct rig *r, const char *path, const char *text)
{
    cr_assert_eq(fs_replace_file(sim_node_fs(r->broker), path, text, strlen(text)), 0);
}

Test(broker_checkpoint, a_recreated_topic_ignores_the_checkpoint_of_a_same_name_topic)
{
    struct rig r;
    rig_open(&r, 1, 1);
    struct shard *s = r.shards[0];
    write_file(&r, "/log/offset-checkpoint", "0\n0\ncrc32c 00000000\n");
    write_file(&r, "/log/replication-offset-checkpoint", "0\n1\nagain 0 7\n");
    checkpoint_load(s);
    rig_run_ms(&r, 100);

    const struct uuid first = {{1}}, second = {{2}};
    cr_expect_eq(checkpoint_of(s, 0, first, "again", 0).watermark, 7);
    cr_expect_eq(checkpoint_of(s, 0, second, "again", 0).watermark,
                 PARTITION_CHECKPOINT_NONE.watermark);
    cr_expect_eq(checkpoint_of(s, 0, first, "again", 0).watermark, 7);
    rig_close(&r);
}
