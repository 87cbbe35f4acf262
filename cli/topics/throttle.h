/* throttle.h -- limits the replication traffic of a plan's reassignments (KIP-73). A throttle has
 * two parts: a rate on each running broker, and lists of replicas in the settings of each topic.
 * Both functions return an exit status, and print their errors. */
#ifndef CLI_TOPICS_THROTTLE_H
#define CLI_TOPICS_THROTTLE_H

#include "cli/client/view.h"

/* Sets the rate, and adds the plan's replicas to the lists. `v` is a view of all topics. */
int throttle_set(struct wire *w, const struct view *v, const json_t *plan, int64_t bytes_per_s);

/* Deletes the lists of the plan's topics, and the rate. What a reassignment in `v` may still need
 * stays. */
int throttle_remove(struct wire *w, const struct view *v, const json_t *plan);

#endif
