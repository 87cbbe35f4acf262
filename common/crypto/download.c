#include "common/crypto/download.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdio.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/check.h"
#include "common/crypto/download_response.h"
#include "common/text.h"
#include "common/tls_identity.h"
#include "common/tls_store.h"

#define CANCEL_CHECK_MS 100

struct url {
    bool is_https;
    char host[256]; /* An IPv6 address has no brackets here. */
    char port[8];
    struct slice authority;
    struct slice target; /* Path and query. */
};

struct transfer {
    const struct download_options *options;
    struct strbuf *cause;
    struct url url;
    int timer_fd; /* Readable after the timeout. */
    int fd;
    SSL_CTX *context;
    SSL *tls;
};

static int fail(struct transfer *t, const char *what, const char *why)
{
    strbuf_printf(t->cause, "%s: %s", what, why);
    return -ERR_IO;
}

static int fail_with_errno(struct transfer *t, const char *what, int number)
{
    char text[128];
    if (number != ETIME) return fail(t, what, strerror_r(number, text, sizeof text));

    (void)snprintf(text, sizeof text, "timeout after %u ms", t->options->timeout_ms);
    return fail(t, what, text);
}

static bool parse_authority(struct url *u)
{
    const char *host = (const char *)u->authority.data;
    const char *end = host + u->authority.size;
    bool has_brackets = *host == '[';
    const char *host_end = memchr(host, has_brackets ? ']' : ':', u->authority.size);
    if (host_end == NULL && has_brackets) return false;
    if (host_end == NULL) host_end = end;

    const char *rest = host_end + has_brackets;
    host += has_brackets;
    if (host == host_end || (size_t)(host_end - host) >= sizeof u->host) return false;

    int64_t port = u->is_https ? 443 : 80;
    if (rest < end &&
        (*rest != ':' || !text_to_i64(slice_of(rest + 1, (size_t)(end - rest - 1)), &port)))
        return false;
    if (port < 1 || port > UINT16_MAX) return false;

    memcpy(u->host, host, (size_t)(host_end - host));
    (void)snprintf(u->port, sizeof u->port, "%u", (uint16_t)port);
    return true;
}

/* Returns NULL, or what is wrong. */
static const char *parse_url(const char *text, struct url *u)
{
    *u = (struct url){.is_https = strncasecmp(text, "https://", 8) == 0};
    if (!u->is_https && strncasecmp(text, "http://", 7) != 0)
        return "does not begin with http:// or https://";
    if (strlen(text) > DOWNLOAD_URL_MAX) return "has more than 2048 characters";
    for (const char *at = text; *at != '\0'; at++) {
        if ((uint8_t)*at <= ' ' || (uint8_t)*at > '~')
            return "has a blank or another character that needs percent-encoding";
    }
    text += u->is_https ? 8 : 7;
    u->authority = slice_of(text, strcspn(text, "/?#"));
    text += u->authority.size;
    u->target = slice_of(text, strcspn(text, "#"));
    if (memchr(u->authority.data, '@', u->authority.size) != NULL)
        return "has a user name, which is not supported";
    return parse_authority(u) ? NULL : "has an invalid host or port";
}

static bool is_cancelled(const struct transfer *t)
{
    return t->options->cancel != NULL && count_get(t->options->cancel) != 0;
}

static int poll_once(struct transfer *t, short events, int wait_ms)
{
    struct pollfd fds[] = {{.fd = t->timer_fd, .events = POLLIN}, {.fd = t->fd, .events = events}};
    int count;
    do count = poll(fds, 2, wait_ms);
    while (count < 0 && errno == EINTR);
    if (count <= 0) return count < 0 ? errno : ETIMEDOUT;
    return fds[0].revents != 0 ? ETIME : 0;
}

/* Returns 0, ETIME after the timeout of the download or its cancellation, ETIMEDOUT after
 * `wait_ms`, or an errno. */
static int wait_for(struct transfer *t, short events, int wait_ms)
{
    while (!is_cancelled(t)) {
        bool is_last = wait_ms >= 0 && wait_ms <= CANCEL_CHECK_MS;
        int error = poll_once(t, events, is_last ? wait_ms : CANCEL_CHECK_MS);
        if (error != ETIMEDOUT || is_last) return error;
        if (wait_ms > 0) wait_ms -= CANCEL_CHECK_MS;
    }
    return ETIME;
}

static int start_timer(struct transfer *t)
{
    uint32_t ms = t->options->timeout_ms;
    struct itimerspec when = {.it_value = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L}};
    t->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    if (t->timer_fd < 0 || timerfd_settime(t->timer_fd, 0, &when, NULL) != 0)
        return fail_with_errno(t, "cannot create a timer", errno);
    return 0;
}

