/* http_in.h -- a small HTTP/1.1 server for /metrics and /health, based on libevent's evhttp.
 *
 * Each actor owns one and uses it on its own thread. It accepts GET and HEAD without a body, with
 * small headers and short timeouts. A request waits here until the actor's shell answers it. If the
 * client disconnects meanwhile, the response is dropped.
 */
#ifndef COMMON_HTTP_IN_H
#define COMMON_HTTP_IN_H

#include "common/env.h"
#include "common/env_counters.h"
#include "common/inbox.h"
#include "common/loop.h"

struct http_in;

struct http_in *http_in_open(struct loop *loop, struct inbox *inbox, struct env_counters *counters);
void http_in_close(struct http_in *h); /* NULL is allowed. */

/* Accepts connections on `fd`, a listening socket, and takes ownership of it. */
void http_in_listen(struct http_in *h, int fd, uint32_t tag);

/* Answers a request. Ignored if the client has disconnected. */
void http_in_respond(struct http_in *h, uint64_t http_id, int status, const char *content_type,
                     struct slice body);

#endif
