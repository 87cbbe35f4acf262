#include "cli/cluster/from_brokers.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/base/clock.h"
#include "cli/base/table.h"
#include "cli/base/wait_notice.h"
#include "cli/client/queries/log_dirs.h"
#include "cli/client/reach.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/cluster/describe_quorum.h"

#define METADATA_TOPIC "__cluster_metadata"
#define TIMEOUT_MS 3000
#define SILENCE_MAX_MS 3000 /* A controller that is not heard for longer is down or cut off. */
#define POLL_US 100000

/* ---- The quorum. ---- */

static void add_controller(struct reported *r, const struct describe_quorum_response_replica *c,
                           const char *role, int64_t now_ms)
{
    if (c->replica_id == r->leader_id)
        role = "leader";
    else if (c->last_fetch_timestamp < 0 || c->last_fetch_timestamp < now_ms - SILENCE_MAX_MS)
        role = NULL;
    *POOL_ADD(&r->metadata.pool, r->controllers) =
        (struct reported_controller){c->replica_id, role, c->log_end_offset};
}

static int compare_controllers(const void *a, const void *b)
{
    const struct reported_controller *x = a, *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

static bool is_controller(const struct describe_quorum_response *response, int32_t id)
{
    const struct describe_quorum_response_node *nodes = response->nodes.items;
    for (int32_t i = 0; i < response->nodes.count; i++) {
        if (nodes[i].node_id == id) return true;
    }
    return false;
}

/* A node with both roles is reported once, with the offset of its controller. That says nothing
 * about a broker that is fenced. */
static void add_broker(struct reported *r, const struct describe_quorum_response_replica *node,
                       bool is_combined)
{
    const struct broker_info *b = metadata_broker(&r->metadata, node->replica_id);
    if (b == NULL || (is_combined && b->is_fenced)) return;
    r->broker_end_offsets[b - r->metadata.brokers] = node->log_end_offset;
}

static void add_members(struct reported *r, const struct describe_quorum_response *response,
                        const struct describe_quorum_response_partition *p)
{
    const struct describe_quorum_response_replica *voters = p->current_voters.items;
    const struct describe_quorum_response_replica *others = p->observers.items;
    int64_t now_ms = 0; /* By the clock of the active controller. */
    for (int32_t i = 0; i < p->current_voters.count; i++) {
        if (voters[i].replica_id == p->leader_id && voters[i].last_fetch_timestamp > 0)
            now_ms = voters[i].last_fetch_timestamp;
    }
    r->leader_id = p->leader_id;
    r->term = p->leader_epoch;
    r->high_watermark = p->high_watermark;
    for (int32_t i = 0; i < p->current_voters.count; i++) {
        add_controller(r, &voters[i], "follower", now_ms);
        add_broker(r, &voters[i], true);
    }
    for (int32_t i = 0; i < p->observers.count; i++) {
        bool is_learner = is_controller(response, others[i].replica_id);
        if (is_learner) add_controller(r, &others[i], "learner", now_ms);
        add_broker(r, &others[i], is_learner);
    }
    if (r->controllers.count > 1)
        qsort(r->controllers.items, r->controllers.count, sizeof *r->controllers.items,
              compare_controllers);
}

/* Without an active controller, a broker refuses the request or lets it time out. */
static void add_quorum(struct reported *r, const struct admin *other)
{
    struct describe_quorum_request_partition partition = {0};
    struct describe_quorum_request_topic topic = {.topic_name = slice_of_text(METADATA_TOPIC),
                                                  .partitions = {&partition, 1}};
    struct describe_quorum_request request;
    struct describe_quorum_response response;
    struct admin admin;
    kafka_defaults(&schema_describe_quorum_request, &request);
    request.topics = (struct describe_quorum_request_topic_array){&topic, 1};
    admin_init_from(&admin, other, TIMEOUT_MS); /* It asks only one broker. */
    if (ADMIN_CALL(&admin, ADMIN_ANY, describe_quorum, 2, &request, &response)) {
        const struct describe_quorum_response_topic *t = response.topics.items;
        const struct describe_quorum_response_partition *p =
            response.topics.count == 1 && t->partitions.count == 1 ? t->partitions.items : NULL;
        int16_t error = response.error_code == 0 && p != NULL ? p->error_code : response.error_code;
        r->is_denied = error == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
        if (error == 0 && p != NULL) add_members(r, &response, p);
    }
    admin_close(&admin);
}

/* ---- The report. ---- */

static void open_report(struct reported *r, const char *bootstrap, bool with_topics)
{
    struct admin admin;
    struct metadata *m = &r->metadata;
    *r = (struct reported){.leader_id = -1};
    admin_init(&admin, bootstrap, TIMEOUT_MS);
    if (with_topics ? metadata_read(m, &admin, NULL) : metadata_read_brokers(m, &admin)) {
        if (with_topics) log_dirs_add_cordons(m, &admin);
        r->broker_end_offsets = pool_take(&m->pool, m->broker_count, sizeof(int64_t));
        add_quorum(r, &admin);
    } else {
        r->error = admin.connection_error != 0 ? admin.connection_error : -ERR_UNSUPPORTED;
    }
    admin_close(&admin);
}

void reported_open(struct reported *r, const char *bootstrap)
{
    open_report(r, bootstrap, true);
}

void reported_close(struct reported *r)
{
    metadata_close(&r->metadata);
    *r = (struct reported){0};
}

/* The protocol has the offset after the last entry. */
static long long index_of(int64_t end_offset)
{
    return end_offset > 0 ? end_offset - 1 : STATUS_UNKNOWN;
}

static json_t *number_json(long long number)
{
    return number == STATUS_UNKNOWN ? json_null() : json_integer(number);
}

static void add_metadata(struct reported *r, struct node_status *s)
{
    struct metadata *m = &r->metadata;
    json_t *brokers = json_array(), *voters = json_array();
    EACH_BROKER (m, b) {
        struct broker_status row = {.json = broker_info_json(b),
                                    .id = b->id,
                                    .epoch = b->epoch > 0 ? b->epoch : STATUS_UNKNOWN,
                                    .port = b->port,
                                    .leaders = b->leader_count,
                                    .under_replicated = b->under_replicated_count,
                                    .applied_index =
                                        index_of(r->broker_end_offsets[b - m->brokers]),
                                    .host = b->host,
                                    .is_fenced = b->is_fenced,
                                    .is_stopping = b->is_stopping,
                                    .is_drained = b->is_drained,
                                    .is_cordoned = b->is_cordoned};
        json_object_set_new(row.json, "applied_index", number_json(row.applied_index));
        json_object_set_new(row.json, "epoch", number_json(row.epoch));
        json_array_append_new(brokers, row.json);
        *POOL_ADD(&m->pool, s->brokers) = row;
    }
    for (size_t i = 0; i < r->controllers.count; i++) {
        const struct reported_controller *c = &r->controllers.items[i];
        if (c->role == NULL) continue;
        *POOL_ADD(&m->pool, s->voters) = (struct voter_status){c->id, index_of(c->end_offset)};
        json_array_append_new(voters, json_pack("{s:i, s:o}", "id", c->id, "match_index",
                                                number_json(index_of(c->end_offset))));
    }
    s->has_brokers = true;
    s->topics = (long long)m->topic_count;
    s->partitions = (long long)m->partition_count;
    s->cluster_id = m->cluster_id;
    json_object_update_new(s->json,
                           json_pack("{s:o, s:I, s:I, s:o}", "brokers", brokers, "topics",
                                     s->topics, "partitions", s->partitions, "voters", voters));
    json_set_text(s->json, "cluster_id", m->cluster_id);
}

struct node_status *reported_status(struct reported *r, const struct reported_controller *c)
{
    struct node_status *s = pool_take(&r->metadata.pool, 1, sizeof *s);
    bool leads = c != NULL && c->id == r->leader_id;
    *s = node_status_empty();
    if (c != NULL) {
        *s = (struct node_status){.role = c->role,
                                  .node_id = c->id,
                                  .leader_id = r->leader_id,
                                  .has_leader = true,
                                  .term = r->term,
                                  .commit_index =
                                      leads ? index_of(r->high_watermark) : STATUS_UNKNOWN,
                                  .last_index = index_of(c->end_offset),
                                  .applied_index = STATUS_UNKNOWN};
        s->json = json_pack("{s:i, s:s, s:i, s:b, s:i, s:o, s:o, s:n}", "node_id", c->id, "role",
                            c->role, "leader_id", r->leader_id, "has_leader", true, "term", r->term,
                            "commit_index", number_json(s->commit_index), "last_index",
                            number_json(s->last_index), "applied_index");
    } else {
        s->json = json_object();
    }
    if (c == NULL || leads) add_metadata(r, s);
    return s;
}

int reported_fail(const struct reported *r, const char *bootstrap)
{
    if (!reach_still_answers(bootstrap)) return EXIT_FAILED;
    return fail("no broker at %s describes the cluster: %s", bootstrap, wire_error_text(r->error));
}

/* ---- Health. ---- */

/* NULL: it serves. The metadata alone may be stale, since only a controller fences a broker. */
static const char *fault_of(const struct broker_info *b)
{
    if (b->is_fenced) return "fenced";
    if (b->port <= 0) return NULL; /* It does not have this listener. */

    struct admin admin;
    admin_init(&admin, b->address, TIMEOUT_MS);
    (void)admin_connect(&admin, ADMIN_ANY);
    int rc = admin.connection_error;
    admin_close(&admin);
    if (rc == -ERR_AGAIN || rc == -ERR_ABSENT)
        return rc == -ERR_AGAIN ? "timed out" : "unreachable";
    return rc == 0 ? NULL : wire_error_text(rc);
}

static bool check_node(const char *kind, long long id, const char *fault, bool quiet)
{
    char name[40];
    snprintf(name, sizeof name, "%s-%lld", kind, id);
    if (!quiet)
        table_printf("%-15s %s%s\n", name,
                     fault == NULL ? "serves" : "does not serve: ", fault == NULL ? "" : fault);
    return fault == NULL;
}

/* Returns the fault of each broker, in the report's memory. */
static const char **find_faults(struct reported *r)
{
    struct metadata *m = &r->metadata;
    const char **faults = pool_take(&m->pool, m->broker_count, sizeof *faults);
    EACH_BROKER (m, b) faults[b - m->brokers] = fault_of(b);
    return faults;
}

static bool check_all(const struct reported *r, const char **faults, bool quiet)
{
    bool has_leader = r->leader_id >= 0, good = has_leader && r->metadata.broker_count > 0;
    EACH_BROKER (&r->metadata, b)
        good &= check_node("broker", b->id, faults[b - r->metadata.brokers], quiet);
    for (size_t i = 0; i < r->controllers.count; i++) {
        const struct reported_controller *c = &r->controllers.items[i];
        good &=
            check_node("controller", c->id,
                       c->role != NULL ? NULL : "the active controller does not hear it", quiet);
    }
    if (!quiet && !has_leader)
        printf("%-15s %s\n", "controllers",
               r->is_denied ? "unknown: this user lacks Describe on the cluster"
                            : "unknown: no active controller answers");
    return good;
}

int reported_health(const char *bootstrap, uint64_t wait_ms)
{
    struct reported r;
    const char **faults;
    for (uint64_t began_ms = clock_ms();; pause_us(POLL_US)) {
        open_report(&r, bootstrap, false);
        faults = find_faults(&r);
        bool is_last = clock_ms() >= began_ms + wait_ms || r.error == -ERR_INVALID || r.is_denied;
        if (is_last || check_all(&r, faults, true)) break;

        wait_notice(began_ms, "all nodes to become healthy");
        reported_close(&r);
    }
    int status = r.error != 0                   ? reported_fail(&r, bootstrap)
                 : check_all(&r, faults, false) ? EXIT_OK
                                                : EXIT_FAILED;
    reported_close(&r);
    return status;
}
