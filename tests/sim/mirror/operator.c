#include "tests/sim/mirror/operator.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/msg/admin/create_topics.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/cluster/elect_leaders.h"
#include "proto/msg/cluster/metadata.h"
#include "proto/msg/data/list_offsets.h"
#include "proto/msg/mirror/query_source.h"
#include "proto/msg/mirror/sync_mirror.h"
#include "tests/sim/mirror/mirror_clients.h"

#define TIMEOUT_MS 3000
#define ARENA_BYTES (512u * 1024)
#define SETTINGS_MAX 8
#define METADATA_VERSION 12
#define LIST_OFFSETS_VERSION 7
#define ANY_BROKER UINT32_MAX

struct operator_client {
    struct client c; /* First. */
    struct mirror_history *m;
    struct arena responses; /* Of one command. */
    char cause[400];
    char bootstrap[256];
    char numbers[3][16];
    struct mirror_setting_entry settings[SETTINGS_MAX];

    /* The call in progress. */
    const void *request; /* NULL: sent. */
    int16_t api;
    uint32_t broker;
    bool is_done;
    void *response;
};

/* Begins a command. */
static struct operator_client *begin(struct client *c)
{
    struct operator_client *o = (struct operator_client *)c;
    o->responses.used = 0;
    return o;
}

__attribute__((format(printf, 2, 3))) static bool fail(struct operator_client *o,
                                                       const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(o->cause, sizeof o->cause, format, args);
    va_end(args);
    return false;
}

static bool is_ok(struct operator_client *o, int16_t error, struct slice message)
{
    message = slice_or_empty(message);
    return error == KAFKA_NONE ||
           fail(o, "%s: %s: %.*s", kafka_api_find(o->api)->name, kafka_error_name(error),
                (int)message.size, (const char *)message.data);
}

/* ---- Calls. ---- */

static struct slice encode(struct operator_client *o, const struct schema *schema,
                           struct kafka_version version, const void *message)
{
    struct writer w = writer_with(ARENA_BYTES);
    CHECK(kafka_encode(schema, version, message, &w) == 0);
    uint8_t *bytes = arena_take(&o->responses, w.size, 1);
    CHECK(bytes != NULL);
    struct slice out = slice_of(memcpy(bytes, w.base, w.size), w.size);
    writer_close(&w);
    return out;
}

static void *decode_response(struct operator_client *o, const struct kafka_api *api,
                             int16_t version, struct slice body)
{
    void *out = arena_take(&o->responses, 1, api->response->size);
    CHECK(out != NULL);
    CHECK(kafka_decode(api->response, kafka_api_version(api, version), body, &o->responses, out) ==
          0);
    return out;
}

static void on_response(struct client *c, uint32_t broker, int16_t key, const void *message,
                        void *context)
{
    struct operator_client *o = (struct operator_client *)c;
    (void)broker;
    (void)context;
    o->is_done = true;
    if (message == NULL) return;

    const struct kafka_api *api = kafka_api_find(key);
    int16_t version = client_version(c, key);
    struct slice body = encode(o, api->response, kafka_api_version(api, version), message);
    o->response = decode_response(o, api, version, body);
}

static uint64_t turn(struct client *c)
{
    struct operator_client *o = (struct operator_client *)c;
    if (o->request != NULL) o->is_done = !client_send(c, o->broker, o->api, o->request, NULL, true);
    o->request = NULL;
    return ENV_NEVER;
}

static bool is_done(void *o)
{
    return ((const struct operator_client *)o)->is_done;
}

/* Returns the response, or NULL. */
static const void *call(struct operator_client *o, uint32_t broker, int16_t api,
                        const void *request)
{
    o->request = request;
    o->api = api;
    o->broker = broker == ANY_BROKER ? client_any_broker(&o->c) : broker;
    o->is_done = false;
    o->response = NULL;
    sim_node_wake(o->c.node);
    (void)sim_run_while_not(o->c.cluster->sim, is_done, o, UINT64_MAX);
    if (o->response == NULL)
        (void)fail(o, "%s: no response from broker %u", kafka_api_find(api)->name, o->broker + 1);
    return o->response;
}

