#include "controller/decide/tiers.h"

#include <inttypes.h>

#include "common/base/check.h"
#include "controller/decide/partitions.h"
#include "proto/config/topic_configs.h"

/* Computes the state after the change. Returns false if the change is ignored. */
static bool next_state(const struct meta_partition *p, const struct rpc_tier_change *change,
                       struct meta_tier *out)
{
    const struct meta_tier *old = p->tier, *new = &change->state;
    if (change->is_start_only && old == NULL) {
        *out = meta_tier_empty(new->start, new->start_epoch, new->is_copy);
        return !change->is_trim;
    }
    if (change->is_start_only) {
        *out = *old;
        meta_tier_raise_start(out, new->start, new->start_epoch);
        return new->start > old->start;
    }
    *out = *new;
    if (old != NULL) meta_tier_raise_start(out, old->start, old->start_epoch);
    uint64_t version = (old != NULL ? old->version : 0) + 1;
    if (CANARY(tier_no_fence)) out->version = version;
    return out->version == version;
}

/* Returns false if the partition cannot be trimmed. */
static bool add_trim(const struct meta_image *image, const struct rpc_tier_change *change,
                     struct decision *d)
{
    const struct meta_topic *topic = meta_topic_by_id(image, change->topic_id);
    if (meta_feature_level(image, META_FEATURE_METADATA) < META_LEVEL_HISTORY) return false;
    if (!change->is_start_only || meta_topic_is_mirrored(topic)) return false;

    if (change->state.start > topic->partitions[change->partition].trim) {
        *decision_add(d, META_TRIM) = (struct meta_record){
            META_TRIM, .trim = {change->topic_id, change->partition, change->state.start}};
    }
    return true;
}

/* A mirror's rewind lowers the tier end (DESIGN 17.8). Every release accepts that for a copy, so
 * the state passes through one, within the decision. Returns false for any other change. */
static bool maybe_lower_end(const struct meta_image *image, const struct meta_partition *p,
                            const struct meta_record *r, struct decision *d)
{
    const struct meta_topic *topic = meta_topic_by_id(image, r->tier.topic_id);
    if (meta_mirror_rewind_offset(topic, r->tier.partition) == MIRROR_REWIND_DONE) return false;
    if (p->tier == NULL || r->tier.state.end >= p->tier->end) return false;

    const char *why;
    struct meta_record copy = *r;
    copy.tier.state.is_copy = true;
    if (r->tier.state.needs_download || meta_check(image, &copy, &why) != 0) return false;

    *decision_add(d, META_TIER) = copy;
    *decision_add(d, META_TIER) = *r;
    return true;
}

/* An adopted manifest may have later leader epochs than the partition. New records need a higher
 * one, or the next leader would take its log for another history. */
static void maybe_raise_epoch(const struct meta_image *image, const struct meta_partition *p,
                              const struct meta_record *r, struct decision *d)
{
    const struct meta_tier *t = &r->tier.state;
    if (t->end_epoch <= p->leader_epoch || t->end_epoch > INT32_MAX / 2) return;
    /* An adoption comes before the end of the comparison. */
    if (t->check_epoch == 0 && t->takeover == cluster_config_number(image, REMOTE_TAKEOVER)) return;
    if (meta_topic_is_mirrored(meta_topic_by_id(image, r->tier.topic_id))) return;

    struct meta_partition next = *p;
    next.leader_epoch = t->end_epoch + 1;
    next.partition_epoch++;
    partition_write(d, r->tier.topic_id, r->tier.partition, &next);
}

uint32_t decide_alter_tiers(const struct meta_image *image, const struct rpc_msg *request,
                            struct decision *d, struct rpc_tier_refusal *refusals)
{
    CHECK(request->kind == RPC_ALTER_TIERS);
    CHECK(d->count == 0);

    int32_t sender = request->alter_tiers.id;
    const struct meta_broker *broker = meta_broker_find(image, sender);
    if (broker == NULL || broker->epoch != request->alter_tiers.epoch) return 0;
    if (meta_feature_level(image, META_FEATURE_METADATA) < META_LEVEL_TIER) return 0;

    uint32_t refusal_count = 0;
    for (uint32_t i = 0; i < request->alter_tiers.count; i++) {
        const struct rpc_tier_change *change = &request->alter_tiers.changes[i];
        const struct meta_partition *p =
            meta_partition_find(image, change->topic_id, change->partition);
        if (p == NULL) continue;
        bool leads = p->leader == sender && p->leader_epoch == change->leader_epoch;
        if (!leads && !CANARY(tier_no_fence)) continue;
        if (change->is_trim && !add_trim(image, change, d)) continue;

        struct meta_record r = {.kind = META_TIER};
        r.tier.topic_id = change->topic_id;
        r.tier.partition = change->partition;
        if (!next_state(p, change, &r.tier.state)) continue;
        /* A first state may have been proposed before the trim was committed. */
        meta_tier_raise_start(&r.tier.state, p->trim, -1);

        const char *why;
        if (meta_check(image, &r, &why) == 0) {
            *decision_add(d, META_TIER) = r;
            maybe_raise_epoch(image, p, &r, d);
        } else if (!maybe_lower_end(image, p, &r, d)) {
            refusals[refusal_count++].position = i;
        }
    }
    decision_cause(d, "broker %d made %u change%s to log start offsets or objects", sender,
                   d->count, d->count == 1 ? "" : "s");
    struct meta_generation generation = request->alter_tiers.generation;
    if (image->bucket_id != 0 && generation.number > image->generation.number) {
        *decision_add(d, META_BUCKET) =
            (struct meta_record){META_BUCKET, .bucket = {image->bucket_id, generation}};
        if (d->count == 1) decision_cause(d, "broker %d advanced the generation", sender);
    }
    d->is_routine = request->alter_tiers.bucket_id == 0 || image->bucket_id != 0;
    if (d->is_routine) return refusal_count;

    decision_add(d, META_BUCKET)->bucket.id = request->alter_tiers.bucket_id;
    decision_cause(d, "broker %d chose the directory %s.%016" PRIx64 " in the bucket", sender,
                   image->cluster_id, request->alter_tiers.bucket_id);
    return refusal_count;
}
