/* describe_log_dirs.h -- API 35, DescribeLogDirs: versions 1 to 5, flexible from 2.
 *
 * Tags from 10000 on are Jackdaw's; other clients skip them. `is_corrupt`: the replica has a
 * corrupt batch. Earlier releases use the tags 10006 to 10009.
 * `hole_from`, `hole_end`: it lacks offsets in this range; the end is 0 if it lacks none.
 * `remote_only_size`: of the records that are only in the bucket. With `partition_size`, which is
 * on the disk, it adds up to the size of the partition.
 *
 * With `wants_copies`, a directory also has the following (DESIGN 6.18).
 * `quarantine`: its entries; for a request without topics, also those whose topic is unknown.
 * `expires_in_ms` is negative while no time is running. `is_behind_bucket`: the bucket has later
 * records, so the log cannot be taken back. `is_quarantine_stale`: entries may be missing.
 * `trimmable_end`: a trim cannot erase the entry's records from this offset on.
 * `shared_end`: from this offset on, the entry surely has none of the partition's records.
 * `trimmed_end`: it may have trimmed records below this offset, which a restore would serve; 0: no.
 * `copies`: the whole logs that a recovery should consider. Those with `is_entry` repeat an entry,
 * for the command of an earlier release.
 * `leaving_count`: the broker's former replicas that are closing, or wait for their successors.
 *
 * With `wants_bucket`, the response has only the entries of the bucket's quarantine, and in
 * `bucket_fault` why some may be missing. A request with null `topics` also gets the deleted
 * topics, with the partition -1. If the cluster does not own the bucket, it also gets the
 * directories that a takeover would put into the quarantine, without an `id`. */
#ifndef PROTO_MSG_CLUSTER_DESCRIBE_LOG_DIRS_H
#define PROTO_MSG_CLUSTER_DESCRIBE_LOG_DIRS_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define DESCRIBE_LOG_DIRS_REQUEST_TOPIC(T, F, A, P, S, N) \
    F(T, STR, topic,      0, ANY, 0)                      \
    P(T, I32, partitions, 0, ANY)

#define DESCRIBE_LOG_DIRS_REQUEST(T, F, A, P, S, N)                              \
    A(T, describe_log_dirs_request_topic, topics,       0, ANY, NULLABLE(0))     \
    F(T, BOOL,                            wants_copies, 4, ANY, 0, TAG(10020)) \
    F(T, BOOL,                            wants_bucket, 4, ANY, 0, TAG(10021))

#define DESCRIBE_LOG_DIRS_RESPONSE_COPY(T, F, A, P, S, N) \
    F(T, STR, topic,         0, ANY, 0)                   \
    F(T, I32, partition,     0, ANY, 0)                   \
    F(T, STR, name,          0, ANY, 0)                   \
    F(T, I32, last_epoch,    0, ANY, 0)                   \
    F(T, I64, log_start,     0, ANY, 0)                   \
    F(T, I64, log_end,       0, ANY, 0)                   \
    F(T, I64, size_bytes,    0, ANY, 0)                   \
    F(T, I64, expires_in_ms, 0, ANY, 0)                   \
    F(T, BOOL, is_behind_bucket, 4, ANY, 0, TAG(0))       \
    F(T, BOOL, is_entry,         4, ANY, 0, TAG(1))       \
    F(T, I64,  trimmed_end,      4, ANY, 0, TAG(2))

#define DESCRIBE_LOG_DIRS_RESPONSE_ENTRY(T, F, A, P, S, N) \
    F(T, STR,  id,               0, ANY, 0)                \
    F(T, STR,  topic,            0, ANY, 0)                \
    F(T, UUID, topic_id,         0, ANY, 0)                \
    F(T, I32,  partition,        0, ANY, 0)                \
    F(T, STR,  name,             0, ANY, 0)                \
    F(T, STR,  reason,           0, ANY, 0)                \
    F(T, STR,  history,          0, ANY, 0)                \
    F(T, I32,  last_epoch,       0, ANY, 0)                \
    F(T, I64,  log_start,        0, ANY, 0)                \
    F(T, I64,  log_end,          0, ANY, 0)                \
    F(T, I64,  trimmable_end,    0, ANY, 0)                \
    F(T, I64,  shared_end,       0, ANY, 0)                \
    F(T, I64,  trimmed_end,      0, ANY, 0)                \
    F(T, I32,  file_count,       0, ANY, 0)                \
    F(T, I64,  size_bytes,       0, ANY, 0)                \
    F(T, I64,  created_ms,       0, ANY, 0)                \
    F(T, I64,  age_ms,           0, ANY, 0)                \
    F(T, I64,  expires_in_ms,    0, ANY, 0)                \
    F(T, BOOL, is_last_copy,     0, ANY, 0)                \
    F(T, BOOL, is_whole_log,     0, ANY, 0)                \
    F(T, BOOL, has_partition,    0, ANY, 0)                \
    F(T, BOOL, is_behind_bucket, 0, ANY, 0)

