/* Checks a request, and removes its denied entries. */
#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/transactions/add_partitions_to_txn.h"
#include "security/acl/denials.h"
#include "security/acl/tokens.h"
#include "security/acl/topic_pages.h"
#include "security/acl/topologies.h"

static const struct acl_denial NO_ROW = {KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                                         "The API has no access rules."};

/* One request, and the rules for its entries. */
struct walk {
    const struct acl_request *q;
    const struct acl_api *api;
    uint32_t entry_rules; /* Bits by index: those with ACL_FAILS_ENTRY that apply. */
    struct arena *arena;  /* Only to restrict the request. */
};

static struct entry entry_of_request(const struct acl_request *q)
{
    return entry_of_message(q->api->request, q->version, q->message);
}

static struct walk walk_of(const struct acl_request *q, const struct acl_api *api)
{
    struct walk w = {.q = q, .api = api};
    for (uint32_t i = 0; api->rules[i].effect != ACL_END; i++) {
        if (api->rules[i].effect == ACL_FAILS_ENTRY && rule_applies(q, &api->rules[i]))
            w.entry_rules |= 1u << i;
    }
    return w;
}

/* ---- The request as a whole ---- */

/* Returns the first denial of a resource that the message names at its top level. With
 * ACL_FAILS_REQUEST, its entries count too. */
static struct acl_denial check_named(const struct acl_request *q, const struct acl_rule *rule)
{
    enum resource_kind kind = (enum resource_kind)rule->target;
    struct entry top = entry_of_request(q);
    struct entry_resource named = entry_resource(top, kind);
    if (named.kind == kind) {
        struct acl_resource resource = rule_resource(q, &named);
        return rule_check(q, rule, &resource);
    }
    struct acl_denial denial = {0};
    if (rule->effect != ACL_FAILS_REQUEST) return denial;

    struct entries entries = entries_of(top);
    CHECK(entries_kind(&entries) == kind);
    for (int32_t i = 0; i < entries.count && denial.error == KAFKA_NONE; i++) {
        named = entry_resource(entry_at(&entries, i), kind);
        struct acl_resource resource = rule_resource(q, &named);
        denial = rule_check(q, rule, &resource);
    }
    return denial;
}

static struct acl_denial check_target(const struct acl_request *q, const struct acl_rule *rule)
{
    if (rule->target == ACL_ON_TOKEN_OWNER) return tokens_check_owner(q, rule);
    if (rule->target == ACL_ON_TOPOLOGY) return topologies_check_heartbeat(q, rule);
    if (rule->target == ACL_ON_ANY_TOPIC)
        return rule_check(q, rule, &(struct acl_resource){.type = ACL_RESOURCE_TOPIC});
    if (rule->target != ACL_ON_CLUSTER) return check_named(q, rule);

    struct acl_resource cluster = {.type = ACL_RESOURCE_CLUSTER,
                                   .name = slice_of_text(ACL_CLUSTER_NAME)};
    return rule_check(q, rule, &cluster);
}

static struct acl_denial check_request(const struct acl_request *q, const struct acl_api *api)
{
    if (api == NULL) return NO_ROW;

    struct acl_denial denial = {0};
    for (const struct acl_rule *rule = api->rules; rule->effect != ACL_END; rule++) {
        if (rule->effect != ACL_FAILS_REQUEST && rule->effect != ACL_FAILS_ENTRY) continue;
        if (rule_applies(q, rule)) denial = check_target(q, rule);
        if (denial.error != KAFKA_NONE) break;
    }
    return denial;
}

/* ---- Entries ---- */

static struct acl_denial check_entry(const struct walk *w, struct entry entry,
                                     struct acl_resource *resource)
{
    struct acl_denial denial = {0};
    struct entry_resource named = entry_resource(entry, RESOURCE_NONE);
    *resource = rule_resource(w->q, &named);
    if (resource->is_by_id && resource->name.data == NULL) {
        bool may_pass = w->api->reports_unknown_ids || w->q->client->is_super;
        if (!may_pass) denial.error = KAFKA_UNKNOWN_TOPIC_ID;
        return denial;
    }
    for (uint32_t i = 0; w->entry_rules >> i != 0 && denial.error == KAFKA_NONE; i++) {
        const struct acl_rule *rule = &w->api->rules[i];
        if ((w->entry_rules >> i & 1) != 0 && rule->target == (enum acl_target)named.kind)
            denial = rule_check(w->q, rule, resource);
    }
    return denial;
}

