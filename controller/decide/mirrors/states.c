#include "controller/decide/mirrors/states.h"

#include <stdio.h>

#include "common/base/check.h"
#include "common/base/min_max.h"
#include "controller/decide/leader_recovery.h"
#include "controller/decide/mirrors/fence.h"
#include "controller/decide/mirrors/forks.h"
#include "controller/decide/mirrors/level7.h"
#include "controller/decide/mirrors/logs.h"
#include "proto/config/schema_keys.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/topic_names.h"
#include "proto/mirror/cancellation.h"
#include "proto/mirror/settings.h"

/* ---- Records ---- */

static struct meta_record *set_state(const struct meta_topic *topic, enum mirror_state state,
                                     struct decision *d)
{
    CHECK(meta_topic_is_mirrored(topic));
    CHECK(state != MIRROR_REWINDING);

    struct meta_record *r = decision_add(d, META_MIRROR_TOPIC);
    *r = meta_mirror_topic_record(topic);
    r->mirror_topic.state = (int8_t)state;
    r->mirror_topic.stop = MIRROR_STOP_NONE;
    r->mirror_topic.message = slice_of_text("");
    r->mirror_topic.since_ms = d->wall_ms;
    if (state != MIRROR_STOPPED) r->mirror_topic.must_not_cut = false;
    if (state == MIRROR_PROMOTED) r->mirror_topic.keeps_retention = false;
    return r;
}

struct meta_record mirror_first_record(const struct mirror_change *c, uint32_t index,
                                       struct uuid topic_id)
{
    struct meta_record r = {.kind = META_MIRROR_TOPIC};
    r.mirror_topic.topic_id = topic_id;
    r.mirror_topic.mirror_id = c->mirror->id;
    r.mirror_topic.source_cluster_id = slice_of_text(c->mirror->source_cluster_id);
    r.mirror_topic.source_topic_id = c->requested[index].source_topic_id;
    r.mirror_topic.state = MIRROR_COPYING;
    r.mirror_topic.since_ms = r.mirror_topic.began_ms = c->d->wall_ms;
    return r;
}

int32_t mirror_first_epoch(int32_t source_epoch)
{
    return CANARY(mirror_low_epochs) ? source_epoch + 1 : source_epoch + MIRROR_EPOCH_GAP;
}

void mirror_raise_epochs(const struct meta_topic *topic, int32_t source_epoch, uint32_t first,
                         struct decision *d)
{
    if (CANARY(mirror_low_epochs)) return;

    int32_t epoch = mirror_first_epoch(source_epoch);
    for (struct meta_record *r = d->records + first; first < d->count; first++, r++) {
        if (r->kind != META_PARTITION) continue;
        CHECK(uuid_equal(r->partition.topic_id, topic->id));
        if (meta_mirror_epoch_is_low(r->partition.leader_epoch, source_epoch))
            r->partition.leader_epoch = epoch;
    }
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        if (meta_mirror_epoch_is_low(topic->partitions[i].leader_epoch, source_epoch) &&
            !decision_has_partition(d, topic->id, (int32_t)i))
            mirror_begin_epoch(topic, i, epoch, d);
    }
}

/* ---- Checks ---- */

/* Returns a broker of a release without META_LEVEL_HISTORY, or NULL. */
static const struct feature_node *find_earlier_broker(const struct mirror_change *c)
{
    const struct feature_node *node = c->context->nodes.items;
    for (int32_t i = 0; i < c->context->nodes.count; i++, node++) {
        if (!node->is_controller && node->level_max < META_LEVEL_HISTORY) return node;
    }
    return NULL;
}

