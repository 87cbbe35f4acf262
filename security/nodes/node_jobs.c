#include "security/nodes/node_jobs.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "security/sasl/sasl_client.h"
#include "security/sasl/sasl_server.h"

/* For each side, so that a flood of clients does not keep this node from connecting. */
#define JOBS_MAX 256

struct node_job {
    struct job job; /* First. */
    struct node_session session;
    uint64_t conn;
    uint32_t tag;
    LIST_ENTRY(node_job) link;
};

void node_session_free(struct node_session session)
{
    if (session.client != NULL) sasl_client_close(session.client);
    if (session.server != NULL) sasl_server_close(session.server);
    free(session.client);
    free(session.server);
}

static void run(struct fs *fs, struct job *job)
{
    (void)fs;
    const struct node_job *j = (struct node_job *)(void *)job;
    if (j->session.client != NULL)
        (void)sasl_client_work(j->session.client);
    else
        (void)sasl_server_work(j->session.server);
}

bool node_jobs_submit(struct node_jobs *jobs, struct env *env, struct node_session session,
                      uint64_t conn, uint32_t tag)
{
    bool is_server = session.server != NULL;
    CHECK(is_server == (session.client == NULL));
    if (jobs->is_finishing || jobs->counts[is_server] == JOBS_MAX) {
        node_session_free(session);
        return false;
    }
    struct node_job *j = zeroed(sizeof *j);
    *j = (struct node_job){.session = session, .conn = conn, .tag = tag};
    j->job = (struct job){.link.kind = NODE_JOB_KIND,
                          .run = run,
                          .lane = is_server ? ENV_LANE_COMPUTE : ENV_LANE_NETWORK};
    LIST_INSERT_HEAD(&jobs->running, j, link);
    jobs->counts[is_server]++;
    env_submit(env, &j->job);
    return true;
}

static void end_job(struct node_jobs *jobs, struct node_job *j)
{
    uint32_t *count = &jobs->counts[j->session.server != NULL];
    CHECK(*count > 0);

    node_session_free(jobs->done);
    jobs->done = j->session;
    jobs->event = (struct env_event){.kind = ENV_CONNECTED, .conn = j->conn, .tag = j->tag};
    --*count;
    LIST_REMOVE(j, link);
    free(j);
}

const struct env_event *node_jobs_on_event(struct node_jobs *jobs, const struct env_event *e)
{
    if (e->kind != ENV_JOB_DONE || e->job->link.kind != NODE_JOB_KIND) return e;

    end_job(jobs, (struct node_job *)(void *)e->job);
    return &jobs->event;
}

struct node_session node_jobs_take(struct node_jobs *jobs, uint64_t conn)
{
    struct node_session session = {0};
    if (jobs->event.conn != conn) return session;

    session = jobs->done;
    jobs->done = (struct node_session){0};
    return session;
}

bool node_jobs_finish(struct node_jobs *jobs)
{
    jobs->is_finishing = true;
    return LIST_EMPTY(&jobs->running);
}

void node_jobs_close(struct node_jobs *jobs)
{
    while (!LIST_EMPTY(&jobs->running)) end_job(jobs, LIST_FIRST(&jobs->running));
    node_session_free(jobs->done);
    *jobs = (struct node_jobs){0};
}
