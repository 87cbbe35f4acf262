/* health.h -- adds the results of cli/health/ to a report. What is in order gets no sentence. */
#ifndef CLI_WHY_HEALTH_H
#define CLI_WHY_HEALTH_H

#include "cli/why/report.h"

/* Call these after the first request for events. They return whether a partition has lost records
 * or has a corrupt replica. */

/* For the metadata of one topic. `partition` may be ANY_NUMBER. */
bool explain_damage(struct why_report *r, const char *topic, int32_t partition);

/* For the metadata of all topics: recent losses, corruption, disks, certificates, transactions and
 * groups. */
bool explain_health(struct why_report *r);

/* Adds a sentence, and a row to the fact "not_checked". An empty cause adds nothing. */
void why_not_checked(struct why_report *r, const char *subject, const char *cause);

/* If a controller has answered instead of a broker, says so, and what was not checked. */
void why_note_source(struct why_report *r);

#endif