/* Returns 0 or an errno. */
static int connect_to(struct transfer *t, const struct addrinfo *address, int wait_ms)
{
    if (t->fd >= 0) (void)close(t->fd);
    t->fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (t->fd < 0) return errno;
    if (connect(t->fd, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS)
        return errno;

    int error = wait_for(t, POLLOUT, wait_ms);
    socklen_t size = sizeof error;
    if (error == 0 && getsockopt(t->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) return errno;
    return error;
}

static int open_socket(struct transfer *t)
{
    if (is_cancelled(t)) return fail(t, "cannot connect", "the download is cancelled");

    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *addresses = NULL;
    int rc = getaddrinfo(t->url.host, t->url.port, &hints, &addresses);
    if (rc != 0) return fail(t, "cannot resolve the host name", gai_strerror(rc));

    /* An address that does not respond must leave time for the next ones. */
    int share_ms = (int)(t->options->timeout_ms / 4 + 1);
    int error = EHOSTUNREACH;
    for (struct addrinfo *a = addresses; a != NULL && error != 0 && error != ETIME; a = a->ai_next)
        error = connect_to(t, a, a->ai_next == NULL ? -1 : share_ms);
    freeaddrinfo(addresses);
    return error == 0 ? 0 : fail_with_errno(t, "cannot connect", error);
}

static const char *openssl_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    return reason != NULL ? reason : "the connection was closed";
}

static int load_trust_store(struct transfer *t, const struct tls_settings *settings)
{
    bool is_file = settings->truststore_location != NULL;
    const struct tls_source source = {.key = is_file ? "ssl.truststore.location"
                                                     : "ssl.truststore.certificates",
                                      .path = settings->truststore_location,
                                      .text = is_file ? NULL : settings->truststore_certificates,
                                      .password_key = "ssl.truststore.password",
                                      .password = settings->truststore_password,
                                      .is_for_trust = true};
    struct tls_store store = {0};
    char error[TLS_ERROR_MAX];
    int rc = tls_store_read(&store, &source, error);
    for (int i = 0; rc == 0 && i < sk_X509_num(store.certificates); i++) {
        X509 *anchor = sk_X509_value(store.certificates, i);
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(t->context), anchor) != 1)
            rc = tls_store_error(&source, error, "certificate %d is invalid", i + 1);
    }
    tls_store_close(&store);
    if (rc != 0) strbuf_printf(t->cause, "%s", error);
    return rc == 0 ? 0 : -ERR_INVALID;
}

static int load_key_store(struct transfer *t, const struct tls_settings *settings)
{
    struct tls_identity own = {0};
    char error[TLS_ERROR_MAX];
    int rc = tls_identity_open(&own, settings, error);
    if (rc != 0) strbuf_printf(t->cause, "%s", error);
    if (rc == 0 && own.key != NULL &&
        SSL_CTX_use_cert_and_key(t->context, own.certificate, own.key, own.chain, 1) != 1)
        rc = fail(t, "the client certificate cannot be used", openssl_reason());
    tls_identity_close(&own);
    return rc == 0 ? 0 : -ERR_INVALID;
}

static int open_context(struct transfer *t)
{
    t->context = SSL_CTX_new(TLS_client_method());
    if (t->context == NULL) return fail(t, "cannot start TLS", openssl_reason());

    if (SSL_CTX_get_min_proto_version(t->context) < TLS1_2_VERSION)
        CHECK(SSL_CTX_set_min_proto_version(t->context, TLS1_2_VERSION) == 1);
    SSL_CTX_set_verify(t->context, SSL_VERIFY_PEER, NULL);
    /* Many servers close without an alert. HTTP or the document shows if the end is missing. */
    (void)SSL_CTX_set_options(t->context, SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_NO_RENEGOTIATION);
    /* As in Java, any certificate of the trust store may end a chain. */
    X509_VERIFY_PARAM *rules = SSL_CTX_get0_param(t->context);
    CHECK(X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN) == 1);
    X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);

    const struct tls_settings *tls = t->options->tls;
    int rc = tls == NULL ? 0 : load_key_store(t, tls);
    if (rc != 0) return rc;
    if (tls != NULL && (tls->truststore_location != NULL || tls->truststore_certificates != NULL))
        return load_trust_store(t, tls);
    if (SSL_CTX_set_default_verify_paths(t->context) == 1) return 0;

    strbuf_printf(t->cause, "cannot read the system's trust store");
    return -ERR_INVALID;
}

/* Handles the result of an OpenSSL call that did not succeed. Returns 0 to repeat the call. */
static int wait_for_tls(struct transfer *t, int result, const char *what)
{
    int error = SSL_get_error(t->tls, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        error = wait_for(t, error == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, -1);
        return error == 0 ? 0 : fail_with_errno(t, what, error);
    }
    long verdict = SSL_get_verify_result(t->tls);
    if (verdict == X509_V_OK) return fail(t, what, openssl_reason());
    return fail(t, "the server's certificate is refused", X509_verify_cert_error_string(verdict));
}

