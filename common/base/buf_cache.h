/* buf_cache.h -- keeps a thread's large buffers (buf.h) for reuse.
 *
 * malloc() returns large blocks to the kernel, so each large frame would cost a page fault and
 * zeroing for each page. buf_new() and buf_unref() use the cache that their thread has selected.
 *
 *   (1) A cache holds at most its limit, and a buffer for about 2 * BUF_CACHE_MS at most.
 *   (2) A reused buffer is at most twice as large as requested.
 *   (3) The pages of an expired buffer return to the kernel.
 */
#ifndef COMMON_BASE_BUF_CACHE_H
#define COMMON_BASE_BUF_CACHE_H

#include <stddef.h>
#include <stdint.h>

#define BUF_CACHE_SMALLEST_BYTES (64u * 1024)
#define BUF_CACHE_BYTES (32u * 1024 * 1024)
#define BUF_CACHE_COUNT 64u
#define BUF_CACHE_MS 2000

struct buf_cache {
    struct {
        void *memory;
        size_t size;
    } blocks[BUF_CACHE_COUNT]; /* The oldest first. */
    uint32_t count;
    uint32_t old_count; /* These were not used since the last call of buf_cache_expire(). */
    size_t bytes;
    size_t bytes_max; /* 0: BUF_CACHE_BYTES. */
    uint64_t expiry_ms;
};

/* For the calling thread. NULL: none. */
void buf_cache_select(struct buf_cache *cache);

/* Frees unused buffers, a few at a time. Returns when it must be called again; UINT64_MAX: the
 * cache is empty. */
uint64_t buf_cache_expire(struct buf_cache *cache, uint64_t now_ms);

void buf_cache_close(struct buf_cache *cache);

/* For buf.c, in place of malloc() and free(). `size` is the same in both, or that of a realloc().
 */
void *buf_cache_take(size_t size);
void buf_cache_put(void *memory, size_t size);

#endif
