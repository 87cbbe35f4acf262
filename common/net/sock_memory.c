#include "common/net/sock_memory.h"

#include <netinet/tcp.h>

#include "common/base/check.h"
#include "common/tls/tls_session.h"

#define PASSING_MS 100
#define SLOW_MS 5000
#define WARN_EACH_MS 10000

static bool may_wait(const struct sock *c)
{
    return c->socks->in_wait_bytes > 0 && c->is_admitted && !c->is_exempt;
}

static void update_sparing(struct sock *c)
{
    const struct socks *s = c->socks;
    bool is_short = s->holds_frames || !TAILQ_EMPTY(&s->waiting) ||
                    s->in_held + s->in_arrived > s->in_wait_bytes;
    c->in.is_sparing = is_short && may_wait(c) && s->passing != c;
}

bool sock_memory_allows_read(struct sock *c)
{
    update_sparing(c);
    if (!frame_in_lacks_memory(&c->in)) return true;

    struct socks *s = c->socks;
    if (!c->is_waiting) {
        TAILQ_INSERT_TAIL(&s->waiting, c, waiting_link);
        s->counters->frame_waits++;
    }
    c->is_waiting = true;
    watch_set(c->readable, false);
    return false;
}

void sock_memory_on_frame(struct sock *c, uint32_t size_bytes)
{
    CHECK(!c->is_waiting);

    c->socks->in_arrived += size_bytes;
    c->in_grown_ms = c->socks->env->now_ms;
    conn_stop_waiting(c);
    update_sparing(c);
}

bool sock_memory_account(struct sock *c)
{
    struct socks *s = c->socks;
    /* The frames of other nodes must not make clients wait. */
    size_t held = s->in_wait_bytes > 0 && !may_wait(c) ? 0 : frame_in_held(&c->in);
    CHECK(s->in_held >= c->in_held);
    s->in_held = s->in_held - c->in_held + held;
    bool grew = held > c->in_held;
    c->in_held = held;
    if (grew) c->in_grown_ms = s->env->now_ms;
    return !grew || s->in_wait_bytes > 0 || s->in_held_max == 0 || s->in_held <= s->in_held_max;
}

static void resume(struct sock *c)
{
    conn_stop_waiting(c);
    watch_set(c->readable, !c->is_paused);
    if (c->tls != NULL && tls_session_has_input(c->tls)) conn_make_ready(c);
}

static void give_memory(struct sock *c)
{
    CHECK(c->is_waiting);

    size_t size;
    bool is_rest;
    c->in.is_sparing = false;
    (void)frame_in_buffer(&c->in, &size, &is_rest);
    (void)sock_memory_account(c);
    resume(c);
}

/* Returns the connection whose frame has had its memory for the longest time; NULL: all wait. */
static struct sock *find_slowest(const struct socks *s)
{
    struct sock *slowest = NULL;
    for (uint32_t i = 0; i < s->slot_count; i++) {
        struct sock *c = s->slots[i].conn;
        if (c == NULL || c->in_held == 0 || c->is_waiting) continue;
        if (slowest == NULL || c->in_grown_ms < slowest->in_grown_ms) slowest = c;
    }
    return slowest;
}

/* Returns 0 if another frame may get memory, or else when the next sender is too slow. */
static uint64_t close_slow_senders(struct socks *s, uint64_t now_ms)
{
    struct sock *c;
    while (s->in_held > s->in_held_max && (c = find_slowest(s)) != NULL) {
        if (now_ms < c->in_grown_ms + SLOW_MS) return c->in_grown_ms + SLOW_MS;

        if (s->warned_ms == 0 || now_ms >= s->warned_ms + WARN_EACH_MS) {
            s->warned_ms = now_ms;
            log_warn(s->env, "connections with incomplete requests are closed: they send too "
                             "slowly, and other clients wait for their memory (memory.max.bytes)");
        }
        conn_fail(c, ENV_REASON_LOCAL);
    }
    return 0;
}

uint64_t sock_memory_turn(struct socks *s, uint64_t now_ms)
{
    s->in_arrived = 0;
    if (s->in_wait_bytes == 0) return ENV_NEVER;

    uint64_t slow_ms = close_slow_senders(s, now_ms);
    if (slow_ms > 0) return slow_ms;
    if (s->holds_frames) return ENV_NEVER;

    struct sock *c;
    while ((c = TAILQ_FIRST(&s->waiting)) != NULL && s->in_held <= s->in_wait_bytes) give_memory(c);
    if (c == NULL) return ENV_NEVER;

    if (s->passing == NULL || now_ms >= s->passing_until_ms) {
        give_memory(c);
        s->passing = c;
        s->passing_until_ms = now_ms + PASSING_MS;
    }
    return s->passing_until_ms;
}

size_t sock_memory_encrypt_bytes(const struct socks *s)
{
    bool is_short = s->in_wait_bytes > 0 && s->out_held > s->in_wait_bytes;
    return is_short ? TLS_RECORD_BYTES : SOCK_SCRATCH_BYTES;
}

/* The socket works without these options. */
static void set_option(const struct sock *c, int level, int name, uint32_t value)
{
    (void)setsockopt(c->fd, level, name, &value, sizeof value);
}

/* A cgroup is charged for these buffers, and cannot evict the pages that sendfile() has queued.
 * Unlike SO_SNDBUF, TCP_NOTSENT_LOWAT does not limit the bytes in flight. */
void sock_memory_on_accepted(struct sock *c)
{
    uint32_t bytes = c->socks->kernel_bytes;
    if (bytes == 0) return;

    set_option(c, SOL_SOCKET, SO_RCVBUF, bytes / 2); /* The kernel doubles it. */
    set_option(c, IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes / 2);
}

void sock_memory_exempt(struct sock *c)
{
    c->is_exempt = true;
    (void)sock_memory_account(c);
    if (c->is_waiting) resume(c);
    if (c->socks->kernel_bytes > 0) set_option(c, IPPROTO_TCP, TCP_NOTSENT_LOWAT, 0);
}
