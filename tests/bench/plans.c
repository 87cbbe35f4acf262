/* plans [PARTITIONS] [BROKERS] -- the CPU time and the size of plans for a large cluster. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "tests/unit/proto/balance_fixture.h"

static void join(struct planner_input *c, uint32_t count, bool has_racks)
{
    for (uint32_t i = 0; i < count; i++) {
        cluster_join(c, has_racks ? (char[]){(char)('a' + c->broker_count % 3), 0} : "-");
        cluster_disk(c, (int32_t)c->broker_count, 1000000 * GIB, 0);
    }
}

static void measure(struct planner_input *c, const char *what)
{
    struct planner_plan plan;
    clock_t begin = clock();
    planner_run(c, &plan);
    long ms = (long)((clock() - begin) * 1000 / CLOCKS_PER_SEC);
    printf("  %-28s %5ld ms %7u moves %8lld GiB\n", what, ms, plan.move_count,
           (long long)(plan.bytes / GIB));
    cluster_carry_out(c, &plan);
    planner_plan_close(&plan);
}

static void run(uint32_t partition_count, uint32_t broker_count, bool has_racks)
{
    struct prng r = prng_from_seed(1);
    struct planner_input c = cluster_of("");
    join(&c, broker_count / 2, has_racks);
    while (c.partition_count < partition_count) {
        uint32_t count = (uint32_t)prng_range(&r, 1, 200);
        int64_t size = (int64_t)(prng_range(&r, 1, 50) * prng_range(&r, 1, 50)) * MIB;
        struct planner_partition *p =
            cluster_topic(&c, count, c.topic_count % 10 ? 3 : 2, size, NULL);
        for (uint32_t i = 0; i < count; i++) p[i].in_rate = p[i].out_rate = size / 10000;
    }
    printf("%u partitions, %u topics, %s\n", c.partition_count, c.topic_count,
           has_racks ? "3 racks" : "no racks");
    join(&c, broker_count - c.broker_count, has_racks);
    measure(&c, "half of the brokers are new");
    measure(&c, "in balance");
    cluster_set_state(&c, 1, PLANNER_LOST);
    measure(&c, "a broker is lost");
    for (uint32_t i = 0; i < c.partition_count; i++) {
        if (c.partitions[i].leader % 4 == 0) c.partitions[i].size_bytes *= 3;
    }
    measure(&c, "a quarter grows threefold");
    for (uint32_t i = 0; i < c.partition_count; i++) {
        if (c.partitions[i].leader % 4 == 1) c.partitions[i].out_rate *= 5;
    }
    measure(&c, "a quarter is read fivefold");
    for (uint32_t i = 0; i < c.broker_count; i += 5)
        c.brokers[i].dirs[0].free_bytes = c.brokers[i].dirs[0].used_bytes / 10;
    measure(&c, "a fifth of the disks is full");
    measure(&c, "after that");
    for (uint32_t i = 0; i < c.partition_count; i++) c.partitions[i].wanted_count = 4;
    measure(&c, "the factor rises to 4");
    planner_input_close(&c);
}

int main(int argc, char **argv)
{
    long partitions = argc > 1 ? strtol(argv[1], NULL, 10) : 100000;
    long brokers = argc > 2 ? strtol(argv[2], NULL, 10) : 100;
    if (partitions < 1 || partitions > 1000000 || brokers < 6 || brokers > 1000) {
        fputs("usage: plans [PARTITIONS, 1 to 1000000] [BROKERS, 6 to 1000]\n", stderr);
        return 2;
    }
    run((uint32_t)partitions, (uint32_t)brokers, false);
    run((uint32_t)partitions, (uint32_t)brokers, true);
    return 0;
}
