/* compare.h -- tells two histories apart by the batch at one offset. Leader epochs cannot do that,
 * because two clusters that continue from the same files use the same ones.
 *
 * The functions with a store_call run in a job. A header with a negative base offset is no batch.
 */
#ifndef BROKER_TIER_RECOVERY_COMPARE_H
#define BROKER_TIER_RECOVERY_COMPARE_H

#include "journal/remote/manifest.h"

/* Returns whether the batches differ in a way that compaction does not explain. */
bool compare_differs(const struct record_batch_header *a, const struct record_batch_header *b,
                     bool is_compacted);

/* Reads the header of the object's batch with that offset. Without one, *out stays. */
MUST_USE int compare_load(struct store_call *c, const char *key, const struct object_entry *entry,
                          int64_t offset, struct record_batch_header *out);

/* The same among all objects of a manifest. */
MUST_USE int compare_load_listed(struct store_call *c, const struct manifest *m, int64_t offset,
                                 struct record_batch_header *out);

/* The same for the last batch that has an offset from `from` to `offset`. */
MUST_USE int compare_load_last(struct store_call *c, const struct manifest *m, int64_t from,
                               int64_t offset, struct record_batch_header *out);

#endif
