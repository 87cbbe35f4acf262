#include "common/net/sock_open.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/net/sock_handshake.h"
#include "common/net/sock_in.h"
#include "common/net/sock_memory.h"
#include "common/net/sock_names.h"
#include "common/net/sock_tls.h"

#define BACKLOG 1024
#define ACCEPTS_PER_WAKE 16
#define ACCEPT_PAUSE_MS 100
#define THROTTLED_MAX 256 /* Further connections above their rate are closed without a delay. */
#define WARN_EACH_MS 10000
#define DIAL_TIMEOUT_MS 1000
#define LOOKUP_PATIENCE_MS 100 /* Then the last addresses of a name are tried. */
#define PORT_TRIES_PER_ACTOR 20
#define FRAME_MAX_BYTES (100u * 1024 * 1024)
/* An unreachable host is detected after about 60 + 3 * 10 seconds. */
#define KEEPALIVE_IDLE_S 60
#define KEEPALIVE_INTERVAL_S 10
#define KEEPALIVE_COUNT 3

struct sock_listener {
    struct sock_listener *next;
    struct socks *socks;
    struct watch *watch;
    const struct listening *listening;
    int fd;
    struct env_endpoint at; /* It has a reference to its TLS context. */
    uint64_t resume_ms;     /* When accepting resumes after a pause; else ENV_NEVER. */
};

static void set_option(int fd, int level, int name, int value)
{
    /* The options are optional: the socket works without them. */
    (void)setsockopt(fd, level, name, &value, sizeof value);
}

static void set_options(int fd)
{
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S);
    set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S);
    set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_COUNT);
}

static struct sockaddr_storage with_port(const struct sockaddr_storage *a, uint16_t port)
{
    union {
        struct sockaddr_storage any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } out = {.any = *a};
    *(a->ss_family == AF_INET6 ? &out.v6.sin6_port : &out.v4.sin_port) = htons(port);
    return out.any;
}

