#include "broker/partition/read/position.h"

#include "common/base/check.h"

/* Returns the start of the current leader epoch, even if it has no records yet. */
static struct epoch_start current_epoch(const struct partition *p)
{
    /* Only the leader knows the start. Elsewhere, an epoch without records starts at the end. */
    bool is_leader = p->replica.role == REPLICA_LEADER;
    int64_t offset = is_leader ? p->replica.epoch_start : journal_written(p->journal);
    /* Appends that were in flight when the epoch began may have failed on a full disk. */
    if (offset > journal_assigned(p->journal)) offset = journal_assigned(p->journal);
    if (offset < journal_start(p->journal)) offset = journal_start(p->journal);
    return (struct epoch_start){.epoch = p->replica.leader_epoch, .start_offset = offset};
}

struct epoch_end partition_reported_end(const struct partition *p, int32_t epoch)
{
    MAYBE(p->replica.role != REPLICA_LEADER); /* OP_OF_DEBUGGER reads any replica. */
    const struct epochs *epochs = journal_epochs(p->journal);
    int64_t end = journal_written(p->journal);

    if (CANARY(forget_epochs) && epoch < p->replica.leader_epoch) {
        struct epoch_end found = {-1, -1};
        (void)epochs_end_of(epochs, epoch, end, &found.epoch, &found.end_offset);
        return found;
    }
    return epochs_reported(epochs, current_epoch(p), epoch, end);
}
