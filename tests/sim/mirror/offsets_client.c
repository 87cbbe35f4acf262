/* The client that commits and fetches group offsets without being a member. The metadata of an
 * offset is the name of the client that has committed it. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/mirror/mirror_clients.h"
#include "tests/sim/oracles/true_time.h"

#define PAUSE_MS 100
#define SINCE_BATCHED 8 /* Of OffsetFetch. */
#define NO_BROKER UINT32_MAX

enum group_kind { GROUP_STAYING, GROUP_MOVED, GROUP_OF_MEMBERS, GROUP_COUNT };

static const char *const GROUP_IDS[GROUP_COUNT] = {CONFIGURED_GROUP, "m1", "g0"};

struct offsets_client {
    struct client c; /* First. */
    struct mirror_history *m;
    uint64_t next_ms;
    uint32_t coordinators[GROUP_COUNT];
    int64_t tried[CLUSTER_PARTITIONS_MAX]; /* Of GROUP_MOVED. */
    int64_t acked[CLUSTER_PARTITIONS_MAX];
    uint64_t acked_us[CLUSTER_PARTITIONS_MAX]; /* When that commit was sent. */
    int64_t unanswered[CLUSTER_PARTITIONS_MAX]; /* The lowest commit without a response. */
    int64_t fetched[CLUSTER_PARTITIONS_MAX]; /* Of GROUP_STAYING. */
    uint64_t fetched_us[CLUSTER_PARTITIONS_MAX];
    uint64_t stored_us[CLUSTER_PARTITIONS_MAX]; /* When its last successful commit was sent, */
    uint64_t ended_us[CLUSTER_PARTITIONS_MAX];  /* and when its last commit ended in any way. */
    int64_t copied[GROUP_COUNT][CLUSTER_PARTITIONS_MAX]; /* -1: the offset is no copy. */
    uint64_t copied_us[GROUP_COUNT][CLUSTER_PARTITIONS_MAX];

    /* Of the request in flight. */
    bool is_waiting;
    enum group_kind group;
    uint32_t number;
    uint64_t sent_us;
};

static struct offsets_client *offsets_of(struct client *c)
{
    return (struct offsets_client *)c;
}

static const struct part_info *log_of(struct offsets_client *o, const struct client_topic *t,
                                      uint32_t number)
{
    uint32_t part = history_part(o->c.history, t->id, t->name, (int32_t)number);
    return &o->c.history->parts[part];
}

static struct group_sender sender_of(struct offsets_client *o)
{
    return (struct group_sender){.c = &o->c,
                                 .coordinator = o->coordinators[o->group],
                                 .group_id = GROUP_IDS[o->group],
                                 .instance = "",
                                 .generation = -1};
}

static bool is_ahead(const struct offsets_client *o, uint32_t group, const struct part_info *log)
{
    int64_t offset = o->copied[group][log->number];
    return o->c.cluster->options.mirror.is_target && offset > log->copy.end &&
           offset > log->copy.start;
}

/* Returns -1 if the group commits nothing here now. GROUP_MOVED goes on at the source, where it is
 * sometimes ahead. */
static int64_t draw_offset(struct offsets_client *o, const struct part_info *log)
{
    struct prng *prng = &o->c.prng;
    int64_t end = log->committed_end;
    if (o->c.is_quiet || o->group == GROUP_OF_MEMBERS) return -1;
    if (o->group == GROUP_STAYING) {
        if (log->copy.is_mirrored || is_ahead(o, GROUP_STAYING, log)) return -1;
        return prng_chance(prng, 1, 8) ? (int64_t)prng_range(prng, 0, (uint64_t)end) : end;
    }
    if (!o->c.cluster->options.mirror.is_target && !prng_chance(prng, 1, 8)) end /= 2;
    if (o->tried[o->number] < end) o->tried[o->number] = end;
    return o->tried[o->number];
}

static bool send_request(struct offsets_client *o)
{
    struct client *c = &o->c;
    const struct client_topic *t = group_topic(c);
    if (t == NULL || t->partition_count == 0) return false;

    o->group = (enum group_kind)prng_range(&c->prng, 0, GROUP_COUNT - 1);
    if (o->group == GROUP_OF_MEMBERS && !c->cluster->options.mirror.is_target)
        o->group = GROUP_STAYING;
    if (o->coordinators[o->group] == NO_BROKER)
        return group_send_coordinator(c, COORDINATOR_GROUP, GROUP_IDS[o->group]);

    struct group_sender who = sender_of(o);
    o->number = (uint32_t)prng_range(&c->prng, 0, t->partition_count - 1);
    int64_t offset = prng_chance(&c->prng, 1, 2) ? draw_offset(o, log_of(o, t, o->number)) : -1;
    if (offset >= 0) {
        who.member_id = "";
        return group_send_commit(&who, t, o->number, offset);
    }
    int32_t numbers[CLUSTER_PARTITIONS_MAX];
    for (uint32_t i = 0; i < t->partition_count; i++) numbers[i] = (int32_t)i;
    return group_send_fetch(&who, t, (struct i32_array){numbers, (int32_t)t->partition_count});
}