struct refusal mirror_check_topic(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    const struct meta_mirror_topic *m = topic->mirror;
    if (m == NULL || !uuid_equal(m->mirror_id, c->mirror->id))
        return REFUSE(c->d, KAFKA_INVALID_REQUEST, "topic %s does not belong to mirror %s",
                      topic->name, c->mirror->name);
    if (m->state == MIRROR_PROMOTED)
        return REFUSE(c->d, KAFKA_INVALID_REQUEST, "topic %s is promoted", topic->name);

    /* A request that stops a topic may name the one that replaces it. */
    struct uuid id = c->requested[index].source_topic_id;
    if (uuid_is_zero(id) || uuid_is_zero(m->source_topic_id) ||
        uuid_equal(id, m->source_topic_id) || c->request->action == MIRROR_STOP)
        return GRANTED;
    return REFUSE(c->d, KAFKA_INCONSISTENT_TOPIC_ID,
                  "topic %s is the copy of an earlier topic of this name; promote or delete it",
                  topic->name);
}

static struct refusal check_not_recreated(const struct meta_topic *topic, struct decision *d)
{
    if (topic->mirror->stop != MIRROR_STOP_RECREATED) return GRANTED;
    return REFUSE(d, KAFKA_INCONSISTENT_TOPIC_ID,
                  "the source has created topic %s again; promote it to keep the old records, or "
                  "delete it to copy the new topic",
                  topic->name);
}

/* Only the end of a rewind resets the replicas that have missed it, and cuts the transactions that
 * the tail has ended. A recovery of the quorum gives a message only to a rewinding topic. */
static struct refusal check_rewound(const struct mirror_change *c, const struct meta_topic *topic)
{
    const struct meta_mirror_topic *m = topic->mirror;
    bool was_rewinding = m->stop == MIRROR_STOP_RECOVERED && m->message[0] != '\0';
    /* Any other stop of a rewind sets must_not_cut. */
    if (!was_rewinding && !m->must_not_cut) return GRANTED;
    return REFUSE(c->d, KAFKA_INVALID_REQUEST,
                  "topic %s has stopped during a rewind; `jackdaw mirror resume %s %s --rewind` "
                  "repeats it",
                  topic->name, c->mirror->name, topic->name);
}

/* Only the current leader knows the partition's log. */
static struct refusal check_leader(const struct meta_topic *topic,
                                   const struct alter_mirror_partition *p, struct decision *d)
{
    if ((uint32_t)p->partition >= topic->partition_count)
        return REFUSE(d, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "topic %s has no partition %d",
                      topic->name, p->partition);
    if (p->leader_epoch == topic->partitions[p->partition].leader_epoch) return GRANTED;
    return (struct refusal){KAFKA_FENCED_LEADER_EPOCH,
                            slice_of_text("the leader epoch has changed")};
}

static const struct mirror_setting_entry *find_key(const struct alter_mirror_topic *q,
                                                   const char *key)
{
    for (int32_t i = 0; i < q->configs.count; i++) {
        if (slice_equal(q->configs.items[i].key, slice_of_text(key))) return &q->configs.items[i];
    }
    return NULL;
}

static struct refusal check_not_cancelled(const struct mirror_change *c, uint32_t index)
{
    const struct mirror_setting_entry *e = find_key(&c->requested[index], MIRROR_IF_SINCE);
    char since[sizeof "-9223372036854775808"];
    (void)snprintf(since, sizeof since, "%lld", (long long)c->topics[index]->mirror->since_ms);
    if (e == NULL || slice_equal(e->value, slice_of_text(since))) return GRANTED;
    return REFUSE(c->d, KAFKA_INVALID_REQUEST, MIRROR_CANCELLED_TEXT);
}

/* ---- One function per action ---- */

static struct refusal cancel_promotion(const struct mirror_change *c,
                                       const struct meta_topic *topic)
{
    struct refusal refusal = mirror_check_room(topic, c->d);
    if (refusal.error != 0) return refusal;

    struct meta_record *r = decision_add(c->d, META_MIRROR_TOPIC);
    *r = meta_mirror_topic_record(topic);
    r->mirror_topic.since_ms++;
    decision_cause(c->d, "mirror %s: the switch of topic %s is cancelled", c->mirror->name,
                   topic->name);
    return GRANTED;
}

