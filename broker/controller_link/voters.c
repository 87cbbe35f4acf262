/* The list of the controllers' addresses: those of the configuration, those of the metadata, and
 * those that another controller has named. */
#include <stdio.h>
#include <string.h>

#include "broker/controller_link/state.h"
#include "proto/meta/voter_ids.h"

const char *link_controller_name(struct link *l)
{
    const struct node_voter *v = &l->voters[l->voter];
    if (v->id != 0)
        (void)snprintf(l->voter_name, sizeof l->voter_name, "controller %u", node_of_voter(v->id));
    else
        (void)snprintf(l->voter_name, sizeof l->voter_name, "the controller at %s:%u", v->host,
                       v->port);
    return l->voter_name;
}

static bool has_address(const struct node_voter *v)
{
    return v->port != 0 && v->host[0] != '\0';
}

/* Returns the index of a controller with that address, or voter_count. A controller may be listed
 * twice: with the configured address, by which the operator wants it to be reached, and with the
 * address in the metadata, which is current if the controller has moved. */
static uint32_t find_voter(const struct link *l, const struct node_voter *v)
{
    uint32_t at = 0;
    for (; at < l->voter_count; at++) {
        const struct node_voter *w = &l->voters[at];
        if (w->id != 0 && w->id != v->id) continue;
        if (w->port == v->port && strcmp(w->host, v->host) == 0) break;
    }
    return at;
}

static uint32_t add_voter(struct link *l, const struct node_voter *v)
{
    uint32_t at = find_voter(l, v);
    if (at < l->voter_count || !has_address(v)) return at;
    /* If the list is full, the last entry is replaced. */
    if (l->voter_count == BROKER_VOTERS_MAX + LINK_HINTS_MAX) l->voter_count--;
    l->voters[l->voter_count] = *v;
    l->is_voter_silent[l->voter_count] = false;
    return l->voter_count++;
}

/* Returns whether the configuration has other addresses for all voters, and one of those responds.
 * This cluster may then be a copy, and the addresses in its metadata are those of the original. */
static bool have_all_moved(const struct link *l, const struct post_voters *voters)
{
    uint32_t configured_count = l->options->voter_count;
    for (uint32_t i = 0; i < voters->count; i++) {
        const struct node_voter *v = &voters->items[i];
        uint32_t at = 0;
        while (at < configured_count && l->voters[at].id != v->id) at++;
        if (at == configured_count || find_voter(l, v) < configured_count) return false;
    }
    return l->voter < configured_count;
}

void link_set_voters(struct link *l, const struct post_voters *voters)
{
    struct node_voter dialled = l->voters[l->voter];
    uint32_t count = have_all_moved(l, voters) ? 0 : voters->count;
    l->voter_count = l->options->voter_count;
    memset(l->is_voter_silent, 0, sizeof l->is_voter_silent);
    for (uint32_t i = 0; i < count; i++) (void)add_voter(l, &voters->items[i]);
    l->voter = add_voter(l, &dialled);
}

/* Returns the index of the first address of that controller that was not silent last time, or
 * voter_count. */
static uint32_t index_of(const struct link *l, uint32_t id)
{
    uint32_t at = 0;
    while (at < l->voter_count && (l->voters[at].id != id || l->is_voter_silent[at])) at++;
    return at;
}

uint32_t link_take_hint(struct link *l, const struct rpc_msg *msg)
{
    struct slice host = msg->not_leader.host;
    struct node_voter v = {.id = msg->not_leader.leader_id, .port = msg->not_leader.port};
    if (v.id == 0) return l->voter_count;
    if (host.size > 0 && host.size < sizeof v.host) memcpy(v.host, host.data, host.size);
    uint32_t hinted = add_voter(l, &v), at = index_of(l, v.id);
    return at < l->voter_count ? at : hinted;
}
