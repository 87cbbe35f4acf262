#include "proto/meta/trim.h"

#include "common/base/check.h"
#include "proto/meta/meta_history.h"

static int64_t lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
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
    return current > earlier ? current : earlier;
}

void trim_set_for_fork(struct meta_record *r, const struct meta_partition *p, int64_t trim)
{
    CHECK(r->kind == META_PARTITION);
    CHECK(r->partition.history_count > 0);
    if (trim == p->trim) return;

    r->partition.has_trim = true;
    r->partition.trim = trim;
}

void trim_inherit(const struct meta_partition *old, const struct histories *before,
                  const struct meta_record *r, struct meta_partition *next)
{
    next->trim = r->partition.has_trim ? r->partition.trim : old->trim;
    next->earlier_trim = old->earlier_trim;
    if (CANARY(trim_forgotten)) next->trim = 0;
    if (r->partition.history_count == 0 || old->trim == 0) return;

    const struct histories log = trimmed_histories(*before);
    if (trim_of(next, &log) < old->trim)
        next->earlier_trim = (struct earlier_trim){*history_last(&log), old->trim};
}
