#include "cli/mirror/check/queries.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/client/queries/groups.h"
#include "cli/mirror/state.h"
#include "common/text/text.h"
#include "proto/meta/meta_security.h"
#include "proto/msg/data/offset_for_leader_epoch.h"
#include "proto/msg/groups/describe_groups.h"
#include "proto/msg/security/describe_acls.h"
#include "proto/msg/share/share_offsets.h"

#define GROUPS_PER_FETCH 500 /* Their offsets are in memory at the same time. */

bool query_call(struct admin *s, int32_t broker, int16_t api_key, int16_t version_min,
                const void *request, void *response)
{
    const struct api_range api = {api_key, version_min, ADMIN_LATEST};
    uint64_t end_ms = clock_ms() + s->timeout_ms;
    do {
        if (admin_call(s, broker, api, request, response)) return true;
    } while (admin_may_retry(s, end_ms));
    return false;
}

bool query_metadata(struct metadata *l, struct admin *s, const struct strings *names)
{
    uint64_t end_ms = clock_ms() + s->timeout_ms;
    do {
        if (metadata_read_brief(l, s, names)) return true;
    } while (admin_may_retry(s, end_ms));
    return false;
}

int64_t partition_index_of(const struct metadata *m, struct slice topic, int32_t number)
{
    const struct partition_info *p = metadata_partition(m, topic, number);
    return p != NULL ? (int64_t)metadata_index(m, p) : -1;
}

struct i32_array broker_ids_of(const struct metadata *m, struct pool *pool)
{
    struct i32_array ids = {0};
    EACH_BROKER (m, b) *POOL_ADD(pool, ids) = b->id;
    return ids;
}

/* ---- Logs ---- */

struct epochs_query {
    int32_t replica_id;
    struct epoch_end *ends;
    struct ancestry *ancestries; /* NULL: they are not wanted. */
};

static const void *build_epochs(struct leader_query *q, const struct partition_info *const *list,
                                size_t count)
{
    const struct epochs_query *e = q->context;
    struct offset_for_leader_epoch_request *request = pool_take(&q->pool, 1, sizeof *request);
    struct offset_for_leader_epoch_request_partition *all = pool_take(&q->pool, count, sizeof *all);
    request->replica_id = e->replica_id;
    request->wants_history = e->ancestries != NULL;
    for (size_t i = 0; i < count; i++)
        all[i] = (struct offset_for_leader_epoch_request_partition){
            .partition = list[i]->number,
            .current_leader_epoch = list[i]->leader_epoch,
            .leader_epoch = e->ends[metadata_index(q->metadata, list[i])].epoch};
    for (size_t i = 0, size = 0; i < count; i += size) {
        size = leaders_same_topic(list + i, count - i);
        *POOL_ADD(&q->pool, request->topics) = (struct offset_for_leader_epoch_request_topic){
            slice_of_text(list[i]->topic->name), {all + i, (int32_t)size}};
    }
    return request;
}

/* A side whose histories cannot be read has no ID, so nothing counts as agreed. */
static struct ancestry ancestry_of(struct pool *pool,
                                   const struct offset_for_leader_epoch_response_partition *p)
{
    struct ancestry a = {.is_unproved = p->is_unproved};
    if (p->histories.size > 0 && history_parse(p->histories, &a.side.list) == 0)
        a.side.copied = (struct history_link){(uint64_t)p->copied_id, p->copied_end};
    if (p->follows_cluster.size > 0) a.follows_cluster = pool_text(pool, p->follows_cluster);
    return a;
}

static void read_epochs(struct leader_query *q, const void *message)
{
    const struct epochs_query *e = q->context;
    const struct offset_for_leader_epoch_response *response = message;
    const struct offset_for_leader_epoch_response_topic *t = response->topics.items;
    for (int32_t i = 0; i < response->topics.count; i++) {
        const struct offset_for_leader_epoch_response_partition *p = t[i].partitions.items;
        for (int32_t k = 0; k < t[i].partitions.count; k++) {
            int64_t index = leaders_answer(q, t[i].topic, p[k].partition, p[k].error_code);
            if (index < 0) continue;
            e->ends[index] = (struct epoch_end){p[k].leader_epoch, p[k].end_offset};
            if (e->ancestries != NULL)
                e->ancestries[index] = ancestry_of(&q->metadata->pool, &p[k]);
        }
    }
}

