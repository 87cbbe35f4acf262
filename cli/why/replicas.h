/* replicas.h -- explains the leader and the replicas of a partition, from a row of the view. */
#ifndef CLI_WHY_REPLICAS_H
#define CLI_WHY_REPLICAS_H

#include "cli/why/report.h"

/* Adds sentences to the report, and facts to `facts`. `events` are those of the partition, or NULL.
 * `min_isr` is the topic's min.insync.replicas; 0: unknown. */
void replicas_explain(struct why_report *r, const json_t *row, const json_t *events,
                      int64_t min_isr, json_t *facts);

/* Requests min.insync.replicas of the topic; 0: unknown. */
int64_t replicas_min_isr(const struct why_report *r, const char *topic);

/* Tests for why_partitions(). Only the second one has an argument: the int64_t `min_isr`. */
bool is_leaderless(const json_t *row, const void *unused);
bool is_under_min_isr(const json_t *row, const void *min_isr);
bool is_under_replicated(const json_t *row, const void *unused);
bool has_other_than_preferred(const json_t *row, const void *unused);
bool is_reassigned(const json_t *row, const void *unused);

#endif
