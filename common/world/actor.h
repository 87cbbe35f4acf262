/* actor.h -- the actors of a process (env.h): their threads, their turns, and shared data.
 *
 * Private to the real implementation of env.h (world.h).
 *
 *    a turn:  wait -> drain mailboxes -> deadlines -> the shell's turn() -> send -> wake threads
 *             -> short jobs -> the next deadline
 *
 * Each actor has its own thread and its own loop (actor_thread.c).
 *
 * Each actor's data is used by one thread at a time. One lock protects what they share: the
 * listening sockets and the number and rate of connections. It is taken per connection, never per
 * request. Everything else is sent through mailboxes.
 */
#ifndef COMMON_WORLD_ACTOR_H
#define COMMON_WORLD_ACTOR_H

#include "common/base/buf_cache.h"
#include "common/disk/disk.h"
#include "common/disk/pool.h"
#include "common/disk/standby.h"
#include "common/net/admission.h"
#include "common/net/sock.h"

#define ACTOR_DISKLESS_LANES 6 /* ENV_LANE_COMPUTE down to ENV_LANE_BATCHES; ENV_LANE_SCHEMAS. */
#define ACTOR_POOLS 2          /* ENV_LANE_STORE_READS and ENV_LANE_STORE_WRITES. */
/* If a turn has more short jobs, or they take longer, the I/O threads run them beside the next
 * turn. That should be rare, because all shards share a directory's thread for small writes. */
#define ACTOR_SHORT_JOBS_MAX 256
#define ACTOR_SHORT_JOBS_MAX_US 5000

struct actor {
    struct env env; /* Must be first: the env is converted to its actor. */
    struct world *world;
    struct loop *loop;
    struct inbox inbox;
    struct socks socks;
    struct env_counters counters;
    struct buf_cache buffers;
    struct standby *standby; /* NULL until the first short job. */
    /* Accepted connections that are being passed to other actors, or returned. */
    struct handed_list handed;
    uint64_t deadline_ms;     /* The result of the shell's last turn. */
    uint64_t wake_actors;     /* Actors to wake at the end of the turn (a bit mask). */
    uint64_t wake_io_threads; /* The same for I/O threads. */
    uint64_t full_lanes;      /* Actors for which messages still wait on this side. */
    uint64_t undrained;       /* Senders whose lanes may have further messages. */
    struct job *short_jobs[ACTOR_SHORT_JOBS_MAX]; /* To run on this thread after the turn, ... */
    uint32_t short_next;                          /* ... from this index ... */
    uint32_t short_count;                         /* ... to this one. */
    struct disk *tls_workers;                     /* NULL until this actor submits a job for TLS. */
    uint32_t tls_worker_next;
    struct disk *diskless[ACTOR_DISKLESS_LANES]; /* NULL until this actor uses the lane. */
    struct pool *pools[ACTOR_POOLS];             /* The same. */
    uint32_t diskless_count;                     /* Jobs that are out in these two. */
    struct disk *web_workers; /* The web actor's threads; NULL until it submits a job. */
    uint32_t web_worker_next;
    uint32_t web_connection_count;
    uint32_t web_connection_max;
    bool is_web;       /* See world_options.has_web_actor. */
    bool is_more;      /* The mailboxes were not drained completely. */
    bool has_polled;   /* Before the last turn. */
    bool has_run_jobs; /* After the last turn. */
    bool is_stop_reported;
    bool is_stopped;
    /* The file system does not support RWF_NOWAIT, which reads only from the page cache. */
    bool is_buffered_only;
    env_turn_fn *turn;
    void *shell;
    /* Other actors add themselves when they have sent messages. This one adds itself before it
     * sleeps, and only the first sender after that wakes it. */
    alignas(64) struct count senders;
};

struct shared;

struct world {
    char log_prefix[64];
    uint32_t actor_count;
    uint32_t main_count; /* The actors without the web actor. */
    struct count http_connections;
    struct count http_requests;
    struct actor *actors;
    int *wake_fds;
    struct mailbox *boxes; /* boxes[home * actor_count + owner] */
    struct disk *disk;
    struct shared *shared;
    struct disk *tls_workers; /* NULL without TLS. These threads start under shared_lock(). */
    struct disk *diskless[ACTOR_DISKLESS_LANES];
    struct pool *pools[ACTOR_POOLS];
    uint32_t pool_thread_counts[ACTOR_POOLS];
};

