#include "common/http/http_client.h"

#include <stdarg.h>
#include <stdio.h>

int http_client_fail(struct http_client_response *r, int rc, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(r->cause, sizeof r->cause, format, arguments);
    va_end(arguments);
    return rc;
}

int http_client_fail_for_status(struct http_client_response *r)
{
    return http_client_fail(r, -ERR_IO, "the server responds with HTTP status %d%s", r->status,
                            r->status / 100 == 3 ? "; redirects are not followed, use the final URL"
                                                 : "");
}

int http_client_fail_for_size(struct http_client_response *r, size_t size_max)
{
    return http_client_fail(r, -ERR_LIMIT, "the response has more than %zu bytes", size_max);
}

int http_client_add_body(const struct http_client_request *q, struct http_client_response *r,
                         struct slice bytes)
{
    if (q->into == NULL || r->status / 100 != 2) {
        write_slice(&r->body, bytes);
        return writer_ok(&r->body) ? 0 : http_client_fail_for_size(r, q->size_max);
    }
    if (bytes.size > q->into_size_max - r->into_size)
        return http_client_fail_for_size(r, q->into_size_max);

    if (bytes.size > 0) memcpy(q->into + r->into_size, bytes.data, bytes.size);
    r->into_size += bytes.size;
    return 0;
}
