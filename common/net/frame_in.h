/* frame_in.h -- splits a byte stream into frames: a length (4 bytes, big-endian) and that many
 * bytes.
 *
 * sock_in.c uses one per connection, on the connection's shard. Pure: no sockets. An incomplete
 * frame uses at most twice the memory of the bytes that have arrived on the connection, plus a
 * small minimum. So a client cannot reserve memory by sending large lengths, and yet a stream of
 * large frames is read without growing buffers. A complete frame has exactly its size.
 *
 *    frame_in_buffer() -> read into it -> frame_in_filled()   reads large frames without a copy
 *    frame_in_next() until FRAME_IN_MORE                    splits everything else from a read
 *                                                           buffer
 */
#ifndef COMMON_NET_FRAME_IN_H
#define COMMON_NET_FRAME_IN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"

#define FRAME_IN_FLOOR_BYTES 1024u        /* An incomplete frame may always use this much memory. */
#define FRAME_IN_SMALL_BYTES (16u * 1024) /* A frame up to this size never lacks memory. */
#define FRAME_IN_EARLIER_MAX_BYTES (16u * 1024 * 1024)
/* As frame_max: the stream has no lengths, and the bytes of each read are one frame. */
#define FRAME_IN_STREAM UINT32_MAX

enum frame_in_result {
    FRAME_IN_MORE,      /* All bytes are consumed; more are needed. */
    FRAME_IN_COMPLETE,  /* A frame is complete. */
    FRAME_IN_TOO_LARGE, /* Negative or above the limit. This result and the following ones */
    FRAME_IN_HTTP,      /* are final: the stream cannot be split any further. */
    FRAME_IN_TLS,
};

struct frame_in {
    /* The incomplete frame; NULL if none has begun, or if its length is incomplete. */
    struct buf *partial;
    uint32_t frame_size;    /* Length of the incomplete frame; valid while `partial` is set. */
    uint32_t earlier_bytes; /* Of the complete frames, up to FRAME_IN_EARLIER_MAX_BYTES. */
    /* Maximum length. A change applies to frames whose length is not read yet. */
    uint32_t frame_max;
    uint8_t head[4];   /* The bytes of an incomplete length. */
    uint8_t head_size; /* How many of them have arrived. */
    bool is_started;   /* A valid length was read, so the stream is neither HTTP nor TLS. */
    bool is_sparing;   /* A larger frame gets memory only for the bytes that have arrived. */
    uint8_t bad;       /* The final result (>= FRAME_IN_TOO_LARGE), if there was one. */
};

/* Returns the next frame from the bytes that were read. Consumes them from the front of `bytes`. */
enum frame_in_result frame_in_next(struct frame_in *f, struct slice *bytes, struct buf **frame);

/* Returns the memory into which the next bytes of the incomplete frame can be read; NULL if there
 * is none. *is_rest: it extends to the end of the frame, so a read can put the following bytes into
 * another buffer. */
uint8_t *frame_in_buffer(struct frame_in *f, size_t *size, bool *is_rest);

/* Reports that `size` bytes were read into the memory of frame_in_buffer(). */
void frame_in_filled(struct frame_in *f, size_t size);

/* Returns whether the incomplete frame cannot take another byte while is_sparing is set. Then
 * frame_in_buffer() must not be called. */
bool frame_in_lacks_memory(const struct frame_in *f);

/* Memory used by the incomplete frame. */
size_t frame_in_held(const struct frame_in *f);

void frame_in_close(struct frame_in *f);

#endif
