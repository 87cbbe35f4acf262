/* s3_script.h -- an fs whose HTTP responses come from a list, without any socket. */
#ifndef TESTS_UNIT_COMMON_S3_SCRIPT_H
#define TESTS_UNIT_COMMON_S3_SCRIPT_H

#include <stdio.h>
#include <strings.h>

#include "common/base/check.h"
#include "common/http/http_client.h"
#include "common/store/store.h"
#include "common/store/store_options.h"
#include "common/text/strbuf.h"

#define SCRIPT_NOW_MS 1369353600000 /* 2013-05-24 */

struct reply {
    int status;
    const char *headers; /* Each is "Name: value\n". */
    const char *body;
};

struct script {
    struct fs fs;
    const struct reply *replies; /* The last one is repeated. */
    uint32_t reply_count;
    uint32_t request_count;
    char request[8192]; /* The last one: method and URL, headers and body, each on a line. */
};

static inline int script_http(struct fs *fs, const struct http_client_request *q,
                              struct http_client_response *r)
{
    struct script *s = (struct script *)fs;
    struct strbuf w = {.to = s->request, .size = sizeof s->request};
    strbuf_printf(&w, "%s %s\n", q->method, q->url);
    for (size_t i = 0; i < HTTP_CLIENT_HEADERS_MAX && q->headers[i] != NULL; i++)
        strbuf_printf(&w, "%s\n", q->headers[i]);
    strbuf_printf(&w, "%.*s", (int)q->body.size, (const char *)slice_or_empty(q->body).data);

    uint32_t index = s->request_count++;
    const struct reply *reply = &s->replies[index < s->reply_count ? index : s->reply_count - 1];
    *r = (struct http_client_response){.status = reply->status, .body = writer_with(q->size_max)};
    for (size_t i = 0; i < HTTP_CLIENT_WANTED_MAX && q->wanted[i] != NULL; i++) {
        const char *at = reply->headers == NULL ? NULL : strcasestr(reply->headers, q->wanted[i]);
        if (at == NULL || strncmp(at += strlen(q->wanted[i]), ": ", 2) != 0) continue;
        (void)snprintf(r->headers[i], sizeof r->headers[i], "%.*s", (int)strcspn(at + 2, "\n"),
                       at + 2);
    }
    int rc = http_client_add_body(q, r, slice_of_text(reply->body == NULL ? "" : reply->body));
    if (rc != 0) writer_close(&r->body);
    return rc;
}

static inline int64_t script_wall_ms(struct fs *fs)
{
    (void)fs;
    return SCRIPT_NOW_MS;
}

static inline void script_init(struct script *s, const struct reply *replies, uint32_t count)
{
    static const struct fs_ops ops = {.http = script_http, .wall_ms = script_wall_ms};
    *s = (struct script){.fs.ops = &ops, .replies = replies, .reply_count = count};
}

#endif
