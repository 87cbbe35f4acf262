/* http.h -- parses HTTP/1.1 requests (RFC 9112) and the headers that guard the page.
 *
 * Pure: any thread. All slices point into the input. A header that is missing is an absent slice.
 */
#ifndef WEB_HTTP_H
#define WEB_HTTP_H

#include "common/base/bytes.h"

#define HTTP_HEAD_MAX_BYTES (32u * 1024)
#define HTTP_BODY_MAX_BYTES (8u * 1024 * 1024) /* JSON may write a byte of a schema as six. */

#define HTTP_INCOMPLETE 0
#define HTTP_PARSED 200

#define HTTP_DATE_SIZE 30

enum http_method { HTTP_GET, HTTP_HEAD, HTTP_POST, HTTP_PUT, HTTP_DELETE, HTTP_OTHER };

struct http_request {
    enum http_method method;
    struct slice path;
    struct slice query;   /* Without "?". */
    struct slice headers; /* All their lines. */
    struct slice host;
    struct slice origin;
    struct slice cookie;
    struct slice authorization;
    struct slice content_type;
    bool is_scraper; /* Accept names a format of Prometheus. */
    bool keeps_alive;
    bool expects_continue;
    bool is_chunked; /* Then `body_size` is 0. */
    size_t head_size;
    size_t body_size;
};

enum http_chunk_phase { CHUNK_SIZE, CHUNK_DATA, CHUNK_DATA_END, CHUNK_TRAILER };

/* The progress in a chunked body. Zeroed: its start. */
struct http_chunks {
    enum http_chunk_phase phase;
    size_t body_size; /* So far. */
    size_t left;      /* Of the current chunk. */
    size_t trailer_size;
};

/* Parses the request line and the headers at the start of `input`. Returns HTTP_PARSED,
 * HTTP_INCOMPLETE, or the status of the refusal. */
int http_parse(struct slice input, struct http_request *out);

/* Decodes a chunked body in place, as far as it has arrived. `data` is what follows the headers.
 * Afterwards it has c->body_size bytes of the body, and then the unread input, up to *size. Returns
 * as http_parse() does. */
int http_dechunk(struct http_chunks *c, uint8_t *data, size_t *size, size_t body_max_bytes);

/* Whether Host is an IP address, localhost, or in `names`: a list with commas, in which "*" is any
 * name. Another name may be one that a foreign site resolves to this node (DNS rebinding). */
bool http_host_is_allowed(struct slice host, const char *names);

/* Returns the port in Host; 0 if there is none. */
uint16_t http_host_port(struct slice host);

/* Whether the request has no Origin, or the origin of this server. */
bool http_origin_is_own(const struct http_request *r, bool has_tls);

/* Whether a browser may have sent the request. A page cannot hide that. */
bool http_is_from_browser(const struct http_request *r);

/* Whether the browser says that a page of another origin has caused the request. */
bool http_is_cross_site(const struct http_request *r);

/* Whether a proxy says that it has passed the request on. */
bool http_is_forwarded(const struct http_request *r);

bool http_is_json(struct slice content_type);
bool http_type_is(struct slice content_type, const char *type);

/* Returns the first of `types` that Accept likes most, or NULL. The list ends with NULL. */
const char *http_choose_type(const struct http_request *r, const char *const *types);

const char *http_method_name(enum http_method method);

/* Returns the value of the first cookie of that name. */
struct slice http_cookie(struct slice header, const char *name);

/* Decodes credentials of the scheme Basic (RFC 7617) into `buffer`. False: there are none. */
bool http_basic(struct slice header, uint8_t *buffer, size_t capacity, struct slice *user,
                struct slice *password);

/* Returns the token of the scheme Bearer (RFC 6750). */
struct slice http_bearer(struct slice header);

const char *http_status_text(int status);

/* Writes "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110, 5.6.7). */
void http_date(int64_t wall_ms, char out[HTTP_DATE_SIZE]);

#endif
