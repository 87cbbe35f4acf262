#include "broker/net/kept_fetches.h"

#include <stdalign.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/read/fetch.h"
#include "common/base/check.h"

#define MEMORY_SHARE 4  /* Kept fetches take at most a quarter of the memory for responses. */
#define MATCH_STEPS 16u /* For each op, on average. A rotated order needs two. */
#define UNMATCHED UINT32_MAX

_Static_assert(alignof(struct op_group) <= alignof(struct kept_op), "the copy follows `ops`");

/* ---- The owner's side. ---- */

void kept_fetches_on_parked(struct op_group *copy)
{
    CHECK(copy->is_parked);
    CHECK(!op_group_is_unchanged(copy));
    if (copy->is_woken) return;

    for (uint32_t i = 0; i < copy->count; i++) {
        const struct op *op = &copy->ops[i];
        if (!op->is_waiting || op->fetch.state != OP_FETCH_READY) return;
        if (!partition_has_nothing_for(op->replica, op)) return;
        struct kept_op *published = &copy->kept->ops[i];
        published->high_watermark = op->fetch.high_watermark;
        published->last_stable = op->fetch.last_stable;
        published->start = op->fetch.start;
    }
    count_set(&copy->is_unchanged, 1);
}

bool kept_fetches_is_detached(const struct op_group *g)
{
    return g->kept != NULL && count_get(&g->kept->is_detached) != 0;
}

/* ---- Creating and freeing. ---- */

/* With a larger min_bytes, the groups share a counter, which is freed with their request. */
static bool may_keep(const struct shard *s, const struct op_group *g)
{
    const struct request *r = g->request;
    if (g->replica_id != OP_OF_CONSUMER || g->is_mirror || r->conn == NULL) return false;
    if (g->min_bytes != 1 || g->deadline_ms <= env_now_ms(s->env)) return false;
    return g->session_id == 0 || r->op_count <= KEPT_SESSION_PARTS_MAX;
}

/* net/pressure.h cannot recall a detached one, so they must not fill the memory. */
static bool has_memory(const struct shard *s, uint64_t size_bytes)
{
    if (s->options->memory.limits[MEMORY_RESPONSES] == MEMORY_UNLIMITED) return true;
    uint64_t limit = broker_shard_limit(s->options, MEMORY_RESPONSES);
    return shard_response_bytes(s) + size_bytes <= limit / MEMORY_SHARE;
}

/* It leaves out `ready`, to which the owner of another group may be adding. */
static struct op_group *copy_group(char *to, const struct op_group *g, size_t size)
{
    size_t from = offsetof(struct op_group, ready), end = from + sizeof g->ready;
    struct op_group *copy = memcpy(to, g, from);
    count_init(&copy->ready, 0);
    memcpy(to + end, (const char *)g + end, size - end);
    return copy;
}

/* Returns NULL if memory is short. */
static struct kept_fetch *new_kept(struct shard *s, struct op_group *g)
{
    size_t head_size = sizeof(struct kept_fetch) + g->count * sizeof(struct kept_op);
    size_t group_size = sizeof *g + g->count * sizeof g->ops[0];
    size_t rack_size = g->rack != NULL ? strlen(g->rack) + 1 : 0;
    size_t size = head_size + group_size + rack_size;
    if (!has_memory(s, size)) return NULL;

    char *bytes = malloc(size);
    CHECK(bytes != NULL);
    struct kept_fetch *kept = (struct kept_fetch *)(void *)bytes;
    struct op_group *copy = copy_group(bytes + head_size, g, group_size);
    *kept = (struct kept_fetch){.copy = copy,
                                .group = g,
                                .image_index = s->image.index,
                                .deadline_ms = g->deadline_ms,
                                .size_bytes = size};
    copy->kept = kept;
    copy->request = NULL;
    copy->frame = NULL;
    copy->all_ready = &copy->ready;
    if (g->rack != NULL) copy->rack = memcpy(bytes + head_size + group_size, g->rack, rack_size);
    for (uint32_t i = 0; i < g->count; i++) {
        copy->ops[i].group = copy;
        kept->ops[i].index = i;
    }
    s->response_bytes += size;
    LIST_INSERT_HEAD(&s->kept_fetches, kept, shard_link);
    return kept;
}

