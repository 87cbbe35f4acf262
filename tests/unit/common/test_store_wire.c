/* The client of S3 with libcurl, against a server on loopback that sends given bytes. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/disk/fs_real.h"
#include "common/store/store.h"
#include "common/store/store_options.h"
#include "common/tls/tls_issue.h"

#define COUNT(table) (sizeof table / sizeof *table)
#define RANGE "HTTP/1.1 206 OK\r\nContent-Range: bytes 0-3/9\r\n"
#define GOOD RANGE "Content-Length: 4\r\n\r\n0123"
#define PATIENT_MS 60000

struct step {
    const char *response;
    bool closes;
    bool cancels;
};

static struct {
    int listener;
    pthread_t thread;
    const struct step *steps; /* One per request. */
    SSL_CTX *tls;
    struct count connection_count;
    struct count cancel;
    char request[4096]; /* The head of the last one. */
    char url[64];
} server;

static struct store_call c;

static bool read_head(BIO *peer)
{
    char head[sizeof server.request] = "";
    for (size_t size = 0; strstr(head, "\r\n\r\n") == NULL; size++) {
        if (size + 1 == sizeof head || BIO_read(peer, head + size, 1) != 1) return false;
    }
    memcpy(server.request, head, sizeof head);
    return true;
}

static void *serve(void *unused)
{
    for (int fd; (fd = accept(server.listener, NULL, NULL)) >= 0;) {
        count_up(&server.connection_count);
        BIO *peer = BIO_new_socket(fd, BIO_CLOSE);
        if (server.tls != NULL) peer = BIO_push(BIO_new_ssl(server.tls, 0), peer);
        while (read_head(peer)) {
            const struct step *step = server.steps++;
            count_set(&server.cancel, step->cancels);
            BIO_puts(peer, step->response);
            if (step->closes) break;
        }
        BIO_free_all(peer);
    }
    return NULL;
}

static void start(const struct step *steps)
{
    signal(SIGPIPE, SIG_IGN);
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    server.listener = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(server.listener, (void *)&at, sizeof at), 0);
    cr_assert_eq(getsockname(server.listener, (void *)&at, &(socklen_t){sizeof at}), 0);
    cr_assert_eq(listen(server.listener, 8), 0);
    (void)snprintf(server.url, sizeof server.url, "http%s://127.0.0.1:%d", server.tls ? "s" : "",
                   ntohs(at.sin_port));
    server.steps = steps;
    cr_assert_eq(pthread_create(&server.thread, NULL, serve, NULL), 0);
}

static void open_with(struct store_options o)
{
    o.url = "s3://bucket", o.access_key_id = "id", o.secret_key = "secret";
    if (o.endpoint == NULL) o.endpoint = server.url;
    if (o.timeout_ms == 0) o.timeout_ms = PATIENT_MS;
    store_close(c.store);
    c = (struct store_call){.fs = fs_real()};
    cr_assert_eq(store_open(&o, &c.store, c.cause), 0, "%s", c.cause);
}

static void expect_read(int rc, const char *cause)
{
    char got[5] = "";
    cr_expect_eq(store_get_range(&c, "a", 0, 4, got), rc, "%s / %s", c.cause, cause);
    cr_expect_not_null(strstr(c.cause, cause), "%s / %s", c.cause, cause);
    if (rc == 0) cr_expect_str_eq(got, "0123");
}

static void *run_client(void *body)
{
    ((void (*)(void))body)();
    return NULL;
}

/* The server ends only if the client's thread has closed its connection. */
static void run(void (*client)(void))
{
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, run_client, (void *)client), 0);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    shutdown(server.listener, SHUT_RDWR);
    cr_assert_eq(pthread_join(server.thread, NULL), 0);
    close(server.listener);
    SSL_CTX_free(server.tls);
    store_close(c.store);
}

static void read_repeatedly(void)
{
    open_with((struct store_options){0});
    expect_read(0, "");
    expect_read(-ERR_AGAIN, "HTTP status 503, SlowDown");
    expect_read(0, "");
    cr_expect_eq(count_get(&server.connection_count), 1);
    expect_read(0, "");
    cr_expect_eq(store_put(&c, "empty", slice_of_text("")), 0, "%s", c.cause);
}

Test(s3_wire, a_thread_uses_its_connection_until_the_server_closes_it, .timeout = 120)
{
    static const struct step steps[] = {
        {GOOD},
        {"HTTP/1.1 503\r\nContent-Length: 36\r\n\r\n<Error><Code>SlowDown</Code></Error>"},
        {RANGE "Transfer-Encoding: chunked\r\n\r\n1\r\n0\r\n3\r\n123\r\n0\r\n\r\n"},
        {"", .closes = true}, /* As if it had been idle for too long. */
        {GOOD},
        {"HTTP/1.1 200 OK\r\nETag: \"e\"\r\nContent-Length: 0\r\n\r\n"},
    };
    start(steps);
    run(read_repeatedly);
    cr_expect_eq(count_get(&server.connection_count), 2);
    cr_expect_not_null(strstr(server.request, "\r\nContent-Length: 0\r\n"));
}

