#include "broker/net/authentication/authentication.h"

bool authentication_on_accepted(struct shard *s, struct conn *c)
{
    (void)s;
    (void)c;
    return true;
}

bool authentication_on_frame(struct shard *s, struct conn *c, struct buf *frame)
{
    (void)s;
    (void)c;
    (void)frame;
    return false;
}

bool authentication_admits(struct shard *s, struct request *r)
{
    (void)s;
    (void)r;
    return true;
}

bool authentication_on_job(struct shard *s, struct job *job)
{
    (void)s;
    (void)job;
    return false;
}

void authentication_endpoint(struct shard *s, uint32_t listener, struct env_endpoint *at)
{
    (void)s;
    (void)listener;
    (void)at;
}

void authentication_open(struct shard *s)
{
    (void)s;
}

uint64_t authentication_turn(struct shard *s, bool image_changed)
{
    (void)s;
    (void)image_changed;
    return ENV_NEVER;
}

void authentication_on_closed(struct shard *s, struct conn *c)
{
    (void)s;
    (void)c;
}

void authentication_close(struct shard *s)
{
    (void)s;
}
