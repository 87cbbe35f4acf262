/* fetch.h -- serves fetches: to consumers up to the high watermark or the last stable offset, to
 * followers up to the log end offset. Runs on the thread of the shard that owns the partition. */
#ifndef BROKER_PARTITION_READ_FETCH_H
#define BROKER_PARTITION_READ_FETCH_H

#include "broker/partition/state/types.h"

/* Checks what is available for this op. An error finishes it. Otherwise the op is listed and its
 * bytes are counted in the group. has_update is set if the response must not wait. The position
 * of a follower is recorded only if its leader epoch and its log match ours (rule 4). */
void partition_watch(struct partition *p, struct op *op);

/* Checks the ops again that wait for the bucket. */
void partition_continue_fetches(struct partition *p);

/* Reads at most max_bytes for a listed op. Every result except JOURNAL_READ_WAIT finishes the op
 * and removes it from the list. op->fetch.range then holds a file reference of the shard, or
 * none; op->fetch.remote may hold records from the bucket instead. It never waits for the store. */
enum journal_read partition_read(struct op *op, uint64_t max_bytes, bool at_least_one);

/* Returns whether the reader is at the end of the log, and all of it is committed and stable. The
 * op's result then stays the same until idle_sessions_notify(). Its offsets must be current. */
bool partition_has_nothing_for(const struct partition *p, const struct op *op);

/* Copies the range that partition_read() has found for a follower, if all its batches are in
 * produce requests that wait for their acknowledgement. False: the caller must read the file. */
bool partition_copy_waiting(const struct partition *p, const struct op *op, uint8_t *to);

#endif
