#include "broker/maintenance/idle_check.h"

#include "broker/partition/steps/followers.h"
#include "broker/partition/steps/idle_sessions.h"

/* Each join costs all brokers a fetch or a change of the metadata. With larger slices, their turns
 * become so long that healthy followers miss their fetches. */
#define SLICE 1024u

void idle_check_tick(struct shard *s)
{
    if (s->idle_next == NULL && followers_expire(&s->host)) s->idle_next = s->partitions;
    for (uint32_t i = 0; i < SLICE && s->idle_next != NULL; i++, s->visit_count++) {
        idle_sessions_expire(s->idle_next);
        s->idle_next = s->idle_next->hh.next;
    }
    if (s->idle_next != NULL) s->changed_ms = env_now_ms(s->env); /* The next tick must not wait. */
}

void idle_check_forget(struct shard *s, const struct partition *p)
{
    if (s->idle_next == p) s->idle_next = p->hh.next;
}
