#include "common/crypto/download_response.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/check.h"
#include "common/text.h"

static void fail(struct download_response *r, const char *cause)
{
    r->state = DOWNLOAD_FAILED;
    (void)snprintf(r->cause, sizeof r->cause, "%s", cause);
}

static void fail_for_size(struct download_response *r)
{
    r->state = DOWNLOAD_FAILED;
    (void)snprintf(r->cause, sizeof r->cause, "the response has more than %zu bytes",
                   r->body.size_max);
}

static void on_status(struct download_response *r)
{
    const char *line = r->line;
    if (strlen(line) < 12 || strncmp(line, "http/1.", 7) != 0 || line[8] != ' ' ||
        (line[12] != ' ' && line[12] != '\0') || !text_to_i64(slice_of(line + 9, 3), &r->status)) {
        fail(r, "the response is not HTTP/1");
        return;
    }
    r->state = DOWNLOAD_HEADER;
    if (r->status == 200 || r->status / 100 == 1) return;

    r->state = DOWNLOAD_FAILED;
    (void)snprintf(r->cause, sizeof r->cause, "the server responds with HTTP status %" PRId64 "%s",
                   r->status,
                   r->status / 100 == 3 ? "; redirects are not followed, use the final URL" : "");
}

/* Returns NULL if the line is another header. */
static const char *value_of(const char *line, const char *name)
{
    size_t length = strlen(name);
    if (strncmp(line, name, length) != 0) return NULL;
    return line + length + strspn(line + length, " \t");
}

static void on_header(struct download_response *r)
{
    const char *value;
    if ((value = value_of(r->line, "content-length:")) != NULL) {
        int64_t length = 0;
        if (!text_to_i64(slice_of_text(value), &length) || length < 0 ||
            (r->has_length && r->left_bytes != (uint64_t)length))
            fail(r, "the response has an invalid Content-Length");
        r->has_length = true;
        r->left_bytes = (uint64_t)length;
    } else if ((value = value_of(r->line, "transfer-encoding:")) != NULL) {
        r->is_chunked = true;
        if (strcmp(value, "chunked") != 0)
            fail(r, "the response has an unsupported Transfer-Encoding");
    } else if ((value = value_of(r->line, "content-encoding:")) != NULL) {
        if (strcmp(value, "identity") != 0)
            fail(r, "the response has an unsupported Content-Encoding");
    }
}

static void on_headers_end(struct download_response *r)
{
    if (r->status != 200) {
        r->state = DOWNLOAD_STATUS;
        r->is_chunked = r->has_length = false;
    } else if (r->is_chunked) {
        r->state = DOWNLOAD_CHUNK_SIZE;
        r->head_size = 0;
    } else if (!r->has_length) {
        r->state = DOWNLOAD_BODY;
        r->left_bytes = UINT64_MAX;
    } else if (r->left_bytes > r->body.size_max) {
        fail_for_size(r);
    } else {
        r->state = r->left_bytes == 0 ? DOWNLOAD_DONE : DOWNLOAD_BODY;
    }
}

static void on_chunk_size(struct download_response *r)
{
    size_t digit_count = strspn(r->line, "0123456789abcdef");
    if (digit_count == 0 || digit_count > 16 || strchr("; \t", r->line[digit_count]) == NULL) {
        fail(r, "the response has an invalid chunk");
        return;
    }
    r->head_size = 0;
    r->left_bytes = strtoull(r->line, NULL, 16);
    r->state = r->left_bytes == 0 ? DOWNLOAD_DONE : DOWNLOAD_CHUNK;
    if (r->left_bytes > r->body.size_max - r->body.size) fail_for_size(r);
}

static void on_line(struct download_response *r)
{
    size_t size = r->line_size;
    while (size > 0 && strchr("\r \t", r->line[size - 1]) != NULL) size--;
    r->line[size] = '\0';
    r->line_size = 0;
    if (r->state == DOWNLOAD_STATUS) {
        on_status(r);
    } else if (r->state == DOWNLOAD_HEADER) {
        (size > 0 ? on_header : on_headers_end)(r);
    } else if (r->state == DOWNLOAD_CHUNK_SIZE) {
        on_chunk_size(r);
    } else {
        CHECK(r->state == DOWNLOAD_CHUNK_END);
        r->state = DOWNLOAD_CHUNK_SIZE;
        if (size > 0) fail(r, "the response has an invalid chunk");
    }
}

static void on_line_byte(struct download_response *r, uint8_t c)
{
    if (++r->head_size > DOWNLOAD_HEAD_MAX)
        fail(r, "the headers of the response have more than 64 KiB");
    else if (c == '\n')
        on_line(r);
    else if (r->line_size < sizeof r->line - 1)
        r->line[r->line_size++] = (char)(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
}

static void on_content(struct download_response *r, struct reader *in)
{
    CHECK(r->left_bytes > 0);

    size_t size = reader_left(in) < r->left_bytes ? reader_left(in) : (size_t)r->left_bytes;
    write_slice(&r->body, read_slice(in, size));
    r->left_bytes -= size;
    if (!writer_ok(&r->body))
        fail_for_size(r);
    else if (r->left_bytes == 0)
        r->state = r->state == DOWNLOAD_CHUNK ? DOWNLOAD_CHUNK_END : DOWNLOAD_DONE;
}

void download_response_on_end(struct download_response *r)
{
    if (r->state == DOWNLOAD_BODY && !r->has_length) r->state = DOWNLOAD_DONE;
    if (r->state < DOWNLOAD_DONE)
        fail(r, "the server closed the connection before the end of an HTTP response");
}

void download_response_on_bytes(struct download_response *r, struct slice bytes)
{
    struct reader in = reader_of(bytes);
    while (reader_left(&in) > 0 && r->state < DOWNLOAD_DONE) {
        if (r->state == DOWNLOAD_BODY || r->state == DOWNLOAD_CHUNK)
            on_content(r, &in);
        else
            on_line_byte(r, read_u8(&in));
    }
    CHECK(r->body.size <= r->body.size_max);
}
