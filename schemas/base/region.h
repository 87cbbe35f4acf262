/* region.h -- memory that grows and is freed as a whole. One thread at a time.
 *
 * Unlike an arena, it is never full. The size of its owner's input must limit it.
 */
#ifndef SCHEMAS_BASE_REGION_H
#define SCHEMAS_BASE_REGION_H

#include "common/base/bytes.h"

struct region {
    struct region_block *blocks;
    size_t size_bytes; /* Of all blocks. */
};

/* Returns zeroed memory, aligned for pointers, 64-bit integers and doubles. Never NULL. */
void *region_take(struct region *r, size_t count, size_t item_size);

/* A zero byte follows the copy. An absent slice stays absent. */
struct slice region_copy(struct region *r, struct slice bytes);

void region_close(struct region *r);

#endif
