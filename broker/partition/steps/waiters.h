/* waiters.h -- the requests that wait for a partition, and the events that answer them. Runs on the
 * thread of the shard that owns the partition. */
#ifndef BROKER_PARTITION_STEPS_WAITERS_H
#define BROKER_PARTITION_STEPS_WAITERS_H

#include "broker/partition/state/types.h"

/* Finishes an op. If it is the last one of its group, the group moves to host->finished. */
void op_finish(struct partition_host *host, struct op *op, int16_t error);

/* Finishes an op because this broker does not lead the partition. Names the leader if known
 * (KIP-951). */
void op_refuse(struct partition_host *host, struct op *op, int16_t error);

void waiters_init(struct partition *p);

/* Adds an op to the list for its kind. It leaves the list when it finishes or expires. */
void waiters_add(struct partition *p, struct op *op);
/* The same for a duplicate batch, which is inserted in the order of end offsets. */
void waiters_add_duplicate(struct partition *p, struct op *op);
/* The same for ListOffsets by time. Returns the cookie for journal_find_time(). */
uint64_t waiters_add_time_lookup(struct partition *p, struct op *op);
/* Moves the held produce ops to `out`. */
void waiters_take_held(struct partition *p, struct op_list *out);

/* The batch of a produce op was refused with an error after which the client sends it again. */
void waiters_note_refusal(struct partition *p, const struct op *op);

/* The request has timed out, or its connection is closed. */
void waiters_expire(struct partition_host *host, struct op *op, int16_t error);
void waiters_remove(struct op *op);

void waiters_on_written(struct partition *p);   /* acks=1 */
void waiters_on_assigned(struct partition *p);  /* For a canary: before the write completes. */
void waiters_on_watermark(struct partition *p); /* acks=all */
void waiters_on_follower(struct partition *p);  /* DeleteRecords */
void waiters_fail_all(struct partition *p, int16_t error);
void waiters_fail_fetches(struct partition *p, int16_t error);
/* Fails the produce ops whose batches end above `end`, because they were not written. */
void waiters_on_disk_full(struct partition *p, int64_t end);

/* Fetches: count the available bytes, and wake the groups that have enough. */
void waiters_watch(struct partition *p, struct op *op);
void waiters_recount(struct partition *p);
void waiters_wake(struct partition *p);
void waiters_wake_group(struct partition_host *host, struct op_group *group);
/* Responds to the fetches that followers may have sent at or before `since_ms`. Returns whether
 * there were any. */
bool waiters_release_followers(struct partition *p, uint64_t since_ms);
/* DeleteRecords raises the log start offset: responds to the followers in this turn. */
void waiters_on_log_start(struct partition *p);

/* Both are idempotent. A watcher is removed before its partition is freed. */
void waiters_add_watcher(struct partition *p, struct partition_watcher *watcher);
void waiters_remove_watcher(struct partition_watcher *watcher);

/* For the metrics: the batch of a produce op no longer waits for the disk. */
void waiters_note_written(const struct partition *p, struct op *op);

#endif
