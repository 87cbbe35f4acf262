#include "broker/coordinator/confirmation.h"
#include "broker/groups/entries.h"
#include "broker/groups/mirrored.h"
#include "broker/groups/requests.h"
#include "broker/groups/responses.h"
#include "broker/groups/results.h"
#include "broker/groups/writes.h"
#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/groups/offset_delete.h"
#include "proto/msg/groups/offset_fetch.h"

#define FETCH_BATCHED 8
#define FETCH_WITH_IDS 10
#define NO_OFFSET (-1)

/* ---- OffsetFetch ---- */

struct fetch_mode {
    bool by_id;
    bool requires_stable;
};

static bool is_current(const struct offset_partition *e, const struct meta_topic *topic)
{
    return e != NULL && offset_is_of_topic(e, topic != NULL ? &topic->id : NULL);
}

static bool must_wait(const struct offset_partition *e, const struct meta_topic *topic,
                      struct fetch_mode mode)
{
    if (e == NULL || !mode.requires_stable) return false;
    return offset_is_unstable(e, topic != NULL ? topic->id : (struct uuid){0});
}

static struct offset_fetch_response_group_partition fetched(int32_t partition,
                                                            const struct offset_partition *e,
                                                            const struct meta_topic *topic,
                                                            int16_t error)
{
    struct offset_fetch_response_group_partition out = {
        .partition_index = partition,
        .committed_offset = NO_OFFSET,
        .committed_leader_epoch = -1,
        .metadata = slice_of_text(""),
        .error_code = error,
    };
    if (e == NULL) return out;
    int64_t cut = topic != NULL ? mirrored_offset_cut(e, topic) : -1;
    out.committed_offset = cut >= 0 ? cut : e->value.offset;
    out.committed_leader_epoch = cut >= 0 ? -1 : e->value.leader_epoch;
    out.metadata = e->value.metadata;
    return out;
}

/* Fetches the offsets of one requested topic, in the format of the newest version. */
static bool fetch_named(struct groups *gs, const struct group_entry *e, struct fetch_mode mode,
                        const struct offset_fetch_request_group_topic *requested,
                        struct offset_fetch_response_group_topic *out)
{
    const struct meta_topic *topic = mode.by_id ? meta_topic_by_id(gs->image, requested->topic_id)
                                                : meta_topic_by_name(gs->image, requested->name);
    struct slice name = requested->name;
    if (mode.by_id) name = topic != NULL ? slice_of_text(topic->name) : slice_of_text("");
    int16_t error = mode.by_id && topic == NULL ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_NONE;
    const int32_t *numbers = requested->partition_indexes.items;
    int32_t count = requested->partition_indexes.count;
    struct offset_fetch_response_group_partition *parts =
        arena_take(&gs->base.arena, (size_t)count, sizeof *parts);
    if (parts == NULL) return false;
    for (int32_t i = 0; i < count; i++) {
        const struct offset_partition *at =
            e != NULL && error == 0 ? offsets_find(&e->offsets, name, numbers[i]) : NULL;
        parts[i] = must_wait(at, topic, mode)
                       ? fetched(numbers[i], NULL, topic, KAFKA_UNSTABLE_OFFSET_COMMIT)
                       : fetched(numbers[i], is_current(at, topic) ? at : NULL, topic, error);
    }
    *out = (struct offset_fetch_response_group_topic){
        .name = requested->name, .topic_id = requested->topic_id, .partitions = {parts, count}};
    return true;
}

static bool fetch_topic(struct groups *gs, const struct offset_topic *t, struct fetch_mode mode,
                        struct offset_fetch_response_group_topic *out)
{
    const struct meta_topic *topic = meta_topic_by_name(gs->image, t->name);
    struct offset_fetch_response_group_partition *parts =
        arena_take(&gs->base.arena, HASH_COUNT(t->partitions), sizeof *parts);
    if (parts == NULL) return false;
    int32_t count = 0;
    struct offset_partition *at;
    for (at = t->partitions; at != NULL; at = at->hh.next) {
        if (must_wait(at, topic, mode)) {
            parts[count++] = fetched(at->partition, NULL, topic, KAFKA_UNSTABLE_OFFSET_COMMIT);
        } else if (is_current(at, topic)) {
            parts[count++] = fetched(at->partition, at, topic, KAFKA_NONE);
        }
    }
    *out =
        (struct offset_fetch_response_group_topic){.name = t->name, .partitions = {parts, count}};
    if (topic != NULL) out->topic_id = topic->id;
    return true;
}

static bool fetch_all(struct groups *gs, const struct group_entry *e, struct fetch_mode mode,
                      struct offset_fetch_response_group *out)
{
    if (e == NULL) return true;
    struct offset_fetch_response_group_topic *topics =
        arena_take(&gs->base.arena, HASH_COUNT(e->offsets.topics), sizeof *topics);
    if (topics == NULL) return false;
    int32_t count = 0;
    struct offset_topic *t;
    for (t = e->offsets.topics; t != NULL; t = t->hh.next) {
        if (!fetch_topic(gs, t, mode, &topics[count])) return false;
        bool is_named = !mode.by_id || !uuid_is_zero(topics[count].topic_id);
        if (topics[count].partitions.count > 0 && is_named) count++;
    }
    out->topics = (struct offset_fetch_response_group_topic_array){topics, count};
    return true;
}

