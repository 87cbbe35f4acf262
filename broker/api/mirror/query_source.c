#include "broker/api/mirror/query_source.h"

#include <stdio.h>

#include "broker/api/handlers.h"
#include "broker/mirror/source/source.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/cluster/metadata.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/mirror/query_source.h"
#include "proto/msg/security/describe_tokens.h"
#include "security/sasl/mirror_login.h"

#define SOURCES_MAX 16  /* Per shard. */
#define QUERIES_MAX 512 /* Per source. */
#define KEPT_MS 10000
#define TIMEOUT_DEFAULT_MS 10000
#define TIMEOUT_MAX_MS 120000
#define BODY_MAX_BYTES (60u << 20)
#define METADATA_WITHOUT_CREATION 4

static const int16_t ALLOWED[] = {
    KAFKA_API_API_VERSIONS,
    KAFKA_API_METADATA,
    KAFKA_API_DESCRIBE_CLUSTER,
    KAFKA_API_FETCH,
    KAFKA_API_LIST_OFFSETS,
    KAFKA_API_OFFSET_FOR_LEADER_EPOCH,
    KAFKA_API_DESCRIBE_CONFIGS,
    KAFKA_API_DESCRIBE_LOG_DIRS,
    KAFKA_API_DESCRIBE_PRODUCERS,
    KAFKA_API_LIST_TRANSACTIONS,
    KAFKA_API_DESCRIBE_TRANSACTIONS,
    KAFKA_API_FIND_COORDINATOR,
    KAFKA_API_LIST_GROUPS,
    KAFKA_API_DESCRIBE_GROUPS,
    KAFKA_API_CONSUMER_GROUP_DESCRIBE,
    KAFKA_API_OFFSET_FETCH,
    KAFKA_API_DESCRIBE_SHARE_OFFSETS,
    KAFKA_API_DESCRIBE_ACLS,
    KAFKA_API_DESCRIBE_USER_SCRAM_CREDENTIALS,
    KAFKA_API_DESCRIBE_CLIENT_QUOTAS,
    KAFKA_API_DESCRIBE_DELEGATION_TOKEN,
    KAFKA_API_DESCRIBE_MIRRORS,
};

struct query {
    struct source_request request; /* First. */
    struct source_ops ops;
    struct shard *shard;
    struct request *client;
    struct slice body; /* In the client's frame. */
    struct kept_source *kept;
    TAILQ_ENTRY(query) link;
};

struct kept_source {
    struct source *source;                   /* NULL: the slot is free. */
    char cluster_id[META_SOURCE_ID_MAX + 1]; /* Empty: any. */
    TAILQ_HEAD(, query) queries;
    uint32_t query_count;
    uint64_t until_ms; /* Without queries. */
};

struct mirror_queries {
    struct kept_source kept[SOURCES_MAX];
};

/* ---- Responses ---- */

static void refuse(struct shard *s, struct request *r, int16_t error, const char *message)
{
    struct query_source_response response = {error, slice_of_text(message), {0}};
    request_answer(s, r, &response);
}

/* Returns the client's request, which is still to be answered. */
static struct request *end_query(struct query *q)
{
    struct request *r = q->client;
    source_cancel(&q->request);
    TAILQ_REMOVE(&q->kept->queries, q, link);
    q->kept->query_count--;
    q->shard->scratch.used = 0;
    free(q);
    return r;
}

static void on_failure(struct source_request *request, int16_t error, const char *cause)
{
    struct query *q = (struct query *)(void *)request;
    struct shard *s = q->shard;
    q->kept->until_ms = 0; /* A user who tries again does not wait for a backoff. */
    refuse(s, end_query(q), error, cause);
}

/* The HMAC of a delegation token is its password. */
static void hide_tokens(const struct describe_tokens_response *response, struct buf *frame)
{
    const struct describe_tokens_response_token *tokens = response->tokens.items;
    for (int32_t i = 0; i < response->tokens.count; i++) {
        struct slice hmac = tokens[i].hmac;
        if (hmac.size > 0) memset(frame->data + (hmac.data - frame->data), 0, hmac.size);
    }
}

