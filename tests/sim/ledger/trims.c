/* [trimmed]: the records of an acknowledged DeleteRecords are never readable again. A client may
 * miss the response, so each trim that a leader finds in its metadata counts, too. */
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
    const struct meta_partition *state =
        image != NULL ? meta_partition_find(image, log->topic_id, log->number) : NULL;
    if (state == NULL || state->trim >= before || state->earlier_trim.offset >= before) return;
    if (meta_feature_level(image, META_FEATURE_METADATA) < META_LEVEL_HISTORY) return;

    sim_violation(
        log->ledger->sim,
        "[trimmed] %s has acknowledged a trim of %s-%d at %lld, but the metadata have %lld",
        sim_node_name(broker->node), log->topic, log->number, (long long)before,
        (long long)state->trim);
}

static void note_trim(struct ledger_log *log, const struct meta_image *image,
                      const struct meta_partition *state)
{
    bool has_forked = state->ancestors != NULL;
    log->trimmed = state->trim;
    log->trimmed_at = meta_position_of(image);
    log->trimmed_unclean_epoch = has_forked ? meta_unclean_epoch(state) : -1;
}

void trims_check_leader(struct ledger_log *log, const struct partition *p)
{
    const struct meta_image *image = p->host->image;
    const struct meta_partition *state = meta_partition_find(image, log->topic_id, log->number);
    if (p->config.is_mirrored) log->trimmed = 0; /* It has the records of its source. */
    if (state == NULL || state->leader_epoch != p->replica.leader_epoch || p->config.is_mirrored)
        return;
    if (state->trim > log->trimmed) note_trim(log, image, state);
    if (partition_log_start(p) >= log->trimmed || partition_needs_download(p)) return;

    /* A deposed leader has not seen the trim, and a recovery of the quorum may give it up. */
    if (meta_relation_to(image, &log->trimmed_at) != META_CONTAINS) return;
    /* The elected log may have other records at those offsets, which nobody has deleted. */
    if (log->trimmed_unclean_epoch >= 0 && meta_unclean_epoch(state) > log->trimmed_unclean_epoch) {
        note_trim(log, image, state);
        return;
    }
    sim_violation(log->ledger->sim,
                  "[trimmed] broker %d leads %s-%d from offset %lld on, but it was trimmed at %lld",
                  state->leader, log->topic, log->number, (long long)partition_log_start(p),
                  (long long)log->trimmed);
}