static struct refusal resume_topic(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    struct refusal refusal = mirror_check_topic(c, index);
    if (refusal.error == 0 && find_key(&c->requested[index], MIRROR_CANCEL) != NULL)
        return cancel_promotion(c, topic);
    if (refusal.error != 0 || topic->mirror->state != MIRROR_STOPPED) return refusal;
    refusal = check_not_recreated(topic, c->d);
    if (refusal.error == 0) refusal = check_rewound(c, topic);
    if (refusal.error == 0) refusal = mirror_check_room(topic, c->d);
    if (refusal.error != 0) return refusal;

    (void)set_state(topic, MIRROR_COPYING, c->d);
    mirror_raise_epochs(topic, c->requested[index].source_epoch, c->d->count, c->d);
    decision_cause(c->d, "mirror %s: topic %s resumed", c->mirror->name, topic->name);
    return GRANTED;
}

static struct refusal check_rewind(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    int32_t source_count = c->requested[index].partition_count;
    if (topic_name_is_internal(slice_of_text(topic->name)) || topic->partition_count == 0)
        return REFUSE(c->d, KAFKA_INVALID_TOPIC_EXCEPTION, "topic %s cannot be mirrored",
                      topic->name);
    if (source_count > 0 && (uint32_t)source_count < topic->partition_count)
        return REFUSE(c->d, KAFKA_INVALID_PARTITIONS,
                      "topic %s has %u partitions here, but %d at the source; add the others there",
                      topic->name, topic->partition_count, source_count);
    if (!meta_topic_is_mirrored(topic)) return GRANTED;

    struct refusal refusal = mirror_check_topic(c, index);
    return refusal.error != 0 ? refusal : check_not_recreated(topic, c->d);
}

/* The quarantine only refers to the objects of a tail. An earlier release would erase them. */
static struct refusal check_sweepers(const struct mirror_change *c, const struct meta_topic *topic)
{
    const struct feature_node *earlier = find_earlier_broker(c);
    for (uint32_t i = 0; earlier != NULL && i < topic->partition_count; i++) {
        const struct meta_tier *t = topic->partitions[i].tier;
        if (t == NULL || t->object_count == 0) continue;
        return REFUSE(c->d, KAFKA_UNSUPPORTED_VERSION,
                      "topic %s has objects in the bucket, and broker %d runs an older release "
                      "that would erase those of a removed tail; finish the upgrade first",
                      topic->name, earlier->node_id);
    }
    return GRANTED;
}

/* An operator may agree to the cuts while the rewind runs. That is not taken back. */
static struct refusal rewind_again(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    if (!topic->mirror->must_not_cut || c->requested[index].must_not_cut) return GRANTED;

    struct meta_record *r = decision_add(c->d, META_MIRROR_TOPIC);
    *r = meta_mirror_topic_record(topic);
    r->mirror_topic.must_not_cut = false;
    decision_cause(c->d, "mirror %s: the rewind of topic %s may remove records", c->mirror->name,
                   topic->name);
    return GRANTED;
}

static struct refusal rewind_topic(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    struct refusal refusal = check_rewind(c, index);
    if (refusal.error != 0) return refusal;
    if (topic->mirror != NULL && topic->mirror->state == MIRROR_REWINDING)
        return rewind_again(c, index);
    refusal = check_sweepers(c, topic);
    if (refusal.error == 0) refusal = mirror_check_room(topic, c->d);
    if (refusal.error != 0) return refusal;

    bool is_mirrored = meta_topic_is_mirrored(topic);
    struct meta_record r = mirror_first_record(c, index, topic->id);
    r.mirror_topic.state = MIRROR_REWINDING;
    r.mirror_topic.cut_count = topic->partition_count;
    r.mirror_topic.must_not_cut = c->requested[index].must_not_cut;
    r.mirror_topic.keeps_retention = !is_mirrored || topic->mirror->keeps_retention;
    /* Also after a promotion: the source's offsets must not replace those of moved groups. */
    if (topic->mirror != NULL && uuid_equal(topic->mirror->mirror_id, c->mirror->id))
        r.mirror_topic.began_ms = topic->mirror->began_ms;
    if (is_mirrored && !uuid_is_zero(topic->mirror->source_topic_id))
        r.mirror_topic.source_topic_id = topic->mirror->source_topic_id;
    *decision_add(c->d, r.kind) = r;

    int32_t epoch_min = mirror_first_epoch(c->requested[index].source_epoch);
    mirror_logs_on_rewind(c, topic, epoch_min);
    mirror_remove_fence(c->image, topic, c->d);
    for (uint32_t i = 0; i < topic->partition_count; i++)
        mirror_begin_epoch(topic, i, epoch_min, c->d);
    decision_cause(c->d, "mirror %s: topic %s is read-only, and rewinds to its source",
                   c->mirror->name, topic->name);
    return GRANTED;
}

