/* cache.h -- what a shard has read from the bucket, and the requests that load it.
 *
 * A reader asks for an item and never blocks. If it is not ready, the reader asks again when its
 * partition is woken. Items refer to a partition only by its key, and to no other item.
 *
 *      remote_cache_add -> QUEUED -> LOADING -> READY -> evicted
 *                            ^          |
 *                            +-- BACKING_OFF
 *
 *   (1) Chunks take at most three quarters of the memory, and the other items the rest. A chunk
 *       that is larger than that is loaded alone. The waiting readers of a partition keep their
 *       metadata while it has a running request.
 *   (2) Read-ahead evicts only chunks that were read to their end or are idle. Needed chunks wait
 *       in order for memory, and evict one that was not read yet only if its reader is slower:
 *       another one has asked for a queued item a second after the last use of that chunk. So a
 *       reader that waits for a queued item asks again each second.
 *   (3) An item that is not ready is dropped when no reader has asked for it for ten seconds. A
 *       chunk whose records are deleted is not loaded, and no other chunk waits for its reader.
 *   (4) Only remote_cache_forget(), remote_cache_turn() and remote_cache_on_job() free an item.
 *   (5) Needed items start in the order in which they came. Two kinds go first: those that readers
 *       ask for when their metadata arrive, and the metadata of the oldest unread chunk. After 16
 *       such requests in a row, only the oldest item may start.
 *
 * Each wait is bounded: an item waits for at most 17 requests for itself and for each older item.
 * The oldest one gets its memory by (2), because no other chunk can take it meanwhile.
 *
 * Reads end even in the smallest cache. A read takes four requests: manifest, page, index, chunk.
 * They follow each other, so (1) keeps its metadata. If these are evicted while the chunk waits for
 * memory, three more load them again. Of the items that go first, the latest starts first. So the
 * read that the oldest item begins has 16 requests for these seven before it is interrupted.
 */
#ifndef BROKER_PARTITION_REMOTE_CACHE_H
#define BROKER_PARTITION_REMOTE_CACHE_H

#include "broker/partition/remote/item.h"
#include "broker/partition/remote/remote.h"

#define REMOTE_STREAMS_MAX 8
#define REMOTE_UNREAD_MS 1000 /* See (2). */

/* A reader that goes through a partition. It is recognized by its offset. */
struct remote_stream {
    int64_t offset; /* Of its last read, ... */
    int64_t end;    /* ... which has ended here. */
    uint64_t bytes; /* Read so far. */
    uint64_t used_ms;
    bool has_waited;
};

#define REMOTE_BATCH_SEARCHES_MAX 8

/* The progress of remote_find_batch() or remote_find_last_batches(). */
struct batch_search {
    int64_t producer_id;
    int16_t producer_epoch; /* Of the batch at which it ends; -1: it reads all. */
    int32_t sequence;
    int32_t last_offset_delta;
    int32_t leader_epoch;
    int64_t offset;           /* Where it continues. */
    struct last_batches last; /* Below `offset`. */
    uint64_t used_ms;         /* 0: it is free. */
};

/* Of a partition. */
struct remote_reads {
    struct partition *partition;
    struct timer timer; /* Wakes it. */
    uint64_t gap_logged_ms;
    uint64_t wait_logged_ms;
    int64_t damaged_end; /* Of the last records that could not be read; 0: none. */
    enum item_kind damaged_kind;
    struct remote_stream streams[REMOTE_STREAMS_MAX];
    struct batch_search searches[REMOTE_BATCH_SEARCHES_MAX];
};

/* Returns NULL if the item is neither loaded nor requested. */
struct item *remote_cache_find(struct remote_cache *c, const struct item_name *name);

/* Notes that a reader needs the item now, or will need it soon. */
void remote_cache_use(struct item *item, bool is_needed);

/* Takes over a new item and requests it. Returns NULL if it is refused: there is no memory to read
 * ahead, or too many requests wait. */
struct item *remote_cache_add(struct remote_cache *c, struct item *item, bool is_needed);

/* A reader has reached the end of the chunk, so it is evicted first. */
void remote_cache_spend(struct item *chunk);
void remote_cache_forget(struct item *item);

/* Counts a reader whose last request was at `used_ms` (0: never). Returns how many bytes each
 * reader may read ahead. */
uint64_t remote_cache_share(struct remote_cache *c, uint64_t used_ms);

/* Whether the chunks that are requested or unread need more memory than there is. */
bool remote_cache_is_overbooked(const struct remote_cache *c);

/* Counts bytes that were copied for readers. Returns false if those of this millisecond are enough:
 * a turn is short, and the limit on responses applies only to later requests. */
bool remote_cache_count_copy(struct remote_cache *c, uint64_t bytes);

/* Whether the bucket has a later generation than the metadata (broker/tier/bucket.h). */
void remote_cache_set_behind(struct remote_cache *c, bool is_behind);
bool remote_cache_is_behind(const struct remote_cache *c);

struct remote_reads *remote_reads_of(struct partition *p);
void remote_reads_wake_at(struct partition *p, uint64_t time_ms);
void remote_reads_close(struct partition *p);

/* ---- For the shard. Without a store, it has no cache, and these do nothing. ---- */

/* `wake` is called only by remote_cache_turn() and remote_cache_on_job(). */
void remote_cache_open(struct partition_host *host, struct partition *const *partitions,
                       void (*wake)(struct partition *p));

/* Starts requests. Returns whether it has woken a partition. *next_ms is the time of the next
 * call. */
bool remote_cache_turn(struct partition_host *host, uint64_t *next_ms);

void remote_cache_on_job(struct job *job); /* PARTITION_JOB_REMOTE */
bool remote_cache_is_idle(const struct partition_host *host);
void remote_cache_close(struct partition_host *host); /* No job returns any more. */

#endif
