#include "proto/meta/meta_holes.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"

static const struct holes NO_HOLES;

const struct holes *meta_holes_entry(const struct meta_partition *p, int32_t broker)
{
    for (uint32_t i = 0; p->holes != NULL && i < p->holes->count; i++) {
        if (p->holes->items[i].broker == broker) return &p->holes->items[i].holes;
    }
    return &NO_HOLES;
}

static struct holes final_gaps(const struct meta_partition *p)
{
    int64_t uploaded = p->tier != NULL && !p->tier->is_copy ? p->tier->end : 0;
    struct holes gaps = holes_between(meta_holes_entry(p, META_HOLES_LOST), 0, uploaded);
    holes_add_all(&gaps, meta_holes_entry(p, META_HOLES_DELETED));
    return gaps;
}

struct holes meta_holes_fillable(const struct meta_partition *p, const struct holes *stated)
{
    struct holes gaps = final_gaps(p);
    return holes_without(stated, &gaps);
}

struct holes meta_holes_of(const struct meta_partition *p, int32_t broker)
{
    return meta_holes_fillable(p, meta_holes_entry(p, broker));
}

struct holes meta_holes_not_lost(const struct meta_partition *p, const struct holes *holes)
{
    return holes_without(holes, meta_holes_entry(p, META_HOLES_LOST));
}

struct holes meta_holes_common(const struct meta_partition *p, const struct id_set *brokers)
{
    if (p->holes == NULL || brokers->count == 0) return NO_HOLES;

    struct holes common = *meta_holes_entry(p, brokers->ids[0]);
    for (uint32_t i = 1; i < brokers->count; i++)
        common = holes_common(&common, meta_holes_entry(p, brokers->ids[i]));
    return meta_holes_fillable(p, &common);
}

struct holes meta_holes_of_all(const struct meta_partition *p)
{
    struct holes common = meta_holes_common(p, &p->replicas);
    return meta_holes_not_lost(p, &common);
}

bool meta_holes_may_fill(const struct meta_partition *p, const struct holes *stated, int64_t start,
                         int64_t end)
{
    struct holes lacking = meta_holes_common(p, p->isr.count > 0 ? &p->isr : &p->replicas);
    lacking = holes_between(&lacking, start, end);
    return !holes_within(&lacking, stated);
}

bool meta_holes_are_worse(const struct meta_partition *p, int32_t broker, int32_t other)
{
    if (p->holes == NULL) return false;

    struct holes own = meta_holes_of(p, broker), others = meta_holes_of(p, other);
    return holes_are_worse(&own, &others);
}

struct holes meta_holes_unreported(const struct meta_partition *p, const struct holes *holes)
{
    struct holes rest = meta_holes_not_lost(p, holes);
    return holes_without(&rest, meta_holes_entry(p, META_HOLES_GIVEN_UP));
}

/* A loss has the cause LOSS_HOLE only while its range is exact (known_loss.c). */
bool meta_holes_are_lost(const struct meta_partition *p, const struct holes *holes)
{
    struct holes rest = meta_holes_not_lost(p, holes);
    for (uint32_t i = 0; p->losses != NULL && i < p->losses->count; i++) {
        const struct known_loss *x = &p->losses->items[i];
        if (x->cause != LOSS_HOLE || !x->is_certain || x->end_offset == LOSS_END_UNKNOWN) continue;
        rest = holes_without(&rest, &(struct holes){1, {{x->from_offset, x->end_offset}}});
    }
    return rest.count == 0;
}

int64_t meta_holes_last_end(const struct meta_partition *p, int32_t broker)
{
    if (p->holes == NULL && p->losses == NULL) return 0;

    struct holes all = *meta_holes_entry(p, broker);
    holes_add_all(&all, meta_holes_entry(p, META_HOLES_LOST));
    holes_add_all(&all, meta_holes_entry(p, META_HOLES_GIVEN_UP));
    for (uint32_t i = 0; p->losses != NULL && i < p->losses->count; i++) {
        const struct known_loss *x = &p->losses->items[i];
        bool has_holes = x->cause == LOSS_HOLE || x->cause == LOSS_MISSING;
        if (has_holes && x->end_offset != LOSS_END_UNKNOWN)
            holes_add(&all, x->from_offset, x->end_offset);
    }
    if (all.count == 0) return 0;

    const struct hole *last = &all.items[all.count - 1];
    return last->end != INT64_MAX ? last->end : last->from + 1;
}

void meta_holes_set(struct meta_holes *m, int32_t broker, const struct holes *holes)
{
    CHECK(holes_are_valid(holes));

    uint32_t at = 0;
    while (at < m->count && m->items[at].broker > broker) at++;
    struct meta_holes_entry *e = &m->items[at];
    if (at < m->count && e->broker == broker) memmove(e, e + 1, (--m->count - at) * sizeof *e);
    if (holes->count == 0) return;

    CHECK(m->count < sizeof m->items / sizeof *e);
    memmove(e + 1, e, (m->count++ - at) * sizeof *e);
    *e = (struct meta_holes_entry){broker, *holes};
}