static bool alter(struct operator_client *o, struct alter_mirror_request q)
{
    q.name = slice_of_text(OPERATOR_MIRROR);
    q.timeout_ms = TIMEOUT_MS;
    const struct alter_mirror_response *a = call(o, ANY_BROKER, KAFKA_API_ALTER_MIRROR, &q);
    if (a == NULL || !is_ok(o, a->error_code, a->error_message)) return false;

    const struct alter_mirror_result *results = a->results.items;
    for (int32_t i = 0; i < a->results.count; i++) {
        if (!is_ok(o, results[i].error_code, results[i].error_message)) return false;
    }
    return true;
}

/* Without settings, the source is that of the mirror. */
static const void *query(struct operator_client *o, struct array settings, int32_t broker_id,
                         int16_t key, int16_t version, const void *request)
{
    const struct kafka_api *api = kafka_api_find(key);
    struct query_source_request q = {
        .settings = settings,
        .timeout_ms = TIMEOUT_MS,
        .broker_id = broker_id,
        .api_key = key,
        .api_version = version,
        .body = encode(o, api->request, kafka_api_version(api, version), request)};
    if (settings.count == 0) q.name = slice_of_text(OPERATOR_MIRROR);
    const struct query_source_response *a = call(o, ANY_BROKER, KAFKA_API_QUERY_SOURCE, &q);
    if (a == NULL || !is_ok(o, a->error_code, a->error_message)) return NULL;
    return decode_response(o, api, version, a->body);
}

static const struct metadata_response *query_metadata(struct operator_client *o,
                                                      struct array settings)
{
    struct metadata_request q = {.topics = {.count = -1}};
    return query(o, settings, -1, KAFKA_API_METADATA, METADATA_VERSION, &q);
}

static const struct describe_mirrors_response *describe(struct operator_client *o, uint32_t broker)
{
    struct describe_mirrors_request q = {.name = slice_of_text(OPERATOR_MIRROR),
                                         .include_progress = true};
    const struct describe_mirrors_response *a = call(o, broker, KAFKA_API_DESCRIBE_MIRRORS, &q);
    return a != NULL && is_ok(o, a->error_code, a->error_message) ? a : NULL;
}

/* ---- Creating and changing the mirror. ---- */

static struct array settings_of(struct operator_client *o, const char *topics)
{
    const struct cluster *source = o->m->source->cluster;
    const struct cluster_options *own = &o->c.cluster->options;
    size_t size = 0;
    for (uint32_t i = 0; i < source->options.broker_count; i++) {
        size += (size_t)snprintf(o->bootstrap + size, sizeof o->bootstrap - size, "%s%s:%d",
                                 i == 0 ? "" : ",", sim_node_host(source->brokers[i].node),
                                 CLUSTER_KAFKA_PORT);
    }
    uint32_t numbers[] = {own->broker_count < 3 ? own->broker_count : 3,
                          own->mirror.sync_interval_ms, own->mirror.rate_bytes};
    for (size_t i = 0; i < 3; i++)
        (void)snprintf(o->numbers[i], sizeof o->numbers[i], "%u", numbers[i]);
    /* The offsets of the groups gx0, ... are the numbers of transactions. */
    const char *const pairs[][2] = {{"bootstrap.servers", o->bootstrap},
                                    {"mirror.topics", topics},
                                    {"mirror.groups", "m.*,g.*"},
                                    {"mirror.groups.exclude", "gx.*"},
                                    {"mirror.replication.factor", o->numbers[0]},
                                    {"mirror.sync.interval.ms", o->numbers[1]},
                                    {"mirror.rate.bytes", o->numbers[2]}};
    int32_t count = sizeof pairs / sizeof pairs[0];
    _Static_assert(sizeof pairs / sizeof pairs[0] <= SETTINGS_MAX, "they fit");
    for (int32_t i = 0; i < count; i++) {
        o->settings[i] =
            (struct mirror_setting_entry){slice_of_text(pairs[i][0]), slice_of_text(pairs[i][1])};
    }
    return (struct array){o->settings, count};
}

