/* [trimmed]: the records of an acknowledged DeleteRecords are never readable again. */
#include "broker/partition/steps/tier.h"
#include "broker/state/state.h"
#include "proto/meta/meta_history.h"
#include "tests/sim/ledger/ledger_state.h"

/* Returns the image of the shard that has sent the response, or a later one; NULL: it is gone. */
static const struct meta_image *image_of(const struct ledger_log *log, const struct cluster_node *n)
{
    if (n->broker.shards[0] == NULL || n->wrong_quorum != NULL) return NULL;

    uint32_t number = shard_of_partition(&n->broker.options, log->topic, log->number);
    const struct shard *s = n->broker.shards[number - 1];
    return s != NULL && s->is_current && !s->is_halted ? &s->image : NULL;
}

void ledger_acked_trim(struct ledger_log *log, int64_t before, const struct cluster_node *broker)
{
    const struct meta_image *image = image_of(log, broker);
    const struct meta_topic *topic = image != NULL ? meta_topic_by_id(image, log->topic_id) : NULL;
    if (topic == NULL || (uint32_t)log->number >= topic->partition_count) return;
    if (meta_feature_level(image, META_FEATURE_METADATA) < META_LEVEL_HISTORY) return;
    if (meta_topic_is_mirrored(topic) || before < log->trimmed) return;

    const struct meta_partition *state = &topic->partitions[log->number];
    bool has_forked =
        state->ancestors != NULL || topic->mirror != NULL || meta_last_recovery(image) != NULL;
    log->trimmed = before;
    log->trimmed_at = meta_position_of(image);
    log->trimmed_unclean_epoch = has_forked ? meta_unclean_epoch(state) : -1;
    if (state->trim >= before) return;

    sim_violation(log->ledger->sim,
                  "[trimmed] %s has acknowledged a trim of %s-%d at %lld, but "
                  "the metadata have %lld",
                  sim_node_name(broker->node), log->topic, log->number, (long long)before,
                  (long long)state->trim);
}

void trims_check_leader(struct ledger_log *log, const struct partition *p)
{
    /* A mirror has the records of its source. */
    if (p->config.is_mirrored) log->trimmed = 0;
    if (partition_log_start(p) >= log->trimmed || partition_needs_download(p)) return;

    /* A deposed leader has not seen the trim, and a recovery of the quorum may give it up. */
    const struct meta_image *image = p->host->image;
    if (meta_relation_to(image, &log->trimmed_at) != META_CONTAINS) return;
    const struct meta_partition *state = meta_partition_find(image, log->topic_id, log->number);
    if (state == NULL || state->leader != p->host->options->id) return;
    /* The elected log may have other records at those offsets, which nobody has deleted. */
    if (log->trimmed_unclean_epoch >= 0 && meta_unclean_epoch(state) > log->trimmed_unclean_epoch)
        return;

    sim_violation(log->ledger->sim,
                  "[trimmed] broker %d leads %s-%d from offset %lld on, but a "
                  "trim at %lld was acknowledged",
                  state->leader, log->topic, log->number, (long long)partition_log_start(p),
                  (long long)log->trimmed);
}
