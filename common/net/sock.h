/* sock.h -- the table of an actor's connections.
 *
 * Each actor owns one `struct socks` and uses it on its own thread. It owns the descriptors,
 * incomplete frames and send queues. Everything that is shared with other actors is behind struct
 * sock_hooks. sock_in reads, sock_out writes, sock_open listens and connects, sock_handshake starts
 * TLS and sock_tls renews it; all are based on this file.
 *
 *    (dial a name) RESOLVING -> DIALING -> [HANDSHAKE] -> OPEN -> [CLOSING] -> freed
 *    (dial an address) ---------^          ^
 *    (accept) -----------------------------
 *    (accept above the rate of the address) THROTTLED -> freed
 *
 * HANDSHAKE is for TLS. CLOSING follows env_close() with flush_first, or a failed handshake.
 *
 * A connection id is generation << 32 | slot. The generation of a slot increases with each use, and
 * the slot is disabled before it would wrap. So ids are never reused, and no id is 0. An idle
 * connection has no buffers, only this struct and a watch.
 */
#ifndef COMMON_NET_SOCK_H
#define COMMON_NET_SOCK_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "common/env.h"
#include "common/env_counters.h"
#include "common/loop/inbox.h"
#include "common/loop/loop.h"
#include "common/net/frame_in.h"
#include "common/tls/tls_session.h"

#define SOCK_SCRATCH_BYTES (128u * 1024)
#define SOCK_READ_BUDGET_BYTES (256u * 1024) /* Maximum read from one connection per turn. */
#define SOCK_SEND_BUDGET_BYTES (512u * 1024) /* Maximum sent to one connection per turn. */
#define SOCK_LINGER_MS 5000                  /* Time limit for env_close() with flush_first. */
#define SOCK_LINGERING_MAX 256
#define SOCK_DIAL_ADDRESSES 4

/* A listening socket, which all actors of the process share. */
struct listening;

/* An accepted connection that is passed to another actor. Without this, most connections would stay
 * with the actor that is awake most of the time. */
struct handed {
    struct post post;
    const struct listening *listening;
    int fd;
    bool is_taken; /* The other actor has taken the descriptor. */
    TAILQ_ENTRY(handed) link;
    struct sockaddr_storage peer;
};

TAILQ_HEAD(handed_list, handed);

struct sock_hooks {
    void *arg;
    /* Returns a descriptor of the process's socket that listens at `at`: 0 or -ERR_X. */
    int (*listener)(void *arg, const struct env_endpoint *at, int *fd,
                    const struct listening **listening);
    /* Returns the actor that gets a connection accepted on that socket, -ERR_FULL if the process
     * has too many connections, or -ERR_LIMIT. `choice` selects among the actors that listen there,
     * modulo their number; -1: the one with the fewest connections. */
    int (*enter)(void *arg, const struct listening *listening, const uint8_t ip[16], int choice);
    void (*leave)(void *arg, const uint8_t ip[16]); /* For a connection of this actor. */
    void (*hand_over)(void *arg, uint32_t actor, struct handed *handed);
    void (*submit_misc)(void *arg, struct job *job);
    /* Runs a job on a thread for TLS. One that reads files has a thread of its own. */
    void (*submit_tls)(void *arg, struct job *job, bool reads_files);
    /* Return 0, or how long the rate of the process or of the address delays a connection. The
     * second one counts the connection if it returns 0. */
    uint32_t (*accept_delay_ms)(void *arg);
    uint32_t (*throttle_ms)(void *arg, const uint8_t ip[16]);
};

enum conn_state {
    CONN_THROTTLED,
    CONN_RESOLVING,
    CONN_DIALING,
    CONN_HANDSHAKE,
    CONN_OPEN,
    CONN_CLOSING
};

struct host_addresses {
    uint32_t count;
    struct sockaddr_storage items[SOCK_DIAL_ADDRESSES]; /* Without a port. */
};

struct sock_dial {
    uint32_t listener_count; /* As in struct env_endpoint. */
    uint32_t listener_index;
    uint16_t port;
    struct host_addresses to;
    bool may_be_stale; /* They are from an earlier lookup. */
    uint32_t next;     /* Index of the address to try after a failure. */
    uint64_t end_ms;
};

struct handshake;

struct sock {
    uint64_t id;
    struct socks *socks;
    int fd; /* -1 during the DNS lookup. */
    uint32_t tag;
    enum conn_state state;
    bool is_paused;
    bool pause_after_first;  /* Nothing after the first frame may be read yet. */
    bool pause_after_each;   /* The same applies to the following frames. */
    bool is_admitted;        /* Counted in the limits of accepted connections. */
    bool is_dirty;           /* In socks->dirty. */
    bool is_above_low_water; /* ENV_DRAINED must be reported later. */
    bool is_broken;          /* A write has failed. Data that has already arrived is still read. */
    bool is_blocked;   /* The socket's send buffer is full; `writable` reports when it is not. */
    bool is_peer_done; /* In state CLOSING: the peer has closed its side, too. */
    bool is_hidden;    /* The shell does not know it: it has had no ENV_ACCEPTED. */
    bool is_ready;     /* In socks->ready. */
    bool is_new;       /* TLS: reading waits until the shell has its first event. */
    bool is_lingering; /* In socks->lingering. */
    bool is_exempt;    /* env_exempt() */
    bool is_waiting;   /* In socks->waiting. */
    uint8_t ip[16];    /* The peer's address, if is_admitted. */
    /* Of an outgoing connection attempt, or of state CLOSING; else ENV_NEVER. */
    uint64_t deadline_ms;
    struct frame_in in;
    size_t in_held;       /* The part of socks->in_held that is counted for this connection. */
    uint64_t in_grown_ms; /* When the incomplete frame began, or last got more memory. */
    int low_water_bytes;  /* SO_RCVLOWAT; 0: the default. */
    struct env_piece *out;
    uint32_t out_first;
    uint32_t out_count;
    uint32_t out_capacity;
    uint64_t out_bytes;
    uint64_t out_held; /* Memory of the send queue, ... */
    uint64_t tls_held; /* ... and of the encrypted bytes that the socket has not taken. */
    struct watch *readable;
    struct watch *writable; /* Created when the socket's send buffer is full for the first time. */
    struct sock_dial *dial; /* Set while connecting. */
    TAILQ_ENTRY(sock) lingering_link;
    TAILQ_ENTRY(sock) waiting_link;
    struct tls_session *tls;     /* Set after the TLS handshake. */
    struct handshake *handshake; /* Set before. */
    char *tls_address;           /* The peer of a TLS connection, for messages. */
};