/* Only groups and transactions have entries that are resources themselves. */
static bool may_nest(enum resource_kind kind)
{
    return kind == RESOURCE_GROUP || kind == RESOURCE_TRANSACTIONAL_ID;
}

/* Continues after a denial, so that every entry is audited. */
static bool are_entries_allowed(const struct walk *w, struct entry parent)
{
    struct entries entries = entries_of(parent);
    enum resource_kind kind = entries_kind(&entries);
    bool are_allowed = true;
    for (int32_t i = 0; kind != RESOURCE_NONE && i < entries.count; i++) {
        struct entry entry = entry_at(&entries, i);
        struct acl_resource resource;
        bool is_allowed = check_entry(w, entry, &resource).error == KAFKA_NONE;
        are_allowed &= is_allowed && (!may_nest(kind) || are_entries_allowed(w, entry));
    }
    return are_allowed;
}

static bool fail_entry(const struct walk *w, struct entry from, struct entry to,
                       struct acl_denial denial, const struct acl_resource *resource)
{
    struct error_report error = {.code = denial.error, .message = rule_message(denial)};
    if (!error_result(from, to, &error, w->arena)) return false;
    if (!resource->is_by_id) return true;

    /* The name of a topic is itself protected by Describe. */
    bool is_visible = resource->name.data != NULL &&
                      rule_allows(w->q, ACL_DESCRIBE, ACL_RESOURCE_TOPIC, resource->name);
    error_result_set_name(to, is_visible ? resource->name : (struct slice){0});
    return true;
}

/* Moves the denied entries of `from` to `to`, as results. `positions` may be NULL. Returns false if
 * the arena is full. */
static bool split_entries(const struct walk *w, struct entry from, struct entry to,
                          int32_t *positions)
{
    struct entries entries = entries_of(from), results = entries_of(to);
    enum resource_kind kind = entries_kind(&entries);
    if (kind == RESOURCE_NONE || entries.count == 0) return true;
    CHECK(results.array != NULL);
    results.array->items = arena_take(w->arena, (size_t)entries.count, results.entry_size);
    if (results.array->items == NULL) return false;

    int32_t kept = 0, count = 0;
    for (int32_t i = 0; i < entries.count; i++) {
        struct entry entry = entry_at(&entries, i), result = entry_at(&results, count);
        struct acl_resource resource;
        struct acl_denial denial = check_entry(w, entry, &resource);
        bool is_denied = denial.error != KAFKA_NONE;
        if (is_denied && !fail_entry(w, entry, result, denial, &resource)) return false;
        if (!is_denied && may_nest(kind)) {
            error_result_init(entry, result);
            if (!split_entries(w, entry, result, NULL)) return false;
        }
        if (is_denied || (may_nest(kind) && entries_of(result).count > 0)) {
            if (positions != NULL) positions[count] = is_denied ? i : DENIAL_IS_NESTED;
            count++;
        }
        if (!is_denied) entry_copy(&entries, kept++, entry);
    }
    entries.array->count = kept;
    results.array->count = count;
    return true;
}

/* ---- Responses without a handler ---- */

static void *fail_request(const struct acl_request *q, const struct acl_api *api,
                          struct acl_denial denial, struct arena *arena)
{
    struct error_report error = {.code = denial.error,
                                 .message = rule_message(denial),
                                 .place = api != NULL ? api->place : ERROR_OUTERMOST};
    void *response = error_response(q->api, q->version, q->message, &error, arena);
    if (response != NULL && q->api->key == KAFKA_API_CREATE_DELEGATION_TOKEN)
        tokens_name_principals(q, response);
    return response;
}

