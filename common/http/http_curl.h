/* http_curl.h -- http_client.h with libcurl. It blocks, and any thread may call it. A connection
 * that a request keeps belongs to the thread, and is closed when the thread ends. Daemons reach it
 * only through fs_ops.http. */
#ifndef COMMON_HTTP_HTTP_CURL_H
#define COMMON_HTTP_HTTP_CURL_H

#include "common/http/http_client.h"

MUST_USE int http_curl_send(const struct http_client_request *request,
                            struct http_client_response *response);

#endif
