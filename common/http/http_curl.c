#include "common/http/http_curl.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/tls/tls_https.h"

#define CANCEL_CHECK_MS 100
#define URL_MAX 8192
#define BUFFER_BYTES (256L * 1024) /* Of a kept connection; the defaults need more system calls. \
                                    */
#define KEPT_CONNECTIONS_MAX 2L
#define TOO_LARGE 100 /* CURLE_TOO_LARGE. Before libcurl 8.6, it is CURLE_OUT_OF_MEMORY. */
#define HANDSHAKE "the TLS handshake failed"

#define SET(t, option, value) CHECK(curl_easy_setopt((t)->easy, option, value) == CURLE_OK)

struct transfer {
    const struct http_client_request *request;
    struct http_client_response *response;
    CURL *easy;
    CURLU *url;
    struct curl_slist *headers;
    struct tls_https *tls;
    char host[256]; /* An IPv6 address has no brackets here. */
    const char *stage;
    uint64_t deadline_ms;
    size_t head_size;
    curl_off_t sent_bytes;
    int rc;                       /* Of a callback that has ended the transfer. */
    char detail[CURL_ERROR_SIZE]; /* It may name the host, so it is never shown. */
};

static uint64_t now_ms(void)
{
    struct timespec now;
    CHECK(clock_gettime(CLOCK_MONOTONIC, &now) == 0);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* ---- The URL. ---- */

static bool is_https(const char *url)
{
    return strncasecmp(url, "https://", 8) == 0;
}

/* Returns NULL, or what is wrong. */
static const char *parse_url(struct transfer *t)
{
    const char *text = t->request->url;
    if (!is_https(text) && strncasecmp(text, "http://", 7) != 0)
        return "does not begin with http:// or https://";
    if (strlen(text) > URL_MAX) return "has more than 8192 characters";
    for (const char *at = text; *at != '\0'; at++) {
        if ((uint8_t)*at <= ' ' || (uint8_t)*at > '~')
            return "has a blank or another character that needs percent-encoding";
    }
    const char *authority = strchr(text, '/') + 2;
    size_t size = strcspn(authority, "/?#");
    if (memchr(authority, '@', size) != NULL) return "has a user name, which is not supported";

    char *host = NULL;
    bool is_valid = size > 0 &&
                    curl_url_set(t->url, CURLUPART_URL, text, CURLU_PATH_AS_IS) == CURLUE_OK &&
                    curl_url_get(t->url, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
                    strlen(host) < sizeof t->host;
    if (is_valid) {
        const char *bare = host + (*host == '[');
        memcpy(t->host, bare, strcspn(bare, "]"));
    }
    curl_free(host);
    return is_valid ? NULL : "has an invalid host or port";
}

static bool is_loopback(const char *host)
{
    struct in_addr v4;
    struct in6_addr v6;
    if (inet_pton(AF_INET, host, &v4) == 1) return ntohl(v4.s_addr) >> 24 == 127;
    if (inet_pton(AF_INET6, host, &v6) == 1)
        return IN6_IS_ADDR_LOOPBACK(&v6) || (IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == 127);

    size_t size = strlen(host);
    if (size > 0 && host[size - 1] == '.') size--;
    return size >= 9 && strncasecmp(host + size - 9, "localhost", 9) == 0 &&
           (size == 9 || host[size - 10] == '.');
}

/* ---- Callbacks. ---- */

static int open_tls(struct transfer *t)
{
    if (t->tls != NULL) return 0;
    int rc = tls_https_open(t->request->tls, t->host, &t->tls, t->response->cause);
    return rc == 0 ? 0 : -ERR_INVALID;
}

static CURLcode on_tls_context(CURL *easy, void *context, void *arg)
{
    (void)easy;
    struct transfer *t = arg;
    t->stage = HANDSHAKE;
    t->rc = open_tls(t);
    if (t->rc != 0) return CURLE_SSL_CERTPROBLEM;

    const char *why = tls_https_apply(t->tls, context);
    if (why == NULL) return CURLE_OK;

    t->rc = http_client_fail(t->response, -ERR_INVALID, "the client certificate cannot be used: %s",
                             why);
    return CURLE_SSL_CERTPROBLEM;
}

static int on_connected(void *arg, char *peer, char *own, int peer_port, int own_port)
{
    (void)peer, (void)own, (void)peer_port, (void)own_port;
    ((struct transfer *)arg)->stage = "cannot receive the response";
    return CURL_PREREQFUNC_OK;
}

static void on_progress(struct transfer *t)
{
    if (t->request->is_timeout_per_read) t->deadline_ms = now_ms() + t->request->timeout_ms;
}

/* Returns NULL if the response has no such header. */
static const char *header_of(struct transfer *t, const char *name)
{
    struct curl_header *header = NULL;
    bool has = curl_easy_header(t->easy, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK;
    return has ? header->value : NULL;
}

static int on_headers_end(struct transfer *t)
{
    struct http_client_response *r = t->response;
    long status = 0;
    CHECK(curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status) == CURLE_OK);
    r->status = (int)status;
    if (status / 100 == 1) return 0;
    if (status != 200 && t->request->needs_ok) return http_client_fail_for_status(r);

    const char *encoding = header_of(t, "Content-Encoding");
    if (encoding != NULL && strcasecmp(encoding, "identity") != 0)
        return http_client_fail(r, -ERR_MALFORMED,
                                "the response has an unsupported Content-Encoding");
    for (size_t i = 0; i < HTTP_CLIENT_WANTED_MAX && t->request->wanted[i] != NULL; i++) {
        const char *value = header_of(t, t->request->wanted[i]);
        if (value != NULL && strlen(value) < sizeof r->headers[i])
            memcpy(r->headers[i], value, strlen(value) + 1);
    }
    return 0;
}

static int fail_for_head(struct transfer *t)
{
    return http_client_fail(t->response, -ERR_LIMIT,
                            "the headers of the response have more than 64 KiB");
}

static size_t on_header(char *line, size_t one, size_t size, void *arg)
{
    struct transfer *t = arg;
    on_progress(t);
    t->head_size += one * size;
    if (t->head_size > HTTP_CLIENT_HEAD_MAX_BYTES)
        t->rc = fail_for_head(t);
    else if (size > 0 && (line[0] == '\r' || line[0] == '\n'))
        t->rc = on_headers_end(t);
    return t->rc == 0 ? size : 0;
}

static size_t on_body(char *bytes, size_t one, size_t size, void *arg)
{
    struct transfer *t = arg;
    on_progress(t);
    t->rc = http_client_add_body(t->request, t->response, slice_of(bytes, one * size));
    return t->rc == 0 ? size : 0;
}

/* ---- The transfer. ---- */

static void add_header(struct transfer *t, const char *line)
{
    CHECK(strpbrk(line, "\r\n") == NULL);
    t->headers = curl_slist_append(t->headers, line);
    CHECK(t->headers != NULL);
}

static void set_request(struct transfer *t)
{
    const struct http_client_request *q = t->request;
    for (size_t i = 0; i < HTTP_CLIENT_HEADERS_MAX && q->headers[i] != NULL; i++)
        add_header(t, q->headers[i]);
    add_header(t, "Accept-Encoding: identity");
    if (!q->keeps_connection) add_header(t, "Connection: close");
    SET(t, CURLOPT_CURLU, t->url);
    SET(t, CURLOPT_PATH_AS_IS, 1L);
    SET(t, CURLOPT_HTTPHEADER, t->headers);
    SET(t, CURLOPT_USERAGENT, "jackdaw");
    SET(t, CURLOPT_CUSTOMREQUEST, q->method);
    if (q->method != NULL && strcmp(q->method, "HEAD") == 0) SET(t, CURLOPT_NOBODY, 1L);
    if (q->body.size == 0) {
        if (q->method != NULL && (strcmp(q->method, "PUT") == 0 || strcmp(q->method, "POST") == 0))
            add_header(t, "Content-Length: 0");
        return;
    }
    CHECK(q->method != NULL);
    SET(t, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)q->body.size);
    SET(t, CURLOPT_POSTFIELDS, (const char *)q->body.data);
}

static void set_connection(struct transfer *t)
{
    const struct http_client_request *q = t->request;
    SET(t, CURLOPT_NOSIGNAL, 1L);
    SET(t, CURLOPT_PROTOCOLS_STR, "http,https");
    SET(t, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    /* libcurl divides this time among the addresses of the host. */
    SET(t, CURLOPT_CONNECTTIMEOUT_MS, (long)q->timeout_ms);
    if (q->into == NULL) SET(t, CURLOPT_MAXFILESIZE_LARGE, (curl_off_t)q->size_max);
    SET(t, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    if (q->proxy != NULL && q->proxy[0] != '\0') {
        SET(t, CURLOPT_PROXY, q->proxy);
        SET(t, CURLOPT_NOPROXY, "");
    } else if (!q->may_use_proxy || is_loopback(t->host)) {
        SET(t, CURLOPT_PROXY, "");
    }
    if (q->keeps_connection) {
        SET(t, CURLOPT_BUFFERSIZE, BUFFER_BYTES);
        SET(t, CURLOPT_UPLOAD_BUFFERSIZE, BUFFER_BYTES);
    }
    SET(t, CURLOPT_ERRORBUFFER, t->detail);
    SET(t, CURLOPT_PREREQFUNCTION, on_connected);
    SET(t, CURLOPT_PREREQDATA, t);
    SET(t, CURLOPT_HEADERFUNCTION, on_header);
    SET(t, CURLOPT_HEADERDATA, t);
    SET(t, CURLOPT_WRITEFUNCTION, on_body);
    SET(t, CURLOPT_WRITEDATA, t);
}

static int set_tls(struct transfer *t)
{
    /* An open connection needs no stores; for a new one, on_tls_context() reads them. */
    if (!t->request->keeps_connection && open_tls(t) != 0) return -ERR_INVALID;
    if (curl_easy_setopt(t->easy, CURLOPT_SSL_CTX_FUNCTION, on_tls_context) != CURLE_OK ||
        strncmp(curl_version_info(CURLVERSION_NOW)->ssl_version, "OpenSSL/", 8) != 0)
        return http_client_fail(t->response, -ERR_INVALID,
                                "libcurl does not use OpenSSL; install a build that does");

    SET(t, CURLOPT_SSL_CTX_DATA, t);
    SET(t, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    SET(t, CURLOPT_CAINFO, (char *)NULL);
    SET(t, CURLOPT_CAPATH, (char *)NULL);
    return 0;
}

static int fail_for_time(struct transfer *t)
{
    return http_client_fail(t->response, -ERR_AGAIN, "%s: timeout after %u ms", t->stage,
                            t->request->timeout_ms);
}

/* Returns NULL if the response's form is not the problem. */
static const char *malformation(const struct transfer *t, CURLcode code)
{
    if (code == CURLE_GOT_NOTHING || code == CURLE_PARTIAL_FILE)
        return "the server closed the connection before the end of an HTTP response";
    if (code == CURLE_RECV_ERROR && strcasestr(t->detail, "chunk") != NULL)
        return "the response has an invalid chunk";
    if (code == CURLE_BAD_CONTENT_ENCODING)
        return "the response has an unsupported Transfer-Encoding";
    if (code != CURLE_WEIRD_SERVER_REPLY && code != CURLE_UNSUPPORTED_PROTOCOL) return NULL;
    return strstr(t->detail, "Content-Length") != NULL
               ? "the response has an invalid Content-Length"
               : "the response is not HTTP/1";
}

static int explain(struct transfer *t, CURLcode code)
{
    struct http_client_response *r = t->response;
    const char *why = tls_https_refusal(t->tls);
    r->is_untrusted = why != NULL;
    if (why != NULL)
        return http_client_fail(r, -ERR_IO, "the server's certificate is refused: %s", why);
    if (code == CURLE_OPERATION_TIMEDOUT) return fail_for_time(t);
    if (code == CURLE_FILESIZE_EXCEEDED) return http_client_fail_for_size(r, t->request->size_max);
    if (code == CURLE_OUT_OF_MEMORY || (int)code == TOO_LARGE) return fail_for_head(t);
    if (code == CURLE_COULDNT_RESOLVE_HOST)
        return http_client_fail(r, -ERR_IO, "cannot resolve the host name");
    if (code == CURLE_COULDNT_RESOLVE_PROXY)
        return http_client_fail(r, -ERR_IO, "cannot resolve the host name of the proxy");

    long number = 0, proxy_status = 0;
    (void)curl_easy_getinfo(t->easy, CURLINFO_OS_ERRNO, &number);
    (void)curl_easy_getinfo(t->easy, CURLINFO_HTTP_CONNECTCODE, &proxy_status);
    if (proxy_status >= 300)
        return http_client_fail(r, -ERR_IO, "the proxy responds with HTTP status %ld",
                                proxy_status);
    why = malformation(t, code);
    if (why != NULL) return http_client_fail(r, -ERR_MALFORMED, "%s", why);

    /* OpenSSL's reason, such as the server's alert, ends the detail: "error:CODE:LIBRARY::why". */
    char text[128];
    const char *reason = strstr(t->detail, "SSL routines::");
    why = curl_easy_strerror(code);
    if (reason != NULL)
        why = reason + strlen("SSL routines::");
    else if (number != 0 && (code == CURLE_COULDNT_CONNECT || code == CURLE_RECV_ERROR))
        why = strerror_r((int)number, text, sizeof text);
    return http_client_fail(r, -ERR_IO, "%s: %s", t->stage, why);
}

static void notice_sent_bytes(struct transfer *t)
{
    curl_off_t sent_bytes = 0;
    (void)curl_easy_getinfo(t->easy, CURLINFO_SIZE_UPLOAD_T, &sent_bytes);
    if (sent_bytes != t->sent_bytes) on_progress(t);
    t->sent_bytes = sent_bytes;
}

/* curl_easy_perform() would notice a cancellation only once a second. */
static int run(struct transfer *t, CURLM *multi)
{
    const struct count *cancel = t->request->cancel;
    t->deadline_ms = now_ms() + t->request->timeout_ms;
    CURLMcode code = curl_multi_add_handle(multi, t->easy);
    int count = 0;
    while (code == CURLM_OK) {
        if (cancel != NULL && count_get(cancel) != 0)
            return http_client_fail(t->response, -ERR_AGAIN, "the request is cancelled");

        code = curl_multi_perform(multi, &count);
        if (code != CURLM_OK || count == 0) break;

        notice_sent_bytes(t);
        uint64_t now = now_ms();
        if (now >= t->deadline_ms) return fail_for_time(t);

        uint64_t left_ms = t->deadline_ms - now;
        int wait_ms = left_ms < CANCEL_CHECK_MS ? (int)left_ms : CANCEL_CHECK_MS;
        code = curl_multi_poll(multi, NULL, 0, wait_ms, NULL);
    }
    if (code != CURLM_OK)
        return http_client_fail(t->response, -ERR_IO, "%s: %s", t->stage,
                                curl_multi_strerror(code));

    const CURLMsg *end = curl_multi_info_read(multi, &count);
    CHECK(end != NULL);
    return t->rc != 0 || end->data.result == CURLE_OK ? t->rc : explain(t, end->data.result);
}

static void close_transfer(struct transfer *t, CURLM *multi)
{
    (void)curl_multi_remove_handle(multi, t->easy);
    curl_easy_cleanup(t->easy);
    if (!t->request->keeps_connection) (void)curl_multi_cleanup(multi);
    tls_https_close(t->tls);
    curl_url_cleanup(t->url);
    /* A header may hold credentials. */
    for (struct curl_slist *h = t->headers; h != NULL; h = h->next)
        explicit_bzero(h->data, strlen(h->data));
    curl_slist_free_all(t->headers);
}

/* ---- The connections that a thread keeps. ---- */

struct kept {
    CURLM *multi;      /* It holds the connections. */
    char truststore[]; /* With which their certificates were verified. */
};

static pthread_key_t kept_key;

static void close_kept(void *arg)
{
    struct kept *kept = arg;
    if (kept != NULL) (void)curl_multi_cleanup(kept->multi);
    free(kept);
}

static void create_kept_key(void)
{
    CHECK(pthread_key_create(&kept_key, close_kept) == 0);
}

/* Returns NULL if the process has no descriptors left. */
static CURLM *kept_multi(const struct tls_settings *tls)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    CHECK(pthread_once(&once, create_kept_key) == 0);

    const char *truststore = tls == NULL ? NULL : tls->truststore_location;
    if (truststore == NULL) truststore = "";
    struct kept *kept = pthread_getspecific(kept_key);
    if (kept == NULL || strcmp(kept->truststore, truststore) != 0) {
        close_kept(kept);
        kept = zeroed(sizeof *kept + strlen(truststore) + 1);
        memcpy(kept->truststore, truststore, strlen(truststore));
        CHECK(pthread_setspecific(kept_key, kept) == 0);
    }
    if (kept->multi == NULL) {
        kept->multi = curl_multi_init();
        (void)curl_multi_setopt(kept->multi, CURLMOPT_MAXCONNECTS, KEPT_CONNECTIONS_MAX);
    }
    return kept->multi;
}

/* ---- A request. ---- */

int http_curl_send(const struct http_client_request *request, struct http_client_response *response)
{
    CHECK(request->timeout_ms > 0);
    CHECK(request->size_max > 0);

    *response = (struct http_client_response){.body = writer_with(request->size_max)};
    struct transfer t = {.request = request, .response = response, .stage = "cannot connect"};
    t.easy = curl_easy_init(); /* The first call initializes the library, under a lock. */
    t.url = curl_url();
    CHECK(t.url != NULL);
    CURLM *multi = NULL;
    if (t.easy != NULL)
        multi = request->keeps_connection ? kept_multi(request->tls) : curl_multi_init();
    const char *problem = parse_url(&t);
    int rc = problem == NULL ? 0 : http_client_fail(response, -ERR_INVALID, "the URL %s", problem);
    if (rc == 0 && multi == NULL) rc = http_client_fail(response, -ERR_IO, "cannot start libcurl");
    if (rc == 0 && is_https(request->url)) rc = set_tls(&t);
    if (rc == 0) {
        set_request(&t);
        set_connection(&t);
        rc = run(&t, multi);
    }
    close_transfer(&t, multi);
    if (rc != 0) writer_close(&response->body);
    return rc;
}
