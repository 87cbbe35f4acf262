#include "broker/partition/write/mirror_roles.h"

#include "broker/partition/read/loans.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/ticks.h"
#include "broker/partition/write/mirrored.h"
#include "common/base/check.h"

static void refresh(struct partition *p, const struct meta_topic *topic,
                    const struct meta_partition *state)
{
    const struct meta_mirror_topic *t = topic->mirror;
    struct partition_mirror *m = &p->mirror;
    int64_t rewind_offset = meta_mirror_rewind_offset(topic, p->key.partition);
    bool is_new_state = m->state != t->state;
    if (is_new_state || m->rewind_offset != rewind_offset) partition_mark_changed(p);
    if (is_new_state || state->leader_epoch != p->replica.leader_epoch)
        m->skip_offset = m->source_start = 0;
    if (t->state == MIRROR_REWINDING) m->gap_offset = m->stale_end = m->source_end = 0;
    m->state = (uint8_t)t->state;
    m->rewind_offset = rewind_offset;
    p->producers.promoted_epoch = state->promoted_epoch;
}

/* Followers see the truncation, because it precedes the leader epoch that came with the offset. */
static void rewind_log(struct partition *p)
{
    int64_t offset = p->mirror.rewind_offset, start = journal_start(p->journal);
    CHECK(offset >= 0);
    CHECK(offset < journal_assigned(p->journal));

    ticks_add(p); /* It tries again. */
    if (p->mover.is_swapping || !loans_revoke(p)) return;

    if (offset > start && !partition_may_have_compacted(p, offset)) {
        partition_truncate(p, offset);
        return;
    }
    partition_log_recopy(p, offset);
    mirrored_reset(p, offset < start ? offset : start, offset);
}

bool mirror_roles_on_assign(struct partition *p, const struct meta_partition *state)
{
    CHECK(p->state == PARTITION_READY);

    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    if (topic->mirror == NULL) return true;

    refresh(p, topic, state);
    int64_t offset = p->mirror.rewind_offset;
    if (state->leader != p->host->options->id || CANARY(mirror_keeps_tail)) return true;
    if (offset < 0 || offset >= journal_assigned(p->journal)) return true;

    rewind_log(p);
    return false;
}
