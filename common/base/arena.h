/* arena.h -- allocates memory that is freed as a whole.
 *
 * Each request has one arena, on the shard of its connection. It is reset when the response is
 * queued. arena_take() returns NULL when the arena is full. This is an operating error, not a bug,
 * because the client chooses the size of a request.
 */
#ifndef COMMON_BASE_ARENA_H
#define COMMON_BASE_ARENA_H

#include <stddef.h>
#include <stdint.h>

struct arena {
    uint8_t *base;
    size_t size;
    size_t used;
};

void *arena_take(struct arena *a, size_t count, size_t item_size);

/* The same for bytes that the caller overwrites: they are not zeroed. */
void *arena_take_bytes(struct arena *a, size_t size);

#endif
