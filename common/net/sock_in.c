#include "common/net/sock_in.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/net/sock_memory.h"
#include "common/net/sock_tls.h"

#define LARGE_FRAME_BYTES (128u * 1024)
#define FRAME_START_BYTES 4096u

/* Creates events from the bytes read. False if the connection is closed. */
static bool split_frames(struct sock *c, struct slice bytes)
{
    struct socks *s = c->socks;
    enum frame_in_result result;
    struct buf *frame = NULL;
    while ((result = frame_in_next(&c->in, &bytes, &frame)) == FRAME_IN_COMPLETE) {
        struct env_event *event = inbox_add(s->inbox, ENV_FRAME);
        event->conn = c->id;
        event->tag = c->tag;
        event->buf = frame;
        s->counters->frames_in++;
        sock_memory_on_frame(c, frame->size);
        if (c->pause_after_first) sock_in_pause(c, true);
        c->pause_after_first = c->pause_after_each;
    }
    if (result == FRAME_IN_MORE) {
        if (sock_memory_account(c)) return true;
        conn_fail(c, ENV_REASON_LOCAL);
        return false;
    }
    CHECK(result >= FRAME_IN_TOO_LARGE);
    enum env_reason reason = ENV_REASON_TOO_LARGE;
    if (result == FRAME_IN_HTTP) reason = ENV_REASON_HTTP;
    if (result == FRAME_IN_TLS) reason = ENV_REASON_TLS;
    conn_fail(c, reason);
    return false;
}

/* A large frame arrives in many segments. The kernel wakes the actor only when much of the rest is
 * there, or when its buffer is full. It keeps no more than the frame's buffer can take, whose
 * memory is counted. `held_bytes` of the rest may have been read already. */
static void set_low_water(struct sock *c, uint32_t held_bytes)
{
    uint32_t rest = c->in.partial == NULL ? 0 : c->in.partial->capacity - c->in.partial->size;
    rest = rest < LARGE_FRAME_BYTES + held_bytes ? 0 : rest - held_bytes;
    int bytes = (int)(rest < SOCK_READ_BUDGET_BYTES ? rest : SOCK_READ_BUDGET_BYTES);
    if (bytes == c->low_water_bytes) return;

    c->low_water_bytes = bytes;
    if (bytes == 0) bytes = 1;
    (void)setsockopt(c->fd, SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes); /* It is optional. */
}

/* Handles the end of the stream, or an error. */
static void end(struct sock *c, ssize_t n)
{
    enum env_reason reason = n < 0 ? sock_reason_of(errno) : ENV_REASON_EOF;
    if (c->is_broken) reason = ENV_REASON_RESET; /* The error was reported to a write. */
    conn_fail(c, reason);
}

/* Reads once. Returns the number of bytes, or -1 if the connection is closed. */
static ssize_t read_once(struct sock *c, bool *is_all)
{
    struct socks *s = c->socks;
    struct iovec iov[2];
    int count = 0;
    size_t space = 0;
    bool is_rest = true;
    uint8_t *at = frame_in_buffer(&c->in, &space, &is_rest);
    if (space > SOCK_READ_BUDGET_BYTES) {
        space = SOCK_READ_BUDGET_BYTES;
        is_rest = false;
    }
    if (at != NULL) iov[count++] = (struct iovec){.iov_base = at, .iov_len = space};
    /* The scratch buffer only follows the rest of a frame: bytes of this frame are not copied. */
    size_t more = is_rest ? SOCK_SCRATCH_BYTES : 0;
    /* The next frame is probably large, too, so little of it is copied. */
    if (is_rest && c->in.frame_size >= LARGE_FRAME_BYTES) more = FRAME_START_BYTES;
    if (is_rest && c->in.is_sparing) more = FRAME_START_BYTES;
    if (c->pause_after_first) more = at == NULL ? sizeof c->in.head - c->in.head_size : 0;
    if (more > 0) iov[count++] = (struct iovec){s->scratch, more};
    size_t wanted = space + more;

    ssize_t n;
    do {
        /* Most reads have one buffer; recv() costs less than readv(). */
        n = count == 1 ? recv(c->fd, iov[0].iov_base, iov[0].iov_len, 0) : readv(c->fd, iov, count);
    } while (n < 0 && errno == EINTR);
    s->counters->reads++;
    *is_all = n < 0 && errno == EAGAIN;
    if (*is_all) return 0;
    if (n <= 0) {
        end(c, n);
        return -1;
    }

    size_t got = (size_t)n;
    s->counters->bytes_in += got;
    size_t direct = got < space ? got : space;
    if (at != NULL) frame_in_filled(&c->in, direct);
    /* A short read means that the socket is empty. Another call would only confirm it. */
    *is_all = got < wanted;
    return split_frames(c, slice_of(s->scratch, got - direct)) ? n : -1;
}

/* While memory is short, the shell sees each frame before more is read: it may pause. */
static bool may_read(struct sock *c, uint64_t frames_before)
{
    struct socks *s = c->socks;
    if (c->is_paused || inbox_is_full(s->inbox)) return false;
    return !(c->in.is_sparing && s->counters->frames_in > frames_before) &&
           sock_memory_allows_read(c);
}

static void on_readable(void *arg)
{
    struct sock *c = arg;
    struct socks *s = c->socks;
    CHECK(c->state == CONN_OPEN);

    size_t got = 0;
    bool is_all = false;
    uint64_t frames_before = s->counters->frames_in;
    while (got < SOCK_READ_BUDGET_BYTES && !is_all && may_read(c, frames_before)) {
        ssize_t n = read_once(c, &is_all);
        if (n < 0) return; /* `c` may be freed. */
        got += (size_t)n;
    }
    set_low_water(c, 0);
}

