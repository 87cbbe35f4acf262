#include "broker/net/quotas/quotas.h"

void quotas_before_handler(struct shard *s, struct request *r, struct slice client_id)
{
    (void)s;
    (void)r;
    (void)client_id;
}

void quotas_after_handler(struct shard *s, uint64_t conn)
{
    (void)s;
    (void)conn;
}

void quotas_on_response(struct shard *s, struct request *r)
{
    (void)s;
    (void)r;
}

void quotas_on_post(struct shard *s, struct post *post)
{
    (void)s;
    (void)post;
}

void quotas_open(struct shard *s)
{
    (void)s;
}

uint64_t quotas_turn(struct shard *s, bool image_changed)
{
    (void)s;
    (void)image_changed;
    return ENV_NEVER;
}

void quotas_on_closed(struct shard *s, struct conn *c)
{
    (void)s;
    (void)c;
}

void quotas_close(struct shard *s)
{
    (void)s;
}