static bool create(struct operator_client *o, const char *topics)
{
    if (meta_mirror_by_name(&o->m->own->committed_image, slice_of_text(OPERATOR_MIRROR)) != NULL)
        return true;

    struct array settings = settings_of(o, topics);
    const struct metadata_response *source = query_metadata(o, settings);
    return source != NULL &&
           alter(o, (struct alter_mirror_request){.action = MIRROR_CREATE,
                                                  .source_cluster_id = source->cluster_id,
                                                  .settings = settings});
}

bool operator_create(struct client *c)
{
    return create(begin(c), ".*");
}

bool operator_pause(struct client *c, bool is_paused)
{
    struct mirror_setting_entry setting = {slice_of_text("mirror.paused"),
                                           slice_of_text(is_paused ? "true" : "false")};
    struct operator_client *o = begin(c);
    o->m->counts->pauses += is_paused;
    return alter(o,
                 (struct alter_mirror_request){.action = MIRROR_ALTER, .settings = {&setting, 1}});
}

bool operator_resume(struct client *c)
{
    struct operator_client *o = begin(c);
    const struct describe_mirrors_response *a = describe(o, ANY_BROKER);
    if (a == NULL) return false;

    bool has_all = true;
    const struct mirrored_topic *topics = a->topics.items;
    for (int32_t i = 0; i < a->topics.count; i++) {
        /* To resume after a lost marker is to accept wrong outcomes. */
        if (topics[i].state != MIRROR_STOPPED || topics[i].stop == MIRROR_STOP_LOST_MARKER)
            continue;
        struct alter_mirror_topic topic = {.name = topics[i].name, .topic_id = topics[i].topic_id};
        bool is_resumed =
            alter(o, (struct alter_mirror_request){.action = MIRROR_RESUME, .topics = {&topic, 1}});
        o->m->counts->resumes += is_resumed;
        has_all &= is_resumed;
    }
    return has_all;
}

/* ---- The cut-over. ---- */

/* Returns the high watermark that a leader reports, or -1. */
static int64_t end_of(struct operator_client *o,
                      const struct describe_mirrors_response *const *brokers, struct uuid topic_id,
                      int32_t number)
{
    int64_t end = -1;
    for (uint32_t i = 0; i < o->c.cluster->options.broker_count; i++) {
        const struct mirror_shard *shards = brokers[i] == NULL ? NULL : brokers[i]->shards.items;
        for (int32_t k = 0; shards != NULL && k < brokers[i]->shards.count; k++) {
            const struct mirrored_partition *p = shards[k].partitions.items;
            for (int32_t n = 0; n < shards[k].partitions.count; n++) {
                bool is_it = uuid_equal(p[n].topic_id, topic_id) && p[n].partition == number;
                if (is_it && p[n].end_offset > end) end = p[n].end_offset;
            }
        }
    }
    return end;
}

/* Returns the source's high watermark, or -1. */
static int64_t query_end(struct operator_client *o, struct slice name,
                         const struct metadata_response_partition *p)
{
    struct list_offsets_request_partition partition = {.partition_index = p->partition_index,
                                                       .current_leader_epoch = p->leader_epoch,
                                                       .timestamp = LIST_OFFSETS_LATEST};
    struct list_offsets_request_topic topic = {.name = name, .partitions = {&partition, 1}};
    struct list_offsets_request q = {.replica_id = -1, .topics = {&topic, 1}};
    const struct list_offsets_response *a =
        query(o, (struct array){0}, p->leader_id, KAFKA_API_LIST_OFFSETS, LIST_OFFSETS_VERSION, &q);
    if (a == NULL) return -1;

    const struct list_offsets_response_topic *topics = a->topics.items;
    const struct list_offsets_response_partition *result = topics->partitions.items;
    return is_ok(o, result->error_code, name) ? result->offset : -1;
}

