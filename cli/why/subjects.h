/* subjects.h -- what `jackdaw why` explains. Each function prints and returns the exit status. */
#ifndef CLI_WHY_SUBJECTS_H
#define CLI_WHY_SUBJECTS_H

#include "cli/why/report.h"

int explain_cluster(struct why_report *r);
int explain_controller(struct why_report *r);
int explain_broker(struct why_report *r, int32_t id);
int explain_topic(struct why_report *r, char *topic);
int explain_partition(struct why_report *r, char *topic, int32_t partition);
int explain_group(struct why_report *r, const char *group);

#endif