static void on_response(struct source_request *request, const void *message, struct buf *frame)
{
    struct query *q = (struct query *)(void *)request;
    struct shard *s = q->shard;
    const struct kafka_api *api = kafka_api_find(q->ops.api_key);
    struct query_source_response response = {0};
    int32_t correlation;
    int rc =
        kafka_response_open(buf_slice(frame), api, request->version, &correlation, &response.body);
    CHECK(rc == 0); /* It has been decoded. */
    if (response.body.size > BODY_MAX_BYTES) {
        on_failure(request, KAFKA_MESSAGE_TOO_LARGE, "the source's response has more than 60 MiB");
        return;
    }
    if (api->key == KAFKA_API_DESCRIBE_DELEGATION_TOKEN) hide_tokens(message, frame);
    q->kept->until_ms = env_now_ms(s->env) + KEPT_MS;
    request_answer(s, end_query(q), &response);
}

/* ---- Requests ---- */

/* Returns NULL, or how the request could change the source. */
static const char *make_harmless(int16_t api_key, int16_t version, void *message)
{
    if (api_key == KAFKA_API_METADATA) {
        struct metadata_request *m = message;
        if (version >= METADATA_WITHOUT_CREATION)
            m->allow_auto_topic_creation = false;
        else if (m->topics.count > 0)
            return "Metadata before version 4 can create topics";
    } else if (api_key == KAFKA_API_FETCH) {
        const struct fetch_request *f = message;
        if (f->replica_id != -1 || f->replica_state.replica_id != -1)
            return "only the Fetch of a consumer is passed to a source";
    }
    return NULL;
}

static const void *build(struct source_request *request, int16_t version, struct arena *arena)
{
    struct query *q = (struct query *)(void *)request;
    const struct kafka_api *api = kafka_api_find(q->ops.api_key);
    void *message = arena_take(arena, 1, api->request->size);
    int rc = kafka_decode(api->request, kafka_api_version(api, version), q->body, arena, message);
    if (rc == -ERR_LIMIT) return NULL;

    const char *fault = rc != 0 ? "the request for the source is malformed"
                                : make_harmless(api->key, version, message);
    if (fault == NULL) return message;

    on_failure(request, KAFKA_INVALID_REQUEST, fault);
    return NULL;
}

/* ---- Sources ---- */

static void close_kept(struct kept_source *k)
{
    CHECK(k->query_count == 0);

    source_close(k->source);
    *k = (struct kept_source){0};
}

/* Returns NULL if all slots have requests. */
static struct kept_source *find_or_open(struct shard *s, const char *cluster_id,
                                        struct mirror_settings settings)
{
    if (s->host.mirror.queries == NULL)
        s->host.mirror.queries = zeroed(sizeof *s->host.mirror.queries);

    struct kept_source *oldest = NULL;
    for (uint32_t i = 0; i < SOURCES_MAX; i++) {
        struct kept_source *k = &s->host.mirror.queries->kept[i];
        if (k->query_count == 0 && k->until_ms <= env_now_ms(s->env)) close_kept(k);
        if (k->source != NULL && strcmp(k->cluster_id, cluster_id) == 0 &&
            source_has_settings(k->source, settings))
            return k;
        if (k->query_count == 0 && (oldest == NULL || k->until_ms < oldest->until_ms)) oldest = k;
    }
    if (oldest == NULL) return NULL;

    close_kept(oldest);
    oldest->source = source_open(&s->host, NULL, cluster_id, settings);
    (void)snprintf(oldest->cluster_id, sizeof oldest->cluster_id, "%s", cluster_id);
    TAILQ_INIT(&oldest->queries);
    return oldest;
}

static void drop_queries(struct shard *s, struct kept_source *k)
{
    while (k->query_count > 0) {
        struct request *r = end_query(TAILQ_FIRST(&k->queries));
        if (!s->world_is_gone) refuse(s, r, KAFKA_BROKER_NOT_AVAILABLE, "this broker is stopping");
    }
}

void source_queries_close(struct shard *s)
{
    struct mirror_queries *all = s->host.mirror.queries;
    for (uint32_t i = 0; all != NULL && i < SOURCES_MAX; i++) {
        drop_queries(s, &all->kept[i]);
        close_kept(&all->kept[i]);
    }
    free(all);
    s->host.mirror.queries = NULL;
}

