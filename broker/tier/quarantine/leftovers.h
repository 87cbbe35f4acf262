/* leftovers.h -- puts the directories that no leader sweeps into the bucket's quarantine, and
 * erases them when they leave it. Runs on the thread of shard 1 of a broker with a store.
 *
 * A *search* lists the directories of topics, and labels those whose final deletion this broker has
 * applied. The writer of the backups searches soon after a deletion. The other brokers search only
 * some minutes later, because the writer may fail before it is done. A *full search* does the rest.
 * The writer begins one daily, after a takeover or a drop, and when an entry expires.
 *
 *   (1) That the image lacks a topic is no deletion: a recovery of the quorum, or a start from
 *       copied files, loses topics and partitions. Their entries are last copies.
 *   (2) A deletion counts only if the cluster may own the bucket at that time, and not after a
 *       later takeover: the other cluster may have gone on using the topic.
 *   (3) The label of a topic that the image has is removed: another cluster has deleted that topic.
 *   (4) A directory is erased when its topic's label, or else each of its entries, has expired or
 *       was dropped. The entries go last.
 *   (5) A directory stays while a restored topic may read objects in it (inheritance.h).
 *   (6) A listing is compared only with an image that is later than it.
 *   (7) A directory without objects gets no entry, and its unfinished uploads are aborted. It is
 *       not listed again: an upload that ends meanwhile must get an entry in the next search.
 */
#ifndef BROKER_TIER_QUARANTINE_LEFTOVERS_H
#define BROKER_TIER_QUARANTINE_LEFTOVERS_H

#include "broker/partition/state/types.h"

struct leftovers;

/* Returns the time of the next call. */
uint64_t leftovers_turn(struct leftovers *l);

/* Returns whether the full search after a start or a takeover has not ended. */
bool leftovers_are_unknown(const struct leftovers *l);

/* Sets whether this broker writes the backups. */
void leftovers_set_active(struct leftovers *l, bool is_active);
void leftovers_on_deleted(struct leftovers *l, struct uuid topic_id);

struct leftovers *leftovers_open(struct partition_host *host);
void leftovers_close(struct leftovers *l);

#endif
