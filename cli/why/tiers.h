/* tiers.h -- adds tiered storage to a report. A cluster without a store gets no sentence. */
#ifndef CLI_WHY_TIERS_H
#define CLI_WHY_TIERS_H

#include "cli/why/report.h"

/* Says where the records of a topic are, and why uploads fail. `partition` may be ANY_NUMBER. */
void explain_tiers(struct why_report *r, const char *topic, int32_t partition);

/* Says which stores and uploads fail, at one broker or at ANY_NUMBER. */
void explain_stores(struct why_report *r, int32_t broker);

#endif