static bool ask_epochs(struct metadata *m, struct admin *s, struct epochs_query e, bool *is_open,
                       uint64_t end_ms)
{
    struct leader_query q = {.api = API_RANGE(offset_for_leader_epoch, 3, 4),
                             .build = build_epochs,
                             .read = read_epochs,
                             .context = &e};
    return leaders_ask(m, s, &q, is_open, end_ms);
}

bool query_epochs(struct metadata *m, struct admin *s, bool *is_open, struct epoch_end *ends,
                  uint64_t end_ms)
{
    return ask_epochs(m, s, (struct epochs_query){DEBUGGING_REPLICA, ends, NULL}, is_open, end_ms);
}

const struct ancestry *query_ancestry(struct metadata *m, struct admin *s, int32_t replica_id,
                                      uint64_t end_ms)
{
    size_t count = m->partition_count;
    struct epochs_query e = {replica_id, pool_take(&m->pool, count, sizeof *e.ends),
                             pool_take(&m->pool, count, sizeof *e.ancestries)};
    bool *is_open = pool_take(&m->pool, count, sizeof *is_open);
    for (size_t i = 0; i < count; i++) {
        e.ends[i].epoch = m->partitions[i].leader_epoch;
        is_open[i] = true;
    }
    return ask_epochs(m, s, e, is_open, end_ms) ? e.ancestries : NULL;
}

struct transactions_query {
    void (*on_transaction)(void *context, const struct partition_info *p,
                           const struct describe_producers_response_producer *producer);
    void *context;
};

static const void *build_producers(struct leader_query *q, const struct partition_info *const *list,
                                   size_t count)
{
    struct describe_producers_request *request = pool_take(&q->pool, 1, sizeof *request);
    int32_t *numbers = pool_take(&q->pool, count, sizeof *numbers);
    for (size_t i = 0; i < count; i++) numbers[i] = list[i]->number;
    for (size_t i = 0, size = 0; i < count; i += size) {
        size = leaders_same_topic(list + i, count - i);
        *POOL_ADD(&q->pool, request->topics) = (struct describe_producers_request_topic){
            slice_of_text(list[i]->topic->name), {numbers + i, (int32_t)size}};
    }
    return request;
}

static void read_producers(struct leader_query *q, const void *message)
{
    const struct transactions_query *x = q->context;
    const struct describe_producers_response *response = message;
    const struct describe_producers_response_topic *t = response->topics.items;
    for (int32_t i = 0; i < response->topics.count; i++) {
        const struct describe_producers_response_partition *p = t[i].partitions.items;
        for (int32_t k = 0; k < t[i].partitions.count; k++) {
            const struct describe_producers_response_producer *a = p[k].active_producers.items;
            int64_t index = leaders_answer(q, t[i].name, p[k].partition_index, p[k].error_code);
            for (int32_t n = 0; index >= 0 && n < p[k].active_producers.count; n++) {
                if (a[n].current_txn_start_offset >= 0)
                    x->on_transaction(x->context, &q->metadata->partitions[index], &a[n]);
            }
        }
    }
}

bool query_transactions(
    struct metadata *m, struct admin *s, bool *is_open,
    void (*on_transaction)(void *context, const struct partition_info *p,
                           const struct describe_producers_response_producer *producer),
    void *context, uint64_t end_ms)
{
    struct leader_query q = {.api = API_RANGE(describe_producers, 0, 0),
                             .build = build_producers,
                             .read = read_producers,
                             .context = &(struct transactions_query){on_transaction, context}};
    return leaders_ask(m, s, &q, is_open, end_ms);
}

/* ---- Settings ---- */

const struct config_set *query_configs(struct admin *s, struct pool *pool, const struct metadata *m,
                                       size_t first)
{
    struct metadata batch = {.topics = m->topics + first, .topic_count = m->topic_count - first};
    if (batch.topic_count > CONFIGS_PER_BATCH) batch.topic_count = CONFIGS_PER_BATCH;

    const struct config_set *sets;
    uint64_t end_ms = clock_ms() + s->timeout_ms;
    do {
        sets = configs_read_topics(s, pool, &batch, NULL);
    } while (sets == NULL && admin_may_retry(s, end_ms));
    return sets;
}

