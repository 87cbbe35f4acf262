#include "broker/groups/mirrored.h"

#include "broker/groups/entries.h"
#include "broker/groups/responses.h"
#include "broker/groups/results.h"
#include "broker/groups/share/requests.h"
#include "broker/groups/stamps.h"
#include "broker/groups/writes.h"
#include "common/base/canary.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/mirror/copy_offsets.h"

#define RENEWALS 4 /* Of an unchanged offset, per offsets.retention.minutes. */
#define LOWERING_RETRY_MS 1000

/* The offsets that a group gets. */
struct copy {
    struct group_entry *entry;
    struct group_request *req; /* NULL: none waits. */
    uint32_t index;            /* Of the group in the request. */
    struct group_write *write; /* NULL: nothing is left to queue. */
};

static void flush(struct copy *copy)
{
    if (copy->write == NULL) return;

    if (copy->req != NULL) {
        copy->write->error_first = copy->index;
        copy->write->error_count = 1;
        copy->req->pending++;
    }
    write_queue(copy->write);
    copy->write = NULL;
}

static void add(struct copy *copy, const struct meta_topic *topic, int32_t partition,
                struct offset_value *value)
{
    if (copy->write == NULL) copy->write = write_new(copy->entry, copy->req);
    value->seen_leader_epoch = offset_stamp(topic, partition);
    write_add_commit(copy->write, slice_of_text(topic->name), partition, value);
}

/* An offset of this topic can be older than the mirror only after a reversal. */
static bool is_replaceable(const struct offset_partition *o, const struct meta_topic *topic)
{
    const struct offset_value *v = &o->value;
    if (v->is_mirrored || CANARY(mirror_rewinds_groups)) return true;

    bool may_be_older = topic->mirror->cut_ms != 0 || uuid_is_zero(v->topic_id);
    return may_be_older && offset_precedes_mirror(v, topic, o->partition);
}

/* The new offset must not look older than the one that it replaces. */
static int64_t commit_time(const struct groups *gs, const struct offset_value *old)
{
    int64_t now_ms = env_wall_ms(gs->env);
    return old != NULL && old->commit_wall_ms > now_ms ? old->commit_wall_ms : now_ms;
}

/* ---- CopyOffsets ---- */

/* An unchanged offset is written again in time, so that it does not expire while the source has it,
 * or soon after a failover. */
static bool is_current(const struct groups *gs, const struct offset_value *v,
                       const struct copied_offset *from)
{
    int64_t renewal_ms = (int64_t)gs->options->groups.retention_minutes * 60000 / RENEWALS;
    return v->is_mirrored && v->offset == from->offset && v->leader_epoch == from->leader_epoch &&
           slice_equal(v->metadata, from->metadata) &&
           env_wall_ms(gs->env) - v->commit_wall_ms < renewal_ms;
}

static int16_t copy_offset(struct copy *copy, const struct meta_topic *topic,
                           const struct copied_offset *from)
{
    const struct groups *gs = copy->entry->coordinator->host;
    const struct offset_partition *o =
        offsets_find(&copy->entry->offsets, slice_of_text(topic->name), from->partition);
    const struct offset_value *old =
        o != NULL && offset_is_of_topic(o, &topic->id) ? &o->value : NULL;
    bool is_of_client = old != NULL && !is_replaceable(o, topic);
    if (is_of_client && old->offset > from->offset) results_set_ahead(copy->req, copy->index);
    if (is_of_client && old->offset >= from->offset) return KAFKA_NONE;
    /* The rule needs the result of the pending commit. */
    if (o != NULL && offset_is_unstable(o, topic->id)) return KAFKA_NON_EMPTY_GROUP;
    if (o != NULL && o->pending > 0) return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    if (old != NULL && is_current(gs, old, from)) return KAFKA_NONE;

    struct offset_value value = {
        .offset = from->offset,
        .leader_epoch = from->leader_epoch,
        .is_mirrored = !is_of_client,
        .metadata = from->metadata,
        .commit_wall_ms = commit_time(gs, old),
        .expire_wall_ms = -1,
        .topic_id = topic->id,
    };
    add(copy, topic, from->partition, &value);
    return KAFKA_NONE;
}

