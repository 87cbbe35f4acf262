#include "controller/history/history.h"

#include <stdio.h>

#include "controller/internal.h"
#include "proto/voter_ids.h"

struct history *history_open(void)
{
    return NULL;
}

void history_close(struct history *h)
{
    (void)h;
}

void history_on_boot(struct controller *c)
{
    (void)c;
}

void history_on_raft_event(struct controller *c, const struct raft_event *event)
{
    (void)c;
    (void)event;
}

void history_on_proposed(struct controller *c, uint64_t index)
{
    (void)c;
    (void)index;
}

void history_on_batch(struct controller *c, uint64_t term, const struct meta_batch *batch)
{
    (void)c;
    (void)term;
    (void)batch;
}

void history_election_cause(const struct controller *c, char cause[HISTORY_CAUSE_SIZE])
{
    (void)snprintf(cause, HISTORY_CAUSE_SIZE, "controller %u leads",
                   node_of_voter(c->options.node_id));
}

int history_describe(struct controller *c, const struct acl_request *access,
                     const struct describe_events_request *request, struct arena *arena,
                     struct describe_events_response *response)
{
    (void)access;
    (void)request;
    (void)arena;
    *response = (struct describe_events_response){.last_index = (int64_t)c->committed.index,
                                                  .wall_ms = env_wall_ms(c->env)};
    return 0;
}
