#include "broker/partition/steps/unclean.h"

#include "broker/log_dirs/later_settings.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/loss_note.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "proto/meta/meta_mirror.h"
#include "proto/meta/meta_recovery.h"

static bool has_had_election(const struct meta_partition *state)
{
    return state->unclean_epoch > state->first_epoch;
}

/* Returns whether the log ends in the last epoch that had a leader. It is then a prefix of that
 * leader's log. */
static bool has_followed_last_leader(const struct partition *p, const struct meta_partition *state)
{
    const struct replica *r = &p->replica;
    return r->leader == META_NOBODY && r->leader_epoch == state->unclean_epoch - 1 &&
           r->leader_epoch > 0 && epochs_last(journal_epochs(p->journal)) == r->leader_epoch - 1;
}

/* Returns the offset of a mirror's last rewind, if the log may be from before it; else -1. Records
 * that were written after a later promotion have an epoch close to the partition's. */
static int64_t missed_rewind(const struct partition *p, const struct meta_partition *state)
{
    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    const struct meta_mirror_topic *mirror = topic != NULL ? topic->mirror : NULL;
    if (mirror == NULL || (uint32_t)p->key.partition >= mirror->cut_count) return -1;

    bool is_later =
        epochs_last(journal_epochs(p->journal)) > state->leader_epoch - MIRROR_EPOCH_GAP / 2;
    if (is_later && !meta_topic_is_mirrored(topic)) return -1;
    return mirror->cut_offsets[p->key.partition];
}

/* A recovery of the quorum has given up that the topic was tiered. The records below the log are
 * then not served, and nothing else names them if the bucket has lost their manifest. */
static bool has_lost_tiering(const struct partition *p)
{
    if (journal_start(p->journal) == 0 || partition_is_tiered(p)) return false;
    if (p->config.tier.is_enabled || meta_last_recovery(p->host->image) == NULL) return false;
    return later_settings_have_tiered(p->host->log_dirs->later, p->key.topic_id);
}

/* Returns the offset below which no committed record is lost by this election. */
static int64_t complete_below(const struct partition *p, const struct meta_partition *state)
{
    int64_t offset = p->steps.has_all_elections ? p->replica.high_watermark : 0;
    if (has_followed_last_leader(p, state)) offset = journal_assigned(p->journal);
    int64_t cut = missed_rewind(p, state);
    if (cut >= 0 && cut < offset) offset = cut;
    if (partition_is_tiered(p) && p->tier.committed->end > offset) return p->tier.committed->end;
    return offset;
}

/* A log from before a recovery of the quorum may be of another history than the metadata. Its epoch
 * then says nothing about their unclean elections. */
static bool is_before_recovery(const struct partition *p, const struct meta_partition *state,
                               int32_t epoch)
{
    return has_had_election(state) && meta_last_recovery(p->host->image) != NULL &&
           epoch < state->leader_epoch - RECOVERY_LEADER_EPOCH_GAP / 2;
}

void unclean_on_assign(struct partition *p, const struct meta_partition *state)
{
    CHECK(p->state == PARTITION_READY);

    int32_t epoch = epochs_last(journal_epochs(p->journal)), noted = p->steps.loss_note.epoch;
    bool is_stored = epoch >= state->unclean_epoch || noted >= state->unclean_epoch;
    if (!is_stored && p->follow.matched_epoch >= state->unclean_epoch)
        loss_note_set_epoch(p, state->unclean_epoch);
    /* A restart raises the leader epoch. Otherwise the metadata have gone back. */
    if (noted > epoch && noted < state->leader_epoch) epoch = noted;
    if (p->follow.matched_epoch > epoch) epoch = p->follow.matched_epoch;
    bool is_current = epoch >= state->unclean_epoch || !has_had_election(state);
    bool leads_alone = state->leader == p->host->options->id && state->isr.count == 1;
    if ((is_current && !CANARY(unclean_alarm)) || !leads_alone) {
        p->steps.has_all_elections = is_current && !is_before_recovery(p, state, epoch);
        return;
    }
    /* The epochs in a mirrored log are the source's, which are always lower. */
    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    if (meta_topic_is_mirrored(topic) && state->leader_epoch != state->unclean_epoch) return;
    bool is_reported = p->steps.reported_epoch == state->unclean_epoch && !CANARY(unclean_alarm);
    if (is_reported || CANARY(unclean_unreported)) return;

    p->steps.reported_epoch = state->unclean_epoch;
    int64_t offset = loss_note_with_repair(p, complete_below(p, state));
    if (CANARY(unclean_from_zero)) offset = 0;
    if (has_lost_tiering(p)) {
        offset = 0;
        log_warn(p->host->env,
                 "%s-%d: the topic was tiered before the recovery of the quorum, and consumers "
                 "now skip the offsets below %lld; the bucket may still have them",
                 p->topic, p->key.partition, (long long)journal_start(p->journal));
    }
    loss_note_add(p, state->unclean_epoch, offset);
    log_warn(p->host->env,
             "%s-%d: committed records from offset %lld on may be lost: this replica was elected "
             "in epoch %d without being in sync; its log ends at %lld",
             p->topic, p->key.partition, (long long)offset, state->unclean_epoch,
             (long long)journal_assigned(p->journal));
}