/* The sender repeats the request with the topics that are current in its own image. */
static int16_t check_topics(const struct groups *gs, const struct copied_group *g)
{
    const struct copied_topic *topics = g->topics.items;
    for (int32_t i = 0; i < g->topics.count; i++) {
        const struct meta_topic *topic = meta_topic_by_id(gs->image, topics[i].topic_id);
        if (topic == NULL || !meta_topic_is_mirrored(topic) ||
            topic->mirror->changed_index != (uint64_t)topics[i].changed_index)
            return KAFKA_UNKNOWN_TOPIC_ID;

        const struct copied_offset *parts = topics[i].partitions.items;
        for (int32_t n = 0; n < topics[i].partitions.count; n++) {
            if ((uint32_t)parts[n].partition >= topic->partition_count)
                return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            if (parts[n].offset < 0) return KAFKA_INVALID_REQUEST;
        }
    }
    return KAFKA_NONE;
}

static int16_t copy_topics(struct copy *copy, const struct copied_group *g)
{
    const struct meta_image *image = copy->entry->coordinator->host->image;
    const struct copied_topic *topics = g->topics.items;
    int16_t result = KAFKA_NONE;
    for (int32_t i = 0; i < g->topics.count; i++) {
        const struct meta_topic *topic = meta_topic_by_id(image, topics[i].topic_id);
        const struct copied_offset *parts = topics[i].partitions.items;
        for (int32_t n = 0; n < topics[i].partitions.count; n++) {
            int16_t error = copy_offset(copy, topic, &parts[n]);
            if (result == KAFKA_NONE) result = error;
        }
    }
    flush(copy);
    return result;
}

static int16_t copy_group(struct groups *gs, struct group_request *req, uint32_t index,
                          const struct copied_group *g)
{
    int16_t error = KAFKA_NONE;
    struct group_coordinator *c = request_coordinator(gs, req, g->group_id, &error);
    if (c == NULL) return error;
    error = check_topics(gs, g);
    if (error != KAFKA_NONE) return error;

    struct group_entry *e = entry_find(c, g->group_id);
    if (e != NULL && g->is_share != (entry_type(e) == GROUP_TYPE_SHARE))
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    if (e != NULL && !entry_is_empty(e)) return KAFKA_NON_EMPTY_GROUP;
    if (g->is_share) return share_copy_offsets(gs, req, index, g);
    if (!entry_is_available(gs, e)) return KAFKA_COORDINATOR_NOT_AVAILABLE;

    struct copy copy = {.entry = entry_find_or_add(c, g->group_id), .req = req, .index = index};
    error = copy_topics(&copy, g);
    entry_drop_if_unused(copy.entry);
    return error;
}

void request_copy_offsets(struct groups *gs, struct group_request *req)
{
    struct copy_offsets_request q;
    if (!group_request_decode(gs, req, &q)) {
        respond_nothing(gs, req);
        return;
    }
    results_begin_copy(req, (uint32_t)q.groups.count);
    const struct copied_group *groups = q.groups.items;
    for (uint32_t i = 0; i < req->error_count; i++) {
        req->errors[i] = coordinator_request_owns(&gs->base, &req->base, groups[i].group_id)
                             ? copy_group(gs, req, i, &groups[i])
                             : RESULT_OTHER_SHARD;
    }
    if (req->pending == 0) results_respond(gs, req);
}

/* ---- Rewinds ---- */

/* Returns whether the rewind that makes the cuts is still running. A new copy keeps those of an
 * earlier one, which groups may have passed since. */
static bool is_cutting(const struct meta_mirror_topic *mirror)
{
    if (mirror->state != MIRROR_REWINDING) return false;

    for (uint32_t i = 0; i < mirror->cut_count; i++) {
        if (mirror->logs[i].is_recopying) return false;
    }
    return true;
}

