#include "common/net/sock_out.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/net/sock_in.h"
#include "common/net/sock_memory.h"

#define IOV_MAX_PER_SEND 128
#define PIECE_BYTES 96u /* Its place in the queue, and its allocation or loan. */
#define OUT_KEPT 16     /* An idle connection keeps memory for this many pieces. */

static void release_piece(struct env *env, const struct env_piece *piece)
{
    buf_unref(piece->buf);
    env_file_unref(env, piece->file);
}

/* A buffer is counted with its last piece, which keeps all of it. gcc 14.2 compiles this wrongly
 * if it is one conditional expression: it reads the capacity through NULL. */
static uint64_t memory_of(const struct env_piece *piece)
{
    if (piece->buf == NULL || piece->at + piece->size != piece->buf->size) return PIECE_BYTES;

    return PIECE_BYTES + (uint64_t)piece->buf->capacity;
}

static void append(struct sock *c, const struct env_piece *piece)
{
    if (c->out_first + c->out_count == c->out_capacity && c->out_first > c->out_capacity / 2) {
        memmove(c->out, c->out + c->out_first, c->out_count * sizeof *c->out);
        c->out_first = 0;
    }
    c->out = grow_to(c->out, &c->out_capacity, c->out_first + c->out_count + 1, sizeof *c->out);
    c->out[c->out_first + c->out_count++] = *piece;
    c->out_bytes += piece->size;
    c->out_held += memory_of(piece);
    c->socks->out_held += memory_of(piece);
}

void sock_out_add(struct socks *s, uint64_t conn, const struct env_piece *pieces, uint32_t count)
{
    struct sock *c = sock_find(s, conn);
    for (uint32_t i = 0; i < count; i++) {
        const struct env_piece *piece = &pieces[i];
        CHECK((piece->buf == NULL) != (piece->file == NULL));
        CHECK(IMPLIES(piece->buf != NULL, piece->at <= piece->buf->size));
        CHECK(IMPLIES(piece->buf != NULL, piece->size <= piece->buf->size - piece->at));
        if (c == NULL || c->is_broken || piece->size == 0) {
            release_piece(s->env, piece);
        } else {
            append(c, piece);
        }
    }
    if (c == NULL || c->out_count == 0) return;
    if (conn_queued_bytes(c) >= ENV_LOW_WATER_BYTES) c->is_above_low_water = true;
    if (c->state == CONN_OPEN) conn_make_dirty(c);
}

/* Removes `size` sent bytes from the queue. */
static void consume(struct sock *c, uint64_t size)
{
    CHECK(size <= c->out_bytes);

    struct socks *s = c->socks;
    s->counters->bytes_out += size;
    c->out_bytes -= size;
    while (size > 0) {
        struct env_piece *piece = &c->out[c->out_first];
        if (size < piece->size) {
            piece->at += size;
            piece->size -= size;
            return;
        }
        size -= piece->size;
        c->out_held -= memory_of(piece);
        s->out_held -= memory_of(piece);
        release_piece(s->env, piece);
        c->out_first++;
        c->out_count--;
    }
}

/* Sends the pieces in memory up to the next file. */
static ssize_t send_memory(struct sock *c, uint64_t *wanted)
{
    struct iovec iov[IOV_MAX_PER_SEND];
    uint32_t count = 0;
    *wanted = 0;
    while (count < c->out_count && count < IOV_MAX_PER_SEND) {
        const struct env_piece *piece = &c->out[c->out_first + count];
        if (piece->buf == NULL) break;
        iov[count].iov_base = piece->buf->data + piece->at;
        iov[count].iov_len = (size_t)piece->size;
        *wanted += piece->size;
        count++;
    }
    CHECK(count > 0);

    /* MSG_MORE: the header of a response and the start of its file share a TCP segment. */
    int flags = MSG_NOSIGNAL | MSG_DONTWAIT | (count < c->out_count ? MSG_MORE : 0);
    if (count == 1) return send(c->fd, iov[0].iov_base, iov[0].iov_len, flags);
    struct msghdr message = {.msg_iov = iov, .msg_iovlen = count};
    return sendmsg(c->fd, &message, flags);
}

static ssize_t send_file(struct sock *c, uint64_t *wanted)
{
    const struct env_piece *piece = &c->out[c->out_first];
    *wanted = piece->size < SOCK_SEND_BUDGET_BYTES ? piece->size : SOCK_SEND_BUDGET_BYTES;
    off_t at = (off_t)piece->at;
    return sendfile(c->fd, piece->file->fd, &at, (size_t)*wanted);
}

static void wait_writable(struct sock *c, watch_fn *fn)
{
    if (c->writable == NULL) {
        c->writable = watch_open(c->socks->loop, c->fd, WATCH_WRITE, fn, c);
    }
    watch_set(c->writable, true);
    c->is_blocked = true;
}

/* Handles a failed write. Data that the peer has sent before is still read, and then the connection
 * ends with an event. A paused connection would not be read, so it ends here. */
