/* survey.h -- tasks (tasks.h) that read the topics, transactions and groups of the whole cluster.
 */
#ifndef CLI_DOCTOR_SURVEY_H
#define CLI_DOCTOR_SURVEY_H

#include <stdint.h>

struct survey_target {
    const char *address; /* Of any broker. */
    uint32_t timeout_ms;
};

/* Emits {partitions, error} with the rows of view.h, and {configs, configs_error}. `configs` is
 * {topic: {own: {key: value}, min_isr}}; `own` has the settings of the topic itself. */
int survey_topics(const void *target);

/* Emit the results of the functions of cli/health/health.h. */
int survey_transactions(const void *target);
int survey_groups(const void *target);
int survey_tiers(const void *target);
int survey_mirrors(const void *target); /* With the list `stopped` instead of `topics`. */
int survey_replicas(const void *target);

#endif
