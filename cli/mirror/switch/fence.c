#include "cli/mirror/switch/fence.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/client/queries/configs.h"
#include "cli/mirror/control.h"
#include "cli/txn/coordinators.h"
#include "proto/config/key_names.h"

#define TRANSACTION_POLL_MS 250

const char **fences_read(struct metadata *m, struct admin *a)
{
    static const char *const keys[] = {TOPIC_FENCED_BY, NULL};
    const char **fences = pool_take(&m->pool, m->topic_count, sizeof *fences);
    if (m->topic_count == 0) return fences;

    const struct config_set *sets = configs_read_topics(a, &m->pool, m, keys);
    for (size_t i = 0; sets != NULL && i < m->topic_count; i++) {
        const char *id = configs_value(&sets[i], TOPIC_FENCED_BY);
        if (id != NULL && *id != 0) fences[i] = id;
        bool is_needed = !m->topics[i].is_internal && m->topics[i].partition_count > 0 &&
                         sets[i].error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (is_needed &&
            !admin_check(a, sets[i].error, NO_MESSAGE, "the settings of %s", m->topics[i].name))
            return NULL;
    }
    return sets != NULL ? fences : NULL;
}

static int alter(struct mirror_command *c, const struct metadata *m, const char *cluster_id,
                 enum mirror_action action)
{
    struct alter_mirror_request request = {.action = (int8_t)action,
                                           .source_cluster_id = slice_of_text(cluster_id)};
    EACH_TOPIC (m, t) {
        if (!strings_have(&c->names, t->name)) continue;
        struct alter_mirror_topic topic = {.name = slice_of_text(t->name),
                                           .topic_id = t->id,
                                           .partition_count = t->partition_count};
        if (action == MIRROR_UNFENCE)
            POOL_ADD(c->pool, topic.partitions)->leader_epoch = t->partitions->leader_epoch;
        *POOL_ADD(c->pool, request.topics) = topic;
    }
    if (request.topics.count == 0 || control_alter(c, request)) return EXIT_OK;
    return command_fail(c, "%s: %s", c->here.name, c->here.cause);
}

/* Returns why the leaders may not have applied the fence, or its end; or NULL. A broker that has
 * applied the decision names its leader epochs, and a leader accepts only an epoch that it has. */
static char *find_unapplied(struct metadata *m, struct mirror_command *c, const char *cluster_id,
                            int64_t **ends)
{
    struct admin *a = &c->here;
    const char **fences = metadata_read_brief(m, a, &c->names) ? fences_read(m, a) : NULL;
    if (fences == NULL) return copy_text(a->cause);

    for (size_t i = 0; i < m->topic_count; i++) {
        bool is_applied = cluster_id == NULL || fences[i] == NULL
                              ? fences[i] == cluster_id
                              : strcmp(fences[i], cluster_id) == 0;
        if (!is_applied && m->topics[i].partition_count > 0)
            return format_text("%s is %s fenced", m->topics[i].name,
                               cluster_id != NULL ? "not" : "still");
    }
    *ends = pool_take(&m->pool, m->partition_count, sizeof **ends);
    if (metadata_refresh_leaders(m, a) && leaders_offsets(m, a, POSITION_END, NULL, *ends, 0))
        return NULL;
    return copy_text(a->cause);
}

static char *find_open_partition(struct metadata *m, struct admin *a, const int64_t *ends)
{
    int64_t *stable = pool_take(&m->pool, m->partition_count, sizeof *stable);
    if (!leaders_offsets(m, a, POSITION_STABLE, NULL, stable, 0)) return copy_text(a->cause);

    EACH_PARTITION (m, p) {
        size_t i = metadata_index(m, p);
        if (stable[i] < ends[i])
            return format_text("%s-%d has an open transaction from offset %lld; see `jackdaw txn "
                               "list`",
                               p->topic->name, p->number, (long long)stable[i]);
    }
    return NULL;
}

/* A transaction without records also gets a marker. If the list lacks it, that marker is a cut at
 * the reversal, which then needs --yes. */
static char *find_empty_transaction(const struct mirror_command *c)
{
    struct admin a;
    struct described_txns list = {0};
    char *text = NULL;
    admin_init_from(&a, &c->here, c->here.timeout_ms);
    if (admin_attempt(&a)) (void)coordinators_list(&a, (struct i64_array){0}, &list);
    EACH (t, list) {
        for (size_t i = 0; i < c->names.count && text == NULL; i++) {
            EACH (topic, t->topics) {
                if (text == NULL && slice_equal(topic->topic, slice_of_text(c->names.items[i])))
                    text = format_text("the transaction of %s in %s is open; see `jackdaw txn "
                                       "list`",
                                       t->word, c->names.items[i]);
            }
        }
    }
    described_txns_close(&list);
    admin_close(&a);
    return text;
}

/* Without an ID, it waits for the end of the fence. */
static int wait_for(struct mirror_command *c, const char *cluster_id)
{
    struct metadata m = {0};
    struct waiting w = {0};
    int status = EXIT_OK;
    while (status == EXIT_OK && c->names.count > 0) {
        int64_t *ends = NULL;
        admin_forget(&c->here);
        char *reason = find_unapplied(&m, c, cluster_id, &ends);
        uint64_t pause_ms = reason != NULL ? POLL_MS : TRANSACTION_POLL_MS;
        if (reason == NULL && cluster_id != NULL) reason = find_open_partition(&m, &c->here, ends);
        if (reason == NULL && cluster_id != NULL) reason = find_empty_transaction(c);
        if (reason == NULL) break;

        bool is_final = c->here.is_final;
        if (is_final) c->end_ms = 0;
        if (!waiting_on(&w, c, reason, pause_ms))
            status =
                command_fail(c, "%s%s: %s", is_final ? "" : "timed out: ", c->here.name, w.reason);
    }
    free(w.reason);
    metadata_close(&m);
    return status;
}

int fence_await(struct mirror_command *c, const char *cluster_id)
{
    return wait_for(c, cluster_id);
}

int fence_set(struct mirror_command *c, const struct metadata *m, const char *cluster_id)
{
    int status = alter(c, m, cluster_id, MIRROR_FENCE);
    return status == EXIT_OK ? wait_for(c, cluster_id) : status;
}

int fence_lift(struct mirror_command *c, const struct metadata *m, const char *cluster_id)
{
    int status = alter(c, m, cluster_id, MIRROR_UNFENCE);
    return status == EXIT_OK ? wait_for(c, NULL) : status;
}
