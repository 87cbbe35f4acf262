/* image.h -- keeps a shard's copy of the metadata up to date, and applies each change to the
 * partitions of the shard. Runs on the thread of the shard. */
#ifndef BROKER_IMAGE_H
#define BROKER_IMAGE_H

#include "broker/state/state.h"

/* Applies metadata records in order and skips those that the image has already. Opens, reassigns
 * and deletes partitions. Halts the node if the records cannot be read, because it must not
 * guess. */
void image_on_records(struct shard *s, struct post_records *post);
void image_on_snapshot(struct shard *s, struct post_snapshot *post);

/* Returns one of these posts to the link, when its partitions are open. */
void image_give_back(struct shard *s, struct post *post);

/* A replica has closed its directory. Opens a new one if the metadata assign the partition to this
 * broker again. */
void image_on_replica_closed(struct shard *s, struct uuid topic_id, int32_t number);

/* A job of surplus_replicas.h has completed. Opens a replica that has waited for it. */
void image_on_surplus_job(struct shard *s, struct job *job);
/* The copy that an operator has chosen is here (quarantine/chosen.h). */
void image_on_copy_found(struct shard *s, struct uuid topic_id, int32_t number);

/* Sets the log aside if a verdict has said so, or if a copy is to replace it. */
void image_on_partition_changed(struct shard *s, struct partition *p);

#endif