struct slice config_slice(const struct config_entry *e)
{
    const char *value = config_entry_value(e);
    return value != NULL ? slice_of_text(value) : (struct slice){0};
}

bool config_to_i64(const struct config_set *set, const char *key, int64_t *out)
{
    return text_to_i64(slice_or_empty(config_slice(configs_find(set, key))), out);
}

static bool parse_real(struct slice text, double *out)
{
    char *copy = copy_slice(text), *end = NULL;
    *out = strtod(copy, &end);
    bool is_number = text.size > 0 && end == copy + text.size;
    free(copy);
    return is_number;
}

static bool has_all_entries(struct slice list, struct slice wanted)
{
    for (struct slice entry; text_next_entry(&wanted, &entry);) {
        bool is_found = false;
        for (struct slice rest = list, other; text_next_entry(&rest, &other);)
            is_found |= slice_equal(entry, other);
        if (!is_found) return false;
    }
    return true;
}

bool config_values_equal(struct slice a, struct slice b)
{
    int64_t whole_a, whole_b;
    double real_a, real_b;
    a = slice_or_empty(a);
    b = slice_or_empty(b);
    if (slice_equal(a, b)) return true;
    if (text_to_i64(a, &whole_a) && text_to_i64(b, &whole_b)) return whole_a == whole_b;
    if (parse_real(a, &real_a) && parse_real(b, &real_b)) return real_a == real_b;
    return a.size == b.size && a.size <= SLICE_TEXT_MAX && has_all_entries(a, b) &&
           has_all_entries(b, a);
}

/* ---- Groups ---- */

void listed_groups_close(struct listed_groups *l)
{
    pool_close(&l->pool);
    *l = (struct listed_groups){0};
}

static int by_id(const void *a, const void *b)
{
    return slice_compare(((const struct listed_group *)a)->id,
                         ((const struct listed_group *)b)->id);
}

static int by_partition(const void *a, const void *b)
{
    size_t x = ((const struct listed_offset *)a)->partition;
    size_t y = ((const struct listed_offset *)b)->partition;
    return (x > y) - (x < y);
}

const struct listed_group *listed_group_find(const struct listed_groups *l, struct slice id)
{
    const struct listed_group key = {.id = id};
    return l->count > 0 ? bsearch(&key, l->items, l->count, sizeof key, by_id) : NULL;
}

int64_t listed_offset_find(const struct listed_group *g, size_t partition)
{
    if (g == NULL || g->offsets.count == 0) return -1;

    const struct listed_offset key = {.partition = partition};
    const struct listed_offset *found =
        bsearch(&key, g->offsets.items, g->offsets.count, sizeof key, by_partition);
    return found != NULL ? found->offset : -1;
}

static bool is_text(struct slice s, const char *text)
{
    return slice_equal(s, slice_of_text(text));
}

static bool is_named(const struct strings *names, struct slice id)
{
    for (size_t i = 0; i < names->count; i++) {
        if (is_text(id, names->items[i])) return true;
    }
    return names->count == 0;
}

static bool list_groups(struct listed_groups *out, struct admin *s, const struct metadata *brokers,
                        const struct mirror_filter *filter, const struct strings *names)
{
    struct pool pool = {0};
    struct group_listings all;
    bool is_read = group_listings_read(s, &pool, broker_ids_of(brokers, &pool), &all);
    out->items = pool_take(&out->pool, all.count, sizeof *out->items);
    for (size_t i = 0; i < all.count; i++) {
        const struct list_groups_response_group *g = &all.items[i].group;
        if (!mirror_filter_selects(filter, g->group_id) || !is_named(names, g->group_id)) continue;
        struct slice state = g->group_state;
        out->items[out->count++] = (struct listed_group){
            .id = slice_of(pool_text(&out->pool, g->group_id), g->group_id.size),
            .coordinator = all.items[i].coordinator,
            .is_share = is_text(g->group_type, "share"),
            .has_members = state.size > 0 && !is_text(state, "Empty") && !is_text(state, "Dead"),
            .error = KAFKA_COORDINATOR_NOT_AVAILABLE};
    }
    pool_close(&pool);
    return is_read;
}

/* Requests the offsets of `count` groups of one coordinator. */
struct offsets_query {
    struct listed_groups *out;
    const struct metadata *topics;
    struct listed_group *groups;
    size_t count;
};