/* A reversal removes it if the failover came before its copy. */
static bool has_setting(const struct oracles *of)
{
    return meta_config_find(&of->committed_image, META_CONFIG_GROUP, CONFIGURED_GROUP,
                            CONFIGURED_KEY) != NULL;
}

static void check_offset(struct offsets_client *o, const struct client_topic *t,
                         const struct offset_fetch_response_group_partition *p)
{
    struct client *c = &o->c;
    uint32_t number = (uint32_t)p->partition_index;
    const struct part_info *log = log_of(o, t, number);
    int64_t offset = p->committed_offset;
    bool is_copy = offset >= 0 && !slice_equal(p->metadata, slice_of_text(c->name));
    if (o->group == GROUP_OF_MEMBERS && p->metadata.size >= 2 &&
        memcmp(p->metadata.data, "b.", 2) == 0)
        is_copy = false; /* A member of this cluster has committed it. */
    o->m->counts->offsets_copied += is_copy;
    o->copied[o->group][number] = is_copy ? offset : -1;
    o->copied_us[o->group][number] = o->sent_us;
    /* While a log is copied again, the offsets stay until the next round or the promotion. */
    bool is_from_before =
        log->copy.is_cut || offset <= log->copy.cut_offset || offset <= log->copy.recopied_end;
    /* A rewind does not wait until the coordinators have committed the lowered offsets. */
    is_from_before |= log->copy.is_mirrored && offset <= log->copy.common_end;
    struct excused what = {c->cluster, t->name, log->number, log->committed_end, offset};
    if (is_copy && offset > log->committed_end && offset > log->copy.start &&
        !(is_from_before && exception_use(EXCEPTION_offsets_ahead, what))) {
        sim_violation(c->cluster->sim,
                      "[ahead] %s has the copied offset %" PRId64 " for %s-%u, whose committed log "
                      "ends at %" PRId64,
                      GROUP_IDS[o->group], offset, t->name, number, log->committed_end);
    }
    if (o->group == GROUP_STAYING && is_copy && c->cluster->options.mirror.is_target &&
        has_setting(o->m->source) && !has_setting(o->m->own)) {
        sim_violation(c->cluster->sim, "[settings] %s has a copied offset, but lacks %s",
                      CONFIGURED_GROUP, CONFIGURED_KEY);
    }
    if (o->group == GROUP_STAYING) {
        o->fetched[number] = offset;
        o->fetched_us[number] = o->sent_us;
    }
    if (o->group != GROUP_MOVED || !c->cluster->options.mirror.is_target) return;

    /* The topic was rewound. A partition that was added after the promotion has no own_epoch. */
    if (log->copy.is_mirrored && log_of(o, t, 0)->copy.own_epoch > 0) return;

    o->m->counts->offsets_kept += offset > 0 && !is_copy && log->copy.is_mirrored;
    if (o->tried[number] < offset) o->tried[number] = offset;
    if (offset >= o->acked[number] || o->acked[number] == 0) return;
    uint64_t retention_us = c->cluster->options.broker.groups.retention_minutes * 60000000ull;
    bool has_expired = sim_now_us(c->cluster->sim) >= o->acked_us[number] + retention_us;
    /* The promotion has cut a log that was being copied again. */
    const struct meta_mirror_topic *m =
        meta_topic_by_id(&o->m->own->committed_image, t->id)->mirror;
    bool is_cut = !log->copy.is_mirrored && log->copy.recopied_end > 0 && number < m->cut_count &&
                  m->cut_offsets[number] >= 0 && offset >= m->cut_offsets[number];
    if (offset >= o->unanswered[number] || has_expired) return;
    what.from = offset;
    what.to = o->acked[number];
    if (is_cut && exception_use(EXCEPTION_offsets_ahead, what)) return;
    sim_violation(c->cluster->sim,
                  "[setback] %s has the offset %" PRId64
                  " for %s-%u, after it has committed %" PRId64 " here",
                  GROUP_IDS[o->group], offset, t->name, number, o->acked[number]);
}

