/* plan.h -- selects the topics, and finds what the bucket has of each partition. */
#ifndef CLI_RESTORE_PLAN_H
#define CLI_RESTORE_PLAN_H

#include "cli/restore/restore.h"
#include "journal/remote/manifest.h"

/* Sets r->topics. A topic with damage has OUTCOME_FAILED, unless its loss is accepted. Returns an
 * exit status. */
MUST_USE int plan_restore(struct restore *r);

/* Any thread. Loads the newest manifest of a partition of the source, and sets `out`. Without
 * objects, or after damage, the manifest is empty. Returns 0, or an error of the store with a cause
 * in the call. */
MUST_USE int plan_partition(struct store_call *call, const struct remote_dir *topic_dir,
                            const struct saved_topic *topic, int32_t number,
                            struct partition_plan *out, struct manifest *manifest);

#endif