static void set_error(struct listed_group *g, int16_t error)
{
    g->error = error == KAFKA_GROUP_ID_NOT_FOUND ? KAFKA_NONE : error;
}

static void add_offset(struct offsets_query *q, struct listed_group *g, struct slice topic,
                       int32_t partition, int16_t error, int64_t offset)
{
    int64_t index = partition_index_of(q->topics, topic, partition);
    if (index >= 0 && error != KAFKA_NONE) g->error = error;
    if (index < 0 || error != KAFKA_NONE || offset < 0) return;

    *POOL_ADD(&q->out->pool, g->offsets) = (struct listed_offset){(size_t)index, offset};
}

static bool fetch_commits(struct offsets_query *q, struct admin *s)
{
    struct pool pool = {0};
    struct slice_array ids = {0};
    for (size_t i = 0; i < q->count; i++) *POOL_ADD(&pool, ids) = q->groups[i].id;
    const struct offset_fetch_response_group *r =
        group_offsets_fetch(s, &pool, q->groups->coordinator, ids, ALL_TOPICS);
    bool is_read = r != NULL;
    for (size_t n = 0; is_read && n < q->count; n++) {
        set_error(&q->groups[n], r[n].error_code);
        const struct offset_fetch_response_group_topic *t = r[n].topics.items;
        for (int32_t i = 0; i < r[n].topics.count; i++) {
            const struct offset_fetch_response_group_partition *p = t[i].partitions.items;
            for (int32_t k = 0; k < t[i].partitions.count; k++)
                add_offset(q, &q->groups[n], t[i].name, p[k].partition_index, p[k].error_code,
                           p[k].committed_offset);
        }
    }
    pool_close(&pool);
    return is_read;
}

static bool fetch_share(struct offsets_query *q, struct admin *s)
{
    struct describe_share_request_group group = {.group_id = q->groups->id, .topics.count = -1};
    struct describe_share_request request = {.groups = {&group, 1}};
    struct describe_share_response response;
    if (!query_call(s, q->groups->coordinator, KAFKA_API_DESCRIBE_SHARE_OFFSETS, 0, &request,
                    &response))
        return false;
    if (response.groups.count != 1 || !slice_equal(response.groups.items->group_id, group.group_id))
        return true;

    const struct describe_share_response_group *r = response.groups.items;
    struct listed_group *g = q->groups;
    set_error(g, r->error_code);
    const struct describe_share_response_topic *t = r->topics.items;
    for (int32_t i = 0; i < r->topics.count; i++) {
        const struct describe_share_response_partition *p = t[i].partitions.items;
        for (int32_t k = 0; k < t[i].partitions.count; k++)
            add_offset(q, g, t[i].topic_name, p[k].partition, p[k].error_code,
                       p[k].start_offset >= 0 ? p[k].start_offset : p[k].reset_offset);
    }
    return true;
}

/* The broker that lists a group is its coordinator. FindCoordinator would create a topic. */
static bool fetch_offsets(struct listed_groups *out, struct admin *s, const struct metadata *topics)
{
    struct offsets_query q = {.out = out, .topics = topics};
    for (size_t at = 0; at < out->count; at += q.count) {
        struct listed_group *g = q.groups = &out->items[at];
        q.count = 1;
        while (!g->is_share && q.count < GROUPS_PER_FETCH && at + q.count < out->count &&
               g[q.count].coordinator == g->coordinator && !g[q.count].is_share)
            q.count++;

        if (g->is_share ? !fetch_share(&q, s) : !fetch_commits(&q, s)) return false;
        for (size_t i = 0; i < q.count; i++) {
            if (kafka_error_is_retriable(g[i].error))
                return admin_fail(s, g[i].error, "group %.*s in %s: %s", SLICE_TEXT(g[i].id),
                                  s->name, kafka_error_text(g[i].error));
            LIST_SORT(g[i].offsets, by_partition);
        }
    }
    return true;
}

