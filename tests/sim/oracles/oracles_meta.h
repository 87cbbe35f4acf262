/* oracles_meta.h -- the oracles for controllers and images. Only oracles.c calls them. */
#ifndef TESTS_SIM_ORACLES_ORACLES_META_H
#define TESTS_SIM_ORACLES_ORACLES_META_H

#include "tests/sim/oracles/oracles_state.h"

void oracles_check_controller(struct oracles *o, struct cluster_node *n);

/* Makes the committed image a copy of the controller's, which may also be older. Checks nothing. */
void oracles_follow_controller(struct oracles *o, const struct controller *c);

/* *seen: the index of this owner's last checked image. */
void oracles_check_image(struct oracles *o, const struct meta_image *image, uint64_t *seen,
                         const char *who);

#endif
