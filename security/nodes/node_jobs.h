/* node_jobs.h -- the steps of Kerberos logins between nodes that may block.
 *
 * A job owns the session while it runs, so a connection can close at any time. When the job has
 * returned, the actor handles a second ENV_CONNECTED for the connection. Its handler takes the
 * session back; otherwise the session is freed later. Zeroed is empty.
 *
 *   (1) The number of jobs is limited.
 *   (2) An actor stops only after node_jobs_finish() has returned true.
 */
#ifndef SECURITY_NODES_NODE_JOBS_H
#define SECURITY_NODES_NODE_JOBS_H

#include <sys/queue.h>

#include "common/env.h"

#define NODE_JOB_KIND 0x4e4a0000u
#define NODE_JOBS_FULL_TEXT "too many Kerberos logins are in progress, or this node is stopping"

struct sasl_client;
struct sasl_server;

/* One of them, on the heap. */
struct node_session {
    struct sasl_client *client;
    struct sasl_server *server;
};

struct node_jobs {
    LIST_HEAD(, node_job) running;
    uint32_t counts[2]; /* Of clients and servers. */
    bool is_finishing;
    struct env_event event;   /* For the last job that has returned, ... */
    struct node_session done; /* ... and its session, until that is taken. */
};

/* Takes a session in the state SASL_NEEDS_JOB. False: it is freed, see NODE_JOBS_FULL_TEXT. */
MUST_USE bool node_jobs_submit(struct node_jobs *jobs, struct env *env, struct node_session session,
                               uint64_t conn, uint32_t tag);

/* Returns `e`, or the ENV_CONNECTED that replaces it if it returns a job of this module. */
const struct env_event *node_jobs_on_event(struct node_jobs *jobs, const struct env_event *e);

/* Returns the session whose job has just returned for this connection; zeroed: there is none. */
struct node_session node_jobs_take(struct node_jobs *jobs, uint64_t conn);

/* Refuses further jobs. Returns whether none is running. */
bool node_jobs_finish(struct node_jobs *jobs);

void node_session_free(struct node_session session);
void node_jobs_close(struct node_jobs *jobs);

#endif
