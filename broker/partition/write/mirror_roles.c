#include "broker/partition/write/mirror_roles.h"

#include "broker/partition/read/loans.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/ticks.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/storage/space.h"
#include "broker/partition/write/mirrored.h"
#include "common/base/check.h"

static void refresh(struct partition *p, const struct meta_topic *topic,
                    const struct meta_partition *state)
{
    const struct meta_mirror_topic *t = topic->mirror;
    struct partition_mirror *m = &p->mirror;
    int64_t rewind_offset = meta_mirror_rewind_offset(topic, p->key.partition);
    const struct meta_mirror_log *log = meta_mirror_log_of(topic, p->key.partition);
    bool is_new_state = m->state != t->state;
    if (is_new_state || m->rewind_offset != rewind_offset || m->log_version != log->version ||
        m->keeps_retention != t->keeps_retention)
        partition_mark_changed(p);
    if (is_new_state) m->is_source_unproved = m->is_cycle = false;
    if (is_new_state || state->leader_epoch != p->replica.leader_epoch) {
        m->skip_offset = m->source_start = m->commit_end = 0;
        m->cuts_bucket = false;
    }
    if (rewind_offset != MIRROR_REWIND_DONE) m->source_end = 0;
    m->log_version = log->version;
    m->is_unproved = log->is_unproved;
    m->state = (uint8_t)t->state;
    m->rewind_offset = rewind_offset;
    m->copied = log->copied;
    m->own_end = log->own_end;
    m->keeps_retention = t->keeps_retention;
    m->must_not_cut = t->must_not_cut;
    p->producers.promoted_epoch = state->promoted_epoch;
}

/* If not, the next tick tries again. */
static bool may_change_log(struct partition *p)
{
    ticks_add(p);
    return !p->mover.is_swapping && loans_revoke(p);
}

/* A truncation copies the tail. A reset only renames the segments. */
static bool can_save_tail(const struct partition *p, int64_t offset)
{
    uint64_t bytes = journal_bytes_between(p->journal, offset, journal_assigned(p->journal));
    return bytes < space_for_moves(p->host, p->dir, true);
}

/* Followers see the truncation, because it precedes the leader epoch that came with the offset. */
static void rewind_log(struct partition *p, int64_t offset)
{
    int64_t start = journal_start(p->journal);
    CHECK(offset >= 0);
    CHECK(offset < journal_assigned(p->journal));

    if (offset > start && offset >= partition_compacted_below(p) && can_save_tail(p, offset)) {
        executor_apply(p, verdict_truncate(REASON_REWIND, offset, NO_PROOF));
        return;
    }
    struct verdict v =
        verdict_start_again(REASON_REWIND, offset < start ? offset : start, NO_PROOF);
    v.diverges_at = offset;
    mirrored_reset(p, v);
}

/* Returns the offset at which the leader's log must end; -1: none. */
static int64_t cut_of(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    int64_t offset = p->mirror.rewind_offset;
    if (offset < 0 || t == NULL) return offset;

    int64_t lowest = t->is_copy ? t->start : t->end;
    return offset > lowest ? offset : lowest;
}

/* Returns the outdated_epoch for which the log must be dropped, or 0. From META_LEVEL_HISTORY on,
 * a rewind lists no replica: the verdict finds its fork, HISTORY_RECOPY. */
static int32_t find_outdated(struct partition *p, const struct meta_topic *topic,
                             const struct meta_partition *state)
{
    const struct meta_mirror_log *log = meta_mirror_log_of(topic, p->key.partition);
    if (!id_set_has(&log->outdated, p->host->options->id) || state->leader == META_NOBODY) return 0;
    if (journal_assigned(p->journal) == 0 || CANARY(mirror_keeps_outdated))
        p->mirror.dropped_epoch = log->outdated_epoch;
    return log->outdated_epoch != p->mirror.dropped_epoch ? log->outdated_epoch : 0;
}

bool mirror_roles_on_assign(struct partition *p, const struct meta_partition *state)
{
    CHECK(p->state == PARTITION_READY);

    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    p->mirror.is_fenced = p->config.is_fenced;
    if (topic->mirror == NULL) return true;

    refresh(p, topic, state);
    int32_t outdated_epoch = find_outdated(p, topic, state);
    int64_t cut = CANARY(mirror_keeps_tail) ? -1 : cut_of(p);
    /* The bucket no longer has the records that this replica has deleted. */
    bool has_hole = cut >= 0 && partition_is_tiered(p) && state->leader != META_NOBODY &&
                    state->leader_epoch != p->replica.leader_epoch &&
                    journal_start(p->journal) > p->tier.committed->end;
    bool has_tail =
        cut >= 0 && state->leader == p->host->options->id && cut < journal_assigned(p->journal);
    if (outdated_epoch == 0 && !has_hole && !has_tail) return true;
    if (!may_change_log(p)) return false;

    if (outdated_epoch != 0) {
        p->mirror.dropped_epoch = outdated_epoch;
        mirrored_reset(p, verdict_start_again(REASON_OUTDATED, 0, NO_PROOF));
    } else {
        rewind_log(p, has_hole ? p->tier.committed->end : cut);
    }
    return false;
}