static bool has_topic(struct operator_client *o, const struct metadata_response_topic *source,
                      const struct describe_mirrors_response *const *brokers,
                      const struct describe_mirrors_response *any)
{
    const struct mirrored_topic *own = any->topics.items;
    int32_t at = 0;
    while (at < any->topics.count && !uuid_equal(own[at].source_topic_id, source->topic_id)) at++;
    int size = (int)source->name.size;
    const char *name = (const char *)source->name.data;
    if (at == any->topics.count) return name[0] != 't' || fail(o, "%.*s is missing", size, name);
    if (own[at].state != MIRROR_COPYING)
        return own[at].stop != MIRROR_STOP_CORRUPT || fail(o, "%.*s is stopped", size, name);

    const struct metadata_response_partition *parts = source->partitions.items;
    for (int32_t i = 0; i < source->partitions.count; i++) {
        int64_t source_end = query_end(o, source->name, &parts[i]);
        int64_t end = end_of(o, brokers, own[at].topic_id, parts[i].partition_index);
        if (source_end < 0) return false;
        if (end >= source_end) continue;
        return fail(o, "%.*s-%d has %" PRId64 " of %" PRId64, size, name, parts[i].partition_index,
                    end, source_end);
    }
    return true;
}

static bool sync_now(struct operator_client *o, const struct describe_mirrors_response *described)
{
    const struct described_mirror *mirror = described->mirrors.items;
    if (mirror->coordinator_id < 1) return fail(o, "the mirror has no coordinator");

    struct sync_mirror_request q = {slice_of_text(OPERATOR_MIRROR), TIMEOUT_MS};
    const struct sync_mirror_response *a =
        call(o, (uint32_t)mirror->coordinator_id - 1, KAFKA_API_SYNC_MIRROR, &q);
    if (a == NULL || !is_ok(o, a->error_code, a->error_message)) return false;

    CHECK(a->round != NULL);
    if (a->round->fault.data != NULL) return is_ok(o, KAFKA_UNKNOWN_SERVER_ERROR, a->round->fault);
    return true;
}

bool operator_catch_up(struct client *c)
{
    struct operator_client *o = begin(c);
    const struct describe_mirrors_response *brokers[CLUSTER_BROKERS_MAX] = {0};
    const struct describe_mirrors_response *any = NULL;
    for (uint32_t i = 0; i < c->cluster->options.broker_count; i++) {
        brokers[i] = describe(o, i);
        if (brokers[i] != NULL && brokers[i]->mirrors.count == 1) any = brokers[i];
    }
    const struct metadata_response *source =
        any == NULL ? NULL : query_metadata(o, (struct array){0});
    if (source == NULL) return false;

    const struct metadata_response_topic *topics = source->topics.items;
    if (source->topics.count == 0) return fail(o, "the source lists no topics");
    for (int32_t i = 0; i < source->topics.count; i++) {
        if (!topics[i].is_internal && !has_topic(o, &topics[i], brokers, any)) return false;
    }
    return sync_now(o, any);
}

bool operator_promote_topics(struct client *c)
{
    struct operator_client *o = begin(c);
    struct alter_mirror_topic topics[CLIENT_TOPICS_MAX];
    char names[CLIENT_TOPICS_MAX][META_NAME_MAX + 1];
    int32_t count = 0;
    const struct meta_topic *t = o->m->own->committed_image.topics_by_name;
    for (; t != NULL && count < CLIENT_TOPICS_MAX; t = t->by_name.next) {
        if (!meta_topic_is_mirrored(t)) continue;
        memcpy(names[count], t->name, sizeof names[0]);
        topics[count] = (struct alter_mirror_topic){.name = slice_of_text(names[count])};
        count++;
    }
    return count == 0 || alter(o, (struct alter_mirror_request){.action = MIRROR_PROMOTE,
                                                                .topics = {topics, count}});
}

bool operator_narrow(struct client *c)
{
    struct mirror_setting_entry setting = {slice_of_text("mirror.topics"), slice_of_text("t.*")};
    return alter(begin(c),
                 (struct alter_mirror_request){.action = MIRROR_ALTER, .settings = {&setting, 1}});
}

bool operator_finish(struct client *c)
{
    return alter(begin(c), (struct alter_mirror_request){.action = MIRROR_FINISH});
}

/* ---- The rewind. ---- */

/* A partition that only this cluster has cannot follow. */
static bool can_rewind(const struct operator_client *o, const struct meta_topic *own)
{
    const struct meta_topic *other =
        meta_topic_by_name(&o->m->source->committed_image, slice_of_text(own->name));
    return own->name[0] == 't' && other->partition_count >= own->partition_count;
}

