#include "tests/sim/tiered/tier_client.h"

#include <inttypes.h>

#include "broker/partition/steps/tier.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/cluster/alter_log_dirs.h"
#include "proto/msg/cluster/elect_leaders.h"
#include "proto/msg/data/list_offsets.h"
#include "proto/msg/data/offset_for_leader_epoch.h"
#include "tests/sim/ledger/ledger.h"

#define PAUSE_MAX_MS 300
#define NO_PART UINT32_MAX
#define MODE_KEYS 5

/* The offsets of the replica when a request was sent to it. They only rise. */
struct known_offsets {
    int64_t start; /* 0, unless the metadata decide it. */
    int64_t local_start;
    int64_t tier_end;
    int64_t high_watermark;
};

struct tier_client {
    struct client c; /* First. */
    struct tier_history *tiers;
    uint64_t next_ms;
    uint64_t switch_ms;
    uint32_t elected_part;
    bool sets_pause;
    bool wants_pause; /* Of the balancer. */
    /* Of the request in flight. */
    bool is_waiting;
    uint32_t part;
    int64_t timestamp;
    int32_t epoch;
    struct known_offsets known;
};

static struct tier_client *tier_client_of(struct client *c)
{
    return (struct tier_client *)c;
}

/* ---- Switches, moves and elections ---- */

enum mode { MODE_ON, MODE_READ_ONLY, MODE_OFF };

static const struct {
    const char *key;
    const char *values[MODE_OFF + 1]; /* NULL: the cluster's default. */
} MODES[MODE_KEYS] = {
    {"remote.storage.enable", {"true", "true", "false"}},
    {"remote.log.copy.disable", {"false", "true", "false"}},
    {"remote.log.delete.on.disable", {"false", "false", "true"}},
    {"local.retention.bytes", {NULL, "-2", "-2"}},
    {"local.retention.ms", {NULL, "-2", "-2"}},
};

static bool send_switch(struct tier_client *t)
{
    struct client *c = &t->c;
    uint32_t index = (uint32_t)prng_range(&c->prng, 0, c->cluster->options.topic_count - 1);
    enum mode mode =
        prng_chance(&c->prng, 3, 5) ? MODE_ON : (enum mode)prng_range(&c->prng, 1, MODE_OFF);
    struct incremental_alter_configs_request_config configs[MODE_KEYS];
    for (uint32_t i = 0; i < MODE_KEYS; i++) {
        const char *value = MODES[i].values[mode];
        configs[i] = (struct incremental_alter_configs_request_config){
            .name = slice_of_text(MODES[i].key),
            .config_operation = value == NULL ? CONFIG_OP_DELETE : CONFIG_OP_SET,
            .value = value == NULL ? (struct slice){0} : slice_of_text(value)};
    }
    char name[] = {'t', (char)('0' + index), '\0'};
    struct incremental_alter_configs_request_resource resource = {
        .resource_type = CONFIG_RESOURCE_TOPIC,
        .resource_name = slice_of_text(name),
        .configs = {configs, MODE_KEYS}};
    struct incremental_alter_configs_request q = {.resources = {&resource, 1}};
    bool drops_copy = mode == MODE_READ_ONLY && cluster_compacts(c->cluster, name);
    if (mode == MODE_OFF || drops_copy) ledger_asked_untier(c->cluster, name);
    return client_send(c, client_any_broker(c), KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q, NULL,
                       true);
}

static void on_switched(struct tier_client *t, const struct incremental_alter_configs_response *m)
{
    const struct altered_resource *r = m->responses.items;
    t->tiers->counts.switches += r->error_code == KAFKA_NONE;
    if (r->error_code != KAFKA_INVALID_CONFIG) return;
    sim_violation(t->c.cluster->sim, "[answers] a switch of tiering is refused: %.*s",
                  (int)r->error_message.size, (const char *)r->error_message.data);
}

static bool send_move(struct tier_client *t)
{
    struct client *c = &t->c;
    int32_t number = (int32_t)prng_range(&c->prng, 0, c->cluster->options.partition_count[0] - 1);
    struct alter_log_dirs_request_topic topic = {.name = slice_of_text("t0"),
                                                 .partitions = {&number, 1}};
    const char *path = prng_chance(&c->prng, 1, 2) ? CLUSTER_LOG_DIR : CLUSTER_LOG_DIR_2;
    struct alter_log_dirs_request_dir dir = {.path = slice_of_text(path), .topics = {&topic, 1}};
    struct alter_log_dirs_request q = {.dirs = {&dir, 1}};
    t->tiers->counts.dir_moves++;
    return client_send(c, client_any_broker(c), KAFKA_API_ALTER_REPLICA_LOG_DIRS, &q, NULL, true);
}

