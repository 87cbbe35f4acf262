/* unclaimed.h -- the entries that still have the name of a replica (DESIGN 6.18).
 *
 * The start may find a log that neither a replica nor surplus_replicas.h takes: the metadata lack
 * its partition, its name is that of another topic, or it exists twice. It stays in its place,
 * because newer metadata may claim it. It gets no label, is not trimmed, and never expires.
 */
#ifndef BROKER_QUARANTINE_UNCLAIMED_H
#define BROKER_QUARANTINE_UNCLAIMED_H

#include "broker/quarantine/entry.h"
#include "broker/state/state.h"

/* Fills an empty list with the candidates. The first refresh describes them, or drops them.
 * `is_deleted`: the topic's directories are being removed. */
void unclaimed_list(const struct shard *s, uint32_t dir, struct quarantine_entries *out,
                    bool (*is_deleted)(const struct shard *, const char *topic));

/* Returns whether a replica or a deleted topic has claimed the directory. */
bool unclaimed_is_over(const struct shard *s, const struct quarantine_entry *e);

/* It replaces rules_apply() for such an entry. */
void unclaimed_review(const struct shard *s, struct quarantine_entry *e);

#endif