void meta_holes_follow_leader(struct meta_partition *p)
{
    if (p->holes == NULL || p->leader == META_NOBODY) return;

    struct holes lacking = final_gaps(p);
    holes_add_all(&lacking, meta_holes_entry(p, p->leader));
    for (int32_t id = META_HOLES_GIVEN_UP; id <= META_HOLES_LOST; id++) {
        struct holes rest = holes_common(meta_holes_entry(p, id), &lacking);
        meta_holes_set(p->holes, id, &rest);
    }
}

static struct holes reported_holes(const struct meta_partition *p)
{
    struct holes all = *meta_holes_entry(p, META_HOLES_LOST);
    holes_add_all(&all, meta_holes_entry(p, META_HOLES_GIVEN_UP));
    return all;
}

/* Adds the offsets of `before` that are no longer lost or given up. */
static void add_unchecked(struct meta_partition *p, const struct holes *before)
{
    struct holes now = reported_holes(p), unchecked = holes_without(before, &now);
    holes_add_all(&unchecked, meta_holes_entry(p, META_HOLES_UNCHECKED));
    meta_holes_set(p->holes, META_HOLES_UNCHECKED, &unchecked);
}

void meta_holes_follow_partition(const struct meta_partition *old, const struct meta_record *r,
                                 struct meta_partition *p)
{
    if (p->holes == NULL) return;

    /* The leader of a fork may start lower. */
    if (r->partition.history_count > 0) meta_holes_set(p->holes, META_HOLES_DELETED, &NO_HOLES);
    if (p->leader != old->leader) {
        struct holes before = reported_holes(p);
        meta_holes_follow_leader(p);
        add_unchecked(p, &before);
    }
    if (r->partition.history_count == 0 && p->history.first_epoch == old->history.first_epoch)
        return;

    /* It uses the offsets after the end of its log again, for other records. */
    int64_t end = p->history.fork_offset;
    for (uint32_t i = 0; i < r->partition.inherited_count; i++) {
        if (r->partition.inherited[i].end > end) end = r->partition.inherited[i].end;
    }
    struct holes kept = holes_between(meta_holes_entry(p, META_HOLES_UNCHECKED), 0, end);
    meta_holes_set(p->holes, META_HOLES_UNCHECKED, &kept);
}

static bool is_filled(const struct meta_partition *p, const struct known_loss *x,
                      const struct holes *filled)
{
    if (x->cause != LOSS_HOLE || x->end_offset == LOSS_END_UNKNOWN) return false;

    const struct holes *lacking = meta_holes_entry(p, p->leader);
    return holes_cover(filled, x->from_offset, x->end_offset) &&
           holes_between(lacking, x->from_offset, x->end_offset).count == 0;
}

void meta_holes_end_losses(struct meta_partition *p, const struct holes *filled)
{
    meta_holes_set(p->holes, META_HOLES_UNCHECKED, &NO_HOLES);
    struct known_losses *losses = p->losses;
    if (losses == NULL) return;

    /* A full list stays full, because only that shows that it may have dropped a loss. */
    bool is_full = losses->count == KNOWN_LOSSES_MAX;
    uint32_t count = 0;
    for (uint32_t i = 0; i < losses->count; i++) {
        struct known_loss x = losses->items[i];
        bool has_ended = is_filled(p, &x, filled);
        x.is_accepted |= has_ended;
        if (!has_ended || is_full) losses->items[count++] = x;
    }
    losses->count = count;
    if (count > 0) return;

    free(losses);
    p->losses = NULL;
}

static void prune_unstated(struct meta_partition *p, int32_t id)
{
    const struct meta_holes *m = p->holes;
    for (uint32_t i = 0; i < m->count && m->items[i].broker > META_HOLES_LOST; i++) {
        if (holes_common(&m->items[i].holes, meta_holes_entry(p, id)).count > 0) return;
    }
    meta_holes_set(p->holes, id, &NO_HOLES);
}

void meta_holes_prune(struct meta_partition *p)
{
    struct meta_holes *m = p->holes;
    if (m == NULL) return;

    for (uint32_t i = m->count; i-- > 0;) {
        int32_t id = m->items[i].broker;
        if (id > META_HOLES_LOST && !id_set_has(&p->replicas, id)) meta_holes_set(m, id, &NO_HOLES);
    }
    struct holes before = reported_holes(p);
    for (int32_t id = META_HOLES_DELETED; id <= META_HOLES_LOST; id++) prune_unstated(p, id);
    if (p->leader == META_NOBODY) add_unchecked(p, &before);
    if (m->count > 0) return;

    free(m);
    p->holes = NULL;
}
