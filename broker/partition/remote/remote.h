/* remote.h -- reads the part of a partition's log that is only in the bucket: from the log start
 * offset to the local start (steps/tier.h). On the shard that owns the partition, which is READY.
 *
 * No function blocks. After REMOTE_WAIT or REMOTE_FAILED, the partition is woken when the result
 * may have changed (cache.h), and the caller asks again.
 */
#ifndef BROKER_PARTITION_REMOTE_REMOTE_H
#define BROKER_PARTITION_REMOTE_REMOTE_H

#include "broker/partition/state/types.h"
#include "journal/format/batch_times.h"

enum remote_result {
    REMOTE_OK,
    REMOTE_END,    /* The result is not below the local start. */
    REMOTE_WAIT,   /* For the store, for memory or for the quota. */
    REMOTE_FAILED, /* An object is missing, corrupt or denied. It is logged. */
};

struct remote_request {
    int64_t offset;
    uint32_t max_bytes;
    bool at_least_one; /* The first batch is returned whatever its size. */
    /* Gets the aborted transactions of the records, in the order of their first offsets. May be
     * NULL. */
    void (*visit)(void *arg, const struct aborted_txn *txn);
    void *arg;
    bool fails_only_if_lost; /* remote_read() waits after other failures, such as a denial. */
};

/* Requests the records at q->offset. Returns REMOTE_OK if remote_read() has some. */
enum remote_result remote_prepare(struct partition *p, const struct remote_request *q);

/* Returns whole batches in a buffer that must not be changed, as far as they are in the cache, and
 * reads ahead. *out is NULL if the first batch is too large. `range` describes them, without a
 * file. */
enum remote_result remote_read(struct partition *p, const struct remote_request *q,
                               struct buf **out, struct journal_range *range);

/* Finds the first record whose timestamp is at least timestamp_ms. */
enum remote_result remote_find_time(struct partition *p, int64_t timestamp_ms,
                                    struct time_search *out);

/* Finds the first record with the largest timestamp, if that is above `known_ms`. */
enum remote_result remote_find_newest(struct partition *p, int64_t known_ms,
                                      struct time_search *out);

struct last_batches {
    bool has_data;
    bool has_marker; /* After `data`. */
    struct record_batch_header data, marker;
    int32_t coordinator_epoch; /* Of `marker`. */
};

/* Finds the last batch and marker of the span's only producer. Both may be absent after REMOTE_OK.
 * The partition keeps the progress and the producer's entry for some time, so that a later request
 * can continue. */
enum remote_result remote_find_last_batches(struct partition *p, const struct span *span,
                                            struct last_batches *out);

/* Likewise, finds the batch with the producer, epoch and sequences of `wanted`. It ends at
 * last_offset or before, and has a timestamp of at least timestamp_ms. */
enum remote_result remote_find_batch(struct partition *p, const struct record_batch_header *wanted,
                                     int64_t last_offset, int64_t timestamp_ms,
                                     struct record_batch_header *out);

/* Notes the leader epochs below the local start in `out`, as far as the end of the epoch
 * `requested` depends on them. `first_local` is the epoch at the local start. */
enum remote_result remote_note_epochs(struct partition *p, int32_t requested, int32_t first_local,
                                      struct epochs *out);

/* After REMOTE_WAIT from the former: returns whether the manifest has taken longer than
 * remote.fetch.max.wait.ms. If not, the partition is woken at that time. */
bool remote_manifest_is_late(struct partition *p);

/* Returns remote.fetch.max.wait.ms. */
uint64_t remote_fetch_wait_ms(const struct partition_host *host);

#endif