static inline struct actor *actor_of(struct env *env)
{
    return (struct actor *)(void *)env;
}

static inline struct mailbox *actor_box(const struct world *w, uint32_t home, uint32_t owner)
{
    return &w->boxes[home * w->actor_count + owner];
}

struct shared *shared_open(uint32_t connection_max, uint32_t connection_max_per_address,
                           const struct admission_rules *rules, uint64_t seed);
void shared_close(struct shared *shared);

/* The other functions take the lock themselves. */
void shared_lock(struct shared *shared);
void shared_unlock(struct shared *shared);

/* Returns a descriptor of the socket that listens at `at`. The first actor that asks binds it. An
 * actor can get it only once. Returns 0 or -ERR_X. */
MUST_USE int shared_listener(struct shared *shared, uint32_t actor, const struct env_endpoint *at,
                             int *fd, const struct listening **listening);

/* Counts a connection that was accepted on that socket. Returns the actor that gets it, as
 * sock_hooks.enter does. */
MUST_USE int shared_enter(struct shared *shared, const struct listening *listening,
                          const uint8_t ip[16], int choice);
void shared_leave(struct shared *shared, uint32_t actor, const uint8_t ip[16]);

/* Admits no more than `count` connections, whatever the other limits say. False: there are more. */
bool shared_set_ceiling(struct shared *shared, uint32_t count);

/* The rates of new connections (admission_rate.h). */
void shared_set_rates(struct shared *shared, const struct env_connection_rates *rates);
uint32_t shared_accept_delay_ms(struct shared *shared);
uint32_t shared_throttle_ms(struct shared *shared, const uint8_t ip[16]);

/* Run a job on the I/O thread of its lane, or on this one if it is short; or on a given thread. */
void actor_submit(struct actor *s, struct job *job);
void actor_submit_to(struct actor *s, uint32_t thread, struct job *job);

/* Passes the short jobs that have not begun to the I/O threads. */
void actor_submit_short_jobs(struct actor *s);

/* Runs a job on a thread for TLS. The first such job of the process starts these threads. */
void actor_submit_tls(struct actor *s, struct job *job, bool reads_files);

/* Runs a job of one of the ACTOR_DISKLESS_LANES. The first one starts the lane's thread. */
void actor_submit_diskless(struct actor *s, struct job *job);

/* Runs a job of one of the ACTOR_POOLS. */
void actor_submit_pooled(struct actor *s, struct job *job);

/* Runs a job of the web actor. `may_wait`: for files or for a name server. */
void actor_submit_web(struct actor *s, struct job *job, bool may_wait);

/* Take the finished jobs of these threads. */
void actor_take_tls_jobs(struct actor *s);
void actor_take_diskless_jobs(struct actor *s);
void actor_take_web_jobs(struct actor *s);

/* Submits the jobs that did not fit into the diskless lanes. */
void actor_flush_diskless_jobs(struct actor *s);

/* After all actors have ended. They free their jobs when they are closed. */
void actor_end_diskless_lanes(struct world *w);

/* Ends the threads for TLS and frees their jobs, after all connections are closed. */
void actor_finish_tls(struct world *w);

/* actor_hand_over() passes a connection to another actor. actor_drop_handed() frees those still on
 * their way, after all actors have ended. */
void actor_hand_over(struct actor *s, uint32_t actor, struct handed *handed);
void actor_drop_handed(struct actor *s);

/* Closes a file in a job, which is freed when it is done. */
void actor_close_file(struct actor *s, struct file *file);

/* Called after the shells are closed. Runs the jobs that are still in the lanes (closing files),
 * and frees those that env functions have created. The shells free their own jobs. */
void actor_finish_jobs(struct world *w);

/* Sends the actor's messages and jobs. Returns when it needs its next turn, if nothing wakes it;
 * 0: at once. */
MUST_USE uint64_t actor_prepare_wait(struct actor *s);

/* The caller has polled the actor's loop. It then runs the short jobs. */
void actor_take_turn(struct actor *s, uint64_t now_us);

/* Wakes the receivers of the actor's messages and jobs. */
void actor_wake_threads(struct actor *s);

/* Sends the last messages of an actor that has stopped. */
void actor_flush_before_exit(struct actor *s);

/* Runs each actor on its thread, until all have stopped. */
int actor_run_all(struct world *w, env_turn_fn *const turns[], void *const shells[]);

#endif
