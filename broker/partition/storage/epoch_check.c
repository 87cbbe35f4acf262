#include "broker/partition/storage/epoch_check.h"

#include "common/base/check.h"

void epoch_check_begin(struct partition_host *host, bool is_proven)
{
    host->epoch_check.is_on = !CANARY(later_epochs_ignored);
    /* No checksum covers the epoch of a batch, and one corrupt log must not stop a broker. */
    host->epoch_check.tolerated_count = is_proven ? 1 : 0;
}

void epoch_check_on_opened(struct partition *p, const struct meta_partition *state)
{
    struct partition_host *host = p->host;
    if (!host->epoch_check.is_on || host->epoch_check.has_failed || state == NULL) return;

    int32_t epoch = epochs_last(journal_epochs(p->journal));
    if (epoch <= state->leader_epoch) return;
    /* Its epochs are the source's. */
    if (meta_topic_is_mirrored(meta_topic_by_id(host->image, p->key.topic_id))) return;

    log_error(host->env, "%s-%d: the log has leader epoch %d, but the controllers know only %d",
              p->topic, p->key.partition, epoch, state->leader_epoch);
    if (host->epoch_check.tolerated_count > 0) {
        host->epoch_check.tolerated_count--;
    } else {
        host->epoch_check.has_failed = true;
    }
}