/* Returns a lower bound of the high watermark at the promotion. A change of the leader keeps the
 * committed records, so only a fork or a cut lowers the one that the command has read. */
static int64_t promoted_end(const struct meta_topic *topic, uint32_t number,
                            struct alter_mirror_partition_array ends)
{
    if (number >= ARRAY_LENGTH(ends)) return 0;

    const struct alter_mirror_partition *p = &ends.items[number];
    if (p->partition != (int32_t)number || p->offset < 0) return 0;
    if (p->leader_epoch < 0 || p->leader_epoch > topic->partitions[number].leader_epoch) return 0;
    /* A leader has its tail until the end of a cut, also in the epochs after that fork. */
    if (p->leader_epoch < meta_mirror_log_of(topic, (int32_t)number)->cut_epoch) return 0;

    const struct histories histories = meta_histories(&topic->partitions[number]);
    int64_t end = lower(p->offset, history_kept_end(&histories, p->leader_epoch));
    int64_t cut = meta_mirror_rewind_offset(topic, (int32_t)number);
    return cut >= 0 ? lower(cut, end) : end;
}

static void promote(const struct mirror_change *c, const struct meta_topic *topic,
                    struct alter_mirror_partition_array ends)
{
    mirror_logs_on_promotion(c->image, topic, ends, c->d);
    (void)set_state(topic, MIRROR_PROMOTED, c->d);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        mirror_begin_epoch(topic, i, 0, c->d);
        mirror_mark_promotion(c->image, &topic->partitions[i], promoted_end(topic, i, ends), c->d);
    }
}

/* Replicas may still differ above the cut. Its end needs no source. */
static struct refusal check_not_cutting(const struct meta_topic *topic, struct decision *d)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        int64_t cut = meta_mirror_rewind_offset(topic, (int32_t)i);
        if (cut >= 0)
            return REFUSE(d, KAFKA_OFFSET_NOT_AVAILABLE,
                          "%s-%u is still removing its records from offset %lld on; try again",
                          topic->name, i, (long long)cut);
    }
    return GRANTED;
}

static struct refusal promote_topic(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    if (topic->mirror != NULL && topic->mirror->state == MIRROR_PROMOTED &&
        uuid_equal(topic->mirror->mirror_id, c->mirror->id))
        return GRANTED;
    struct refusal refusal = mirror_check_topic(c, index);
    if (refusal.error == 0) refusal = check_not_cancelled(c, index);
    if (refusal.error == 0 && !c->requested[index].ends_cut)
        refusal = check_not_cutting(topic, c->d);
    if (refusal.error == 0) refusal = mirror_check_room(topic, c->d);
    if (refusal.error != 0) return refusal;

    /* With this key, the request says that the copy may lack records. */
    struct mirror_setting_entry_array configs = c->requested[index].configs;
    if (configs.count > 0 && slice_equal(configs.items[0].key, slice_of_text(TOPIC_REGISTRY_LOSS)))
        decide_registry_loss(c->image, topic, c->d);
    promote(c, topic, c->requested[index].partitions);
    decision_cause(c->d, "mirror %s: topic %s promoted", c->mirror->name, topic->name);
    return GRANTED;
}