static void on_send_error(struct sock *c, enum env_reason reason)
{
    conn_clear_out(c);
    if (c->state != CONN_OPEN || c->is_paused || reason == ENV_REASON_LOCAL) {
        conn_fail(c, reason);
        return;
    }
    c->is_broken = true;
    if (c->writable != NULL) watch_set(c->writable, false);
    (void)shutdown(c->fd, SHUT_RDWR); /* So that reading ends in any case. */
}

/* The queue is empty. May free a connection that is closing. */
static void on_sent(struct sock *c)
{
    CHECK(c->out_bytes == 0);

    c->out_first = 0;
    if (c->out_capacity > OUT_KEPT) conn_clear_out(c);
    if (c->writable != NULL) watch_set(c->writable, false);
    /* Closing at once would cause a reset if the peer has sent data meanwhile, and the reset would
     * destroy the data just sent. Therefore only our side is closed, and the rest is read until the
     * peer closes its side. */
    if (c->state != CONN_CLOSING) return;
    if (c->is_peer_done) {
        conn_drop(c);
    } else {
        conn_linger(c);
    }
}

/* The file is too short or cannot be read, so the announced bytes cannot be sent. */
static enum env_reason on_file_error(const struct sock *c, ssize_t n)
{
    log_error(c->socks->env, "sending from a file failed: %s",
              n == 0 ? "unexpected end of file" : strerror(errno));
    return ENV_REASON_LOCAL;
}

/* Sends the queue as it is. Returns ENV_REASON_NONE unless the connection has failed. */
static enum env_reason send_plain(struct sock *c)
{
    uint64_t sent = 0;
    bool is_slow = false; /* The peer reads slowly, or other connections wait. */
    while (c->out_count > 0 && !is_slow) {
        bool is_file = c->out[c->out_first].file != NULL;
        uint64_t wanted = 0;
        ssize_t n = is_file ? send_file(c, &wanted) : send_memory(c, &wanted);
        c->socks->counters->sends++;
        if (n < 0 && errno == EINTR) continue;
        if (n < 0 && errno == EAGAIN) break;
        if (n < 0 && (errno == EPIPE || errno == ECONNRESET || !is_file)) {
            return sock_reason_of(errno);
        }
        if (n <= 0) return on_file_error(c, n);
        consume(c, (uint64_t)n);
        sent += (uint64_t)n;
        is_slow = (uint64_t)n < wanted || sent >= SOCK_SEND_BUDGET_BYTES;
    }
    return ENV_REASON_NONE;
}

/* ---- TLS. ---- */

_Static_assert(SOCK_SCRATCH_BYTES % TLS_RECORD_BYTES == 0, "a send consists of full records");

/* Returns the next plaintext: at most `space` bytes, and full records unless the queue ends. Large
 * pieces in memory are not copied, and stay in the queue: *in_place is their size. */
static enum env_reason gather(struct sock *c, size_t space, struct slice *plain, size_t *in_place)
{
    const struct env_piece *piece = &c->out[c->out_first];
    size_t size = piece->size < space ? (size_t)piece->size : space;
    if (piece->buf != NULL && (size >= TLS_RECORD_BYTES || c->out_count == 1)) {
        *in_place = size == c->out_bytes ? size : size - size % TLS_RECORD_BYTES;
        *plain = slice_of(piece->buf->data + piece->at, *in_place);
        return ENV_REASON_NONE;
    }
    uint8_t *scratch = c->socks->scratch;
    size_t used = 0;
    do {
        piece = &c->out[c->out_first];
        size = piece->buf != NULL ? TLS_RECORD_BYTES - used % TLS_RECORD_BYTES : space - used;
        if (size > piece->size) size = (size_t)piece->size;
        if (piece->buf != NULL) {
            memcpy(scratch + used, piece->buf->data + piece->at, size);
        } else {
            /* Like sendfile(), this relies on the shell, which reads cold pages in a job first. */
            ssize_t n = pread(piece->file->fd, scratch + used, size, (off_t)piece->at);
            if (n <= 0) return on_file_error(c, n);
            size = (size_t)n;
        }
        used += size;
        consume(c, size);
    } while (c->out_count > 0 && used % TLS_RECORD_BYTES != 0);
    *plain = slice_of(scratch, used);
    return ENV_REASON_NONE;
}

/* Encrypts the front of the queue into the actor's buffer. */
static enum env_reason encrypt(struct sock *c, size_t *used)
{
    for (size_t space = sock_memory_encrypt_bytes(c->socks); space > 0 && c->out_count > 0;) {
        struct slice plain = {0};
        size_t in_place = 0;
        enum env_reason reason = gather(c, space, &plain, &in_place);
        if (reason != ENV_REASON_NONE) return reason;
        if (!tls_session_encrypt(c->tls, plain, c->socks->encrypted,
                                 TLS_ENCRYPTED_MAX(SOCK_SCRATCH_BYTES), used)) {
            return ENV_REASON_LOCAL;
        }
        consume(c, in_place);
        space -= plain.size;
    }
    return ENV_REASON_NONE;
}

