#include "broker/groups/streams/message_copy.h"

#include "broker/coordinator/owned_slice.h"

static const struct kafka_version VERSION = {.number = 0, .flexible = true};

void message_copy_close(struct message_copy *copy)
{
    free(copy->message);
    owned_free(&copy->encoded);
    *copy = (struct message_copy){0};
}

/* The size of the arrays is not known in advance, so the arena is doubled until they fit. */
static void decode(struct message_copy *copy, const struct schema *schema)
{
    int rc = -ERR_LIMIT;
    for (size_t size = schema->size + copy->encoded.size; rc == -ERR_LIMIT; size *= 2) {
        free(copy->message);
        struct arena arena = {.base = malloc(size), .size = size};
        CHECK(arena.base != NULL);
        copy->message = arena_take(&arena, 1, schema->size);
        CHECK(copy->message == arena.base);
        copy->size_bytes = size + copy->encoded.size;
        rc = kafka_decode(schema, VERSION, copy->encoded, &arena, copy->message);
    }
    CHECK(rc == 0);
}

bool message_copy_set(struct message_copy *copy, const struct schema *schema, const void *message,
                      size_t encoded_max)
{
    struct writer out = writer_with(encoded_max);
    bool fits = kafka_encode(schema, VERSION, message, &out) == 0;
    if (fits) {
        message_copy_close(copy);
        copy->encoded = owned_copy(writer_slice(&out));
        decode(copy, schema);
    }
    writer_close(&out);
    return fits;
}