/* Validates the member ID and epoch for the consumer protocol. An unknown group is no error; it has
 * no offsets. */
static int16_t check_fetch(const struct group_entry *e, const struct offset_fetch_request_group *q)
{
    if (q->member_id.data == NULL && q->member_epoch < 0) return KAFKA_NONE;
    if (e == NULL || entry_kind(e)->check_fetch == NULL) return KAFKA_NONE;
    return entry_kind(e)->check_fetch(e, q->member_id, q->member_epoch);
}

static bool fetch_group(struct groups *gs, struct group_request *req,
                        const struct offset_fetch_request_group *requested, bool requires_stable,
                        struct offset_fetch_response_group *out)
{
    struct fetch_mode mode = {.by_id = req->base.version.number >= FETCH_WITH_IDS,
                              .requires_stable = requires_stable && !CANARY(txn_offsets_stable)};
    *out = (struct offset_fetch_response_group){.group_id = requested->group_id};
    const struct group_coordinator *c =
        request_coordinator(gs, req, requested->group_id, &out->error_code);
    if (c == NULL) return true;
    coordinator_note_read(&req->base, &c->base);
    const struct group_entry *e = entry_find(c, requested->group_id);
    out->error_code = check_fetch(e, requested);
    if (out->error_code != KAFKA_NONE) return true;
    if (requested->topics.count < 0) return fetch_all(gs, e, mode, out);

    const struct offset_fetch_request_group_topic *from = requested->topics.items;
    struct offset_fetch_response_group_topic *topics =
        arena_take(&gs->base.arena, (size_t)requested->topics.count, sizeof *topics);
    if (topics == NULL) return false;
    for (int32_t i = 0; i < requested->topics.count; i++) {
        if (!fetch_named(gs, e, mode, &from[i], &topics[i])) return false;
    }
    out->topics = (struct offset_fetch_response_group_topic_array){topics, requested->topics.count};
    return true;
}

/* Versions before 8 ask for one group. */
static bool upgrade(struct groups *gs, const struct offset_fetch_request *q,
                    struct offset_fetch_request_group *out)
{
    *out = (struct offset_fetch_request_group){.group_id = q->group_id, .member_epoch = -1};
    out->topics.count = q->topics.count;
    if (q->topics.count < 0) return true;
    const struct offset_fetch_request_topic *from = q->topics.items;
    struct offset_fetch_request_group_topic *topics =
        arena_take(&gs->base.arena, (size_t)q->topics.count, sizeof *topics);
    if (topics == NULL) return false;
    for (int32_t i = 0; i < q->topics.count; i++) {
        topics[i].name = from[i].name;
        topics[i].partition_indexes = from[i].partition_indexes;
    }
    out->topics.items = topics;
    return true;
}

static bool downgrade(struct groups *gs, const struct group_request *req,
                      const struct offset_fetch_request *q,
                      const struct offset_fetch_response_group *group,
                      struct offset_fetch_response *out)
{
    out->error_code = group->error_code;
    const struct offset_fetch_response_group_topic *from = group->topics.items;
    struct offset_fetch_response_topic *topics =
        arena_take(&gs->base.arena, (size_t)group->topics.count, sizeof *topics);
    if (topics == NULL) return false;
    for (int32_t i = 0; i < group->topics.count; i++) {
        int32_t count = from[i].partitions.count;
        const struct offset_fetch_response_group_partition *p = from[i].partitions.items;
        struct offset_fetch_response_partition *parts =
            arena_take(&gs->base.arena, (size_t)count, sizeof *parts);
        if (parts == NULL) return false;
        for (int32_t n = 0; n < count; n++) {
            parts[n] = (struct offset_fetch_response_partition){
                .partition_index = p[n].partition_index,
                .committed_offset = p[n].committed_offset,
                .committed_leader_epoch = p[n].committed_leader_epoch,
                .metadata = p[n].metadata,
                .error_code = p[n].error_code,
            };
        }
        topics[i] = (struct offset_fetch_response_topic){.name = from[i].name,
                                                         .partitions = {parts, count}};
    }
    out->topics = (struct offset_fetch_response_topic_array){topics, group->topics.count};
    /* Version 1 has no top-level error code, so each partition gets the error. */
    if (group->error_code == KAFKA_NONE || req->base.version.number >= 2) return true;
    struct offset_fetch_request_group requested;
    if (!upgrade(gs, q, &requested)) return false;
    const struct offset_fetch_request_group_topic *wanted = requested.topics.items;
    topics = arena_take(&gs->base.arena, (size_t)requested.topics.count, sizeof *topics);
    if (topics == NULL) return false;
    for (int32_t i = 0; i < requested.topics.count; i++) {
        int32_t count = wanted[i].partition_indexes.count;
        const int32_t *numbers = wanted[i].partition_indexes.items;
        struct offset_fetch_response_partition *parts =
            arena_take(&gs->base.arena, (size_t)count, sizeof *parts);
        if (parts == NULL) return false;
        for (int32_t n = 0; n < count; n++) {
            parts[n] = (struct offset_fetch_response_partition){.partition_index = numbers[n],
                                                                .committed_offset = NO_OFFSET,
                                                                .metadata = slice_of_text(""),
                                                                .error_code = group->error_code};
        }
        topics[i] = (struct offset_fetch_response_topic){.name = wanted[i].name,
                                                         .partitions = {parts, count}};
    }
    out->topics = (struct offset_fetch_response_topic_array){topics, requested.topics.count};
    return true;
}

