#include "broker/partition/position.h"

#include "common/check.h"

bool partition_holds_lease(const struct partition *p)
{
    return replica_may_ack_early(&p->replica, p->host->session_ms, env_clock_ms(p->host->env));
}

/* Where the leader's epoch begins, also if it has no record yet. */
static struct epoch_start current_epoch(const struct partition *p)
{
    int64_t offset = p->replica.epoch_start;
    /* What was in flight when it began may not have been written, for want of room. */
    if (offset > journal_assigned(p->journal)) offset = journal_assigned(p->journal);
    if (offset < journal_start(p->journal)) offset = journal_start(p->journal);
    return (struct epoch_start){.epoch = p->replica.leader_epoch, .start_offset = offset};
}

struct epoch_end partition_reported_end(const struct partition *p, int32_t epoch)
{
    CHECK(p->replica.role == REPLICA_LEADER);
    const struct epochs *epochs = journal_epochs(p->journal);
    int64_t end = journal_written(p->journal);

    if (CANARY(forget_epochs) && epoch < p->replica.leader_epoch) {
        struct epoch_end told = {-1, -1};
        (void)epochs_end_of(epochs, epoch, end, &told.epoch, &told.end_offset);
        return told;
    }
    return epochs_reported(epochs, current_epoch(p), epoch, end);
}
