/* unclaimed.h -- the entries that still have the name of a replica (DESIGN 6.18).
 *
 * The start may find a log that neither a replica nor surplus_replicas.h takes: the metadata lack
 * its partition, its name is that of another topic, or it exists twice. It stays in its place,
 * because newer metadata may claim it. It gets no label, is not trimmed, and never expires.
 */
#ifndef BROKER_QUARANTINE_UNCLAIMED_H
#define BROKER_QUARANTINE_UNCLAIMED_H

#include "broker/quarantine/rules.h"
#include "broker/state/state.h"

/* Fills an empty list with the candidates. The first refresh describes them, or drops them. */
void unclaimed_list(const struct shard *s, uint32_t dir, struct quarantine_entries *out);

/* Returns whether a replica or a deleted topic has claimed the directory. */
bool unclaimed_is_over(const struct shard *s, const struct deletions *deletions,
                       const struct quarantine_entry *e);

/* It replaces rules_apply() for such an entry. */
void unclaimed_review(const struct shard *s, const struct deletions *deletions,
                      struct quarantine_entry *e);

/* The first step of a drop, on the shard of the entry's partition: only that shard knows whether a
 * replica uses the directory. Returns false if one does. */
bool unclaimed_release(struct shard *s, const struct quarantine_entry *e);

/* The second step makes an ordinary entry of it. It blocks, and runs in the lane in which
 * partitions open a directory of that name, so that a later replica opens it only afterwards. */
MUST_USE int unclaimed_take(struct fs *fs, const char *log_dir, struct quarantine_entry *e);

#endif