static void free_kept(struct shard *s, struct kept_fetch *kept)
{
    CHECK(!kept->is_listed);
    CHECK(s->response_bytes >= kept->size_bytes);

    for (uint32_t i = 0; i < kept->copy->count; i++) {
        free(kept->copy->ops[i].fetch.aborted);
        buf_unref(kept->copy->ops[i].fetch.remote);
    }
    s->response_bytes -= kept->size_bytes;
    LIST_REMOVE(kept, shard_link);
    free(kept);
}

static void unlist(struct kept_fetch *kept)
{
    if (kept->is_listed) LIST_REMOVE(kept, conn_link);
    kept->is_listed = false;
}

/* home -> owner */
static void send_group(struct shard *s, struct op_group *g)
{
    g->kept = may_keep(s, g) ? new_kept(s, g) : NULL;
    shard_post(s, g->owner, g->kept != NULL ? &g->kept->copy->post : &g->post);
}

/* home -> owner */
static void cancel(struct shard *s, struct kept_fetch *kept)
{
    CHECK(!kept->is_back);
    CHECK(!kept->is_cancelling);

    unlist(kept);
    kept->is_cancelling = true;
    shard_post(s, kept->copy->owner, &kept->copy->cancel);
}

void kept_fetches_cancel(struct shard *s, struct conn *c)
{
    while (!LIST_EMPTY(&c->kept_fetches)) cancel(s, LIST_FIRST(&c->kept_fetches));
}

void kept_fetches_on_cancel_back(struct shard *s, struct kept_fetch *kept)
{
    CHECK(kept->is_cancelling);

    kept->is_cancelling = false;
    if (kept->is_back) free_kept(s, kept);
}

void kept_fetches_close(struct shard *s)
{
    CHECK(IMPLIES(!s->world_is_gone, LIST_EMPTY(&s->kept_fetches)));
    while (!LIST_EMPTY(&s->kept_fetches)) free_kept(s, LIST_FIRST(&s->kept_fetches));
}

/* ---- Attaching. ---- */

static bool is_reported(const struct op *op, const struct kept_op *published)
{
    return op->fetch.reported_watermark == published->high_watermark &&
           op->fetch.reported_stable == published->last_stable &&
           op->fetch.reported_start == published->start;
}

static bool asks_the_same(const struct op *a, const struct op *b)
{
    return a->partition == b->partition && uuid_equal(a->topic_id, b->topic_id) &&
           a->fetch.offset == b->fetch.offset && a->fetch.last_epoch == b->fetch.last_epoch &&
           a->current_leader_epoch == b->current_leader_epoch &&
           a->fetch.max_bytes == b->fetch.max_bytes && a->reads_committed == b->reads_committed;
}

/* Sets each `index`. Clients change the order of their partitions, so that none starves. */
static bool match_ops(struct kept_fetch *kept, const struct op_group *g)
{
    CHECK(kept->copy->count == g->count);

    for (uint32_t i = 0; i < g->count; i++) kept->ops[i].index = UNMATCHED;
    uint64_t steps_left = (uint64_t)g->count * MATCH_STEPS;
    for (uint32_t i = 0, at = 0; i < g->count; at = at + 1 < g->count ? at + 1 : 0) {
        if (steps_left-- == 0) return false;
        const struct op *op = &g->ops[i];
        if (kept->ops[at].index != UNMATCHED || !asks_the_same(&kept->copy->ops[at], op)) continue;
        /* The copy's has_update is right only for a session that has the published offsets. */
        if (g->session_id != 0 && !is_reported(op, &kept->ops[at])) return false;
        kept->ops[at].index = i++;
    }
    return true;
}

static bool has_same_rack(const struct op_group *a, const struct op_group *b)
{
    return a->rack == NULL || b->rack == NULL ? a->rack == b->rack : strcmp(a->rack, b->rack) == 0;
}

