/* item.h -- a part of an object in the bucket, and the job that loads it (cache.h).
 *
 * While an item is LOADING, its job owns `job`, `call` and the results. The request never changes.
 */
#ifndef BROKER_PARTITION_REMOTE_ITEM_H
#define BROKER_PARTITION_REMOTE_ITEM_H

#include "broker/partition/state/types.h"
#include "journal/format/batch_times.h"
#include "journal/remote/manifest.h"

#define PARTITION_JOB_REMOTE 0x50050000u

enum item_kind {
    ITEM_MANIFEST, /* A partition has one, which need not be the committed one (locate.h). */
    ITEM_PAGE,
    ITEM_INDEX,
    ITEM_CHUNK,  /* Consecutive blocks of a data object. It has a name for each of them. */
    ITEM_SEARCH, /* The result of a search by time in one block. */
};

enum item_state { ITEM_QUEUED, ITEM_LOADING, ITEM_BACKING_OFF, ITEM_READY };

struct item_name {
    struct uuid topic_id;
    int32_t partition;
    uint32_t kind;
    /* Of the object. */
    uint64_t sequence;
    uint64_t nonce;
    int32_t leader_epoch;
    uint32_t crc;
    int64_t at;           /* Chunk: the position of a block. Search: its first offset. */
    int64_t timestamp_ms; /* Search: what is wanted, or ITEM_NEWEST. */
};
_Static_assert(sizeof(struct item_name) == 64, "a name is hashed, so it has no padding");

#define ITEM_NEWEST (-1) /* The largest timestamp, without its offset. */

struct item_slot {
    UT_hash_handle hh;
    struct item_name name;
    struct item *item;
};

TAILQ_HEAD(item_list, item);

struct item {
    struct job job;
    struct store_call call;

    /* Owned by cache.c. */
    struct remote_cache *cache;
    enum item_kind kind;
    enum item_state state;
    bool is_needed;    /* A reader waits for it; else it is read ahead. */
    bool is_doubted;   /* It is dropped unless a reader asks for it again. */
    bool is_forgotten; /* It has no name any more, and is freed when its job returns. */
    bool is_reported;  /* Its error was logged. */
    int error;         /* Of the last attempt, unless that was -ERR_AGAIN. */
    uint32_t failure_count;
    uint64_t bytes;
    uint64_t added_ms;
    uint64_t used_ms;
    uint64_t loaded_ms;
    struct timer timer;
    struct item_list *list;
    TAILQ_ENTRY(item) link;
    TAILQ_ENTRY(item) arrival; /* While it is needed and QUEUED. */

    /* The request. */
    struct remote_key key;       /* Manifest: the partition's directory. */
    struct meta_tier tier;       /* Manifest. */
    int32_t leader_epoch;        /* Manifest: the partition's, when `tier` was committed. */
    struct object_entry entry;   /* Page, index. */
    struct object_block *blocks; /* Chunk, search: one for each slot. */

    /* The results. */
    struct manifest manifest; /* Page: its entries, with the directories to which they refer. */
    struct object_index index;
    struct buf *records; /* Chunk, search: the cache allocates it for the job. */
    struct time_search search;

    uint32_t slot_count;
    struct item_slot slots[];
};

/* Returns an item of one name, or a chunk or search of `count` blocks, whose first has the name. */
struct item *item_new(const struct item_name *name, const struct object_block *blocks,
                      uint32_t count);

/* Prepares an item for the page `entry` of `m`. */
void item_set_page(struct item *item, const struct manifest *m, const struct object_entry *entry);

uint32_t item_block_bytes(const struct item *item);
uint64_t item_memory(const struct item *item); /* A chunk's includes its records at all times. */
void item_free(struct item *item);

#endif