static int16_t on_fetched(struct offsets_client *o, const struct offset_fetch_response *m)
{
    const struct offset_fetch_response_group *group = m->groups.items;
    const struct client_topic *t = group_topic(&o->c);
    CHECK(m->groups.count == 1);
    if (group->error_code != KAFKA_NONE || t == NULL) return group->error_code;

    const struct offset_fetch_response_group_topic *topic = group->topics.items;
    const struct offset_fetch_response_group_partition *parts = topic->partitions.items;
    for (int32_t i = 0; i < topic->partitions.count; i++) {
        if (parts[i].error_code == KAFKA_NONE) check_offset(o, t, &parts[i]);
    }
    return KAFKA_NONE;
}

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    struct offsets_client *o = offsets_of(c);
    (void)broker;
    (void)context;
    o->is_waiting = false;

    int16_t error = KAFKA_NETWORK_EXCEPTION;
    if (message != NULL && api == KAFKA_API_FIND_COORDINATOR)
        error = group_parse_coordinator(c, message, &o->coordinators[o->group]);
    if (message != NULL && api == KAFKA_API_OFFSET_FETCH) error = on_fetched(o, message);
    if (message != NULL && api == KAFKA_API_OFFSET_COMMIT) {
        error = group_parse_commit(message);
        if (error == KAFKA_NONE && o->group == GROUP_MOVED) {
            o->acked[o->number] = o->tried[o->number];
            o->acked_us[o->number] = o->sent_us;
        }
    }
    if (api == KAFKA_API_OFFSET_COMMIT && o->group == GROUP_STAYING) {
        if (error == KAFKA_NONE) o->stored_us[o->number] = o->sent_us;
        o->ended_us[o->number] = sim_now_us(c->cluster->sim);
    }
    if (error != KAFKA_NONE) o->coordinators[o->group] = NO_BROKER;
    /* A commit without a response may arrive after later ones, and so lower the offset. */
    if (message == NULL && api == KAFKA_API_OFFSET_COMMIT && o->group == GROUP_MOVED &&
        o->tried[o->number] < o->unanswered[o->number])
        o->unanswered[o->number] = o->tried[o->number];
}

static uint64_t turn(struct client *c)
{
    struct offsets_client *o = offsets_of(c);
    uint64_t now = env_now_ms(c->env);
    if (o->is_waiting) return ENV_NEVER;
    if (now < o->next_ms) return o->next_ms;

    o->sent_us = sim_now_us(c->cluster->sim);
    o->is_waiting = send_request(o);
    o->next_ms = now + prng_range(&c->prng, 1, 2 * PAUSE_MS);
    return o->next_ms;
}

static void close_offsets(struct client *c)
{
    free(c);
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_offsets};

bool offsets_client_fetched(const struct client *c, uint32_t number, uint64_t since_us,
                            int64_t *offset)
{
    const struct offsets_client *o = (const struct offsets_client *)(const void *)c;
    *offset = o->fetched[number];
    return o->fetched_us[number] > since_us;
}

bool offsets_client_looks_later(const struct client *c, uint32_t number, uint64_t rewound_us)
{
    const struct offsets_client *o = (const struct offsets_client *)(const void *)c;
    int64_t age_ms = ((int64_t)rewound_us - (int64_t)o->ended_us[number]) / 1000;
    int64_t error_ms = (age_ms > 1 ? age_ms : 1) - 2 * c->cluster->options.world.wall_skew_max_ms;
    struct excused what = {c->cluster, GROUP_TOPIC, (int32_t)number, .from = o->fetched[number]};
    return o->ended_us[number] > 0 &&
           true_time_excuses(PERIOD_DOUBTED, o->stored_us[number], error_ms, what);
}

bool offsets_client_has_none_ahead(struct client *c, uint64_t since_us, char *why, size_t size)
{
    struct offsets_client *o = offsets_of(c);
    const struct meta_topic *t =
        meta_topic_by_name(&o->m->own->committed_image, slice_of_text(GROUP_TOPIC));
    for (uint32_t i = 0; i < t->partition_count; i++) {
        uint32_t part = history_part(c->history, t->id, t->name, (int32_t)i);
        const struct part_info *log = &c->history->parts[part];
        for (uint32_t g = 0; g < GROUP_COUNT && log->copy.recopied_end > log->copy.end; g++) {
            if (o->copied_us[g][i] > since_us && !is_ahead(o, g, log)) continue;
            (void)snprintf(why, size,
                           "%s has the copied offset %" PRId64 " for %s-%u, whose copy ends at "
                           "%" PRId64,
                           GROUP_IDS[g], o->copied[g][i], t->name, i, log->copy.end);
            return false;
        }
    }
    return true;
}

struct client *offsets_client_open(struct mirror_history *m)
{
    struct offsets_client *o = zeroed(sizeof *o);
    o->c.kind = &kind;
    o->m = m;
    client_open(&o->c, m->own->cluster, m->own->history, "offsets", 13200);
    client_require_version(&o->c, KAFKA_API_OFFSET_FETCH, SINCE_BATCHED);
    for (uint32_t i = 0; i < GROUP_COUNT; i++) o->coordinators[i] = NO_BROKER;
    for (uint32_t i = 0; i < CLUSTER_PARTITIONS_MAX; i++) o->unanswered[i] = INT64_MAX;
    return &o->c;
}
