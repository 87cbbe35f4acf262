/* client_steps.h -- carries out the steps of producers and of the admin client. For player.c. Both
 * functions return NULL, or the reason why the step is not possible now. */
#ifndef TESTS_SIM_SCHEDULE_CLIENT_STEPS_H
#define TESTS_SIM_SCHEDULE_CLIENT_STEPS_H

#include "tests/sim/schedule/targets.h"

struct client_steps {
    const struct scope *scope;
    struct client *producers[PRODUCER_KIND_COUNT]; /* The run owns them. NULL: not used yet. */
};

/* `produce`, `vanish` and `away`. */
const char *client_steps_act(struct client_steps *c, const struct step *step);
/* Has the admin client send the request once. */
const char *client_steps_request(struct client_steps *c, const struct step *step);

#endif
