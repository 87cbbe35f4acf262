#include "broker/net/authorization/audit.h"

void audit_login(struct shard *s, const struct conn *c, bool succeeded, const char *mechanism,
                 const char *text)
{
    (void)text;
    if (succeeded) log_info(s->env, "login from %s with %s", c->address, mechanism);
}
