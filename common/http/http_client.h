/* http_client.h -- an outgoing HTTP request and its response.
 *
 * Only jobs send requests, with fs_ops.http, on a lane that no journal uses. The real environment
 * uses libcurl (http_curl.h); the simulator has a simulated server.
 *
 *   (1) Only http: and https: are spoken, and no redirect is followed.
 *   (2) For https:, the certificate and the host name are verified.
 *   (3) A cause has no part of the URL, which may contain a secret.
 *
 * The call returns 0, and the caller closes the response's body. Otherwise there is no body, and it
 * returns a cause and:
 *    -ERR_INVALID    the URL or a store is wrong
 *    -ERR_AGAIN      the timeout has expired, or the request is cancelled
 *    -ERR_LIMIT      the headers or the body are too large
 *    -ERR_MALFORMED  the response is not HTTP, or incomplete
 *    -ERR_IO         any other failure
 */
#ifndef COMMON_HTTP_HTTP_CLIENT_H
#define COMMON_HTTP_HTTP_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "common/base/count.h"
#include "common/base/err.h"
#include "common/tls/tls.h"

#define HTTP_CLIENT_HEAD_MAX_BYTES (64 * 1024)
#define HTTP_CLIENT_HEADERS_MAX 16
#define HTTP_CLIENT_WANTED_MAX 4

struct http_client_request {
    const char *method; /* NULL: GET. */
    const char *url;
    const char *headers[HTTP_CLIENT_HEADERS_MAX]; /* "Name: value", without control characters. */
    struct slice body;
    const char *wanted[HTTP_CLIENT_WANTED_MAX]; /* The names of response headers to return. */
    const struct tls_settings *tls;             /* Optional: the trust, and a client certificate. */
    uint32_t timeout_ms;                        /* It cannot interrupt the resolver. */
    size_t size_max;                            /* Of the response's body. */
    const struct count *cancel;                 /* Optional. Another thread sets it. */
    bool is_timeout_per_read; /* Each part that is sent or received restarts it. */
    bool needs_ok;            /* A status other than 200 is a failure. */
    bool may_use_proxy;       /* That of the process's environment; never for a loopback host. */
    const char *proxy;        /* Optional: the URL of a proxy for any host, instead of that one. */
    /* The thread uses the connection for further requests. `tls` has only a truststore_location. */
    bool keeps_connection;
    /* Optional: the body of a response with status 2xx goes here, not into the response. */
    uint8_t *into;
    size_t into_size_max;
};

struct http_client_response {
    int status;
    char headers[HTTP_CLIENT_WANTED_MAX][256]; /* The wanted values; empty if absent or longer. */
    struct writer body;
    size_t into_size;  /* The bytes in request.into. */
    bool is_untrusted; /* With -ERR_IO: the server's certificate was refused. */
    char cause[TLS_ERROR_MAX];
};

/* ---- For the implementations. Each sets the cause and returns the error. ---- */

/* Stores the next bytes of the body, after the status is set. Returns 0 or -ERR_LIMIT. */
MUST_USE int http_client_add_body(const struct http_client_request *q,
                                  struct http_client_response *r, struct slice bytes);

int http_client_fail(struct http_client_response *r, int rc, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
int http_client_fail_for_status(struct http_client_response *r);
int http_client_fail_for_size(struct http_client_response *r, size_t size_max);

#endif
