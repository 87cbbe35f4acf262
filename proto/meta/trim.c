#include "proto/meta/trim.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/min_max.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_internal.h"

static uint32_t inherited_count(const struct meta_partition *p)
{
    return p->inherited != NULL ? p->inherited->count : 0;
}

static int64_t deleted_end(const struct meta_partition *p, const struct inherited_epoch *x)
{
    return higher(x->trim, lower(x->end, p->trim));
}

/* The history of a recovery has no leader, so the trim is still that of the one before it. */
static struct histories trimmed_histories(struct histories h)
{
    while (h.count > 1 && history_last(&h)->cause == HISTORY_RECOVERY) h.count--;
    return h;
}

int64_t trim_of(const struct meta_partition *p, const struct histories *log)
{
    const struct histories own = trimmed_histories(meta_histories(p));
    const struct earlier_trim *e = &p->earlier_trim;
    int64_t current = lower(p->trim, history_compare(&own, log).common_end);
    int64_t earlier = lower(e->offset, history_common_end(log, &e->history));
    return higher(current, earlier);
}

int64_t trim_of_epoch(const struct meta_partition *p, const struct histories *log, int32_t epoch,
                      int64_t end)
{
    const struct histories own = trimmed_histories(meta_histories(p));
    const struct history_match m = history_compare(&own, log);
    int64_t trim = trim_of(p, log);
    if (epoch >= m.comparable_epoch_end) return trim;

    for (uint32_t i = 0; i < inherited_count(p); i++) {
        const struct inherited_epoch *x = &p->inherited->items[i];
        if (x->epoch == epoch)
            trim = higher(trim, lower(deleted_end(p, x), lower(end, m.comparable_end)));
    }
    return trim;
}

/* A list without room keeps the later epochs. A fork below META_LEVEL_HISTORY records none. */
static bool may_lack_epoch(const struct meta_partition *p, const struct histories *own,
                           const struct history_match *m, int32_t epoch)
{
    for (uint32_t i = 1; i < own->count; i++) {
        if (own->list[i].id == 0 && own->list[i].first_epoch >= m->comparable_epoch_end)
            return true;
    }
    uint32_t later_count = 0;
    for (uint32_t i = 0; i < inherited_count(p); i++)
        later_count += p->inherited->items[i].epoch > epoch;
    return later_count >= ELECTED_EPOCHS_MAX;
}

int64_t trim_shared_end(const struct meta_partition *p, const struct histories *log, int32_t epoch,
                        int64_t end)
{
    const struct histories own = trimmed_histories(meta_histories(p));
    const struct history_match m = history_compare(&own, log);
    if (may_lack_epoch(p, &own, &m, epoch)) return end;

    int64_t shared = m.common_end;
    for (uint32_t i = 0; i < inherited_count(p); i++) {
        const struct inherited_epoch *x = &p->inherited->items[i];
        if (epoch < 0 || x->epoch == epoch) shared = higher(shared, x->end);
    }
    return lower(shared, end);
}

int64_t trim_of_any_epoch(const struct meta_partition *p)
{
    int64_t trim = 0;
    for (uint32_t i = 0; i < inherited_count(p); i++)
        trim = higher(trim, deleted_end(p, &p->inherited->items[i]));
    return trim;
}

void trim_set_for_fork(struct meta_record *r, const struct meta_partition *p, int64_t trim)
{
    CHECK(r->kind == META_PARTITION);
    CHECK(r->partition.history_count > 0);
    if (trim == p->trim) return;

    r->partition.has_trim = true;
    r->partition.trim = trim;
}

static struct inherited_epochs epochs_of_record(const struct meta_record *r)
{
    CHECK(r->partition.inherited_count <= INHERITED_EPOCHS_MAX);

    struct inherited_epochs all = {.count = r->partition.inherited_count};
    memcpy(all.items, r->partition.inherited, all.count * sizeof all.items[0]);
    return all;
}

static void set_epochs(struct meta_partition *p, const struct inherited_epochs *all)
{
    free(p->inherited);
    p->inherited = all->count > 0 ? meta_allocate(sizeof *all) : NULL;
    if (all->count > 0) *p->inherited = *all;
}

/* A full list drops `x`, which is of an earlier election than the others. */
static void add_epoch(struct inherited_epochs *all, struct inherited_epoch x)
{
    for (struct inherited_epoch *y = all->items; y < all->items + all->count; y++) {
        if (y->epoch != x.epoch) continue;
        *y = (struct inherited_epoch){x.epoch, higher(x.end, y->end), higher(x.trim, y->trim)};
        return;
    }
    if (all->count < INHERITED_EPOCHS_MAX && higher(x.end, x.trim) > 0)
        all->items[all->count++] = x;
}

/* The earlier epochs stay as far as the new history gives them the same meaning. */
static void inherit_epochs(const struct meta_partition *old, const struct histories *before,
                           const struct meta_record *r, struct meta_partition *next)
{
    const struct histories after = trimmed_histories(meta_histories(next));
    const struct history_match m = history_compare(before, &after);
    struct inherited_epochs all = epochs_of_record(r);
    for (uint32_t i = 0; i < inherited_count(old); i++) {
        const struct inherited_epoch *x = &old->inherited->items[i];
        if (x->epoch >= m.comparable_epoch_end) continue;
        add_epoch(&all, (struct inherited_epoch){x->epoch, lower(x->end, m.common_end),
                                                 lower(deleted_end(old, x), m.comparable_end)});
    }
    set_epochs(next, &all);
}

void trim_inherit(const struct meta_partition *old, const struct histories *before,
                  const struct meta_record *r, struct meta_partition *next)
{
    next->trim = r->partition.has_trim ? r->partition.trim : old->trim;
    next->earlier_trim = old->earlier_trim;
    next->inherited = old->inherited;
    if (CANARY(trim_forgotten)) next->trim = 0;
    if (r->partition.history_count == 0) return;

    const struct histories log = trimmed_histories(*before);
    inherit_epochs(old, &log, r, next);
    if (trim_of(next, &log) < old->trim)
        next->earlier_trim = (struct earlier_trim){*history_last(&log), old->trim};
}

void trim_store(const struct meta_partition *p, struct meta_record *r)
{
    r->partition.trim = p->trim;
    r->partition.earlier_trim_count = p->earlier_trim.offset > 0;
    r->partition.earlier_trims[0] = p->earlier_trim;
    r->partition.inherited_count = inherited_count(p);
    if (p->inherited != NULL)
        memcpy(r->partition.inherited, p->inherited->items, sizeof p->inherited->items);
}

void trim_load(const struct meta_record *r, struct meta_partition *p)
{
    const struct inherited_epochs all = epochs_of_record(r);
    p->trim = r->partition.trim;
    if (r->partition.earlier_trim_count > 0) p->earlier_trim = r->partition.earlier_trims[0];
    set_epochs(p, &all);
}
