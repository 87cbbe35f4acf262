#include "controller/net/members.h"

#include <stdio.h>
#include <string.h>

#include "common/base/canary.h"
#include "common/base/check.h"

_Static_assert(sizeof(struct uuid) == RAFT_DISK_ID_SIZE, "a disk's id is a uuid");

int members_decode(struct controller *c, const struct metalog_entry *e, struct meta_batch *out)
{
    struct record record;
    struct record_cursor cursor = kafka_batch_records(buf_slice(e->buf));
    if (!kafka_record_next(&cursor, &record)) return -ERR_MALFORMED;
    struct arena *arena = scratch(c, SCRATCH_BATCH, META_DECODE_BYTES(record.value.size));
    return meta_batch_decode(record.value, arena, out);
}

/* ---- Addresses. ---- */

const struct node_voter *members_address(const struct controller *c, uint32_t id)
{
    for (uint32_t i = 0; i < c->address_count; i++) {
        if (c->addresses[i].id == id) return &c->addresses[i];
    }
    return members_configured_address(c, id);
}

const struct node_voter *members_configured_address(const struct controller *c, uint32_t id)
{
    for (uint32_t i = 0; i < c->options.voter_count; i++) {
        if (c->options.voters[i].id == id) return &c->options.voters[i];
    }
    return NULL;
}

bool members_may_change_listener(const struct controller *c)
{
    const struct security_options *o = c->options.node.security;
    uint32_t served_count = 0;
    bool is_secure = false;
    for (uint32_t i = 0; o != NULL && i < o->listener_count; i++) {
        served_count += o->listeners[i].is_served;
        is_secure |= security_protocol_of(&o->listeners[i]) != SECURITY_PLAINTEXT;
    }
    return served_count > 1 && is_secure;
}

const struct node_voter *members_dial_address(const struct controller *c, uint32_t id)
{
    const struct node_voter *at =
        members_may_change_listener(c) ? members_configured_address(c, id) : NULL;
    return at != NULL ? at : members_address(c, id);
}

bool members_have_listener(const struct controller *c, const struct listener_security *l)
{
    return !members_may_change_listener(c) || l == c->options.node.security->controller_listener;
}

void members_set_address(struct controller *c, uint32_t id, struct slice host, uint16_t port)
{
    if (host.size == 0 || host.size >= ENV_HOST_MAX) return;
    struct node_voter *at = NULL;
    for (uint32_t i = 0; i < c->address_count; i++) {
        if (c->addresses[i].id == id) at = &c->addresses[i];
    }
    if (at == NULL) {
        if (c->address_count == ADDRESSES_MAX) return;
        at = &c->addresses[c->address_count++];
    }
    at->id = id;
    at->port = port;
    (void)snprintf(at->host, sizeof at->host, "%.*s", (int)host.size, (const char *)host.data);
}

/* Returns whether the configuration has another address for this voter than the log. */
static bool has_moved(const struct controller *c, uint32_t id, struct slice host, uint16_t port)
{
    const struct node_voter *at = members_configured_address(c, id);
    if (at == NULL || node_host_is_any(at->host) || CANARY(copy_dials_original)) return false;

    /* This one has not moved, so its configuration is outdated. */
    bool listens_there = id == c->options.node_id && port == c->options.listen_port &&
                         slice_equal(host, slice_of_text(c->options.listen_host));
    return !listens_there && (at->port != port || !slice_equal(host, slice_of_text(at->host)));
}

/* If all voters have moved, the log may be a copy, and the originals may still run. They have the
 * same node IDs and disk IDs, so they would take these controllers for their own peers. */
static void take_addresses(struct controller *c, const struct meta_voter *voters, uint32_t count)
{
    CHECK(count <= META_VOTERS_MAX);

    bool have_all_moved = !c->is_at_logged_address;
    for (uint32_t i = 0; i < count; i++)
        have_all_moved &= has_moved(c, voters[i].id, voters[i].host, voters[i].port);
    c->moved_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct meta_voter *v = &voters[i];
        if (!have_all_moved) {
            members_set_address(c, v->id, v->host, v->port);
            continue;
        }
        struct node_voter *from = &c->moved_from[c->moved_count++];
        *from = (struct node_voter){.id = v->id, .port = v->port};
        (void)snprintf(from->host, sizeof from->host, "%.*s", SLICE_TEXT(v->host));
        const struct node_voter *at = members_configured_address(c, v->id);
        members_set_address(c, v->id, slice_of_text(at->host), at->port);
    }
}

