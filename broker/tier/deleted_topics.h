/* deleted_topics.h -- deletes the objects of topics whose deletion is final. Runs on the thread of
 * shard 1 of a broker with a store. Only the writer of the backups sends requests.
 *
 * It lists the directories of topics, and deletes one that the image does not have if
 *
 *   (1) this broker has applied the final deletion; or
 *   (2) the image is newer than the topic, the quorum was never recovered, and the directory was
 *       reported in the log a day ago. The delay is for controllers that were started from an old
 *       copy of their files: the topic is then lost in the metadata, but was never deleted.
 *
 * A directory stays while a topic that may have been restored from it has inherited objects.
 */
#ifndef BROKER_TIER_DELETED_TOPICS_H
#define BROKER_TIER_DELETED_TOPICS_H

#include "broker/partition/state/types.h"

struct deleted_topics;

/* Returns when the next search is due; ENV_NEVER while one is running. */
uint64_t deleted_topics_due_ms(const struct deleted_topics *d);

/* Starts a search. The bucket must be ready. */
void deleted_topics_search(struct deleted_topics *d);

/* Sets whether this broker searches. All brokers remember deletions, because any may become active.
 */
void deleted_topics_set_active(struct deleted_topics *d, bool is_active);
void deleted_topics_on_deleted(struct deleted_topics *d, struct uuid topic_id);

struct deleted_topics *deleted_topics_open(struct partition_host *host);
void deleted_topics_close(struct deleted_topics *d);

#endif