static bool send_election(struct tier_client *t)
{
    const struct history *h = t->c.history;
    const struct part_info *log = &h->parts[t->elected_part];
    int32_t id = tier_history_part(t->tiers, t->elected_part)->unclean_leader;
    if (log->leaderships[log->leadership_count - 1].leader == id) {
        t->elected_part = NO_PART;
        return false;
    }
    int32_t number = log->number;
    struct elect_leaders_request_topic topic = {.topic = slice_of_text(h->topics[log->topic].name),
                                                .partitions = {&number, 1}};
    struct elect_leaders_request q = {
        .election_type = ELECTION_UNCLEAN, .topic_partitions = {&topic, 1}, .timeout_ms = 1000};
    return client_send(&t->c, (uint32_t)id - 1, KAFKA_API_ELECT_LEADERS, &q, NULL, true);
}

static bool send_pause(struct tier_client *t)
{
    struct incremental_alter_configs_request_config config = {
        .name = slice_of_text(BALANCER_PAUSED),
        .config_operation = CONFIG_OP_SET,
        .value = slice_of_text(t->wants_pause ? "true" : "false")};
    struct incremental_alter_configs_request_resource resource = {
        .resource_type = CONFIG_RESOURCE_BROKER,
        .resource_name = slice_of_text(""),
        .configs = {&config, 1}};
    struct incremental_alter_configs_request q = {.resources = {&resource, 1}};
    return client_send(&t->c, client_any_broker(&t->c), KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q,
                       NULL, true);
}

void tier_client_pause_balancer(struct client *c, bool is_paused)
{
    tier_client_of(c)->sets_pause = true;
    tier_client_of(c)->wants_pause = is_paused;
}

void tier_client_elect(struct client *c, uint32_t part)
{
    tier_client_of(c)->elected_part = part;
}

/* ---- Look-ups ---- */

static bool send_list_offsets(struct tier_client *t, const struct client_topic *topic,
                              int32_t number, const struct committed_batch *b)
{
    struct prng *prng = &t->c.prng;
    t->timestamp = prng_chance(prng, 1, 2) ? b->timestamp_ms + (int64_t)prng_range(prng, 0, 1)
                                           : -(int64_t)prng_range(prng, 2, 6);
    struct list_offsets_request_partition partition = {
        .partition_index = number, .current_leader_epoch = -1, .timestamp = t->timestamp};
    struct list_offsets_request_topic entry = {.name = slice_of_text(topic->name),
                                               .partitions = {&partition, 1}};
    struct list_offsets_request q = {.replica_id = -1,
                                     .topics = {&entry, 1},
                                     .timeout_ms = (int32_t)prng_range(prng, 100, 3000)};
    return client_send(&t->c, (uint32_t)topic->partitions[number].leader - 1,
                       KAFKA_API_LIST_OFFSETS, &q, NULL, true);
}

static bool send_epoch_end(struct tier_client *t, const struct client_topic *topic, int32_t number,
                           const struct committed_batch *b)
{
    t->epoch = b->leader_epoch;
    struct offset_for_leader_epoch_request_partition partition = {
        .partition = number, .current_leader_epoch = -1, .leader_epoch = t->epoch};
    struct offset_for_leader_epoch_request_topic entry = {.topic = slice_of_text(topic->name),
                                                          .partitions = {&partition, 1}};
    struct offset_for_leader_epoch_request q = {.replica_id = -1, .topics = {&entry, 1}};
    return client_send(&t->c, (uint32_t)topic->partitions[number].leader - 1,
                       KAFKA_API_OFFSET_FOR_LEADER_EPOCH, &q, NULL, true);
}

static bool send_lookup(struct tier_client *t)
{
    struct client *c = &t->c;
    if (c->topic_count == 0) return false;
    const struct client_topic *topic = &c->topics[prng_range(&c->prng, 0, c->topic_count - 1)];
    if (topic->name[0] != 't' || topic->partition_count == 0) return false;

    int32_t number = (int32_t)prng_range(&c->prng, 0, topic->partition_count - 1);
    t->part = history_part(c->history, topic->id, topic->name, number);
    const struct part_info *log = &c->history->parts[t->part];
    const struct partition *p =
        tier_history_replica(t->tiers, t->part, topic->partitions[number].leader);
    if (p == NULL || log->is_compacted || log->batch_count == 0) return false;

    t->known = (struct known_offsets){.local_start = journal_start(p->journal),
                                      .high_watermark = p->replica.high_watermark};
    if (partition_is_tiered(p)) {
        t->known.start = p->tier.committed->start;
        t->known.tier_end = p->tier.committed->end;
    }
    const struct committed_batch *b = &log->batches[prng_range(&c->prng, 0, log->batch_count - 1)];
    return prng_chance(&c->prng, 1, 4) ? send_epoch_end(t, topic, number, b)
                                       : send_list_offsets(t, topic, number, b);
}

