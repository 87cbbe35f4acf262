#include "schemas/base/region.h"

#include <stdlib.h>

#include "common/base/check.h"

#define BLOCK_MIN_BYTES 1024
#define BLOCK_MAX_BYTES (256 * 1024)

struct region_block {
    struct region_block *next;
    size_t used;
    size_t size;
    uint8_t bytes[];
};
_Static_assert(sizeof(struct region_block) % 8 == 0, "the bytes are aligned");

static struct region_block *add_block(struct region *r, size_t needed)
{
    size_t usual = r->size_bytes < BLOCK_MIN_BYTES   ? BLOCK_MIN_BYTES
                   : r->size_bytes > BLOCK_MAX_BYTES ? BLOCK_MAX_BYTES
                                                     : r->size_bytes;
    size_t size = needed > usual ? needed : usual;
    struct region_block *b = malloc(sizeof *b + size);
    CHECK(b != NULL);

    /* A block for one large item does not replace the one that is being filled. */
    struct region_block **link =
        needed > usual && r->blocks != NULL ? &r->blocks->next : &r->blocks;
    *b = (struct region_block){.next = *link, .size = size};
    *link = b;
    r->size_bytes += size;
    return b;
}

void *region_take(struct region *r, size_t count, size_t item_size)
{
    size_t size;
    CHECK(!__builtin_mul_overflow(count, item_size, &size));
    CHECK(size < SIZE_MAX / 2);

    size = (size + 7) & ~(size_t)7;
    struct region_block *b = r->blocks;
    if (b == NULL || b->size - b->used < size) b = add_block(r, size);
    b->used += size;
    return memset(b->bytes + b->used - size, 0, size);
}

struct slice region_copy(struct region *r, struct slice bytes)
{
    if (bytes.data == NULL) return bytes;

    return slice_of(memcpy(region_take(r, bytes.size + 1, 1), bytes.data, bytes.size), bytes.size);
}

void region_close(struct region *r)
{
    for (struct region_block *b = r->blocks, *next; b != NULL; b = next) {
        next = b->next;
        free(b);
    }
    *r = (struct region){0};
}