static const struct step FAULTS[] = {
    {RANGE "Content-Length: 4\r\n\r\n01", .closes = true},
    {RANGE "\r\n01", .closes = true},
    {RANGE "Content-Length: 5\r\n\r\n01234", .closes = true},
    {"SSH-2.0\r\n"},
    {RANGE "Content-Length: 4\r\n\r\n01", .cancels = true},
    {GOOD},
    {RANGE "Content-Length: 4\r\n\r\n01"},
};

static void read_through_faults(void)
{
    open_with((struct store_options){0});
    expect_read(-ERR_AGAIN, "closed the connection before the end");
    expect_read(-ERR_AGAIN, "is not the requested range");
    expect_read(-ERR_AGAIN, "is larger than the requested range");
    expect_read(-ERR_AGAIN, "is not HTTP");
    c.cancel = &server.cancel;
    expect_read(-ERR_AGAIN, "the request is cancelled");
    c.cancel = NULL;
    expect_read(0, ""); /* It does not get the rest of the cancelled response. */
    open_with((struct store_options){.timeout_ms = 50});
    expect_read(-ERR_AGAIN, "timeout after 50 ms");
}

Test(s3_wire, a_broken_or_stalled_response_is_a_temporary_error, .timeout = 120)
{
    start(FAULTS);
    run(read_through_faults);
}

/* The proxy is the server, so the endpoint is never contacted. */
static void read_through_proxy(void)
{
    char proxy[96], endpoint[96];
    (void)snprintf(proxy, sizeof proxy, "http://user:hidden@%s", server.url + strlen("http://"));
    (void)snprintf(endpoint, sizeof endpoint, "http://localhost%s", strrchr(server.url, ':'));
    open_with((struct store_options){.endpoint = endpoint, .proxy = proxy});
    expect_read(0, "");
    expect_read(-ERR_DENIED, "HTTP status 407");
    cr_expect_null(strstr(c.cause, "hidden"));
}

Test(s3_wire, requests_go_through_the_proxy, .timeout = 120)
{
    start((const struct step[]){{GOOD}, {"HTTP/1.1 407\r\nContent-Length: 0\r\n\r\n"}});
    run(read_through_proxy);
    cr_expect_eq(strstr(server.request, "GET http://localhost:"), server.request);
    cr_expect_not_null(strstr(server.request, "Proxy-Authorization: Basic dXNlcjpoaWRkZW4="));
}

static char trusted[] = "/tmp/test_store.XXXXXX", other[] = "/tmp/test_store.XXXXXX";

static void read_with_tls(void)
{
    open_with((struct store_options){.truststore = trusted});
    for (int i = 0; i < 2; i++) expect_read(0, "");
    cr_expect_eq(count_get(&server.connection_count), 1);
    open_with((struct store_options){.truststore = other});
    expect_read(-ERR_DENIED, "the server's certificate is refused");
    cr_assert_eq(unlink(other), 0);
    expect_read(-ERR_DENIED, other);
}

/* Writes a certificate to a new file, with its key unless it is that of a CA. */
static void issue(char *path, const struct tls_issued *issuer, struct tls_issued *out)
{
    char error[TLS_ERROR_MAX];
    const struct tls_request request = {.subject = issuer == NULL ? "CN=ca" : "CN=s3",
                                        .hosts = "127.0.0.1",
                                        .valid_from_s = -60,
                                        .valid_until_s = 3600,
                                        .is_ca = issuer == NULL};
    CHECK(tls_issue(issuer, &request, out, error) == 0);
    FILE *file = fdopen(mkstemp(path), "w");
    (void)fprintf(file, "%s%s", out->certificate, issuer == NULL ? "" : out->key);
    CHECK(fclose(file) == 0);
}

Test(s3_wire, a_private_ca_is_trusted_only_through_the_truststore, .timeout = 120)
{
    char own[] = "/tmp/test_store.XXXXXX";
    struct tls_issued issued[3];
    issue(trusted, NULL, &issued[0]);
    issue(other, NULL, &issued[1]);
    issue(own, &issued[0], &issued[2]);
    server.tls = SSL_CTX_new(TLS_server_method());
    cr_assert_eq(SSL_CTX_use_certificate_file(server.tls, own, SSL_FILETYPE_PEM), 1);
    cr_assert_eq(SSL_CTX_use_PrivateKey_file(server.tls, own, SSL_FILETYPE_PEM), 1);
    start((const struct step[]){{GOOD}, {GOOD}, {GOOD}});
    run(read_with_tls);
    for (size_t i = 0; i < COUNT(issued); i++) tls_issued_close(&issued[i]);
    unlink(own);
    unlink(trusted);
}
