/* moves.h -- the balancer's decisions: moves of a plan begin, and moves in progress change or end
 * when they can no longer complete or are no longer needed. Pure.
 *
 * A move is a reassignment (decide/topics/reassign.h) whose partition has a move_reason. It removes
 * an in-sync replica only when all other replicas are in sync (decide/partitions.h). */
#ifndef CONTROLLER_BALANCER_MOVES_H
#define CONTROLLER_BALANCER_MOVES_H

#include "controller/balancer/input.h"
#include "controller/decide/decision.h"

struct moves_begun {
    uint32_t next_move; /* The first one that is left. */
    enum meta_move_reason reason;
    int64_t bytes;
};

/* Begins the next moves of the view's plan that have the same cause, and skips those whose
 * partition has changed. At most `room` of them copy a replica. */
struct moves_begun moves_begin(const struct input_sources *from, const struct balancer_view *view,
                               uint32_t room, struct decision *d);

/* Changes or cancels the moves in progress that have the same cause for it. It visits all
 * partitions. With `heals_wait`, moves for balance make room for healing.
 * Returns the number of moves that wait for a broker that is away. */
uint32_t moves_review(const struct meta_image *image, const struct tracker *tracker,
                      bool heals_wait, struct decision *d);

#endif
