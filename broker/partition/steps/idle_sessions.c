#include "broker/partition/steps/idle_sessions.h"

#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/followers.h"
#include "broker/partition/steps/ticks.h"
#include "common/base/check.h"
#include "common/base/grow.h"

static void add_notice(const struct partition *p, int32_t session_id, bool is_urgent)
{
    struct fetch_notices *notices = &p->host->notices;
    notices->items =
        grow_to(notices->items, &notices->capacity, notices->count + 1, sizeof *notices->items);
    notices->items[notices->count++] = (struct fetch_notice){.session_id = session_id,
                                                             .topic_id = p->key.topic_id,
                                                             .partition = p->key.partition,
                                                             .is_urgent = is_urgent};
}

/* From now on, only the fetches that reach the partition count for this follower. */
static void release(struct partition *p, const struct idle_session *session)
{
    if (session->follower == NULL) return;
    followers_note_session(p, session->follower);
    session->follower->idle_count--;
    ticks_add(p);
}

static void remove_at(struct partition *p, uint32_t at)
{
    struct partition_idle_sessions *idle = &p->idle_sessions;
    release(p, &idle->items[at]);
    memmove(idle->items + at, idle->items + at + 1, (--idle->count - at) * sizeof *idle->items);
}

void idle_sessions_add(struct partition *p, int32_t session_id, struct follower_session *follower)
{
    struct partition_idle_sessions *idle = &p->idle_sessions;
    CHECK(session_id != 0);
    idle_sessions_remove(p, session_id);

    if (idle->count == IDLE_SESSIONS_MAX) {
        add_notice(p, idle->items[0].id, false);
        remove_at(p, 0);
    }
    idle->items = grow_to(idle->items, &idle->capacity, idle->count + 1, sizeof *idle->items);
    idle->items[idle->count++] = (struct idle_session){session_id, follower};
    if (follower != NULL) follower->idle_count++;
}

void idle_sessions_remove(struct partition *p, int32_t session_id)
{
    for (uint32_t i = 0; i < p->idle_sessions.count; i++) {
        if (p->idle_sessions.items[i].id != session_id) continue;
        remove_at(p, i);
        return;
    }
}

void idle_sessions_expire(struct partition *p)
{
    for (uint32_t i = p->idle_sessions.count; i-- > 0;) {
        const struct idle_session *session = &p->idle_sessions.items[i];
        struct follower_session *follower = session->follower;
        if (follower == NULL) continue;
        bool may_join = follower->may_join && !id_set_has(&p->replica.isr, follower->replica_id);
        if (!may_join && !followers_is_silent(p->host, follower)) continue;
        add_notice(p, session->id, may_join);
        remove_at(p, i);
    }
}

void idle_sessions_on_isr(struct partition *p)
{
    for (uint32_t i = 0; i < p->idle_sessions.count; i++) {
        struct follower_session *follower = p->idle_sessions.items[i].follower;
        if (follower != NULL && !id_set_has(&p->replica.isr, follower->replica_id))
            follower->awaits_eligibility = true;
    }
}

bool idle_sessions_notify(struct partition *p, bool is_urgent)
{
    struct op *op;
    TAILQ_FOREACH(op, &p->waiters.fetches, wait) op_group_note_change(op->group);

    struct partition_idle_sessions *idle = &p->idle_sessions;
    if (idle->count == 0 || CANARY(idle_unnoticed)) return false;

    for (uint32_t i = 0; i < idle->count; i++) {
        add_notice(p, idle->items[i].id, is_urgent);
        release(p, &idle->items[i]);
    }
    idle->count = 0;
    return true;
}

void idle_sessions_close(struct partition *p)
{
    struct partition_idle_sessions *idle = &p->idle_sessions;
    for (uint32_t i = 0; i < idle->count; i++) {
        if (idle->items[i].follower != NULL) idle->items[i].follower->idle_count--;
    }
    free(idle->items);
    *idle = (struct partition_idle_sessions){0};
}