bool query_named_groups(struct listed_groups *out, struct admin *s, const struct metadata *brokers,
                        const struct metadata *topics, const struct mirror_filter *filter,
                        const struct strings *names)
{
    uint64_t end_ms = clock_ms() + s->timeout_ms;
    bool is_read;
    do {
        listed_groups_close(out);
        is_read = list_groups(out, s, brokers, filter, names) &&
                  (topics == NULL || fetch_offsets(out, s, topics));
    } while (!is_read && admin_may_retry(s, end_ms));

    if (!is_read) listed_groups_close(out);
    if (out->count > 0) qsort(out->items, out->count, sizeof *out->items, by_id);
    return is_read;
}

bool query_groups(struct listed_groups *out, struct admin *s, const struct metadata *brokers,
                  const struct metadata *topics, const struct mirror_filter *filter)
{
    return query_named_groups(out, s, brokers, topics, filter, &(struct strings){0});
}

bool query_group_names(struct listed_groups *out, struct admin *s, const struct metadata *brokers,
                       const struct mirror_filter *filter)
{
    return query_groups(out, s, brokers, NULL, filter);
}

bool query_hidden_groups(struct strings *out, struct admin *s, const struct pairs *settings,
                         const struct mirror_filter *filter)
{
    struct slice patterns = pairs_patterns(settings, "mirror.groups");
    for (struct mirror_probe probe; mirror_probe_next_selected(&patterns, filter, &probe);) {
        struct slice id = slice_of_text(probe.name);
        struct describe_groups_request request = {.groups = {&id, 1}};
        struct describe_groups_response response;
        if (!query_call(s, ADMIN_ANY, KAFKA_API_DESCRIBE_GROUPS, 0, &request, &response))
            return false;

        const struct describe_groups_response_group *g = response.groups.items;
        if (response.groups.count < 1 || g->error_code != KAFKA_GROUP_AUTHORIZATION_FAILED)
            continue;
        char *name =
            format_text("%.*s%s", (int)probe.start_size, probe.name, probe.is_whole ? "" : "*");
        if (!strings_have(out, name)) strings_add(out, name);
        free(name);
    }
    return true;
}

/* ---- Hidden topics ---- */

/* Returns false if the ACLs cannot be read. */
static bool add_acl_probes(struct strings *names, struct admin *s, struct slice patterns,
                           const struct mirror_filter *filter)
{
    struct describe_acls_request request = {.resource_type_filter = ACL_RESOURCE_TOPIC,
                                            .pattern_type_filter = ACL_PATTERN_ANY,
                                            .operation = META_ACL_OPERATION_ANY,
                                            .permission_type = ACL_PERMISSION_ANY};
    struct describe_acls_response response;
    if (!query_call(s, ADMIN_ANY, KAFKA_API_DESCRIBE_ACLS, 1, &request, &response)) return false;

    const struct describe_acls_response_resource *r = response.resources.items;
    for (int32_t i = 0; i < response.resources.count; i++) {
        struct mirror_probe probe;
        if (r[i].resource_type == ACL_RESOURCE_TOPIC &&
            mirror_probe_of_acl(patterns, filter, r[i].resource_name,
                                r[i].pattern_type == ACL_PATTERN_PREFIXED, &probe))
            strings_add(names, probe.name);
    }
    return response.error_code == KAFKA_NONE || response.error_code == KAFKA_SECURITY_DISABLED;
}

bool query_hidden_topics(struct strings *out, bool *may_hide, struct admin *s,
                         const struct pairs *pairs)
{
    struct mirror_settings settings = settings_of_pairs(pairs);
    struct mirror_filter *filter = mirror_filter_open(settings, "mirror.topics");
    struct slice patterns = pairs_patterns(pairs, "mirror.topics"), rest = patterns;
    struct strings names = {0};
    for (struct mirror_probe probe; mirror_probe_next_selected(&rest, filter, &probe);)
        strings_add(&names, probe.name);
    *may_hide =
        !mirror_probes_are_complete(settings) && !add_acl_probes(&names, s, patterns, filter);

    struct metadata l = {0};
    bool is_read = query_metadata(&l, s, &names);
    for (size_t i = 0; i < l.topic_count; i++) {
        char name[MIRROR_PROBE_TEXT_SIZE];
        mirror_probe_text(slice_of_text(l.topics[i].name), name);
        if (l.topics[i].error == KAFKA_TOPIC_AUTHORIZATION_FAILED) strings_add(out, name);
    }
    metadata_close(&l);
    strings_close(&names);
    mirror_filter_close(filter);
    settings_release(settings);
    return is_read;
}
