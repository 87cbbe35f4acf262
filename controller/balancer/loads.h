/* loads.h -- collects the load reports of the brokers, and adds them to the planner's input. Pure.
 */
#ifndef CONTROLLER_BALANCER_LOADS_H
#define CONTROLLER_BALANCER_LOADS_H

#include "proto/balance/planner.h"
#include "proto/rpc.h"

struct load_report {
    int32_t id;
    bool is_complete;
    uint32_t dir_count;
    struct planner_dir *dirs;
    uint32_t moving_count; /* Replicas that move between its directories. */
    uint32_t count;
    uint32_t capacity;
    struct rpc_replica_load *replicas;
    UT_hash_handle hh;
};

/* The reports of one request. Zeroed is empty. */
struct loads {
    struct load_report *reports; /* uthash, by id. */
    uint32_t complete_count;

    /* The rates of the last plan, and their share of the next one in thousandths. */
    uint32_t earlier_count;
    uint32_t earlier_share;
    struct rpc_replica_load *earlier;
};

/* Adds a part of a report. It keeps at most `replicas_max` replicas of a broker. */
void loads_add(struct loads *l, const struct rpc_msg *msg, uint32_t replicas_max);

/* Drops the parts of a report whose session has ended. */
void loads_drop_incomplete(struct loads *l, int32_t id);

/* NULL: the broker's report is missing or incomplete. */
const struct load_report *loads_find(const struct loads *l, int32_t id);

/* Makes the rates a moving average over about `window_ms`, so that a burst moves nothing. */
void loads_keep_rates(struct loads *l, const struct planner_input *last, uint64_t age_ms,
                      uint64_t window_ms);

/* Sets the directories, sizes and rates. A disk counts as it will be after the moves in
 * progress. */
void loads_fill(const struct loads *l, struct planner_input *input);

void loads_close(struct loads *l);

#endif
