/* validator.h -- validates expensive batches on a worker thread, so that they delay no other
 * connection. Runs on the shard that owns their partitions.
 *
 * A produce group is expensive if it is large, or if a batch must be decompressed or compressed. It
 * starts when its job is done, as if the request had arrived then. No partition knows it before.
 *
 *   (1) The produce groups of a connection start in the order of their requests. While one has a
 *       job, the following ones get jobs, too.
 *   (2) A result counts only if the topic still has the rules that it was made with.
 */
#ifndef BROKER_NET_VALIDATOR_H
#define BROKER_NET_VALIDATOR_H

#include "broker/state/state.h"

#define VALIDATOR_JOB_KIND 0x56410000u

/* Submits a job for a produce group. False: it needs none, and may start now. */
bool validator_submit(struct shard *s, struct op_group *g);

/* Returns the group of a completed job. The caller must start it. */
struct op_group *validator_on_job(struct shard *s, struct job *job);

/* Frees the job and the results of a group, on its home shard. */
void validator_free(struct op_group *g);

void validator_close(struct shard *s);

#endif