/* ---- TLS. ---- */

static void on_tls_failure(struct sock *c, const struct tls_failure *failure)
{
    /* With TLS 1.3, a client's handshake is complete before the server has checked it. */
    bool is_handshake = !c->is_admitted && !c->in.is_started;
    sock_tls_report(c, tls_session_context(c->tls), is_handshake, failure);
    conn_fail(c, is_handshake ? ENV_REASON_HANDSHAKE : ENV_REASON_RESET);
}

/* Creates events from the input of the session. False if the connection is closed. */
static bool decrypt(struct sock *c)
{
    struct socks *s = c->socks;
    while (!c->is_paused && tls_session_has_input(c->tls) && sock_memory_allows_read(c)) {
        size_t space = 0;
        bool is_rest = true;
        uint8_t *at = frame_in_buffer(&c->in, &space, &is_rest);
        /* The scratch buffer is copied, so it gets only the start of a large frame. */
        if (at == NULL) {
            space = c->pause_after_first ? sizeof c->in.head - c->in.head_size : TLS_RECORD_BYTES;
        }
        size_t got = 0;
        struct tls_failure failure;
        enum tls_step step =
            tls_session_decrypt(c->tls, at != NULL ? at : s->scratch, space, &got, &failure);
        s->counters->bytes_in += got;
        if (at != NULL) frame_in_filled(&c->in, got);
        if (!split_frames(c, slice_of(s->scratch, at != NULL ? 0 : got))) return false;
        if (step == TLS_END) end(c, 0);
        if (step == TLS_FAILED) on_tls_failure(c, &failure);
        if (step != TLS_DONE) return false;
    }
    tls_session_keep_input(c->tls);
    if (!c->is_broken && tls_session_unsent_bytes(c->tls) > 0) conn_make_dirty(c);
    return true;
}

static void on_tls_readable(void *arg)
{
    struct sock *c = arg;
    struct socks *s = c->socks;
    CHECK(c->state == CONN_OPEN);
    if (tls_session_has_input(c->tls) && !decrypt(c)) return;

    size_t got = 0;
    bool is_all = false;
    uint64_t frames_before = s->counters->frames_in;
    while (got < SOCK_READ_BUDGET_BYTES && !is_all && may_read(c, frames_before)) {
        /* What follows the frame is kept in memory during a pause or a wait, so little is read. */
        bool may_stop = c->pause_after_first || c->in.is_sparing;
        size_t wanted = may_stop ? TLS_RECORD_BYTES : SOCK_SCRATCH_BYTES;
        ssize_t n = recv(c->fd, s->encrypted, wanted, 0);
        s->counters->reads++;
        if (n < 0 && (errno == EAGAIN || errno == EINTR)) break;
        if (n <= 0) {
            end(c, n);
            return;
        }
        tls_session_feed(c->tls, slice_of(s->encrypted, (size_t)n));
        if (!decrypt(c)) return;
        got += (size_t)n;
        is_all = (size_t)n < wanted;
    }
    /* The session may hold an incomplete record. A paused connection is decrypted again first. */
    set_low_water(c, 2 * TLS_RECORD_BYTES);
}

void sock_in_resume(struct socks *s)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->ready.count; i++) {
        struct sock *c = sock_find(s, s->ready.ids[i]);
        if (c == NULL) continue;
        /* If it were read and closed earlier, the shell would get frames but no certificate. */
        if (c->is_new && inbox_has_conn(s->inbox, c->id)) {
            s->ready.ids[kept++] = c->id;
            continue;
        }
        c->is_new = false;
        c->is_ready = false;
        watch_set(c->readable, !c->is_paused);
        if (!c->is_paused && tls_session_has_input(c->tls)) on_tls_readable(c);
    }
    s->ready.count = kept;
}

/* ---- Starting and stopping. ---- */

static void on_discardable(void *arg)
{
    struct sock *c = arg;
    ssize_t n = read(c->fd, c->socks->scratch, SOCK_SCRATCH_BYTES);
    if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR))) return;
    if (conn_queued_bytes(c) == 0 || n < 0) {
        conn_drop(c);
    } else {
        c->is_peer_done = true; /* The peer has closed its side; it may still read. */
        watch_set(c->readable, false);
    }
}

void sock_in_start(struct sock *c)
{
    CHECK(c->state == CONN_OPEN);
    CHECK(c->readable == NULL);

    c->is_new = c->tls != NULL;
    c->readable = watch_open(c->socks->loop, c->fd, WATCH_READ,
                             c->tls != NULL ? on_tls_readable : on_readable, c);
    if (c->is_new) {
        conn_make_ready(c);
    } else {
        watch_set(c->readable, !c->is_paused);
    }
}

void sock_in_pause(struct sock *c, bool pause)
{
    c->is_paused = pause;
    if (pause) conn_stop_waiting(c);
    if (c->readable == NULL || c->is_new) return;
    watch_set(c->readable, !pause);
    if (!pause && c->tls != NULL && tls_session_has_input(c->tls)) conn_make_ready(c);
}

void sock_in_discard(struct sock *c)
{
    CHECK(c->state == CONN_CLOSING);

    struct socks *s = c->socks;
    watch_close(c->readable);
    c->readable = watch_open(s->loop, c->fd, WATCH_READ, on_discardable, c);
    watch_set(c->readable, true);
    frame_in_close(&c->in);
    conn_stop_waiting(c);
    set_low_water(c, 0);
    s->in_held -= c->in_held;
    c->in_held = 0;
}