static socklen_t address_size(const struct sockaddr_storage *a)
{
    return a->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

/* A source port can select the actor of a listener for nodes (env_endpoint.listener_index). If
 * ip_local_port_range begins with an even port, Linux prefers even ones for connect(), and odd ones
 * for bind(). Returns -1 for an even port. */
static int choice_of_port(const struct sockaddr_storage *a)
{
    const struct sockaddr_in *v4 = (const void *)a;
    const struct sockaddr_in6 *v6 = (const void *)a;
    int port = ntohs(a->ss_family == AF_INET6 ? v6->sin6_port : v4->sin_port);
    return port % 2 == 1 ? port / 2 : -1;
}

/* ---- Listening. ---- */

static int bind_one(const struct sockaddr_storage *at, int *out)
{
    int fd = socket(at->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return errno == EMFILE || errno == ENFILE ? -ERR_LIMIT : -ERR_ABSENT;

    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    if (at->ss_family == AF_INET6) set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    set_options(fd); /* Accepted sockets inherit them. */
    if (bind(fd, (const void *)at, address_size(at)) == 0 && listen(fd, BACKLOG) == 0) {
        *out = fd;
        return 0;
    }
    int error = errno;
    (void)close(fd);
    if (error == EADDRINUSE) return -ERR_BUSY;
    return error == EACCES || error == EPERM ? -ERR_DENIED : -ERR_ABSENT;
}

int sock_bind(const struct env_endpoint *at, int *fd)
{
    struct host_addresses places = {0};
    if (at->host[0] == '\0') { /* All addresses of the host; without IPv6, all IPv4 ones. */
        (void)sock_look_up("::", AI_NUMERICHOST, AF_INET6, &places);
        (void)sock_look_up("0.0.0.0", AI_NUMERICHOST, AF_INET, &places);
    } else if (sock_look_up(at->host, AI_PASSIVE, AF_INET, &places) != 0) {
        /* IPv4 first: clients connect to 127.0.0.1 for "localhost". */
        (void)sock_look_up(at->host, AI_PASSIVE, AF_INET6, &places);
    }
    int rc = -ERR_ABSENT;
    for (uint32_t i = 0; i < places.count; i++) {
        struct sockaddr_storage place = with_port(&places.items[i], at->port);
        rc = bind_one(&place, fd);
        if (rc != -ERR_ABSENT) return rc;
    }
    return rc;
}

static void warn_limit(struct socks *s, const char *what)
{
    uint64_t now_ms = s->env->now_ms;
    if (s->warned_ms != 0 && now_ms < s->warned_ms + WARN_EACH_MS) return;
    s->warned_ms = now_ms;
    log_warn(s->env, "connections are refused: %s", what);
}

static void warn_address_limit(struct socks *s, const struct sockaddr_storage *peer,
                               const char *what)
{
    char address[ENV_ADDRESS_MAX], text[ENV_ADDRESS_MAX + 128];
    sock_address_text(peer, false, address, sizeof address);
    (void)snprintf(text, sizeof text, "%s %s", address, what);
    warn_limit(s, text);
}

static void begin(struct sock_listener *l, int fd, const struct sockaddr_storage *peer)
{
    struct socks *s = l->socks;
    struct sock *c = conn_new(s, fd, l->at.tls != NULL ? CONN_HANDSHAKE : CONN_OPEN, l->at.tag);
    c->is_admitted = true;
    sock_ip_of(peer, c->ip);
    sock_memory_on_accepted(c);
    s->counters->accepted++;
    c->pause_after_first = l->at.pause_after_first || l->at.pause_after_each;
    c->pause_after_each = l->at.pause_after_each;
    c->in.frame_max = l->at.frame_max_bytes > 0 ? l->at.frame_max_bytes : FRAME_MAX_BYTES;
    if (l->at.tls != NULL) {
        sock_handshake_accept(c, &l->at, peer);
        return;
    }
    struct env_event *event = inbox_add(s->inbox, ENV_ACCEPTED);
    event->conn = c->id;
    event->tag = c->tag;
    sock_address_text(peer, true, event->address, sizeof event->address);
    sock_in_start(c);
}

/* The delay keeps a client from connecting again at once (KIP-612). */
static void throttle(struct socks *s, int fd, const struct sockaddr_storage *peer,
                     uint32_t delay_ms)
{
    warn_address_limit(s, peer, "exceeds its connection_creation_rate");
    s->counters->throttled++;
    if (s->throttled_count == THROTTLED_MAX) {
        (void)close(fd);
        return;
    }
    struct sock *c = conn_new(s, fd, CONN_THROTTLED, 0);
    c->is_hidden = true;
    s->throttled_count++;
    conn_set_deadline(c, loop_clock_ms() + delay_ms);
}

/* Makes room for a new connection. False if all connections are in use. */
static bool evict(struct socks *s)
{
    return sock_evict_lingering(s) || sock_handshake_evict(s);
}

static void admit(struct sock_listener *l, int fd, const struct sockaddr_storage *peer)
{
    struct socks *s = l->socks;
    uint8_t ip[16];
    sock_ip_of(peer, ip);
    uint32_t delay_ms = l->at.is_for_nodes ? 0 : s->hooks.throttle_ms(s->hooks.arg, ip);
    if (delay_ms > 0) {
        throttle(s, fd, peer, delay_ms);
        return;
    }
    int choice = l->at.is_for_nodes ? choice_of_port(peer) : -1;
    int actor = s->hooks.enter(s->hooks.arg, l->listening, ip, choice);
    if (actor == -ERR_FULL && evict(s)) {
        actor = s->hooks.enter(s->hooks.arg, l->listening, ip, choice);
    }
    if (actor < 0) {
        s->counters->rejected++;
        if (actor == -ERR_FULL)
            warn_limit(
                s,
                "max.connections is reached, or its share of the open file limit or of the memory");
        else
            warn_address_limit(s, peer, "exceeds max.connections.per.ip, or max.connections is 0");
        (void)close(fd);
    } else if ((uint32_t)actor == s->env->actor) {
        begin(l, fd, peer);
    } else {
        struct handed *handed = calloc(1, sizeof *handed);
        CHECK(handed != NULL);
        handed->listening = l->listening;
        handed->fd = fd;
        handed->peer = *peer;
        s->hooks.hand_over(s->hooks.arg, (uint32_t)actor, handed);
    }
}

void sock_take(struct socks *s, const struct handed *handed)
{
    struct sock_listener *l = s->listeners;
    while (l != NULL && l->listening != handed->listening) l = l->next;
    CHECK(l != NULL); /* Listeners stay open until the process stops. */
    begin(l, handed->fd, &handed->peer);
}

static void pause_listener(struct sock_listener *l, uint32_t pause_ms)
{
    struct socks *s = l->socks;
    watch_set(l->watch, false);
    l->resume_ms = loop_clock_ms() + pause_ms;
    if (l->resume_ms < s->timed_next_ms) s->timed_next_ms = l->resume_ms;
}

static void on_acceptable(void *arg)
{
    struct sock_listener *l = arg;
    struct socks *s = l->socks;
    for (int i = 0; i < ACCEPTS_PER_WAKE && !inbox_is_full(s->inbox); i++) {
        uint32_t delay_ms = l->at.is_for_nodes ? 0 : s->hooks.accept_delay_ms(s->hooks.arg);
        if (delay_ms > 0) {
            s->counters->accept_delays++;
            pause_listener(l, delay_ms);
            return;
        }
        struct sockaddr_storage peer = {0};
        socklen_t size = sizeof peer;
        int fd = accept4(l->fd, (void *)&peer, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) {
            admit(l, fd, &peer);
            continue;
        }
        if (errno == EINTR || errno == ECONNABORTED) continue;
        /* Only at first is a connection known to wait: EMFILE is reported before EAGAIN. */
        if (errno == EMFILE && (i > 0 || evict(s))) return;
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            /* The connection stays in the backlog and would wake the thread again at once. */
            warn_limit(s, "this process has no file descriptors left");
            pause_listener(l, ACCEPT_PAUSE_MS);
        }
        return; /* EAGAIN: no connection is left, or another actor accepted it. */
    }
}

int sock_listen(struct socks *s, const struct env_endpoint *at)
{
    int fd = -1;
    const struct listening *listening = NULL;
    int rc = s->hooks.listener(s->hooks.arg, at, &fd, &listening);
    if (rc != 0) return rc;
    CHECK(fd >= 0);

    struct sock_listener *l = calloc(1, sizeof *l);
    CHECK(l != NULL);
    l->socks = s;
    l->fd = fd;
    l->listening = listening;
    l->at = *at;
    if (at->tls != NULL) sock_tls_use(s, tls_context_ref(at->tls));
    l->resume_ms = ENV_NEVER;
    l->watch = watch_open(s->loop, fd, WATCH_READ, on_acceptable, l);
    watch_set(l->watch, true);
    l->next = s->listeners;
    s->listeners = l;
    return 0;
}

void sock_listeners_close(struct socks *s)
{
    while (s->listeners != NULL) {
        struct sock_listener *l = s->listeners;
        s->listeners = l->next;
        watch_close(l->watch);
        (void)close(l->fd);
        tls_context_unref(l->at.tls);
        free(l);
    }
}

/* ---- Dialing. ---- */

static void become_open(struct sock *c)
{
    struct socks *s = c->socks;
    watch_set(c->writable, false);
    watch_close(c->writable); /* Its callback is on_connect(); sending needs a new watch. */
    c->writable = NULL;
    free(c->dial);
    c->dial = NULL;
    if (c->handshake != NULL) {
        sock_handshake_connect(c);
        return;
    }
    c->state = CONN_OPEN;
    conn_set_deadline(c, ENV_NEVER);
    struct env_event *event = inbox_add(s->inbox, ENV_CONNECTED);
    event->conn = c->id;
    event->tag = c->tag;
    sock_in_start(c);
    if (c->out_count > 0) conn_make_dirty(c);
}

/* A socket that connects to a free port of the ephemeral range can connect to itself on Linux, if
 * it gets that port as its own. Such a connection has no peer, and blocks the port for its
 * owner. */
static bool is_connected_to_itself(int fd)
{
    struct sockaddr_storage here = {0};
    struct sockaddr_storage there = {0};
    socklen_t here_size = sizeof here;
    socklen_t there_size = sizeof there;
    if (getsockname(fd, (void *)&here, &here_size) != 0) return false;
    if (getpeername(fd, (void *)&there, &there_size) != 0) return false;
    return here_size == there_size && memcmp(&here, &there, here_size) == 0;
}

static void try_next(struct sock *c, int last_error);

static void on_connect(void *arg)
{
    struct sock *c = arg;
    CHECK(c->state == CONN_DIALING);

    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    if (error == 0 && is_connected_to_itself(c->fd)) error = ECONNREFUSED;
    if (error == 0) {
        become_open(c);
    } else {
        try_next(c, error);
    }
}

/* Takes ports from the kernel until one selects the wanted actor of the listener. */
static int open_socket(const struct sock_dial *d, sa_family_t family)
{
    uint32_t tries = d->listener_count > 1 ? d->listener_count * PORT_TRIES_PER_ACTOR : 0;
    for (;; tries--) {
        int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_storage own = {.ss_family = family};
        socklen_t size = address_size(&own);
        if (fd < 0 || tries == 0 || bind(fd, (void *)&own, size) != 0) return fd;
        int choice = getsockname(fd, (void *)&own, &size) == 0 ? choice_of_port(&own) : -1;
        if (choice < 0 || (uint32_t)choice % d->listener_count == d->listener_index) return fd;
        (void)close(fd);
    }
}

/* Starts to connect. 0: in progress. */
static int begin_connect(struct sock *c, const struct sockaddr_storage *to)
{
    int fd = open_socket(c->dial, to->ss_family);
    if (fd < 0) return errno;
    set_options(fd);
    if (connect(fd, (const void *)to, address_size(to)) != 0 && errno != EINPROGRESS) {
        int error = errno;
        (void)close(fd);
        return error;
    }
    c->fd = fd;
    c->writable = watch_open(c->socks->loop, fd, WATCH_WRITE, on_connect, c);
    watch_set(c->writable, true);
    return 0;
}

/* Tries the host's next address, or fails. */
static void try_next(struct sock *c, int last_error)
{
    CHECK(c->dial != NULL);

    watch_close(c->writable);
    c->writable = NULL;
    if (c->fd >= 0) (void)close(c->fd);
    c->fd = -1;
    c->state = CONN_DIALING;
    struct sock_dial *d = c->dial;
    conn_set_deadline(c, d->end_ms);
    while (d->next < d->to.count) {
        struct sockaddr_storage to = with_port(&d->to.items[d->next++], d->port);
        last_error = begin_connect(c, &to);
        if (last_error == 0) return;
    }
    /* A refusal means that the process is gone. At a stale address, it may be of another host. */
    if (d->may_be_stale && last_error == ECONNREFUSED) last_error = ETIMEDOUT;
    conn_fail(c, sock_reason_of(last_error));
}

static void try_last_addresses(struct sock *c)
{
    c->dial->may_be_stale = true;
    try_next(c, 0);
}

static void on_resolved(struct sock *c, int rc, const struct host_addresses *found)
{
    if (rc == 0) {
        c->dial->to = *found;
        try_next(c, 0);
    } else if (rc != -ERR_ABSENT && c->dial->to.count > 0) {
        try_last_addresses(c);
    } else {
        conn_fail(c, rc == -ERR_LIMIT ? ENV_REASON_LOCAL : ENV_REASON_NAME);
    }
}

uint64_t sock_dial(struct socks *s, const struct env_endpoint *to)
{
    struct sock *c = conn_new(s, -1, CONN_RESOLVING, to->tag);
    uint64_t id = c->id;
    uint32_t timeout_ms = to->dial_timeout_ms > 0 ? to->dial_timeout_ms : DIAL_TIMEOUT_MS;
    uint64_t now_ms = loop_clock_ms();
    c->in.frame_max = to->frame_max_bytes > 0 ? to->frame_max_bytes : FRAME_MAX_BYTES;
    c->dial = calloc(1, sizeof *c->dial);
    CHECK(c->dial != NULL);
    c->dial->listener_count = to->listener_count;
    c->dial->listener_index = to->listener_index;
    c->dial->port = to->port;
    c->dial->end_ms = now_ms + timeout_ms;
    if (to->tls != NULL) sock_handshake_prepare_dial(c, to);
    if (sock_look_up(to->host, AI_NUMERICHOST, AF_UNSPEC, &c->dial->to) == 0) {
        try_next(c, 0);
        return id;
    }
    conn_set_deadline(c,
                      now_ms + (timeout_ms < LOOKUP_PATIENCE_MS ? timeout_ms : LOOKUP_PATIENCE_MS));
    sock_resolve(c, to->host, on_resolved);
    return id;
}

/* ---- Deadlines. ---- */

static void on_deadline(struct sock *c)
{
    if (c->state == CONN_CLOSING) {
        conn_drop(c); /* The peer has not read the queued data in time. */
    } else if (c->state == CONN_THROTTLED) {
        conn_drop(c);
    } else if (c->state == CONN_HANDSHAKE) {
        sock_handshake_on_timeout(c);
    } else if (c->state == CONN_RESOLVING && c->deadline_ms < c->dial->end_ms) {
        conn_set_deadline(c, c->dial->end_ms);
        if (c->dial->to.count > 0) try_last_addresses(c);
    } else {
        CHECK(c->state == CONN_RESOLVING || c->state == CONN_DIALING);
        conn_fail(c, ENV_REASON_TIMEOUT);
    }
}

uint64_t sock_on_time(struct socks *s, uint64_t now_ms)
{
    if (now_ms < s->timed_next_ms) return s->timed_next_ms;

    s->timed_next_ms = ENV_NEVER;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->timed.count; i++) {
        uint64_t id = s->timed.ids[i];
        struct sock *c = conn_any(s, id);
        if (c == NULL || c->deadline_ms == ENV_NEVER) continue;
        if (c->deadline_ms <= now_ms) {
            bool may_continue = c->state == CONN_RESOLVING;
            on_deadline(c);
            if (!may_continue || conn_any(s, id) == NULL) continue;
        }
        if (c->deadline_ms < s->timed_next_ms) s->timed_next_ms = c->deadline_ms;
        s->timed.ids[kept++] = id;
    }
    s->timed.count = kept;
    for (struct sock_listener *l = s->listeners; l != NULL; l = l->next) {
        if (l->resume_ms == ENV_NEVER) continue;
        if (l->resume_ms <= now_ms) {
            l->resume_ms = ENV_NEVER;
            watch_set(l->watch, true);
        } else if (l->resume_ms < s->timed_next_ms) {
            s->timed_next_ms = l->resume_ms;
        }
    }
    return s->timed_next_ms;
}