uint32_t mirror_promote_rest(const struct mirror_change *c)
{
    uint32_t left_count = 0;
    for (const struct meta_topic *t = c->image->topics_by_id; t != NULL; t = t->by_id.next) {
        if (!meta_topic_is_mirrored(t) || !uuid_equal(t->mirror->mirror_id, c->mirror->id))
            continue;
        if (mirror_has_room(t, c->d)) {
            decide_registry_loss(c->image, t, c->d); /* Nobody has compared it with the source. */
            promote(c, t, (struct alter_mirror_partition_array){0});
        } else {
            left_count++;
        }
    }
    return left_count;
}

/* The message may quote the source. */
static struct slice printable(struct slice message, struct decision *d)
{
    size_t size = message.size < META_MIRROR_MESSAGE_MAX ? message.size : META_MIRROR_MESSAGE_MAX;
    uint8_t *to = arena_take(d->arena, size, 1);
    if (to == NULL) return slice_of_text("");

    for (size_t i = 0; i < size; i++)
        to[i] = message.data[i] >= ' ' && message.data[i] <= '~' ? message.data[i] : '?';
    return slice_of(to, size);
}

/* One leader in its epoch is enough. */
static struct refusal check_reporters(const struct meta_topic *topic,
                                      struct alter_mirror_partition_array partitions,
                                      struct decision *d)
{
    const struct alter_mirror_partition *p = partitions.items;
    struct refusal refusal = GRANTED;
    for (int32_t i = 0; i < partitions.count; i++) {
        refusal = check_leader(topic, &p[i], d);
        if (refusal.error != KAFKA_FENCED_LEADER_EPOCH) break;
    }
    return refusal;
}

static struct refusal stop_topic(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    const struct alter_mirror_topic *q = &c->requested[index];
    if (strcmp(meta_mirror_stop_name(q->stop), "unknown") == 0)
        return REFUSE(c->d, KAFKA_INVALID_REQUEST, "%d is not a reason to stop", q->stop);
    struct refusal refusal = mirror_check_topic(c, index);
    if (refusal.error == 0) refusal = check_reporters(topic, q->partitions, c->d);
    if (refusal.error != 0) return refusal;
    /* The first reason stays, unless the new one forbids to resume. */
    bool is_final =
        q->stop == MIRROR_STOP_RECREATED && topic->mirror->stop != MIRROR_STOP_RECREATED;
    if (topic->mirror->state == MIRROR_STOPPED && !is_final) return GRANTED;

    struct slice message = printable(q->message, c->d);
    struct meta_record *r = set_state(topic, MIRROR_STOPPED, c->d);
    r->mirror_topic.stop = q->stop;
    r->mirror_topic.message = message;
    r->mirror_topic.must_not_cut |= topic->mirror->state == MIRROR_REWINDING;
    decision_cause(c->d, "mirror %s: topic %s stopped: %s%s%.*s", c->mirror->name, topic->name,
                   meta_mirror_stop_text(q->stop), message.size > 0 ? ": " : "",
                   SLICE_TEXT(message));
    return GRANTED;
}

