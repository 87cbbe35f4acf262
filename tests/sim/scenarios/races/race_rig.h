/* race_rig.h -- the one cluster of a test, which runs event by event. Brokers are named by their
 * IDs. The topic has one partition, and ten records in a segment. VERBOSE=1 prints the logs. */
#ifndef TESTS_SIM_SCENARIOS_RACES_RACE_RIG_H
#define TESTS_SIM_SCENARIOS_RACES_RACE_RIG_H

#include <criterion/criterion.h>

#include "tests/sim/scenarios/cluster_rig.h"

#define REPLICA_DIR CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0"
#define RACE_LIMIT_US 30000000

extern struct cluster_rig rig;

/* Runs until the condition holds after an event. */
#define AWAIT(condition)                                                                     \
    for (uint64_t until_us = sim_now_us(rig.cluster.sim) + RACE_LIMIT_US; !(condition);) {   \
        race_step();                                                                         \
        if (sim_now_us(rig.cluster.sim) > until_us) cr_assert_fail("never: %s", #condition); \
    }

/* Runs for that time. The condition must hold after each event. */
#define HOLDS_FOR_MS(ms, condition)                                        \
    for (uint64_t until_us = sim_now_us(rig.cluster.sim) + (ms) * 1000ull; \
         sim_now_us(rig.cluster.sim) < until_us; race_step()) {            \
        if (!(condition)) cr_assert_fail("does not hold: %s", #condition); \
    }

struct cluster_options race_options(uint32_t broker_count);
void race_step(void);
void race_close(void);

struct sim_node *race_node(int32_t id);
void race_kill(int32_t id); /* Runs until the broker is fenced. */
void race_start(int32_t id);
/* The broker still reaches the client. */
void race_cut_off(int32_t id);
/* The broker gets the next requests. */
void race_use(int32_t id);

/* Creates the topic on the first `factor` brokers. */
void race_create(int32_t factor);

const struct meta_image *race_image(void);
const struct meta_partition *race_state(void);
/* In any state; NULL if there is none. */
const struct partition *race_replica(int32_t id);
bool race_is_ready(int32_t id);
void race_expect_in_sync(int32_t id, int64_t start, int64_t end);

/* Flips a bit of the byte `at` of a batch of upload_rig_fill(). */
void race_flip(int32_t id, int64_t offset, uint64_t at);

/* Broker 1 leads with 5 committed records, is cut off, and appends 3 more. Broker 2 is elected, and
 * appends 10. Broker 1 still cannot reach it. */
void race_diverge(void);

#endif
