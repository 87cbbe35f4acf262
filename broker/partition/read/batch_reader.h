/* batch_reader.h -- reads the committed batches of a partition into memory, for services of the
 * shard that owns it. It never blocks: a job reads what is not in the page cache, or only in the
 * bucket. It keeps the last chunk, so that a caller can take batch after batch.
 *
 * The owner closes the reader before the partition is freed, and when its leader epoch ends.
 */
#ifndef BROKER_PARTITION_READ_BATCH_READER_H
#define BROKER_PARTITION_READ_BATCH_READER_H

#include "broker/partition/state/types.h"

#define PARTITION_JOB_READ 0x50040000u

/* Consecutive batches. */
struct batch_chunk {
    struct buf *bytes; /* NULL: none. */
    int64_t offset;    /* The log has no records between this and the batch at `at`. */
    uint32_t at;
    uint64_t file_at; /* The position of `bytes` in their segment, unless they are remote. */
    bool is_remote;
    uint64_t read_ms;
    struct aborted_txn *aborted; /* By producer ID and first offset. */
    uint32_t aborted_count;
};

enum batch_failure {
    BATCH_FAILURE_READ,    /* A read has failed, or the log is not open. The batch may be intact. */
    BATCH_FAILURE_CORRUPT, /* In the local log. */
    BATCH_FAILURE_BUCKET,
};

struct batch_reader {
    struct partition_watcher watcher; /* While it waits for the journal or the bucket. */
    struct partition *partition;
    uint32_t chunk_bytes; /* Of the next read. The owner may change it. */
    /* The owner may set it. The reader then waits while the bucket refuses intact records. */
    bool fails_only_if_lost;
    void (*wake)(void *owner);
    void *owner;
    struct read_job *job;
    bool has_failed; /* The last job has; the next call reports it. */
    /* After BATCH_READ_FAILED. */
    enum batch_failure failure;
    struct batch_chunk chunk;
};

enum batch_read {
    BATCH_READ_OK,
    BATCH_READ_END,    /* No batch that ends after `offset` ends at or before `limit`. */
    BATCH_READ_WAIT,   /* `wake` follows; then call again. */
    BATCH_READ_FAILED, /* `failure` says why. */
};

/* It is valid until the next call for the reader, or as long as the caller refers to `buf`. */
struct read_batch {
    struct record_batch_header header;
    struct slice bytes; /* Its checksum is not verified. */
    struct buf *buf;
    bool is_aborted; /* Reliable below the last stable offset. A marker is never aborted. */
};

/* Returns the first batch that ends after `offset`. It begins later if compaction or retention has
 * removed `offset`. `limit` is at most the high watermark. */
enum batch_read batch_reader_next(struct batch_reader *r, int64_t offset, int64_t limit,
                                  struct read_batch *out);

/* Returns whether the checksum of the last returned batch matches. If not, the batch is no longer
 * valid, and the journal checks and reports it. */
MUST_USE bool batch_reader_verify(struct batch_reader *r, const struct read_batch *batch);

/* `wake` must only note that there is work: it may be called during a step of the partition. */
void batch_reader_init(struct batch_reader *r, struct partition *p, uint32_t chunk_bytes,
                       void (*wake)(void *owner), void *owner);

/* Frees the chunk. The reader stays usable. */
void batch_reader_trim(struct batch_reader *r);
void batch_reader_close(struct batch_reader *r);

/* For the shard: a PARTITION_JOB_READ is done; the shard closes, and no job returns any more. */
void batch_readers_on_job(struct partition_host *host, struct job *job);
void batch_readers_close(struct partition_host *host);

#endif
