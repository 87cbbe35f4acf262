/* controllers.h -- finds the controller that `jackdaw why` asks while no broker answers. */
#ifndef CLI_WHY_CONTROLLERS_H
#define CLI_WHY_CONTROLLERS_H

#include "cli/why/report.h"

/* If no bootstrap server answers and a controller does, r->admin then leads to that controller,
 * preferably the active one, and r->has_no_broker is set. It prints nothing. Returns false if
 * controllers are known, but none of them answers either. */
bool controllers_stand_in(struct why_report *r);

#endif