/* Returns whether a record below `end` that is certainly not deleted has at least this time. */
static bool has_time_below(const struct part_info *log, int64_t timestamp_ms, int64_t end)
{
    for (uint32_t i = 0; i < log->batch_count && log->batches[i].last_offset < end; i++) {
        const struct committed_batch *b = &log->batches[i];
        if (b->is_marker || b->last_offset < log->delete_before) continue;
        if (b->timestamp_ms >= timestamp_ms) return true;
    }
    return false;
}

/* These return what is wrong with the response, or NULL. */
static const char *check_time(struct tier_client *t,
                              const struct list_offsets_response_partition *r)
{
    const struct part_info *log = &t->c.history->parts[t->part];
    bool wants_max = t->timestamp == LIST_OFFSETS_MAX_TIMESTAMP;
    if (r->offset < 0) {
        bool has_one = has_time_below(log, wants_max ? 0 : t->timestamp, t->known.high_watermark);
        return has_one ? "there is such a record" : NULL;
    }
    if (r->offset < t->known.start) return "that record is deleted";
    if (wants_max && has_time_below(log, r->timestamp + 1, t->known.high_watermark))
        return "another record is newer";
    if (r->offset >= t->known.high_watermark) return NULL; /* It may not be committed. */

    const struct committed_batch *b = history_find(t->c.history, t->part, r->offset);
    t->tiers->counts.remote_lookups += r->offset < t->known.local_start;
    if (b == NULL) return NULL;
    if (r->timestamp != b->timestamp_ms || r->timestamp < t->timestamp) return "its time differs";
    if (r->leader_epoch != b->leader_epoch) return "its epoch differs";
    if (r->offset > b->base_offset && r->offset > log->delete_before)
        return "its batch has an earlier record";
    return !wants_max && has_time_below(log, t->timestamp, r->offset) ? "an earlier one matches"
                                                                      : NULL;
}

static const char *check_position(struct tier_client *t,
                                  const struct list_offsets_response_partition *r)
{
    const struct part_info *log = &t->c.history->parts[t->part];
    const struct tier_part *seen = tier_history_part(t->tiers, t->part);
    int64_t offset = r->offset, min = t->known.start, max = log->delete_before;
    if (t->timestamp == LIST_OFFSETS_EARLIEST_LOCAL) {
        if (seen->local_start_max > max) max = seen->local_start_max;
    } else if (t->timestamp != LIST_OFFSETS_EARLIEST) {
        bool is_off = t->known.tier_end <= tier_history_untiered_end(t->tiers, t->part);
        /* As in Kafka, an offset from the high watermark on is not returned. */
        bool may_lack =
            is_off || t->known.tier_end <= max || log->tier_end >= t->known.high_watermark;
        if (offset < 0) return may_lack ? NULL : "records are uploaded";
        offset += t->timestamp == LIST_OFFSETS_LATEST_TIERED;
        if (!is_off) min = t->known.tier_end;
        if (log->tier_end > max) max = log->tier_end;
    }
    if (offset < min) return "that is too low";
    if (offset > max) return "that is too high";

    const struct committed_batch *b = history_find(t->c.history, t->part, r->offset);
    bool is_known = b != NULL && r->offset < t->known.high_watermark && r->leader_epoch >= 0;
    return is_known && r->leader_epoch != b->leader_epoch ? "its epoch differs" : NULL;
}

static void on_offset(struct tier_client *t, uint32_t broker, const struct list_offsets_response *m)
{
    const struct list_offsets_response_topic *topic = m->topics.items;
    const struct list_offsets_response_partition *r = topic->partitions.items;
    if (r->error_code != KAFKA_NONE) return;

    bool is_by_time = t->timestamp >= 0 || t->timestamp == LIST_OFFSETS_MAX_TIMESTAMP;
    const char *wrong = is_by_time ? check_time(t, r) : check_position(t, r);
    if (wrong == NULL) return;
    sim_violation(t->c.cluster->sim,
                  "[lookup] broker-%u lists offset %" PRId64 " of %s, with time %" PRId64
                  " and epoch %d, for %" PRId64 ", but %s (start %" PRId64 ", local start %" PRId64
                  ", tier end %" PRId64 ")",
                  broker + 1, r->offset, history_part_name(t->c.history, t->part), r->timestamp,
                  r->leader_epoch, t->timestamp, wrong, t->known.start, t->known.local_start,
                  t->known.tier_end);
}

