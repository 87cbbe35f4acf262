/* input.h -- copies from the image what the planner needs, so that a job can plan. */
#ifndef CONTROLLER_BALANCER_INPUT_H
#define CONTROLLER_BALANCER_INPUT_H

#include "controller/balancer/tracker.h"
#include "controller/state/liveness.h"

struct input_sources {
    const struct meta_image *image;
    const struct tracker *tracker; /* As of this image. */
    const struct liveness *liveness;
    const struct balancer_settings *settings;
    uint64_t now_ms;
    int64_t wall_ms;
};

/* Sets everything but what the brokers report (loads.h). */
void input_build(const struct input_sources *from, struct planner_input *out);

/* Returns the replicas that the partition has after its reassignment. */
struct id_set input_target(const struct meta_partition *p);

/* Has a user assigned the replicas within balancer.user.hold.ms? */
bool input_is_held(const struct meta_partition *p, const struct balancer_settings *settings,
                   int64_t wall_ms);

#endif
