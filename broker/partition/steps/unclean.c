#include "broker/partition/steps/unclean.h"

#include "broker/partition/storage/loss_note.h"
#include "common/base/check.h"
#include "proto/meta/meta_history.h"

int32_t unclean_matched_epoch(const struct partition *p, int32_t leader_epoch)
{
    int32_t epoch = epochs_last(journal_epochs(p->journal)), noted = p->steps.loss_note.epoch;
    /* A restart raises the leader epoch. Otherwise the metadata have gone back. */
    if (noted > epoch && noted < leader_epoch) epoch = noted;
    return p->follow.matched_epoch > epoch ? p->follow.matched_epoch : epoch;
}

void unclean_on_assign(struct partition *p, const struct meta_partition *state)
{
    CHECK(p->state == PARTITION_READY);

    bool is_stored = epochs_last(journal_epochs(p->journal)) >= meta_unclean_epoch(state) ||
                     p->steps.loss_note.epoch >= meta_unclean_epoch(state);
    if (!is_stored && p->follow.matched_epoch >= meta_unclean_epoch(state))
        loss_note_set_epoch(p, meta_unclean_epoch(state));
}
