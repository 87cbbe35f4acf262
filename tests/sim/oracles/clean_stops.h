/* clean_stops.h -- checks that a broker's registration tells a reboot from a power failure
 * (DESIGN 6.10). [complete] checks the logs that count as complete. [alarm] allows no report of a
 * loss for a clean reboot.
 *
 *   [closed]  A broker that has stopped in order stays complete, also after a reboot, and none of
 *             its logs differs from its statement. One that has lost power while it served does
 *             not stay complete.
 */
#ifndef TESTS_SIM_ORACLES_CLEAN_STOPS_H
#define TESTS_SIM_ORACLES_CLEAN_STOPS_H

#include "tests/sim/cluster/cluster.h"

enum run_end { RUN_END_OTHER, RUN_END_CLEAN, RUN_END_POWER_FAILURE };

/* A zeroed one is valid. */
struct stop_watch {
    enum run_end last; /* Of the process before the present one. */
    bool may_write;    /* The present one has registered, and is not stopping. */
    bool is_sound;     /* It has recovered its logs, and all its directories work. */
};

/* After each turn of a broker. */
void clean_stops_check(struct stop_watch *w, const struct cluster_node *n, uint32_t actor);
void clean_stops_on_down(struct stop_watch *w, bool is_power_failure);

/* The node has stopped in order. Returns whether a reboot must be harmless. A controller has no
 * watch. */
bool clean_stops_on_stopped(struct stop_watch *w, const struct cluster_node *n);

/* For each committed META_BROKER of a broker that the metadata know. */
void clean_stops_on_registration(const struct stop_watch *w, const struct cluster_node *n,
                                 const struct meta_record *r);

#endif