const struct node_voter *members_moved_from(const struct controller *c)
{
    for (uint32_t i = 0; i < c->moved_count; i++) {
        if (c->moved_from[i].id == c->options.node_id) return &c->moved_from[i];
    }
    return NULL;
}

void members_use_logged_addresses(struct controller *c)
{
    for (uint32_t i = 0; i < c->moved_count; i++) {
        const struct node_voter *v = &c->moved_from[i];
        members_set_address(c, v->id, slice_of_text(v->host), v->port);
    }
    c->moved_count = 0;
}

/* ---- Sets. ---- */

static void put(struct raft_members *set, uint32_t id, struct uuid disk, bool is_learner)
{
    struct raft_member member = {.id = id, .voter = !is_learner};
    memcpy(member.disk, disk.bytes, sizeof member.disk);
    /* A set with too many members has never been proposed. */
    (void)raft_members_put(set, &member);
}

struct raft_members members_of_record(const struct meta_record *record)
{
    CHECK(record->kind == META_VOTERS);
    struct raft_members set = {0};
    for (uint32_t i = 0; i < record->voters.count; i++) {
        const struct meta_voter *v = &record->voters.voters[i];
        put(&set, v->id, v->disk, v->is_learner);
    }
    return set;
}

struct raft_membership members_seed(const struct controller *c)
{
    struct raft_membership set = {0};
    for (uint32_t i = 0; i < c->options.voter_count; i++)
        put(&set.members, c->options.voters[i].id, (struct uuid){0}, false);
    return set;
}

struct raft_membership members_of_image(struct controller *c, const struct meta_image *image)
{
    if (image->voter_count == 0) return members_seed(c);

    struct raft_membership set = {.index = image->index};
    struct meta_voter voters[META_VOTERS_MAX];
    for (uint32_t i = 0; i < image->voter_count; i++) {
        const struct meta_image_voter *v = &image->voters[i];
        put(&set.members, v->id, v->disk, v->is_learner);
        voters[i] =
            (struct meta_voter){.id = v->id, .host = slice_of_text(v->host), .port = v->port};
    }
    take_addresses(c, voters, image->voter_count);
    return set;
}

/* Finds the set of members in an entry. False: there is none. Entries that cannot be decoded are
 * detected when they are applied. */
static bool find_set(struct controller *c, const struct metalog_entry *e, struct raft_members *out)
{
    struct meta_batch batch;
    if (members_decode(c, e, &batch) != 0) return false;

    bool found = false;
    for (uint32_t i = 0; i < batch.count; i++) {
        const struct meta_record *r = &batch.records[i];
        if (r->kind != META_VOTERS) continue;
        *out = members_of_record(r);
        found = true;
        take_addresses(c, r->voters.voters, r->voters.count);
    }
    return found;
}

uint32_t members_of_entries(struct controller *c, const struct metalog_entry *entries,
                            uint32_t count, uint64_t first_index,
                            struct raft_membership out[RAFT_MEMBERSHIPS_KEPT])
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct raft_membership set = {.index = first_index + i};
        if (!find_set(c, &entries[i], &set.members)) continue;
        if (found == RAFT_MEMBERSHIPS_KEPT) out[0] = out[--found];
        out[found++] = set;
    }
    return found;
}

void members_on_hello(struct controller *c, uint32_t id, struct uuid disk, bool knows_a_cluster)
{
    if (knows_a_cluster) {
        c->cluster_exists = true;
        return;
    }
    for (uint32_t i = 0; i < c->options.voter_count; i++) {
        if (c->options.voters[i].id != id) continue;
        c->no_cluster_mask |= 1u << i;
        if (!c->may_vote && !c->is_storing_may_vote) c->initial_disks[i] = disk;
    }
}

struct uuid members_initial_disk(const struct controller *c, uint32_t id)
{
    for (uint32_t i = 0; i < c->options.voter_count; i++) {
        if (c->options.voters[i].id == id) return c->initial_disks[i];
    }
    return (struct uuid){0};
}