int64_t mirrored_offset_cut(const struct offset_partition *o, const struct meta_topic *topic)
{
    const struct meta_mirror_topic *mirror = topic->mirror;
    if (mirror == NULL || mirror->cut_ms == 0 || !offset_is_of_topic(o, &topic->id)) return -1;

    int64_t cut =
        (uint32_t)o->partition < mirror->cut_count ? mirror->cut_offsets[o->partition] : -1;
    if (cut < 0 || o->value.offset <= cut) return -1;

    /* Whatever the clocks say, no offset is copied after the cut of a promotion, and none is from
     * after a rewind that still runs. */
    bool is_of_promotion = mirror->state == MIRROR_PROMOTED && mirror->cut_ms == mirror->since_ms;
    bool is_older = offset_precedes_cut(&o->value, topic, o->partition) ||
                    (is_of_promotion && o->value.is_mirrored) || is_cutting(mirror);
    return is_older ? cut : -1;
}

/* Returns whether the offset is above a cut. One that is not idle waits for a later pass. */
static bool lower_offset(struct copy *copy, const struct meta_topic *topic,
                         const struct offset_partition *o)
{
    int64_t cut = mirrored_offset_cut(o, topic);
    if (cut < 0 || !offset_is_idle(o)) return cut >= 0;

    struct offset_value value = o->value;
    value.offset = cut;
    value.leader_epoch = -1;
    value.is_mirrored = is_replaceable(o, topic);
    value.commit_wall_ms = commit_time(copy->entry->coordinator->host, &o->value);
    add(copy, topic, o->partition, &value);
    return true;
}

/* Returns whether any offset is above a cut. */
static bool lower_group(struct group_entry *e, bool is_retry)
{
    const struct groups *gs = e->coordinator->host;
    struct copy copy = {.entry = e};
    bool has_any = false;
    for (const struct offset_topic *t = e->offsets.topics; t != NULL; t = t->hh.next) {
        const struct meta_topic *topic = meta_topic_by_name(gs->image, t->name);
        if (topic == NULL || topic->mirror == NULL || topic->mirror->cut_ms == 0) continue;

        uint32_t count = 0;
        for (const struct offset_partition *o = t->partitions; o != NULL; o = o->hh.next)
            count += lower_offset(&copy, topic, o);
        has_any |= count > 0;
        if (count == 0 || is_retry) continue;
        log_info(gs->env, "group %.*s: %u offsets of %s go back to where the topic was rewound",
                 SLICE_TEXT(e->group->id), count, topic->name);
    }
    flush(&copy);
    return has_any;
}

void mirrored_offsets_lower(struct group_coordinator *c, bool is_retry)
{
    struct groups *gs = c->host;
    c->next_lowering_ms = ENV_NEVER;
    if (gs->cuts_hash == 0) return;

    bool has_any = false;
    for (struct group_entry *e = c->entries; e != NULL; e = e->hh.next) {
        if (!e->is_deleting) has_any |= lower_group(e, is_retry);
    }
    if (!has_any) return;

    c->next_lowering_ms = env_now_ms(gs->env) + LOWERING_RETRY_MS;
    if (c->next_lowering_ms < gs->cleanup_ms) gs->cleanup_ms = c->next_lowering_ms;
}

void mirrored_offsets_on_image(struct groups *gs)
{
    if (gs->image->mirrors == NULL) return;

    uint64_t hash = 0;
    for (const struct meta_topic *t = gs->image->topics_by_id; t != NULL; t = t->by_id.next) {
        if (t->mirror != NULL && t->mirror->cut_ms != 0)
            hash += (uint64_t)t->mirror->cut_ms + t->mirror->changed_index;
    }
    if (hash == gs->cuts_hash) return;

    gs->cuts_hash = hash;
    struct group_coordinator *c;
    for (c = group_coordinator_of(gs->base.table); c != NULL; c = c->base.hh.next) {
        if (c->base.state == COORDINATOR_ACTIVE) mirrored_offsets_lower(c, false);
    }
}
