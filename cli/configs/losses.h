/* losses.h -- estimates which records a change of retention, cleanup.policy or tiering deletes. */
#ifndef CLI_CONFIGS_LOSSES_H
#define CLI_CONFIGS_LOSSES_H

#include "cli/configs/target.h"

/* Returns [{topic, records, bytes, total_records, uncounted_partitions, compacts}] for the topics
 * whose limits become stricter, which the caller frees. The counts are null for a topic that only
 * becomes compacted. If the topics are unknown, there is one row with a null topic. What cannot be
 * counted gives a warning, not an error. A row also has disables_tiering if that is true. */
json_t *losses_estimate(const struct target *t, const json_t *before, const json_t *after);

void losses_print(const json_t *losses, bool is_dry_run);

#endif
