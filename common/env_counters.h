/* env_counters.h -- counters of an actor's connections, calls and jobs since the start, for
 * metrics. */
#ifndef COMMON_ENV_COUNTERS_H
#define COMMON_ENV_COUNTERS_H

#include <stdint.h>

#include "common/tls/tls_cause.h"

#define ENV_COUNTED_REASONS 16 /* At least the number of values in enum env_reason. */

struct env_counters {
    uint64_t turns;
    uint64_t accepted; /* Accepted connections. */
    uint64_t rejected; /* Connections closed immediately because of a limit. */
    uint64_t open;     /* Current connections, including those being opened. */
    /* By enum env_reason; ENV_REASON_NONE: closed by this node. */
    uint64_t closed[ENV_COUNTED_REASONS];
    uint64_t frames_in;
    uint64_t bytes_in;
    uint64_t bytes_out;
    uint64_t reads;            /* System calls that read from connections. */
    uint64_t sends;            /* System calls that wrote to connections. */
    uint64_t frame_waits;      /* Frames that had to wait for memory. */
    uint64_t incomplete_bytes; /* Current memory of incomplete frames, ... */
    uint64_t cached_bytes;     /* ... and of the buffers that are kept for reuse. */
    uint64_t jobs;
    uint64_t posts;
    uint64_t http_connections; /* All connections to HTTP listeners, whatever they sent. */
    uint64_t http_requests;
    uint64_t throttled;       /* Connections closed because of the rate of their address. */
    uint64_t accept_delays;   /* Pauses of a listener because of the rate of the process. */
    uint64_t handshakes;      /* Completed TLS handshakes, ... */
    uint64_t kernel_tls;      /* ... and those after which the kernel encrypts. */
    uint64_t handshakes_open; /* Current unfinished handshakes. */
    uint64_t tls_failures[TLS_CAUSE_COUNT]; /* Failed handshakes and TLS connections. */
    uint64_t tls_untrusted;                 /* Connections closed after a change of the trust. */
    uint64_t tls_reloads;         /* Changed key stores and trust stores that were loaded, ... */
    uint64_t tls_reload_failures; /* ... and that could not be loaded. */
};

#endif
