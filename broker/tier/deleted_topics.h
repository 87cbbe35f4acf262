/* deleted_topics.h -- deletes the objects of topics whose deletion is final. Runs on the thread of
 * shard 1 of a broker with a store.
 *
 * A *search* lists the directories of topics. The writer of the backups searches soon after a
 * deletion, and daily. The other brokers search only some minutes after a deletion, because the
 * writer may fail before it is done.
 *
 *   (1) A broker deletes a directory only if it has applied the topic's final deletion. That the
 *       image lacks a topic is not enough: a recovery of the quorum, or a start from a copy of the
 *       controllers' files, loses topics. The writer logs such a directory.
 *   (2) A directory stays while a restored topic may read objects in it (inheritance.h).
 */
#ifndef BROKER_TIER_DELETED_TOPICS_H
#define BROKER_TIER_DELETED_TOPICS_H

#include "broker/partition/state/types.h"

struct deleted_topics;

/* Returns when the next search is due; ENV_NEVER while one is running. */
uint64_t deleted_topics_due_ms(const struct deleted_topics *d);

/* Starts a search. The bucket must be ready. */
void deleted_topics_search(struct deleted_topics *d);

/* Sets whether this broker writes the backups. */
void deleted_topics_set_active(struct deleted_topics *d, bool is_active);
void deleted_topics_on_deleted(struct deleted_topics *d, struct uuid topic_id);

struct deleted_topics *deleted_topics_open(struct partition_host *host);
void deleted_topics_close(struct deleted_topics *d);

#endif