static int open_tls(struct transfer *t)
{
    t->tls = SSL_new(t->context);
    CHECK(t->tls != NULL);
    CHECK(SSL_set_fd(t->tls, t->fd) == 1);

    bool is_address = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(t->tls), t->url.host) == 1;
    if (!is_address && (SSL_set1_host(t->tls, t->url.host) != 1 ||
                        SSL_set_tlsext_host_name(t->tls, t->url.host) != 1))
        return fail(t, "cannot start TLS", openssl_reason());

    for (;;) {
        ERR_clear_error();
        int result = SSL_connect(t->tls);
        int rc = result == 1 ? 0 : wait_for_tls(t, result, "the TLS handshake failed");
        if (result == 1 || rc != 0) return rc;
    }
}

/* Sends or receives some bytes. Returns their number, 0 at the end of the input, or -ERR_IO. */
static int move_bytes(struct transfer *t, bool is_sending, void *bytes, size_t size)
{
    CHECK(size <= INT_MAX);

    const char *what = is_sending ? "cannot send the request" : "cannot receive the response";
    while (t->tls != NULL) {
        /* A server that always has more bytes must not outlast the timeout. */
        if (wait_for(t, 0, 0) == ETIME) return fail_with_errno(t, what, ETIME);

        ERR_clear_error();
        int count =
            is_sending ? SSL_write(t->tls, bytes, (int)size) : SSL_read(t->tls, bytes, (int)size);
        if (count > 0) return count;
        if (!is_sending && SSL_get_error(t->tls, count) == SSL_ERROR_ZERO_RETURN) return 0;

        int rc = wait_for_tls(t, count, what);
        if (rc != 0) return rc;
    }
    for (;;) {
        int error = wait_for(t, is_sending ? POLLOUT : POLLIN, -1);
        if (error != 0) return fail_with_errno(t, what, error);

        ssize_t count =
            is_sending ? send(t->fd, bytes, size, MSG_NOSIGNAL) : recv(t->fd, bytes, size, 0);
        if (count >= 0) return (int)count;
        if (errno != EAGAIN && errno != EINTR) return fail_with_errno(t, what, errno);
    }
}

static int send_request(struct transfer *t)
{
    const struct url *u = &t->url;
    const char *authorization = t->options->authorization;
    char text[DOWNLOAD_URL_MAX + DOWNLOAD_AUTHORIZATION_SIZE + 256];
    struct strbuf request = {.to = text, .size = sizeof text};
    strbuf_printf(&request,
                  "GET %s%.*s HTTP/1.1\r\nHost: %.*s\r\nUser-Agent: jackdaw\r\n"
                  "Accept: application/json, application/jwk-set+json\r\n"
                  "Accept-Encoding: identity\r\n"
                  "Connection: close\r\n",
                  u->target.data[0] == '/' ? "" : "/", (int)u->target.size,
                  (const char *)u->target.data, (int)u->authority.size,
                  (const char *)u->authority.data);
    if (authorization != NULL && authorization[0] != '\0')
        strbuf_printf(&request, "Authorization: %s\r\n", authorization);
    strbuf_printf(&request, "\r\n");
    CHECK(request.used < sizeof text - 1);

    for (size_t sent = 0; sent < request.used;) {
        int count = move_bytes(t, true, text + sent, request.used - sent);
        if (count < 0) return count;
        sent += (size_t)count;
    }
    return 0;
}

static int receive_response(struct transfer *t, struct download_response *r)
{
    while (r->state < DOWNLOAD_DONE) {
        uint8_t bytes[16384];
        int count = move_bytes(t, false, bytes, sizeof bytes);
        if (count < 0) return count;

        download_response_on_bytes(r, slice_of(bytes, (size_t)count));
        if (count == 0) download_response_on_end(r);
    }
    if (r->state == DOWNLOAD_DONE) return 0;

    strbuf_printf(t->cause, "%s", r->cause);
    return -ERR_IO;
}

int download_get(const struct download_options *o, struct writer *body, struct strbuf *cause)
{
    CHECK(o->timeout_ms > 0);

    *body = (struct writer){0};
    struct transfer t = {.options = o, .cause = cause, .timer_fd = -1, .fd = -1};
    const char *problem = parse_url(o->url, &t.url);
    if (problem != NULL) {
        strbuf_printf(cause, "the URL %s", problem);
        return -ERR_INVALID;
    }
    struct download_response response = {.body = writer_with(o->size_max)};
    int rc = t.url.is_https ? open_context(&t) : 0;
    if (rc == 0) rc = start_timer(&t);
    if (rc == 0) rc = open_socket(&t);
    if (rc == 0 && t.url.is_https) rc = open_tls(&t);
    if (rc == 0) rc = send_request(&t);
    if (rc == 0) rc = receive_response(&t, &response);
    if (rc != 0) writer_close(&response.body);

    *body = response.body;
    SSL_free(t.tls);
    if (t.fd >= 0) (void)close(t.fd);
    if (t.timer_fd >= 0) (void)close(t.timer_fd);
    SSL_CTX_free(t.context);
    ERR_clear_error();
    return rc;
}
