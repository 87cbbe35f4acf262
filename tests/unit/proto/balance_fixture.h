/* balance_fixture.h -- a cluster as the planner sees it, on which plans are carried out. For the
 * planner's tests and its benchmark. A broker's ID is its index plus 1. */
#ifndef TESTS_UNIT_PROTO_BALANCE_FIXTURE_H
#define TESTS_UNIT_PROTO_BALANCE_FIXTURE_H

#include "common/base/prng.h"
#include "proto/balance/planner.h"

#define MIB (INT64_C(1) << 20)
#define GIB (INT64_C(1) << 30)

struct cluster_load {
    int64_t replicas;
    int64_t leaders;
    int64_t bytes;
    int64_t traffic;
};

/* Each character of `racks` adds a broker: a letter is its rack, and '-' is none. */
struct planner_input cluster_of(const char *racks);
void cluster_join(struct planner_input *c, const char *racks);

/* Gives the broker one more directory. The first one gets its replicas. */
void cluster_disk(struct planner_input *c, int32_t id, int64_t capacity, int64_t other_bytes);

/* Adds a topic as the controller would, and returns its first partition. */
struct planner_partition *cluster_topic(struct planner_input *c, uint32_t partition_count,
                                        uint32_t factor, int64_t size_bytes, const char *racks);

/* Adds partitions to a topic as the controller would. */
void cluster_grow(struct planner_input *c, uint32_t topic, uint32_t count);

/* Adds a topic of one partition. Each digit of `ids` is a replica. */
struct planner_partition *cluster_assign(struct planner_input *c, const char *ids,
                                         int64_t size_bytes);

/* Takes the broker's replicas out of sync, unless it only leaves. */
void cluster_set_state(struct planner_input *c, int32_t id, enum planner_state state);

void cluster_move(struct planner_input *c, const struct planner_move *move);
void cluster_carry_out(struct planner_input *c, const struct planner_plan *plan);

struct cluster_load cluster_load(const struct planner_input *c, int32_t id);

/* Returns the replicas that the move adds. */
uint32_t cluster_copies(const struct planner_input *c, const struct planner_move *move);

/* Returns the number of different racks. */
uint32_t cluster_racks(const struct planner_input *c, const struct id_set *set);

#endif
