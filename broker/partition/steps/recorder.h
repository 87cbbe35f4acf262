/* recorder.h -- records the events and results of the replica cores in the shard's event ring
 * (common/ring/ring.h).
 *
 * steps.c calls it for each event, and partition.c when a core starts or ends, on the thread of the
 * shard. Ticks that change nothing are omitted, since there are thousands of them.
 *
 * The state of a replica is recorded before its first event in each bank, so idle partitions cost
 * nothing. replica_replay.h reads the ring.
 */
#ifndef BROKER_PARTITION_STEPS_RECORDER_H
#define BROKER_PARTITION_STEPS_RECORDER_H

#include "broker/partition/replica/verdict.h"
#include "broker/partition/state/types.h"

/* Called before and after each step of the core. */
void recorder_before_step(struct partition *p, const struct replica_event *event);
void recorder_after_step(struct partition *p, const struct replica_event *event,
                         const struct replica_effects *effects);

/* Records a result of verdict_of() with its facts, or without them a removal by the executor. */
void recorder_on_verdict(struct partition *p, const struct verdict *v,
                         const struct log_facts *facts);

/* The core was created again, or was changed other than by a step. */
void recorder_on_new_core(struct partition *p);

#endif
