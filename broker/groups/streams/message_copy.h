/* message_copy.h -- a copy of a decoded message that owns its strings and arrays. Pure except for
 * memory allocation. */
#ifndef BROKER_GROUPS_STREAMS_MESSAGE_COPY_H
#define BROKER_GROUPS_STREAMS_MESSAGE_COPY_H

#include "proto/kafka/kafka_codec.h"

/* Zeroed is empty. */
struct message_copy {
    void *message;        /* A struct of the schema, followed by its arrays. NULL: empty. */
    struct slice encoded; /* Its strings point into these bytes. */
    size_t size_bytes;    /* Of both. */
};

/* Replaces the copy; `message` may point into it. Returns false and changes nothing if the encoded
 * message is larger than encoded_max. */
MUST_USE bool message_copy_set(struct message_copy *copy, const struct schema *schema,
                               const void *message, size_t encoded_max);

void message_copy_close(struct message_copy *copy);

#endif