/* `offsets` are the topic's, with the changes so far. */
static struct refusal rewind_partition(const struct mirror_change *c,
                                       const struct meta_topic *topic,
                                       const struct alter_mirror_partition *p, int64_t *offsets)
{
    struct decision *d = c->d;
    if (p->offset < 0 && p->offset != MIRROR_REWIND_DONE)
        return (struct refusal){KAFKA_INVALID_REQUEST, slice_of_text("the offset is negative")};
    uint32_t number = (uint32_t)p->partition;
    bool has_offset = number < topic->mirror->rewind_count;
    if (has_offset && offsets[number] == p->offset) return GRANTED;
    struct refusal refusal = check_leader(topic, p, d);
    if (refusal.error != 0 || !has_offset) return refusal;
    if (offsets[number] != topic->mirror->rewind_offsets[number])
        return (struct refusal){KAFKA_INVALID_REQUEST,
                                slice_of_text("a partition is in the request twice")};
    /* Replicas may have truncated to the committed offset, so it never rises. */
    if (offsets[number] >= 0 && p->offset > offsets[number]) return GRANTED;

    /* The same records are copied again, so group offsets stay valid. */
    bool is_recopying = topic->mirror->logs[number].is_recopying;
    int64_t cut = topic->mirror->cut_offsets[number];
    int64_t cut_ms = is_recopying ? topic->mirror->cut_ms : d->wall_ms;
    if (!is_recopying && p->offset >= 0 && (cut < 0 || p->offset < cut)) cut = p->offset;
    struct meta_mirror_log log = mirror_log_after_rewind(c->image, topic, p);
    bool is_recopy = mirror_rewind_is_recopy(c->image, topic, p);
    if (is_recopy && !mirror_has_links(c->image))
        mirror_list_outdated(&log, &topic->partitions[number]);
    *decision_add(d, META_MIRROR_REWIND) =
        (struct meta_record){META_MIRROR_REWIND, .mirror_rewind = {topic->id, p->partition,
                                                                   p->offset, cut, cut_ms, log}};
    if (p->offset >= 0)
        mirror_fork_rewind(topic, number, p->offset, d);
    else if (is_recopy && mirror_has_links(c->image))
        mirror_fork_recopy(topic, number, offsets[number], d);
    else if (log.outdated_epoch > p->leader_epoch || log.cut_epoch > p->leader_epoch)
        mirror_begin_epoch(topic, number, 0, d);
    offsets[number] = p->offset;
    return GRANTED;
}

static struct refusal rewind_partitions(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    struct alter_mirror_partition_array partitions = c->requested[index].partitions;
    struct refusal refusal = mirror_check_topic(c, index);
    if (refusal.error != 0) return refusal;

    const struct alter_mirror_partition *p = partitions.items;
    uint32_t count = topic->mirror->rewind_count, first = c->d->count;
    if (topic->mirror->state != MIRROR_REWINDING) {
        bool is_repeated = topic->mirror->state == MIRROR_COPYING;
        for (int32_t i = 0; i < partitions.count; i++)
            is_repeated &= p[i].offset == MIRROR_REWIND_DONE;
        if (is_repeated) return GRANTED;
        return REFUSE(c->d, KAFKA_INVALID_REQUEST, "topic %s is not rewinding", topic->name);
    }
    int64_t *offsets = decision_alloc(c->d, count, sizeof *offsets);
    if (offsets == NULL)
        return (struct refusal){KAFKA_THROTTLING_QUOTA_EXCEEDED,
                                slice_of_text("the request has too many topics")};

    memcpy(offsets, topic->mirror->rewind_offsets, count * sizeof *offsets);
    for (int32_t i = 0; i < partitions.count; i++)
        mirror_change_refuse(c, index, rewind_partition(c, topic, &p[i], offsets));
    if (c->d->count == first) return GRANTED;

    uint32_t done_count = 0;
    for (uint32_t i = 0; i < count; i++) done_count += offsets[i] == MIRROR_REWIND_DONE;
    if (done_count == count) (void)set_state(topic, MIRROR_COPYING, c->d);
    decision_cause(c->d, "mirror %s: topic %s has rewound %u of %u partitions", c->mirror->name,
                   topic->name, done_count, count);
    return GRANTED;
}

static struct refusal change_logs(const struct mirror_change *c, uint32_t index)
{
    struct refusal refusal = mirror_check_topic(c, index);
    if (refusal.error == 0) refusal = mirror_check_room(c->topics[index], c->d);
    if (refusal.error != 0) return refusal;
    if (c->request->action == MIRROR_REPORT) return mirror_logs_report(c, index);

    mirror_logs_accept_gaps(c, index);
    return GRANTED;
}