static bool rewind_topic(struct operator_client *o, const struct metadata_response_topic *source)
{
    const struct meta_topic *own = meta_topic_by_name(&o->m->own->committed_image, source->name);
    if (own == NULL || meta_topic_is_mirrored(own) || !can_rewind(o, own)) return true;

    struct alter_mirror_topic topic = {
        .name = source->name, .topic_id = own->id, .source_topic_id = source->topic_id};
    const struct metadata_response_partition *parts = source->partitions.items;
    for (int32_t i = 0; i < source->partitions.count; i++) {
        if (parts[i].leader_epoch > topic.source_epoch) topic.source_epoch = parts[i].leader_epoch;
    }
    topic.partition_count = source->partitions.count;
    return alter(o, (struct alter_mirror_request){.action = MIRROR_REWIND, .topics = {&topic, 1}});
}

bool operator_rewind(struct client *c)
{
    struct operator_client *o = begin(c);
    if (!create(o, "t.*")) return false;
    const struct metadata_response *source = query_metadata(o, (struct array){0});
    if (source == NULL) return false;

    const struct metadata_response_topic *topics = source->topics.items;
    for (int32_t i = 0; i < source->topics.count; i++) {
        if (!rewind_topic(o, &topics[i])) return false;
    }
    return true;
}

/* ---- At the source. ---- */

bool operator_configure_group(struct client *c)
{
    struct operator_client *o = begin(c);
    struct incremental_alter_configs_request_config config = {
        slice_of_text(CONFIGURED_KEY), CONFIG_OP_SET, slice_of_text("read_committed")};
    struct incremental_alter_configs_request_resource group = {
        META_CONFIG_GROUP, slice_of_text(CONFIGURED_GROUP), {&config, 1}};
    struct incremental_alter_configs_request q = {.resources = {&group, 1}};
    (void)call(o, ANY_BROKER, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q);
    return meta_config_find(&o->m->own->committed_image, META_CONFIG_GROUP, CONFIGURED_GROUP,
                            CONFIGURED_KEY) != NULL;
}

bool operator_create_unclean_topic(struct client *c)
{
    struct operator_client *o = begin(c);
    struct create_topics_request_config config = {slice_of_text("min.insync.replicas"),
                                                  slice_of_text("1")};
    struct create_topics_request_topic topic = {.name = slice_of_text(UNCLEAN_TOPIC),
                                                .num_partitions = 1,
                                                .replication_factor = 2,
                                                .configs = {&config, 1}};
    struct create_topics_request q = {.topics = {&topic, 1}, .timeout_ms = TIMEOUT_MS};
    (void)call(o, ANY_BROKER, KAFKA_API_CREATE_TOPICS, &q);
    return meta_topic_by_name(&o->m->own->committed_image, topic.name) != NULL;
}

bool operator_elect_unclean(struct client *c)
{
    struct operator_client *o = begin(c);
    int32_t number = 0;
    struct elect_leaders_request_topic topic = {.topic = slice_of_text(UNCLEAN_TOPIC),
                                                .partitions = {&number, 1}};
    struct elect_leaders_request q = {
        .election_type = ELECTION_UNCLEAN, .topic_partitions = {&topic, 1}, .timeout_ms = 1000};
    (void)call(o, ANY_BROKER, KAFKA_API_ELECT_LEADERS, &q);
    return o->m->unclean_elections > 0;
}

/* ---- The client. ---- */

const char *operator_cause(const struct client *c)
{
    return ((const struct operator_client *)(const void *)c)->cause;
}

static void close_operator(struct client *c)
{
    free(begin(c)->responses.base);
    free(c);
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_operator};

struct client *operator_open(struct mirror_history *m)
{
    struct operator_client *o = zeroed(sizeof *o);
    o->c.kind = &kind;
    o->m = m;
    o->responses = (struct arena){.base = zeroed(ARENA_BYTES), .size = ARENA_BYTES};
    client_open(&o->c, m->own->cluster, m->own->history, "operator", 13300);
    o->c.wants_metadata = false;
    o->c.request_timeout_ms = TIMEOUT_MS + 1000;
    return &o->c;
}
