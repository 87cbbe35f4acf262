/* hash_table.h -- the wrapper of uthash. All code includes this file, because all users of a table
 * must have the same hash function. Hashes are never stored or sent. */
#ifndef COMMON_BASE_HASH_TABLE_H
#define COMMON_BASE_HASH_TABLE_H

#include <stdint.h>
#include <string.h>

static inline uint64_t hash_table_mix(uint64_t hash, uint64_t word)
{
    hash ^= word;
    return (hash ^ hash >> 32) * UINT64_C(0x9e3779b97f4a7c15);
}

/* Most keys are IDs of a few words. uthash's own function takes 100 instructions for one. */
static inline unsigned hash_table_hash(const void *key, size_t size)
{
    const uint8_t *at = key;
    uint64_t hash = hash_table_mix(0, size), word;
    for (; size >= sizeof word; size -= sizeof word, at += sizeof word) {
        memcpy(&word, at, sizeof word);
        hash = hash_table_mix(hash, word);
    }
    if (size > 0) {
        word = 0;
        memcpy(&word, at, size);
        hash = hash_table_mix(hash, word);
    }
    return (unsigned)(hash_table_mix(hash, 0) >> 32);
}

#define HASH_FUNCTION(key, size, hash) ((hash) = hash_table_hash(key, (size_t)(size)))

#include <uthash.h>

/* uthash grows a table when a chain has ten entries, so a lookup visits several entries, and each
 * is a cache miss. This keeps more buckets than entries. Call it after each HASH_ADD(). */
#define HASH_KEEP_SPARSE(head)                                       \
    do {                                                             \
        if ((head)->hh.tbl->num_items > (head)->hh.tbl->num_buckets) \
            HASH_EXPAND_BUCKETS(hh, (head)->hh.tbl, unused);         \
    } while (0)

#endif
