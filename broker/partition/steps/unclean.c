#include "broker/partition/steps/unclean.h"

#include "broker/log_dirs/later_settings.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/loss_note.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_mirror.h"

/* A recovery of the quorum has given up that the topic was tiered. The records below the log are
 * then not served, and nothing else names them if the bucket has lost their manifest. */
static bool has_lost_tiering(const struct partition *p)
{
    if (journal_start(p->journal) == 0 || partition_is_tiered(p)) return false;
    if (p->config.tier.is_enabled || meta_last_recovery(p->host->image) == NULL) return false;
    return later_settings_have_tiered(p->host->log_dirs->later, p->key.topic_id);
}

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
    bool is_current = unclean_matched_epoch(p, state->leader_epoch) >= meta_unclean_epoch(state) ||
                      meta_unclean_epoch(state) <= meta_histories(state).list[0].first_epoch;
    bool leads_alone = state->leader == p->host->options->id && state->isr.count == 1;
    if ((is_current && !CANARY(unclean_alarm)) || !leads_alone) return;

    /* The epochs in a mirrored log are the source's, which are always lower. */
    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    if (meta_topic_is_mirrored(topic) && state->leader_epoch != meta_unclean_epoch(state)) return;
    bool is_reported =
        p->steps.reported_epoch == meta_unclean_epoch(state) && !CANARY(unclean_alarm);
    if (is_reported || CANARY(unclean_unreported)) return;

    p->steps.reported_epoch = meta_unclean_epoch(state);
    int64_t offset = loss_note_with_repair(p, history_loss_offset(&state->history));
    if (CANARY(unclean_from_zero)) offset = 0;
    if (has_lost_tiering(p)) {
        offset = 0;
        log_warn(p->host->env,
                 "%s-%d: the topic was tiered before the recovery of the quorum, and consumers "
                 "now skip the offsets below %lld; the bucket may still have them",
                 p->topic, p->key.partition, (long long)journal_start(p->journal));
    }
    loss_note_add(p, meta_unclean_epoch(state), offset);
    log_warn(p->host->env,
             "%s-%d: committed records from offset %lld on may be lost: this replica was elected "
             "in epoch %d without being in sync; its log ends at %lld",
             p->topic, p->key.partition, (long long)offset, meta_unclean_epoch(state),
             (long long)journal_assigned(p->journal));
}