void mirror_change_states(const struct mirror_change *c)
{
    /* clang-format off */
    static const struct {
        struct refusal (*decide)(const struct mirror_change *c, uint32_t index);
        const char *text;
    } ACTIONS[] = {
        [MIRROR_RESUME]    = {resume_topic,      "resumed"},
        [MIRROR_REWIND]    = {rewind_topic,      "are read-only, and rewind to their source"},
        [MIRROR_PROMOTE]   = {promote_topic,     "promoted"},
        [MIRROR_STOP]      = {stop_topic,        "stopped"},
        [MIRROR_REWIND_TO] = {rewind_partitions, "have rewound partitions"},
        [MIRROR_REPORT]    = {change_logs,       "have links, gaps, doubts or proofs"},
        [MIRROR_ACCEPT_GAPS] = {change_logs,     "have their gaps accepted"},
        [MIRROR_FENCE]     = {mirror_fence,      "are fenced for a switch"},
        [MIRROR_UNFENCE]   = {mirror_unfence,    "are no longer fenced"},
    };
    /* clang-format on */
    size_t action = (size_t)c->request->action;
    CHECK(action < sizeof ACTIONS / sizeof ACTIONS[0]);
    CHECK(ACTIONS[action].decide != NULL);

    bool cancels = action == MIRROR_RESUME && c->topic_count > 0 &&
                   find_key(&c->requested[0], MIRROR_CANCEL) != NULL;
    uint32_t changed_count = 0;
    for (uint32_t i = 0; i < c->topic_count; i++) {
        uint32_t first = c->d->count;
        if (c->results[i].error_code == 0) mirror_change_refuse(c, i, ACTIONS[action].decide(c, i));
        changed_count += c->d->count > first;
    }
    if (changed_count > 1 && c->mirror == NULL)
        decision_cause(c->d, "%u topics %s", changed_count, ACTIONS[action].text);
    else if (changed_count > 1)
        decision_cause(c->d, "mirror %s: %u topics %s", c->mirror->name, changed_count,
                       cancels ? "have their switch cancelled" : ACTIONS[action].text);
}

/* ---- For other decisions ---- */

struct refusal mirror_check_deletion(const struct meta_image *image, const struct meta_topic *topic,
                                     struct decision *d)
{
    if (!meta_topic_is_mirrored(topic) || topic->mirror->state == MIRROR_STOPPED) return GRANTED;

    const struct meta_mirror *mirror = meta_mirror_by_id(image, topic->mirror->mirror_id);
    CHECK(mirror != NULL);
    struct mirror_settings settings = mirror_settings_of(mirror);
    if (mirror_setting_number(settings, "mirror.paused") != 0) return GRANTED;

    struct mirror_filter *filter = mirror_filter_open(settings, "mirror.topics");
    bool is_selected = filter != NULL && mirror_filter_selects(filter, slice_of_text(topic->name));
    if (filter != NULL) mirror_filter_close(filter);
    if (!is_selected) return GRANTED;
    return REFUSE(d, KAFKA_POLICY_VIOLATION,
                  "mirror %s copies this topic, and would create it again; first exclude it "
                  "(`jackdaw mirror alter %s --exclude PATTERN`), promote it, or pause the mirror",
                  mirror->name, mirror->name);
}

bool mirror_maybe_promote_restored(const struct meta_image *image, const struct meta_topic *topic,
                                   struct decision *d)
{
    if (!meta_topic_is_mirrored(topic)) return false;
    const struct meta_mirror *mirror = meta_mirror_by_id(image, topic->mirror->mirror_id);
    if (mirror != NULL && !mirror->is_promoted) return false;

    decide_registry_loss(image, topic, d);
    (void)set_state(topic, MIRROR_PROMOTED, d);
    return true;
}

void mirror_stop_recovered(const struct meta_topic *topic, struct decision *d)
{
    if (!meta_topic_is_mirrored(topic) || topic->mirror->state == MIRROR_STOPPED) return;

    struct meta_record *r = set_state(topic, MIRROR_STOPPED, d);
    r->mirror_topic.stop = MIRROR_STOP_RECOVERED;
    if (topic->mirror->state == MIRROR_REWINDING)
        r->mirror_topic.message = slice_of_text("it was rewinding");
}