/* An unknown partition of an allowed topic has its own error, as in Kafka. */
static void *fail_atomically(const struct walk *w)
{
    CHECK(w->q->api->key == KAFKA_API_ADD_PARTITIONS_TO_TXN);

    struct add_partitions_to_txn_response *response = fail_request(
        w->q, w->api, (struct acl_denial){KAFKA_OPERATION_NOT_ATTEMPTED, NULL}, w->arena);
    if (response == NULL) return NULL;

    struct entries entries = entries_of(entry_of_request(w->q));
    struct txn_topic_result *results = response->topics.items;
    for (int32_t i = 0; i < response->topics.count; i++) {
        struct acl_resource resource;
        int16_t error = check_entry(w, entry_at(&entries, i), &resource).error;
        const struct meta_topic *topic = meta_topic_by_name(w->q->image, resource.name);
        struct txn_partition_result *partitions = results[i].partitions.items;
        for (int32_t j = 0; j < results[i].partitions.count; j++) {
            if (error != KAFKA_NONE) {
                partitions[j].error_code = error;
            } else if (topic == NULL ||
                       (uint32_t)partitions[j].partition_index >= topic->partition_count) {
                partitions[j].error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            }
        }
    }
    return response;
}

/* ---- The interface ---- */

int16_t acl_request_error(const struct acl_request *q)
{
    if (!q->client->options->is_enabled) return KAFKA_NONE;
    return check_request(q, acl_api_find(q->api->key)).error;
}

int16_t acl_topic_error(const struct acl_request *q, struct slice name)
{
    if (!q->client->options->is_enabled) return KAFKA_NONE;
    const struct acl_api *api = acl_api_find(q->api->key);
    if (api == NULL) return NO_ROW.error;

    struct acl_resource topic = {.type = ACL_RESOURCE_TOPIC, .name = name};
    int16_t error = KAFKA_NONE;
    for (const struct acl_rule *rule = api->rules; rule->effect != ACL_END; rule++) {
        if (rule->effect != ACL_FAILS_REQUEST && rule->effect != ACL_FAILS_ENTRY) continue;
        if (rule->target == ACL_ON_TOPIC && rule_applies(q, rule))
            error = rule_check(q, rule, &topic).error;
        if (error != KAFKA_NONE) break;
    }
    return error;
}

static int restrict_entries(const struct walk *w, struct writer *out, void **response)
{
    const struct acl_request *q = w->q;
    if (q->api->key == KAFKA_API_DESCRIBE_TOPIC_PARTITIONS && !topic_pages_restrict(q, w->arena))
        return -ERR_LIMIT;

    struct entry from = entry_of_request(q);
    struct denials denials = {
        .response = arena_take(w->arena, 1, q->api->response->size),
        .positions = arena_take(w->arena, (size_t)entries_of(from).count, sizeof(int32_t)),
    };
    if (denials.response == NULL || denials.positions == NULL) return -ERR_LIMIT;
    struct entry to = entry_of_message(q->api->response, q->version, denials.response);
    error_result_init(from, to);
    if (!split_entries(w, from, to, denials.positions)) return -ERR_LIMIT;

    denials.are_all = entries_of(from).count == 0;
    if (!denials.are_all || w->api->needs_handler) return denials_write(q, &denials, out);
    *response = denials.response;
    return 0;
}

int acl_request_restrict(const struct acl_request *audited, struct arena *arena,
                         struct writer *denials, void **response)
{
    CHECK(audited->client->options->is_enabled);
    CHECK(denials->size == 0);

    struct acl_request q = *audited;
    q.audit = NULL;
    const struct acl_api *api = acl_api_find(q.api->key);
    struct acl_denial denial = check_request(&q, api);
    *response = NULL;
    if (denial.error != KAFKA_NONE) {
        *response = fail_request(&q, api, denial, arena);
    } else {
        struct walk w = walk_of(&q, api);
        w.arena = arena;
        if (!api->is_atomic) return restrict_entries(&w, denials, response);
        *response = fail_atomically(&w);
    }
    return *response != NULL ? 0 : -ERR_LIMIT;
}

bool acl_request_is_allowed(const struct acl_request *q)
{
    CHECK(kafka_api_offers(q->api, q->version));
    CHECK(q->message != NULL);

    if (!q->client->options->is_enabled) return true;
    const struct acl_api *api = acl_api_find(q->api->key);
    if (check_request(q, api).error != KAFKA_NONE) return false;
    if (q->api->key == KAFKA_API_DESCRIBE_TOPIC_PARTITIONS && topic_pages_hide_any(q)) return false;

    struct walk w = walk_of(q, api);
    return w.entry_rules == 0 || are_entries_allowed(&w, entry_of_request(q));
}
