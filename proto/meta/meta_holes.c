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

struct holes meta_holes_of(const struct meta_partition *p, int32_t broker)
{
    return holes_without(meta_holes_entry(p, broker), meta_holes_entry(p, META_HOLES_LOST));
}

struct holes meta_holes_common(const struct meta_partition *p, const struct id_set *brokers)
{
    if (p->holes == NULL || brokers->count == 0) return NO_HOLES;

    struct holes common = *meta_holes_entry(p, brokers->ids[0]);
    for (uint32_t i = 1; i < brokers->count; i++)
        common = holes_common(&common, meta_holes_entry(p, brokers->ids[i]));
    return holes_without(&common, meta_holes_entry(p, META_HOLES_LOST));
}

bool meta_holes_are_worse(const struct meta_partition *p, int32_t broker, int32_t other)
{
    if (p->holes == NULL) return false;

    struct holes own = meta_holes_of(p, broker), others = meta_holes_of(p, other);
    return holes_are_worse(&own, &others);
}

static struct holes known_losses_of(const struct meta_partition *p, bool only_certain)
{
    struct holes known = *meta_holes_entry(p, META_HOLES_LOST);
    for (uint32_t i = 0; p->losses != NULL && i < p->losses->count; i++) {
        const struct known_loss *loss = &p->losses->items[i];
        if (loss->cause != LOSS_HOLE || (only_certain && !loss->is_certain)) continue;
        /* It was merged with the loss of an election. */
        bool is_open = loss->end_offset == LOSS_END_UNKNOWN;
        holes_add(&known, loss->from_offset, is_open ? INT64_MAX : loss->end_offset);
    }
    return known;
}

struct holes meta_holes_unreported(const struct meta_partition *p, const struct holes *holes)
{
    struct holes known = known_losses_of(p, false);
    return holes_without(holes, &known);
}

bool meta_holes_are_lost(const struct meta_partition *p, const struct holes *holes)
{
    struct holes known = known_losses_of(p, true);
    return holes_within(holes, &known);
}

int64_t meta_holes_last_end(const struct meta_partition *p, int32_t broker)
{
    if (p->holes == NULL && p->losses == NULL) return 0;

    struct holes all = known_losses_of(p, false);
    holes_add_all(&all, meta_holes_entry(p, broker));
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

    CHECK(m->count <= META_REPLICAS_MAX);
    memmove(e + 1, e, (m->count++ - at) * sizeof *e);
    *e = (struct meta_holes_entry){broker, *holes};
}

void meta_holes_prune(struct meta_partition *p)
{
    struct meta_holes *m = p->holes;
    if (m == NULL) return;

    bool states_lost = false;
    for (uint32_t i = m->count; i-- > 0;) {
        const struct meta_holes_entry *e = &m->items[i];
        if (id_set_has(&p->replicas, e->broker)) {
            states_lost |= holes_common(&e->holes, meta_holes_entry(p, META_HOLES_LOST)).count > 0;
        } else if (e->broker != META_HOLES_LOST) {
            meta_holes_set(m, e->broker, &NO_HOLES);
        }
    }
    if (!states_lost) meta_holes_set(m, META_HOLES_LOST, &NO_HOLES);
    if (m->count > 0) return;

    free(m);
    p->holes = NULL;
}