#define DESCRIBE_LOG_DIRS_RESPONSE_EPOCH(T, F, A, P, S, N) \
    F(T, I32, epoch,        0, ANY, 0)                     \
    F(T, I64, start_offset, 0, ANY, 0)

#define DESCRIBE_LOG_DIRS_RESPONSE_ISR_EXIT(T, F, A, P, S, N) \
    F(T, I32, id,           0, ANY, 0)                        \
    F(T, I32, leader_epoch, 0, ANY, 0)

/* The tags from 10011 to 10016 are for best_log(). Only a partition without a leader has them.
 * `histories` are the partition's and `log_histories` the replica's, from history_format(). */
#define DESCRIBE_LOG_DIRS_RESPONSE_PARTITION(T, F, A, P, S, N) \
    F(T, I32,  partition_index, 0, ANY, 0)                     \
    F(T, I64,  partition_size,  0, ANY, 0)                     \
    F(T, I64,  offset_lag,      0, ANY, 0)                     \
    F(T, BOOL, is_future_key,   0, ANY, 0)                     \
    F(T, I32,  last_epoch,      4, ANY, 0, TAG(10000))        \
    F(T, I64,  log_start,       4, ANY, 0, TAG(10001))        \
    F(T, I64,  log_end,         4, ANY, 0, TAG(10002))        \
    F(T, I64,  high_watermark,  4, ANY, 0, TAG(10003))        \
    F(T, BOOL, waits_for_space,  4, ANY, 0, TAG(10004))       \
    F(T, BOOL, is_corrupt,      4, ANY, 0, TAG(10005))        \
    F(T, I64,  remote_only_size, 4, ANY, 0, TAG(10010))       \
    F(T, I32,  unclean_epoch,   4, ANY, 0, TAG(10011))        \
    A(T, describe_log_dirs_response_epoch,    epochs,    4, ANY, TAG(10012)) \
    A(T, describe_log_dirs_response_isr_exit, isr_exits, 4, ANY, TAG(10013)) \
    F(T, I32,  eligible_exits,  4, ANY, 0, TAG(10014))        \
    F(T, BYTES, histories,      4, ANY, 0, TAG(10015))        \
    F(T, BYTES, log_histories,  4, ANY, 0, TAG(10016))        \
    F(T, I64,  hole_from,       4, ANY, 0, TAG(10120))        \
    F(T, I64,  hole_end,        4, ANY, 0, TAG(10121))

#define DESCRIBE_LOG_DIRS_RESPONSE_TOPIC(T, F, A, P, S, N)            \
    F(T, STR,                                  name,       0, ANY, 0) \
    A(T, describe_log_dirs_response_partition, partitions, 0, ANY)

#define DESCRIBE_LOG_DIRS_RESPONSE_RESULT(T, F, A, P, S, N)                        \
    F(T, I16,                              error_code,   0, ANY, 0)                \
    F(T, STR,                              log_dir,      0, ANY, 0)                \
    A(T, describe_log_dirs_response_topic, topics,       0, ANY)                   \
    F(T, I64,                              total_bytes,  4, ANY, -1, IGNORABLE)    \
    F(T, I64,                              usable_bytes, 4, ANY, -1, IGNORABLE)    \
    F(T, BOOL,                             is_cordoned,  5, ANY, 0, IGNORABLE)    \
    F(T, BOOL,                             is_full,      4, ANY, 0, TAG(10000))    \
    A(T, describe_log_dirs_response_copy,  copies,       4, ANY, TAG(10020))       \
    A(T, describe_log_dirs_response_entry, quarantine,   4, ANY, TAG(10150))       \
    F(T, BOOL,                      is_quarantine_stale, 4, ANY, 0, TAG(10151))    \
    F(T, I32,                              leaving_count, 4, ANY, 0, TAG(10152))

#define DESCRIBE_LOG_DIRS_RESPONSE(T, F, A, P, S, N)                               \
    F(T, I32,                               throttle_time_ms, 0, ANY, 0)           \
    F(T, I16,                               error_code,       3, ANY, 0, IGNORABLE) \
    A(T, describe_log_dirs_response_result, results,          0, ANY) \
    A(T, describe_log_dirs_response_entry,  bucket_entries,   4, ANY, TAG(10150)) \
    F(T, NSTR,                              bucket_fault,     4, ANY, NIL, TAG(10151))
/* clang-format on */

DECLARE(DESCRIBE_LOG_DIRS_REQUEST_TOPIC, describe_log_dirs_request_topic);
DECLARE(DESCRIBE_LOG_DIRS_REQUEST, describe_log_dirs_request);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE_COPY, describe_log_dirs_response_copy);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE_ENTRY, describe_log_dirs_response_entry);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE_EPOCH, describe_log_dirs_response_epoch);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE_ISR_EXIT, describe_log_dirs_response_isr_exit);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE_PARTITION, describe_log_dirs_response_partition);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE_TOPIC, describe_log_dirs_response_topic);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE_RESULT, describe_log_dirs_response_result);
DECLARE(DESCRIBE_LOG_DIRS_RESPONSE, describe_log_dirs_response);

#endif
