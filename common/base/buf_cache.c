#include "common/base/buf_cache.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/pages.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(memory, size) ((void)(memory), (void)(size))
#define ASAN_UNPOISON_MEMORY_REGION(memory, size) ((void)(memory), (void)(size))
#endif

#define FREED_AT_ONCE_BYTES (1024u * 1024) /* The kernel takes 0.1 ms to unmap them. */

static _Thread_local struct buf_cache *selected;

void buf_cache_select(struct buf_cache *cache)
{
    selected = cache;
}

static void *remove_block(struct buf_cache *c, uint32_t i)
{
    CHECK(i < c->count);

    void *memory = c->blocks[i].memory;
    c->bytes -= c->blocks[i].size;
    c->count--;
    if (i < c->old_count) c->old_count--;
    memmove(&c->blocks[i], &c->blocks[i + 1], (c->count - i) * sizeof c->blocks[0]);
    return memory;
}

/* Returns the end of the oldest block to the kernel. glibc shrinks a block in place. */
static void shrink_oldest(struct buf_cache *c)
{
    CHECK(c->blocks[0].size > 2 * FREED_AT_ONCE_BYTES);

    ASAN_UNPOISON_MEMORY_REGION(c->blocks[0].memory, c->blocks[0].size);
    c->blocks[0].size -= FREED_AT_ONCE_BYTES;
    c->bytes -= FREED_AT_ONCE_BYTES;
    pages_return((char *)c->blocks[0].memory + c->blocks[0].size, FREED_AT_ONCE_BYTES);
    c->blocks[0].memory = grow_exactly(c->blocks[0].memory, c->blocks[0].size, 1);
    ASAN_POISON_MEMORY_REGION(c->blocks[0].memory, c->blocks[0].size);
}

static void free_oldest(struct buf_cache *c)
{
    pages_return(c->blocks[0].memory, c->blocks[0].size);
    free(remove_block(c, 0));
}

uint64_t buf_cache_expire(struct buf_cache *c, uint64_t now_ms)
{
    if (now_ms >= c->expiry_ms) {
        size_t before = c->bytes;
        while (c->old_count > 0 && before - c->bytes < FREED_AT_ONCE_BYTES) {
            if (c->blocks[0].size > 2 * FREED_AT_ONCE_BYTES)
                shrink_oldest(c);
            else
                free_oldest(c);
        }
        if (c->old_count > 0) return c->expiry_ms = now_ms + 1;

        c->old_count = c->count;
        c->expiry_ms = now_ms + BUF_CACHE_MS;
    }
    return c->count > 0 ? c->expiry_ms : UINT64_MAX;
}

void buf_cache_close(struct buf_cache *c)
{
    while (c->count > 0) free(remove_block(c, 0));
    CHECK(c->bytes == 0);
    *c = (struct buf_cache){0};
}

void buf_cache_put(void *memory, size_t size)
{
    struct buf_cache *c = selected;
    size_t bytes_max = c != NULL && c->bytes_max > 0 ? c->bytes_max : BUF_CACHE_BYTES;
    if (c == NULL || size < BUF_CACHE_SMALLEST_BYTES || size > bytes_max / 2) {
        free(memory);
        return;
    }

    size = malloc_usable_size(memory);
    while (c->count == BUF_CACHE_COUNT || (c->count > 0 && c->bytes + size > bytes_max))
        free(remove_block(c, 0));
    ASAN_POISON_MEMORY_REGION(memory, size);
    c->blocks[c->count].memory = memory;
    c->blocks[c->count++].size = size;
    c->bytes += size;
}

void *buf_cache_take(size_t size)
{
    struct buf_cache *c = selected;
    if (c == NULL || size < BUF_CACHE_SMALLEST_BYTES) return malloc(size);

    /* The newest is most likely in the processor's cache. */
    for (uint32_t i = c->count; i > 0; i--) {
        if (c->blocks[i - 1].size < size || c->blocks[i - 1].size / 2 > size) continue;
        void *memory = remove_block(c, i - 1);
        ASAN_UNPOISON_MEMORY_REGION(memory, size);
        return memory;
    }
    size_t spare = size / 8; /* The next frame may be a little larger. */
    char *memory = malloc(size + spare);
    if (memory != NULL) ASAN_POISON_MEMORY_REGION(memory + size, spare);
    return memory;
}