uint64_t source_queries_turn(struct shard *s)
{
    struct mirror_queries *all = s->host.mirror.queries;
    if (all == NULL) return ENV_NEVER;

    uint64_t next_ms = ENV_NEVER;
    bool is_used = false;
    for (uint32_t i = 0; i < SOURCES_MAX; i++) {
        struct kept_source *k = &all->kept[i];
        if (k->query_count == 0 && k->until_ms <= env_now_ms(s->env)) close_kept(k);
        if (k->source != NULL && k->query_count == 0 && k->until_ms < next_ms)
            next_ms = k->until_ms;
        is_used |= k->source != NULL;
    }
    if (!is_used || s->host.is_stopping) source_queries_close(s);
    return next_ms;
}

/* ---- The handler ---- */

static void start(struct shard *s, struct request *r, const struct query_source_request *m,
                  const char *cluster_id, struct mirror_settings settings)
{
    struct kept_source *k = find_or_open(s, cluster_id, settings);
    if (k == NULL || k->query_count == QUERIES_MAX) {
        refuse(s, r, KAFKA_THROTTLING_QUOTA_EXCEEDED, "too many requests wait for sources");
        return;
    }
    struct query *q = zeroed(sizeof *q);
    *q = (struct query){.shard = s, .client = r, .body = m->body, .kept = k};
    q->ops = (struct source_ops){m->api_key, m->api_version, m->api_version,
                                 build,      on_response,    on_failure};
    TAILQ_INSERT_TAIL(&k->queries, q, link);
    k->query_count++;
    int32_t timeout_ms = m->timeout_ms > 0 ? m->timeout_ms : TIMEOUT_DEFAULT_MS;
    source_send(k->source, &q->request, &q->ops, m->broker_id,
                timeout_ms < TIMEOUT_MAX_MS ? (uint32_t)timeout_ms : TIMEOUT_MAX_MS);
}

/* Returns NULL if the text has a zero byte, or the arena is full. */
static char *text_of(struct arena *arena, struct slice text)
{
    char *copy = arena_take(arena, text.size + 1, 1);
    if (copy == NULL) return NULL;

    memcpy(copy, slice_or_empty(text).data, text.size);
    copy[text.size] = '\0';
    return strlen(copy) == text.size ? copy : NULL;
}

static void start_with_settings(struct shard *s, struct request *r,
                                const struct query_source_request *m)
{
    const struct mirror_setting_entry *entries = m->settings.items;
    struct meta_mirror_setting items[META_MIRROR_SETTINGS_MAX];
    struct mirror_settings settings = {items, 0};
    char why[MIRROR_WHY_SIZE] = "the settings are too many or too large, or have a zero byte";
    bool is_valid = m->settings.count <= META_MIRROR_SETTINGS_MAX;
    for (int32_t i = 0; is_valid && i < m->settings.count; i++) {
        if (entries[i].value.data == NULL) continue;
        struct meta_mirror_setting *item = &items[settings.count++];
        item->key = text_of(&s->scratch, entries[i].key);
        item->value = text_of(&s->scratch, entries[i].value);
        is_valid = item->key != NULL && item->value != NULL;
    }
    if (is_valid && mirror_login_check(settings, why) == 0)
        start(s, r, m, "", settings);
    else
        refuse(s, r, KAFKA_INVALID_CONFIG, why);
}

static bool is_allowed(int16_t api_key)
{
    for (size_t i = 0; i < sizeof ALLOWED / sizeof ALLOWED[0]; i++) {
        if (ALLOWED[i] == api_key) return true;
    }
    return false;
}

bool handle_query_source(struct shard *s, struct request *r, struct slice body)
{
    struct query_source_request m;
    if (request_decode(s, r, body, &m) != 0) return false;

    bool has_name = m.name.data != NULL; /* As in the audit log. */
    const struct meta_mirror *mirror = has_name ? meta_mirror_by_name(&s->image, m.name) : NULL;
    if (!is_allowed(m.api_key))
        refuse(s, r, KAFKA_INVALID_REQUEST, "only requests that change nothing are passed on");
    else if (!kafka_api_offers(kafka_api_find(m.api_key), m.api_version))
        refuse(s, r, KAFKA_UNSUPPORTED_VERSION, "this broker does not have the request's version");
    else if (s->host.is_stopping)
        refuse(s, r, KAFKA_BROKER_NOT_AVAILABLE, "this broker is stopping");
    else if (!has_name)
        start_with_settings(s, r, &m);
    else if (mirror == NULL)
        refuse(s, r, KAFKA_RESOURCE_NOT_FOUND, "the mirror does not exist");
    else
        start(s, r, &m, mirror->source_cluster_id, mirror_settings_of(mirror));
    return true;
}