static bool answer_fetch(struct groups *gs, struct group_request *req)
{
    struct offset_fetch_request q;
    struct offset_fetch_response response;
    if (!group_request_decode(gs, req, &q)) return false;
    kafka_defaults(&schema_offset_fetch_response, &response);
    if (req->base.version.number < FETCH_BATCHED) {
        struct offset_fetch_request_group requested;
        struct offset_fetch_response_group group;
        if (!upgrade(gs, &q, &requested) ||
            !fetch_group(gs, req, &requested, q.require_stable, &group))
            return false;
        if (!downgrade(gs, req, &q, &group, &response)) return false;
        coordinator_respond_confirmed(&gs->base, &req->base, &response);
        return true;
    }
    const struct offset_fetch_request_group *requested = q.groups.items;
    struct offset_fetch_response_group *groups =
        arena_take(&gs->base.arena, (size_t)q.groups.count, sizeof *groups);
    if (groups == NULL) return false;
    int32_t count = 0;
    for (int32_t i = 0; i < q.groups.count; i++) {
        if (!coordinator_request_owns(&gs->base, &req->base, requested[i].group_id)) continue;
        if (!fetch_group(gs, req, &requested[i], q.require_stable, &groups[count++])) return false;
    }
    response.groups = (struct offset_fetch_response_group_array){groups, count};
    coordinator_respond_confirmed(&gs->base, &req->base, &response);
    return true;
}

void request_offset_fetch(struct groups *gs, struct group_request *req)
{
    if (!answer_fetch(gs, req)) respond_nothing(gs, req);
}

/* ---- OffsetDelete ---- */

static void refuse_delete(struct groups *gs, struct group_request *req, int16_t error)
{
    struct offset_delete_response response = {.error_code = error};
    respond(gs, req, &response);
}

static int16_t check_delete(struct groups *gs, const struct group_request *req,
                            struct slice group_id, struct group_entry **out)
{
    int16_t error = KAFKA_NONE;
    if (group_id.size == 0) return KAFKA_INVALID_GROUP_ID;
    struct group_coordinator *c = request_coordinator(gs, req, group_id, &error);
    if (c == NULL) return error;
    *out = entry_find(c, group_id);
    if (*out == NULL) return KAFKA_GROUP_ID_NOT_FOUND;
    if ((*out)->is_deleting) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    const struct group_kind *kind = entry_kind(*out);
    return kind->check_delete != NULL ? kind->check_delete(*out) : KAFKA_NONE;
}

static int16_t delete_one(struct groups *gs, struct group_write *w,
                          const struct offset_delete_request_topic *t, int32_t partition)
{
    const struct meta_topic *topic = meta_topic_by_name(gs->image, t->name);
    bool has_value = offsets_find(&w->entry->offsets, t->name, partition) != NULL;
    bool is_partition =
        topic != NULL && partition >= 0 && (uint32_t)partition < topic->partition_count;
    if (!is_partition && !has_value) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (entry_member_count(w->entry) > 0 && entry_kind(w->entry)->may_subscribe(w->entry, t->name))
        return KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
    if (has_value) write_add_deletion(w, t->name, partition);
    return KAFKA_NONE;
}

void request_offset_delete(struct groups *gs, struct group_request *req)
{
    struct offset_delete_request q;
    if (!group_request_decode(gs, req, &q)) {
        respond_nothing(gs, req);
        return;
    }
    struct group_entry *e = NULL;
    int16_t error = check_delete(gs, req, q.group_id, &e);
    if (error != KAFKA_NONE) {
        refuse_delete(gs, req, error);
        return;
    }
    const struct offset_delete_request_topic *topics = q.topics.items;
    uint32_t count = 0;
    for (int32_t i = 0; i < q.topics.count; i++) count += (uint32_t)topics[i].partitions.count;
    results_begin(req, count);
    struct group_write *w = write_new(e, req);
    w->error_count = count;
    uint32_t at = 0;
    for (int32_t i = 0; i < q.topics.count; i++) {
        const struct offset_delete_request_partition *parts = topics[i].partitions.items;
        for (int32_t n = 0; n < topics[i].partitions.count; n++) {
            req->errors[at++] = delete_one(gs, w, &topics[i], parts[n].partition_index);
        }
    }
    if (w->base.record_count > 0) {
        req->pending = 1;
        write_queue(w);
        return;
    }
    write_free(w);
    results_respond(gs, req);
}
