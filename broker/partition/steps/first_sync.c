#include "broker/partition/steps/first_sync.h"

#include "common/base/check.h"

static bool is_synced(const struct partition *p)
{
    int64_t end = journal_assigned(p->journal);
    return journal_durable(p->journal) >= end || journal_start(p->journal) == end;
}

/* The leader's high watermark is at least the one of its last response. */
static bool may_join(const struct partition *p)
{
    const struct replica *r = &p->replica;
    if (!p->first_sync.is_due || p->state != PARTITION_READY) return false;
    if (r->role != REPLICA_FOLLOWER || id_set_has(&r->isr, r->options.self)) return false;
    return journal_assigned(p->journal) >= r->leader_watermark;
}

bool first_sync_holds_fetch(const struct partition *p)
{
    return may_join(p) && !is_synced(p);
}

void first_sync_on_assign(struct partition *p, const struct meta_partition *state)
{
    CHECK(p->state == PARTITION_READY);

    int32_t self = p->host->options->id;
    bool is_empty = journal_start(p->journal) == journal_assigned(p->journal);
    if (id_set_has(&state->isr, self) || CANARY(join_unsynced)) {
        p->first_sync.is_due = false;
    } else if (is_empty || id_set_has(&state->adding, self)) {
        p->first_sync.is_due = true;
    }
    /* A replica that an earlier reassignment has added may have synced since that one began. */
    bool continues =
        id_set_without(&state->adding, &p->first_sync.adding).count < state->adding.count;
    p->first_sync.adding = state->adding;
    if (!continues && !id_set_within(&state->adding, &p->replica.replicas))
        p->first_sync.added_at = p->replica.replicas.count > 0 ? p->replica.high_watermark : 0;
    /* The replica that has left may be the only one that had synced the latest records. */
    bool has_one_left = !id_set_within(&p->replica.replicas, &state->replicas);
    /* So may one that is lost. If it is corrupt, it may truncate them. */
    has_one_left |= id_set_without(&p->replica.isr, &state->offline).count < p->replica.isr.count;
    if (has_one_left && !is_synced(p) && !CANARY(join_unsynced)) journal_sync(p->journal);
}

void first_sync_check(struct partition *p)
{
    if (!may_join(p) || journal_written(p->journal) < journal_assigned(p->journal)) return;
    if (!is_synced(p)) {
        journal_sync(p->journal);
        return;
    }
    /* Until then, a new leader's high watermark may be far below what was committed. */
    bool has_epoch = epochs_last(journal_epochs(p->journal)) == p->replica.leader_epoch;
    if (has_epoch && p->replica.leader_watermark > 0) p->first_sync.is_due = false;
}
