/* view.h -- what the balancer does, for DescribeBalance, the status and the metrics. The balancer
 * writes it; other files of the controller's thread read it. It is zeroed on a standby. */
#ifndef CONTROLLER_BALANCER_VIEW_H
#define CONTROLLER_BALANCER_VIEW_H

#include "proto/balance/planner.h"

#define BALANCER_WHY_SIZE 200

enum balancer_state {
    BALANCER_STATE_OFF,
    BALANCER_STATE_IDLE,      /* The plan is empty, or there is none yet. */
    BALANCER_STATE_PROPOSING, /* It has a plan, and waits for a user to apply it. */
    BALANCER_STATE_PAUSED,
    BALANCER_STATE_WAITING, /* `why` has the cause. */
    BALANCER_STATE_MOVING,
};

struct balancer_view {
    enum balancer_state state;
    char why[BALANCER_WHY_SIZE]; /* Why moves wait, as a sentence that names no topic; or "". */

    /* A reader sets it to request a new plan, also in the mode off. The balancer resets it when
     * a plan that began after that is ready. */
    bool is_plan_requested;

    int64_t planned_ms; /* By the wall clock; 0: there is no plan, and the next three are empty. */
    struct planner_input input;
    struct planner_plan plan;
    uint32_t next_move; /* The moves before it have begun, or are no longer possible. */
    uint32_t next_dir_move;
    uint32_t dir_moves_running; /* As last reported. The image has the other moves in progress. */

    /* Since this controller became the active one. */
    uint64_t begun_counts[META_MOVE_REASON_COUNT];
    uint64_t begun_bytes;
    uint64_t cancelled_count;
};

#endif
