#include "tests/sim/world/sim_bucket.h"

#include <string.h>

#include "common/base/crc32c.h"
#include "common/base/zeroed.h"
#include "tests/sim/world/grown.h"

uint32_t sim_bucket_seek(const struct sim_bucket *b, const char *key)
{
    uint32_t low = 0;
    uint32_t high = b->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (strcmp(b->objects[middle]->key, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool has_key_at(const struct sim_bucket *b, uint32_t index, const char *key)
{
    return index < b->count && strcmp(b->objects[index]->key, key) == 0;
}

struct sim_object *sim_bucket_find(const struct sim_bucket *b, const char *key)
{
    uint32_t index = sim_bucket_seek(b, key);
    return has_key_at(b, index, key) && b->objects[index]->bytes != NULL ? b->objects[index] : NULL;
}

void sim_object_delete(struct sim_object *object)
{
    if (object->bytes != NULL) buf_unref(object->bytes);
    object->bytes = NULL;
    object->damage = DAMAGE_NONE;
}

struct sim_object *sim_bucket_put(struct sim_bucket *b, const char *key, struct slice bytes,
                                  bool *was_different)
{
    uint32_t index = sim_bucket_seek(b, key);
    uint32_t crc = crc32c(bytes.data, bytes.size);
    if (!has_key_at(b, index, key)) {
        b->objects = grown32(b->objects, b->count, &b->capacity, sizeof b->objects[0]);
        memmove(&b->objects[index + 1], &b->objects[index],
                (b->count++ - index) * sizeof b->objects[0]);
        b->objects[index] = zeroed(sizeof(struct sim_object) + strlen(key) + 1);
        memcpy(b->objects[index]->key, key, strlen(key));
        b->objects[index]->crc = crc;
    }
    struct sim_object *object = b->objects[index];
    struct buf *copy = buf_of(bytes);
    *was_different = object->crc != crc;
    sim_object_delete(object);
    object->bytes = copy;
    object->crc = crc;
    return object;
}

void sim_bucket_close(struct sim_bucket *b)
{
    for (uint32_t i = 0; i < b->count; i++) {
        sim_object_delete(b->objects[i]);
        free(b->objects[i]);
    }
    free(b->objects);
    *b = (struct sim_bucket){0};
}
