/* download_response.h -- decodes the response to an HTTP/1.1 GET, piece by piece (RFC 9112).
 *
 * Pure: no I/O, any thread. Only status 200 is a success. The body ends after Content-Length bytes,
 * with its last chunk, or with the connection.
 */
#ifndef COMMON_CRYPTO_DOWNLOAD_RESPONSE_H
#define COMMON_CRYPTO_DOWNLOAD_RESPONSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/bytes.h"

#define DOWNLOAD_HEAD_MAX 65536 /* Bytes of all headers, and of each line between chunks. */

enum download_state {
    DOWNLOAD_STATUS,
    DOWNLOAD_HEADER,
    DOWNLOAD_BODY,
    DOWNLOAD_CHUNK_SIZE,
    DOWNLOAD_CHUNK,
    DOWNLOAD_CHUNK_END,
    DOWNLOAD_DONE,
    DOWNLOAD_FAILED,
};

struct download_response {
    enum download_state state;
    struct writer body; /* The caller sets it with writer_with(), and closes it. */
    char cause[128];    /* DOWNLOAD_FAILED. It has no text from the server. */

    int64_t status;
    bool is_chunked;
    bool has_length;
    uint64_t left_bytes; /* Of the body or the chunk. */
    size_t head_size;
    size_t line_size;
    char line[128]; /* The start of the current line, in lower case. */
};

/* Both do nothing once the state is DOWNLOAD_DONE or DOWNLOAD_FAILED. */
void download_response_on_bytes(struct download_response *r, struct slice bytes);
void download_response_on_end(struct download_response *r);

#endif