struct conn_slot {
    struct sock *conn; /* NULL if free. */
    uint32_t generation;
    uint32_t next_free; /* Index + 1. */
};

struct id_list {
    uint64_t *ids;
    uint32_t count;
    uint32_t capacity;
};

struct sock_listener;
struct sock_handshakes;
struct sock_names;
struct sock_tls;

struct socks {
    struct env *env;
    struct loop *loop;
    struct inbox *inbox;
    struct env_counters *counters;
    struct sock_hooks hooks;
    struct conn_slot *slots;
    uint32_t slot_count;
    uint32_t slot_capacity;
    uint32_t slot_free;     /* Index + 1 of the first free slot. */
    struct id_list dirty;   /* Connections with new data to send. */
    struct id_list timed;   /* Connections with a deadline. */
    uint64_t timed_next_ms; /* No deadline is earlier than this. */
    struct sock_listener *listeners;
    struct sock_names *names;
    uint64_t warned_ms;    /* When a limit was last logged. */
    uint64_t in_held;      /* Memory of all incomplete frames, ... */
    uint64_t in_held_max;  /* ... and its limit; 0: none. */
    uint64_t out_held;     /* The sum of the connections' out_held and tls_held. */
    uint32_t kernel_bytes; /* For each direction of a client's socket; 0: the kernel decides. */

    /* sock_memory.h */
    uint64_t in_wait_bytes; /* Above it, large frames wait; 0: none does. */
    uint64_t in_arrived;    /* The frames that were completed since the last turn. */
    bool holds_frames;      /* env_hold_frames() */
    TAILQ_HEAD(waiting_list, sock) waiting;
    struct sock *passing;      /* It may complete its frame above the limit, ... */
    uint64_t passing_until_ms; /* ... until this time. */

    uint8_t *scratch;
    uint32_t throttled_count; /* Connections in state THROTTLED. */
    /* Accepted connections that only wait for the peer to close its side; the oldest first. */
    TAILQ_HEAD(lingering_list, sock) lingering;
    uint32_t lingering_count;

    /* TLS. Nothing is allocated before a listener or a connection uses it. */
    struct id_list ready; /* Connections to read, even if the socket has nothing new. */
    uint8_t *encrypted;   /* TLS_ENCRYPTED_MAX(SOCK_SCRATCH_BYTES) */
    struct sock_tls *tls;
    struct sock_handshakes *handshakes;
    void (*drop_handshake)(struct sock *c);
    uint32_t handshake_max; /* Accepted connections that wait for their handshake to begin. */
    uint32_t tls_poll_ms;
};

void socks_init(struct socks *s, struct env *env, struct loop *loop, struct inbox *inbox,
                struct env_counters *counters, const struct sock_hooks *hooks);

/* Closes all connections without an event. For listeners, see sock_open.h. */
void socks_close(struct socks *s);

struct sock *conn_new(struct socks *s, int fd, enum conn_state state, uint32_t tag);

/* conn_any() finds any connection, sock_find() only one that the shell has not closed. NULL if
 * there is none. */
struct sock *conn_any(const struct socks *s, uint64_t id);
struct sock *sock_find(const struct socks *s, uint64_t id);

void conn_set_deadline(struct sock *c, uint64_t deadline_ms);

/* The connection's queue is sent at the end of the turn. */
void conn_make_dirty(struct sock *c);

/* The connection is read in the next turn, even if its socket has nothing new. */
void conn_make_ready(struct sock *c);

/* The connection neither waits for memory nor passes the limit any more. */
void conn_stop_waiting(struct sock *c);

/* Returns the bytes that wait to be sent, including those that are already encrypted. */
static inline uint64_t conn_queued_bytes(const struct sock *c)
{
    return c->out_bytes + (c->tls == NULL || c->is_broken ? 0 : tls_session_unsent_bytes(c->tls));
}

/* Discards the send queue. */
void conn_clear_out(struct sock *c);

/* Close a connection: conn_fail() with an event, unless the shell has closed it or does not know
 * it; conn_drop() without one. */
void conn_fail(struct sock *c, enum env_reason reason);
void conn_drop(struct sock *c);

/* Closes our side of a connection in state CLOSING that has sent everything. Refused clients may
 * never close theirs, so the oldest such connection is dropped above SOCK_LINGERING_MAX. */
void conn_linger(struct sock *c);
/* Drops the oldest lingering connection. False if there is none. */
bool sock_evict_lingering(struct socks *s);

void id_list_add(struct id_list *list, uint64_t id);

/* Return the address as IPv6, and as text: "127.0.0.1" or "127.0.0.1:9092". */
void sock_ip_of(const struct sockaddr_storage *from, uint8_t ip[16]);
void sock_address_text(const struct sockaddr_storage *from, bool with_port, char *out, size_t size);

enum env_reason sock_reason_of(int error);

#endif
