#include "broker/groups/entries.h"

#include <stdlib.h>

#include "broker/coordinator/requests.h"
#include "common/base/check.h"

bool entry_is_consumer(const struct group_entry *e)
{
    return e->consumer != NULL && e->consumer->is_alive;
}

const struct group_kind *entry_kind(const struct group_entry *e)
{
    enum group_type type = entry_is_consumer(e) ? GROUP_TYPE_CONSUMER : GROUP_TYPE_CLASSIC;
    return e->coordinator->host->kinds[type];
}

bool entry_is_empty(const struct group_entry *e)
{
    return entry_kind(e)->is_empty(e);
}

uint32_t entry_member_count(const struct group_entry *e)
{
    return entry_kind(e)->member_count(e);
}

const char *entry_state_text(const struct group_entry *e)
{
    return entry_kind(e)->state_text(e);
}

void entry_set_timer(struct group_entry *e)
{
    _Static_assert(GROUP_NEVER == TIMER_NEVER, "a group without a deadline has no timer");
    timers_set(&e->coordinator->host->timers, &e->timer, entry_kind(e)->deadline_ms(e));
}

struct group_entry *entry_find(const struct group_coordinator *c, struct slice group_id)
{
    struct group_entry *found = NULL;
    HASH_FIND(hh, c->entries, group_id.data, group_id.size, found);
    return found;
}

bool entry_is_available(struct groups *gs, const struct group_entry *e)
{
    return e != NULL ? !e->is_deleting : coordinators_admit_key(&gs->base, MEMORY_GROUPS);
}

struct group_entry *entry_find_or_add(struct group_coordinator *c, struct slice group_id)
{
    struct group_entry *e = entry_find(c, group_id);
    if (e != NULL) return e;

    e = calloc(1, sizeof *e);
    CHECK(e != NULL);
    e->coordinator = c;
    e->group = group_new(&c->host->group_options, group_id);
    HASH_ADD_KEYPTR(hh, c->entries, e->group->id.data, e->group->id.size, e);
    return e;
}

void entry_remove(struct group_entry *e)
{
    CHECK(e->write_count == 0);

    struct groups *gs = e->coordinator->host;
    if (gs->cursor == e) gs->cursor = e->hh.next;
    timers_cancel(&gs->timers, &e->timer);
    HASH_DEL(e->coordinator->entries, e);
    offsets_close(&e->offsets);
    group_free(e->group);
    consumer_free(e->consumer);
    free(e);
}

/* Frees the consumer protocol state if it is empty and nothing remains to be stored. */
static void drop_consumer_if_unused(struct group_entry *e)
{
    const struct consumer_group *c = e->consumer;
    if (c == NULL || e->write_count > 0 || c->member_count > 0) return;
    bool is_unused = c->is_alive ? !e->is_stored : c->marks == 0 && c->gone == NULL;
    if (!is_unused) return;
    consumer_free(e->consumer);
    e->consumer = NULL;
}

void entry_drop_if_unused(struct group_entry *e)
{
    drop_consumer_if_unused(e);
    const struct group *g = e->group;
    bool is_unused = e->consumer == NULL && g->member_count == 0 && g->pending_count == 0 &&
                     !e->is_stored && e->write_count == 0 && e->offsets.topics == NULL;
    if (is_unused && g->state != GROUP_PREPARING) entry_remove(e);
}
