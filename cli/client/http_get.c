#include "cli/client/http_get.h"

#include <stdio.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/base/text.h"
#include "cli/base/wait_notice.h"
#include "cli/client/tcp.h"
#include "common/http/http_curl.h"

#define URL_SIZE 1024
#define BODY_MAX_BYTES (64u << 20)

/* A verb that repeats a failed request waits for its success. */
static void note_result(const char *url, int rc, const struct http_client_response *response)
{
    static char failed_url[URL_SIZE];
    static uint64_t since_ms, last_ms;
    bool is_same = strcmp(url, failed_url) == 0;
    if (rc == 0 && response->status == 200) {
        if (is_same) failed_url[0] = '\0';
        return;
    }
    uint64_t now_ms = clock_ms();
    if (!is_same || now_ms - last_ms > WAIT_NOTICE_MS) since_ms = now_ms;
    last_ms = now_ms;
    (void)snprintf(failed_url, sizeof failed_url, "%s", url);
    if (rc == 0)
        wait_notice(since_ms, "%s: it answers with HTTP status %d", url, response->status);
    else if (rc != -ERR_AGAIN)
        wait_notice(since_ms, "%s: the connection fails", url);
}

int http_get(const char *address, const char *path, uint32_t timeout_ms, char **body)
{
    if (body != NULL) *body = NULL;
    char host[256], url[URL_SIZE];
    const char *port = NULL;
    if (!tcp_split_address(address, host, sizeof host, &port)) return -ERR_ABSENT;

    bool is_ipv6 = strchr(host, ':') != NULL;
    int size = snprintf(url, sizeof url, "http://%s%s%s:%s%s", is_ipv6 ? "[" : "", host,
                        is_ipv6 ? "]" : "", port, path);
    if (size < 0 || (size_t)size >= sizeof url) return -ERR_ABSENT;

    struct http_client_request request = {.url = url,
                                          .timeout_ms = timeout_ms > 0 ? timeout_ms : 1,
                                          .size_max = BODY_MAX_BYTES,
                                          .is_timeout_per_read = true};
    struct http_client_response response;
    wait_notice_begin(clock_ms(), "an answer from %s", url);
    int rc = http_curl_send(&request, &response);
    wait_notice_end(rc == -ERR_AGAIN);
    note_result(url, rc, &response);
    if (rc != 0) return rc == -ERR_IO || rc == -ERR_INVALID ? -ERR_ABSENT : rc;

    if (body != NULL) {
        *body = grow_memory(NULL, response.body.size + 1);
        if (response.body.size > 0)
            memcpy(*body, writer_slice(&response.body).data, response.body.size);
        (*body)[response.body.size] = '\0';
    }
    writer_close(&response.body);
    return response.status;
}
