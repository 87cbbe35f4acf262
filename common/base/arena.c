#include "common/base/arena.h"

#include <stdalign.h>
#include <string.h>

#include "common/base/check.h"

void *arena_take_bytes(struct arena *a, size_t size)
{
    CHECK(a->used <= a->size);

    size_t align = alignof(max_align_t);
    size_t start = (a->used + align - 1) / align * align;
    if (start > a->size || size > a->size - start) return NULL;

    a->used = start + size;
    return a->base + start;
}

void *arena_take(struct arena *a, size_t count, size_t item_size)
{
    CHECK(item_size > 0);

    size_t size;
    if (__builtin_mul_overflow(count, item_size, &size)) return NULL;
    void *items = arena_take_bytes(a, size);
    return items != NULL ? memset(items, 0, size) : NULL;
}