static void on_epoch_end(struct tier_client *t, uint32_t broker,
                         const struct offset_for_leader_epoch_response *m)
{
    const struct offset_for_leader_epoch_response_topic *topic = m->topics.items;
    const struct offset_for_leader_epoch_response_partition *r = topic->partitions.items;
    const struct part_info *log = &t->c.history->parts[t->part];
    uint32_t next = 0;
    while (next < log->batch_count && log->batches[next].leader_epoch <= t->epoch) next++;
    if (r->error_code != KAFKA_NONE || next == log->batch_count) return;

    int64_t end = log->batches[next].base_offset;
    if (end <= log->delete_before || end >= t->known.high_watermark) return;
    t->tiers->counts.remote_epochs += end < t->known.local_start;
    if (r->leader_epoch == t->epoch && r->end_offset == end) return;
    /* Without the manifest, the epoch ends at the broker's local start. */
    if (r->leader_epoch == t->epoch && r->end_offset > end &&
        r->end_offset >= t->known.local_start &&
        r->end_offset <= tier_history_part(t->tiers, t->part)->local_start_max &&
        exception_use(EXCEPTION_bucket_epochs,
                      excused_part(t->c.history, t->part, end, r->end_offset)))
        return;
    sim_violation(t->c.cluster->sim,
                  "[lookup] epoch %d of %s ends at %" PRId64 ", but broker-%u returns epoch %d and "
                  "offset %" PRId64 " (local start %" PRId64 ")",
                  t->epoch, history_part_name(t->c.history, t->part), end, broker + 1,
                  r->leader_epoch, r->end_offset, t->known.local_start);
}

/* ---- The turn ---- */

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    struct tier_client *t = tier_client_of(c);
    (void)context;
    t->is_waiting = false;
    if (message == NULL) return;

    if (api == KAFKA_API_LIST_OFFSETS) on_offset(t, broker, message);
    if (api == KAFKA_API_OFFSET_FOR_LEADER_EPOCH) on_epoch_end(t, broker, message);
    if (api == KAFKA_API_INCREMENTAL_ALTER_CONFIGS && !t->sets_pause) on_switched(t, message);
}

static uint64_t turn(struct client *c)
{
    struct tier_client *t = tier_client_of(c);
    uint64_t now = env_now_ms(c->env);
    uint32_t switch_pause_ms = c->is_slow ? 0 : c->cluster->options.tier.switch_pause_ms;
    if (t->is_waiting || now < t->next_ms) return t->is_waiting ? ENV_NEVER : t->next_ms;

    t->next_ms = now + prng_range(&c->prng, 1, PAUSE_MAX_MS);
    if (t->sets_pause &&
        t->wants_pause != (cluster_config_number(t->tiers->image, BALANCER_PAUSED) != 0)) {
        t->is_waiting = send_pause(t);
    } else if (t->elected_part != NO_PART) {
        t->is_waiting = send_election(t);
    } else if (switch_pause_ms > 0 && now >= t->switch_ms) {
        t->is_waiting = t->switch_ms > 0 && send_switch(t);
        t->switch_ms = now + prng_range(&c->prng, 1, 2 * switch_pause_ms);
    } else if (c->cluster->options.tier.moves_dirs && !c->is_slow && prng_chance(&c->prng, 1, 8)) {
        t->is_waiting = send_move(t);
    } else {
        t->is_waiting = send_lookup(t);
    }
    return t->next_ms;
}

static void close_tier_client(struct client *c)
{
    free(tier_client_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_tier_client};

struct client *tier_client_open(struct tier_history *tiers)
{
    struct tier_client *t = zeroed(sizeof *t);
    t->c.kind = &kind;
    t->tiers = tiers;
    t->elected_part = NO_PART;
    client_open(&t->c, tiers->history->cluster, tiers->history, "tier-client", 12200);
    client_require_version(&t->c, KAFKA_API_LIST_OFFSETS, 11);
    client_require_version(&t->c, KAFKA_API_OFFSET_FOR_LEADER_EPOCH, 3);
    return &t->c;
}