static bool maybe_attach(const struct shard *s, struct op_group *g)
{
    struct kept_fetch *kept = LIST_FIRST(&g->request->conn->kept_fetches);
    while (kept != NULL && kept->copy->owner != g->owner) kept = LIST_NEXT(kept, conn_link);
    if (kept == NULL || !op_group_is_unchanged(kept->copy)) return false;

    const struct op_group *copy = kept->copy;
    if (kept->image_index != s->image.index || kept->deadline_ms > g->deadline_ms) return false;
    if (copy->count != g->count || copy->session_id != g->session_id) return false;
    if (copy->max_bytes != g->max_bytes || !has_same_rack(copy, g)) return false;
    if (!match_ops(kept, g)) return false;

    CHECK(kept->group == NULL);
    unlist(kept);
    count_set(&kept->is_detached, 0);
    kept->group = g;
    g->kept = kept;
    return true;
}

void kept_fetches_start(struct shard *s, struct op_group *g)
{
    CHECK(g->kind == OP_FETCH);
    CHECK(g->owner != s->number);

    g->began_us = s->host.turn_us;
    if (!may_keep(s, g) || !maybe_attach(s, g)) send_group(s, g);
}

/* ---- Results. ---- */

static void take_published(struct shard *s, const struct kept_fetch *kept, struct op_group *g)
{
    for (uint32_t i = 0; i < g->count; i++) {
        const struct kept_op *published = &kept->ops[i];
        struct op *op = &g->ops[published->index];
        op->fetch.high_watermark = published->high_watermark;
        op->fetch.last_stable = published->last_stable;
        op->fetch.start = published->start;
        op->fetch.has_update = !is_reported(op, published);
        op->is_done = true;
    }
    g->ready_us = s->host.turn_us;
    g->is_finished = true;
    TAILQ_INSERT_TAIL(&s->host.finished, g, link);
}

void kept_fetches_end(struct shard *s, struct op_group *g)
{
    struct kept_fetch *kept = g->kept;
    struct request *r = g->request;
    CHECK(kept->group == g);
    CHECK(g->is_cancel_sent);

    /* A request is also recalled to free its memory. */
    if (r->conn == NULL || r->is_recalled || !op_group_is_unchanged(kept->copy)) {
        cancel(s, kept);
        return;
    }
    take_published(s, kept, g);
    g->kept = NULL;
    kept->group = NULL;
    count_set(&kept->is_detached, 1);
    kept->is_listed = true;
    LIST_INSERT_HEAD(&r->conn->kept_fetches, kept, conn_link);
}

/* The group takes over the references of the results. */
static void take_results(struct kept_fetch *kept, struct op_group *g)
{
    struct op_group *copy = kept->copy;
    for (uint32_t i = 0; i < g->count; i++) {
        struct op *op = &g->ops[kept->ops[i].index];
        uint32_t slot = op->slot;
        *op = copy->ops[i];
        op->group = g;
        op->slot = slot;
        copy->ops[i].fetch.aborted = NULL;
        copy->ops[i].fetch.remote = NULL;
    }
    g->must_respond = copy->must_respond;
    if (copy->began_us > g->began_us) g->began_us = copy->began_us;
    g->ready_us = copy->ready_us > copy->began_us ? copy->ready_us : g->began_us;
    g->finished_us = copy->finished_us;
}

struct op_group *kept_fetches_on_back(struct shard *s, struct kept_fetch *kept)
{
    struct op_group *copy = kept->copy, *g = kept->group;
    CHECK(!kept->is_back);
    CHECK(copy->pending == 0);

    unlist(kept);
    kept->is_back = true;
    kept->group = NULL;
    bool is_early = g != NULL && !g->is_cancel_sent && kept->deadline_ms < g->deadline_ms &&
                    !op_group_has_result(copy);
    if (g != NULL && !is_early) {
        take_results(kept, g);
    } else {
        for (uint32_t i = 0; i < copy->count; i++) op_drop_records(s->env, &copy->ops[i]);
    }
    if (!kept->is_cancelling) free_kept(s, kept);
    if (g != NULL) g->kept = NULL;
    if (!is_early) return g;

    g->is_repeated = true;
    send_group(s, g);
    return NULL;
}
