#include "broker/net/authorization/authorization.h"

bool authorization_handle(struct shard *s, struct request *r, struct slice body,
                          request_handler *handler)
{
    (void)s;
    (void)r;
    (void)body;
    (void)handler;
    return handler(s, r, body);
}

bool authorization_on_job(struct shard *s, struct job *job)
{
    (void)s;
    (void)job;
    return false;
}

void authorization_open(struct shard *s)
{
    (void)s;
}

uint64_t authorization_turn(struct shard *s, bool image_changed)
{
    (void)s;
    (void)image_changed;
    return ENV_NEVER;
}

void authorization_on_closed(struct shard *s, struct conn *c)
{
    (void)s;
    (void)c;
}

void authorization_close(struct shard *s)
{
    (void)s;
}