static enum env_reason send_unsent(struct sock *c)
{
    if (tls_session_unsent_bytes(c->tls) == 0) return ENV_REASON_NONE;
    c->socks->counters->sends++;
    int error = tls_session_flush(c->tls);
    return error == 0 || error == EAGAIN ? ENV_REASON_NONE : sock_reason_of(error);
}

static enum env_reason send_encrypted(struct sock *c)
{
    struct socks *s = c->socks;
    enum env_reason reason = send_unsent(c);
    uint64_t sent = 0;
    while (reason == ENV_REASON_NONE && c->out_count > 0 && sent < SOCK_SEND_BUDGET_BYTES &&
           tls_session_unsent_bytes(c->tls) == 0) {
        size_t used = 0;
        reason = encrypt(c, &used);
        if (reason != ENV_REASON_NONE) break;
        /* Records do not end where TCP segments do. The next send fills the last segment. */
        bool continues = c->out_count > 0 && sent + used < SOCK_SEND_BUDGET_BYTES;
        int flags = MSG_NOSIGNAL | MSG_DONTWAIT | (continues ? MSG_MORE : 0);
        ssize_t n = send(c->fd, s->encrypted, used, flags);
        s->counters->sends++;
        if (n < 0 && errno != EAGAIN && errno != EINTR) return sock_reason_of(errno);
        size_t taken = n > 0 ? (size_t)n : 0;
        tls_session_keep_output(c->tls, slice_of(s->encrypted + taken, used - taken));
        sent += taken;
    }
    return reason;
}

static enum env_reason send_tls(struct sock *c)
{
    if (c->is_broken) return ENV_REASON_NONE;
    enum env_reason reason = tls_session_uses_kernel(c->tls) ? send_plain(c) : send_encrypted(c);
    /* Encryption adds bytes. */
    if (conn_queued_bytes(c) >= ENV_LOW_WATER_BYTES) c->is_above_low_water = true;
    if (reason != ENV_REASON_NONE || c->state != CONN_CLOSING || conn_queued_bytes(c) > 0) {
        return reason;
    }
    tls_session_shutdown(c->tls);
    return send_unsent(c);
}

/* ---- Flushing and closing. ---- */

static void flush(void *arg)
{
    struct sock *c = arg;
    c->is_blocked = false;
    enum env_reason reason = c->tls == NULL ? send_plain(c) : send_tls(c);
    if (reason != ENV_REASON_NONE) {
        on_send_error(c, reason);
        return;
    }
    uint64_t queued_bytes = conn_queued_bytes(c);
    c->socks->out_held -= c->tls_held;
    c->tls_held = queued_bytes - c->out_bytes;
    c->socks->out_held += c->tls_held;
    if (c->is_above_low_water && queued_bytes < ENV_LOW_WATER_BYTES) {
        c->is_above_low_water = false;
        if (c->state == CONN_OPEN) inbox_add(c->socks->inbox, ENV_DRAINED)->conn = c->id;
    }
    if (queued_bytes == 0) {
        on_sent(c);
    } else {
        wait_writable(c, flush);
    }
}

void sock_out_flush(struct socks *s)
{
    for (uint32_t i = 0; i < s->dirty.count; i++) {
        struct sock *c = conn_any(s, s->dirty.ids[i]);
        if (c == NULL) continue;
        c->is_dirty = false;
        if (c->state < CONN_OPEN || c->is_blocked) continue;
        flush(c);
    }
    s->dirty.count = 0;
}

void sock_out_close(struct sock *c, bool flush_first)
{
    struct socks *s = c->socks;
    CHECK(c->state != CONN_CLOSING);

    inbox_remove_conn(s->inbox, c->id);
    s->counters->closed[ENV_REASON_NONE]++;
    if (!flush_first || c->state != CONN_OPEN || c->is_broken) {
        if (c->tls != NULL && !c->is_broken && conn_queued_bytes(c) == 0) {
            /* Without close_notify, clients log an error. */
            tls_session_shutdown(c->tls);
            (void)tls_session_flush(c->tls);
        }
        conn_drop(c);
        return;
    }
    c->state = CONN_CLOSING;
    c->is_above_low_water = false;
    conn_set_deadline(c, s->env->now_ms + SOCK_LINGER_MS);
    sock_in_discard(c);
    conn_make_dirty(c); /* Even if nothing is queued: the flush closes our side. */
}

static bool has_piece_of(const struct sock *c, const struct file *file)
{
    for (uint32_t i = 0; i < c->out_count; i++) {
        if (c->out[c->out_first + i].file == file) return true;
    }
    return false;
}

void sock_out_revoke(struct socks *s, const struct file *file)
{
    CHECK(file != NULL);

    for (uint32_t i = 0; i < s->slot_count; i++) {
        struct sock *c = s->slots[i].conn;
        if (c != NULL && has_piece_of(c, file)) conn_fail(c, ENV_REASON_LOCAL);
    }
}

bool sock_out_is_idle(const struct socks *s)
{
    for (uint32_t i = 0; i < s->slot_count; i++) {
        const struct sock *c = s->slots[i].conn;
        if (c != NULL && c->state >= CONN_OPEN && conn_queued_bytes(c) > 0) return false;
    }
    return true;
}
