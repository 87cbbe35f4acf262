#include "broker/partition/read/position.h"

#include "broker/partition/steps/tier.h"
#include "common/base/check.h"

/* Returns the start of the current leader epoch, even if it has no records yet. */
static struct epoch_start current_epoch(const struct partition *p)
{
    /* Only the leader knows the start. Elsewhere, an epoch without records starts at the end. So
     * does that of a mirrored log, whose batches have the source's epochs. */
    bool is_known = p->replica.role == REPLICA_LEADER && !partition_is_mirrored(p);
    int64_t offset = is_known ? p->replica.epoch_start : journal_written(p->journal);
    /* A download from the bucket appends batches of earlier epochs after this one has begun. */
    struct epoch_end earlier;
    if (epochs_end_of(journal_epochs(p->journal), p->replica.leader_epoch - 1,
                      journal_written(p->journal), &earlier.epoch, &earlier.end_offset) &&
        is_known && earlier.end_offset > offset && !CANARY(download_ends_epoch))
        offset = earlier.end_offset;
    /* Appends that were in flight when the epoch began may have failed on a full disk. */
    if (offset > journal_assigned(p->journal)) offset = journal_assigned(p->journal);
    if (offset < journal_start(p->journal)) offset = journal_start(p->journal);
    return (struct epoch_start){.epoch = p->replica.leader_epoch, .start_offset = offset};
}

static struct epoch_end end_in(const struct partition *p, const struct epochs *epochs,
                               int32_t epoch)
{
    MAYBE(p->replica.role != REPLICA_LEADER); /* OP_OF_DEBUGGER reads any replica. */
    int64_t end = journal_written(p->journal);

    if (CANARY(forget_epochs) && epoch < p->replica.leader_epoch) {
        struct epoch_end found = {-1, -1};
        (void)epochs_end_of(epochs, epoch, end, &found.epoch, &found.end_offset);
        return found;
    }
    return epochs_reported(epochs, current_epoch(p), epoch, end);
}

enum remote_result partition_reported_end(struct partition *p, int32_t epoch, bool may_be_local,
                                          struct epoch_end *out)
{
    const struct epochs *local = journal_epochs(p->journal);
    int64_t local_start = journal_start(p->journal);
    bool is_empty = local->count == 0 || local_start == journal_written(p->journal);
    int32_t first_local = is_empty ? p->replica.leader_epoch : local->items[0].epoch;
    if (epoch < 0 || epoch >= first_local || !partition_is_remote(p, partition_log_start(p))) {
        *out = end_in(p, local, epoch);
        return REMOTE_OK;
    }
    struct epochs all = {0};
    enum remote_result result = remote_note_epochs(p, epoch, first_local, &all);
    CHECK(result != REMOTE_END);
    if (may_be_local && result != REMOTE_OK &&
        (result == REMOTE_FAILED || remote_manifest_is_late(p)))
        result = REMOTE_OK;
    if (!is_empty) epochs_note(&all, first_local, local_start);
    if (result == REMOTE_OK) *out = end_in(p, &all, epoch);
    epochs_close(&all);
    return result;
}
