#include "broker/net/authorization/audit.h"

#include "broker/net/authorization/types.h"

static struct slice optional(const char *text)
{
    return text != NULL ? slice_of_text(text) : (struct slice){0};
}

void audit_login(struct shard *s, const struct conn *c, bool succeeded, const char *mechanism,
                 const char *text)
{
    if (s->authorization == NULL) return;

    struct audit_event e = {.kind = succeeded ? AUDIT_LOGIN : AUDIT_FAILED_LOGIN,
                            .principal = optional(c->principal),
                            .address = slice_of_text(c->address),
                            .listener = slice_of_text(s->options->listeners[c->listener].name),
                            .mechanism = optional(mechanism),
                            .detail = optional(text)};
    struct audit_log *log = &s->authorization->audit;
    if (audit_log_admits(log, &e)) audit_log_write(log, &e);
}

struct audit_counters audit_counters(const struct shard *s)
{
    const struct authorization *a = s->authorization;
    if (a == NULL) return (struct audit_counters){0};

    return (struct audit_counters){.logins = a->audit.counts[AUDIT_LOGIN],
                                   .failed_logins = a->audit.counts[AUDIT_FAILED_LOGIN],
                                   .changes = a->audit.counts[AUDIT_CHANGE],
                                   .denials = a->audit.counts[AUDIT_DENIAL],
                                   .dropped = a->audit.counts[AUDIT_DROPPED],
                                   .outdated_requests = a->outdated_count};
}
