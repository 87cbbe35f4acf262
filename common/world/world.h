/* world.h -- the real implementation of env.h: one process with its threads.
 *
 *    struct world *w = world_open(&options);
 *    ... create the shells with world_env(w, i); they may already listen, dial, submit and post ...
 *    int rc = world_run(w, turns, shells);      until every actor has called env_stop()
 *    ... close the shells ...
 *    world_close(w);
 *
 * Only main programs and tests use this file. SIGTERM and SIGINT cause one ENV_STOP event in each
 * actor; SIGPIPE is ignored. env_halt() ends the process with status 70 (EX_SOFTWARE).
 */
#ifndef COMMON_WORLD_WORLD_H
#define COMMON_WORLD_WORLD_H

#include <stdint.h>

#include "common/env.h"
#include "common/net/admission.h"

#define WORLD_HALT_STATUS 70
#define WORLD_WEB_CONNECTIONS_MAX 192 /* Accepted ones, including handshakes. */

struct world;

struct world_options {
    uint32_t actor_count; /* 0 means 1; at most ENV_ACTORS_MAX. */
    /* The last actor serves HTTP, and delays no other one. It has a lower CPU priority, threads of
     * its own for TLS, DNS and ENV_LANE_COMPUTE, and its own limit on connections. It gets ENV_STOP
     * when all other actors have ended. Close its shell after the world. */
    bool has_web_actor;
    uint32_t io_thread_count;  /* 0 means 2. There is one more for miscellaneous jobs (disk.h). */
    uint32_t background_count; /* Threads for the background lanes; 0 means 1. */
    /* How many of them, the last ones, have private file descriptors (disk.h). */
    uint32_t private_count;
    /* Bit i: I/O thread i serves clients that wait. If any bit is set, the other I/O threads get a
     * lower CPU priority. */
    uint64_t urgent_threads;
    uint32_t store_reader_count; /* The most threads for ENV_LANE_STORE_READS; 0 means 1. */
    uint32_t store_writer_count; /* The same for ENV_LANE_STORE_WRITES. */
    const char *log_prefix;      /* NULL means "jackdaw". */
    enum log_level log_min;      /* Default value: LOG_DEBUG (0). */
    uint32_t connection_max;     /* Limit on accepted connections of all actors; 0: no limit. */
    uint32_t connection_max_per_address; /* 0: no limit. */
    struct admission_rules connection_rules;
    uint64_t inbound_bytes_max; /* Limit on memory for incomplete frames, per actor; 0: 1 GiB. */
    /* Above it, large frames of accepted connections wait (sock_memory.h); 0: none does. */
    uint64_t inbound_wait_bytes;
    uint64_t buffer_cache_bytes; /* Per actor; 0: BUF_CACHE_BYTES. */
    bool has_little_memory;      /* Large blocks return to the kernel when they are freed. */
    uint32_t socket_bytes; /* The kernel's buffer for each direction of a client; 0: any size. */
    /* Accepted TLS connections that wait for their handshake to begin, per actor; 0: 4,096. */
    uint32_t handshake_max;
    uint32_t tls_poll_ms; /* The interval at which the files of TLS are checked; 0: 1,000. */
};

struct world *world_open(const struct world_options *options);

/* Returns how many bytes this process may keep dirty. With three such processes on a host, the
 * kernel still does not start its own write-back, which would fill the disks' queues. */
int64_t world_dirty_bytes_max(void);

/* Returns the limit on open file descriptors of this process. */
uint32_t world_descriptors_max(void);

struct env *world_env(struct world *world, uint32_t actor);

/* Moves file descriptors to the web actor, on its thread: from now on it may accept `web_max`
 * connections, and the other actors `others_max`. False: they have more, and nothing has changed.
 */
bool world_lend_to_web(struct env *env, uint32_t web_max, uint32_t others_max);

/* Runs the event loops until every actor has called env_stop(). Actor 0 has the calling thread.
 * Each actor's first turn has no events; it returns the first deadline. An actor that has stopped
 * has no more turns; its send queues are still sent, for up to one second. */
int world_run(struct world *world, env_turn_fn *const turns[], void *const actors[]);

void world_close(struct world *world);

#endif
