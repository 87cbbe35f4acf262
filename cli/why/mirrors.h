/* mirrors.h -- adds mirrors to a report. A cluster without one gets no sentence. */
#ifndef CLI_WHY_MIRRORS_H
#define CLI_WHY_MIRRORS_H

#include "cli/why/report.h"

/* Says why a topic is read-only, and how far it is behind. `partition` may be ANY_NUMBER. */
void explain_mirrored(struct why_report *r, const char *topic, int32_t partition);

/* Says which mirrors fail, are paused or are far behind, and which topics are stopped. */
void explain_mirrors(struct why_report *r);

#endif
