/* deleted_replicas.h -- keeps the replicas of deleted topics until their deletion is final.
 *
 * A deleted topic can be restored for some time (controller/decide/topics/deleted_topics.h). Its
 * partitions are stopped, and their directories are renamed to Kafka's form,
 * TOPIC-PARTITION.ID-delete, where ID is the topic ID. They are removed when the metadata say that
 * the deletion is final. This includes directories that a replica left behind when it moved away
 * while this broker was down. If the topic is restored, its partitions find their directories again
 * (partition/storage/directory.h). Deletions that the broker missed while it was down are handled
 * as soon as its metadata are up to date.
 *
 * An open partition renames its own directory (partition/partition.c). This module renames the
 * others, and removes all of them, in jobs. The shard calls it on its own thread. Each shard
 * removes the replicas that it owned. The first shard also removes those that are left over.
 */
#ifndef BROKER_MAINTENANCE_DELETED_REPLICAS_H
#define BROKER_MAINTENANCE_DELETED_REPLICAS_H

#include "broker/state/state.h"

#define DELETED_REPLICAS_JOB_KIND 0x47520000u

/* Returns whether the topic neither exists nor can be restored. */
bool deleted_replicas_is_final(const struct shard *s, struct uuid topic_id);

/* A deleted partition has closed. Its files are removed, or stay until the deletion is final. */
void deleted_replicas_on_closed(struct shard *s, const struct partition *p);

/* Returns the size of the replicas that this run has closed and not yet removed. */
uint64_t deleted_replicas_bytes(struct shard *s, uint32_t dir);

/* Removes the directories that this shard owned. A partition that has not closed yet keeps its
 * directory; the shard calls this function again when the partition has closed. */
void deleted_replicas_remove(struct shard *s, struct uuid topic_id, const char *topic,
                             int32_t first, uint32_t count);

/* Records a final deletion that this broker missed, while it catches up with the metadata.
 * deleted_replicas_sweep() then removes the topic's replicas. */
void deleted_replicas_miss(struct shard *s, struct uuid topic_id, const char *topic,
                           uint32_t count);
bool deleted_replicas_have_missed(const struct shard *s, const char *topic);

/* Returns the log directory that holds the deleted replica, or DIR_NONE if it is unknown. */
uint32_t deleted_replicas_find(const struct shard *s, struct uuid topic_id, const char *topic,
                               int32_t number);

/* The metadata are up to date: marks or removes the replicas of all deleted topics. */
void deleted_replicas_sweep(struct shard *s);

void deleted_replicas_on_job(struct shard *s, struct job *job);
void deleted_replicas_close(struct shard *s);

#endif
