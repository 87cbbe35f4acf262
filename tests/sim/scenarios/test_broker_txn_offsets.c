/* Offsets in transactions, on one broker. Its two coordinators are on different shards. A new
 * leader epoch stands for a failover, and a stalled disk keeps writes uncommitted. */
#include <criterion/criterion.h>

#include "broker/coordinator/requests.h"
#include "broker/state/state.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"
#include "proto/msg/data/init_producer_id.h"
#include "proto/msg/groups/consumer_group_heartbeat.h"
#include "proto/msg/groups/delete_groups.h"
#include "proto/msg/groups/offset_commit.h"
#include "proto/msg/groups/offset_delete.h"
#include "proto/msg/groups/offset_fetch.h"
#include "proto/msg/transactions/add_offsets_to_txn.h"
#include "proto/msg/transactions/end_txn.h"
#include "proto/msg/transactions/txn_offset_commit.h"
#include "proto/msg/transactions/write_txn_markers.h"
#include "proto/records/txn_records.h"
#include "tests/sim/scenarios/broker_rig.h"

#define GROUP slice_of_text("g")
#define TOPIC slice_of_text("t")
#define NONE (-1)
#define UNSTABLE (-KAFKA_UNSTABLE_OFFSET_COMMIT)
#define SETTLE_MS 150
#define STALL_MS 900

enum { OFFSETS_ID = 2, TRANSACTIONS_ID, RECREATED_ID };

struct client {
    struct slice name;
    int64_t id;
    int16_t epoch;
    int16_t version; /* Of TxnOffsetCommit. */
    struct slice member;
    int32_t member_epoch;
};

static struct rig rig;
static int32_t leader_epoch;
static int32_t timeout_ms = 60000;
static bool is_pipelined;

/* ---- The cluster ---- */

static void decide(struct meta_record *records, uint32_t count)
{
    struct meta_batch batch = {.level = 1, .count = count, .records = records};
    uint64_t index = rig.shards[0]->image.index + 1;
    rig_decide_batch(&rig, index, 1, &batch);
    rig_run_ms(&rig, SETTLE_MS);
    cr_assert_eq(rig.shards[0]->image.index, index);
}

static struct meta_record partition_record(uint8_t topic, int32_t epoch)
{
    struct meta_record p = {.kind = META_PARTITION};
    p.partition.topic_id.bytes[0] = topic;
    p.partition.leader = 1;
    p.partition.leader_epoch = p.partition.partition_epoch = epoch;
    p.partition.replicas = p.partition.isr = (struct id_set){.count = 1, .ids = {1}};
    return p;
}

static void create_topic(const char *name, uint8_t id)
{
    struct meta_record records[] = {{.kind = META_TOPIC, .topic = {{{id}}, slice_of_text(name)}},
                                    partition_record(id, 0)};
    decide(records, 2);
}

static void set_feature(const char *name, int32_t level)
{
    decide(&(struct meta_record){.kind = META_FEATURE, .feature = {slice_of_text(name), level}}, 1);
}

static void configure_offsets(const char *key, const char *value)
{
    struct meta_record r = {
        .kind = META_CONFIG,
        .config = {2, slice_of_text(OFFSETS_TOPIC), slice_of_text(key), slice_of_text(value)}};
    decide(&r, 1);
}

static void reload(void)
{
    struct meta_record p = partition_record(OFFSETS_ID, ++leader_epoch);
    decide(&p, 1);
}

static void stall(void)
{
    sim_disk_stall(rig.broker, STALL_MS * 1000ull);
}

static uint32_t owner(const char *topic)
{
    return shard_of_partition(&rig.options, topic, 0);
}

static const struct group_coordinator *coordinator(void)
{
    return group_coordinator_of(rig.shards[owner(OFFSETS_TOPIC) - 1]->groups.base.table);
}

static void setup(void)
{
    rig_open(&rig, 3, 1);
    cr_assert_neq(owner(OFFSETS_TOPIC), owner(TRANSACTIONS_TOPIC));
    rig.options.groups.retention_check_ms = 1000;
    rig.options.cleaner_backoff_ms = 100;
    set_feature(META_FEATURE_METADATA, META_LEVEL_TRANSACTIONS);
    set_feature(META_FEATURE_TRANSACTIONS, META_TRANSACTIONS_LEVEL);
    set_feature(META_FEATURE_GROUPS, META_GROUPS_LEVEL);
    create_topic(OFFSETS_TOPIC, OFFSETS_ID);
    create_topic(TRANSACTIONS_TOPIC, TRANSACTIONS_ID);
}

/* Not a fixture: Criterion only warns of a failure in a teardown. */
#define Claim(name)         \
    static void name(void); \
    Test(txn_offsets, name) \
    {                       \
        setup();            \
        name();             \
        rig_close(&rig);    \
    }                       \
    static void name(void)

/* ---- Requests ---- */

static const void *round_trip(int16_t api, int16_t version, const void *q)
{
    return rig_answer(&rig, rig_send(&rig, api, version, q), api, version);
}

/* Unless is_pipelined, later requests use another connection and do not wait for this one. */
static uint32_t send_aside(int16_t api, int16_t version, const void *q)
{
    uint32_t sent = rig_send(&rig, api, version, q);
    if (!is_pipelined) (void)rig_dial(&rig);
    rig_run_ms(&rig, 20);
    return sent;
}

static struct client init(const char *name, int16_t version)
{
    struct init_producer_id_request q = {.transactional_id = slice_of_text(name),
                                         .transaction_timeout_ms = timeout_ms,
                                         .producer_id = -1,
                                         .producer_epoch = -1};
    const struct init_producer_id_response *a = round_trip(KAFKA_API_INIT_PRODUCER_ID, 4, &q);
    cr_assert_eq(a->error_code, KAFKA_NONE);
    return (struct client){
        q.transactional_id, a->producer_id, a->producer_epoch, version, slice_of_text(""), -1};
}

static void add_group(const struct client *c)
{
    struct add_offsets_to_txn_request q = {c->name, c->id, c->epoch, GROUP};
    const struct add_offsets_to_txn_response *a = round_trip(KAFKA_API_ADD_OFFSETS_TO_TXN, 3, &q);
    cr_assert_eq(a->error_code, KAFKA_NONE);
}

static uint32_t send_offset(const struct client *c, int32_t partition, int64_t offset)
{
    struct txn_offset_commit_partition p = {.partition_index = partition,
                                            .committed_offset = offset};
    struct txn_offset_commit_topic t = {TOPIC, rig.topic_id, {&p, 1}};
    struct txn_offset_commit_request q = {c->name,         GROUP,     c->id, c->epoch,
                                          c->member_epoch, c->member, {0},   {&t, 1}};
    return send_aside(KAFKA_API_TXN_OFFSET_COMMIT, c->version, &q);
}

static int16_t result_of(const struct client *c, uint32_t sent)
{
    const struct txn_offset_commit_response *a =
        rig_answer(&rig, sent, KAFKA_API_TXN_OFFSET_COMMIT, c->version);
    const struct txn_offset_commit_result *t = a->topics.items;
    return t->partitions.items->error_code;
}

static void write_offset(const struct client *c, int32_t partition, int64_t offset)
{
    if (c->version < 5) add_group(c);
    cr_assert_eq(result_of(c, send_offset(c, partition, offset)), KAFKA_NONE);
}

static void end(struct client *c, bool is_commit)
{
    struct end_txn_request q = {c->name, c->id, c->epoch, is_commit};
    const struct end_txn_response *a = round_trip(KAFKA_API_END_TXN, c->version < 5 ? 3 : 5, &q);
    cr_assert_eq(a->error_code, KAFKA_NONE);
    if (c->version >= 5) c->epoch = a->producer_epoch;
    rig_run_ms(&rig, SETTLE_MS);
}

/* As a transaction coordinator of version 1 sends it. */
static void send_marker(const struct client *c, bool is_commit)
{
    int32_t partition = 0;
    struct txn_topic t = {slice_of_text(OFFSETS_TOPIC), {&partition, 1}};
    struct write_txn_marker m = {.producer_id = c->id,
                                 .producer_epoch = c->epoch,
                                 .transaction_result = is_commit,
                                 .topics = {&t, 1}};
    (void)send_aside(KAFKA_API_WRITE_TXN_MARKERS, 1, &(struct write_txn_markers_request){{&m, 1}});
}

static void send_plain(int32_t partition, int64_t offset)
{
    struct offset_commit_request_partition p = {.partition_index = partition,
                                                .committed_offset = offset};
    struct offset_commit_request_topic t = {.name = TOPIC, .partitions = {&p, 1}};
    struct offset_commit_request q = {
        .group_id = GROUP, .generation_id_or_member_epoch = -1, .topics = {&t, 1}};
    (void)send_aside(KAFKA_API_OFFSET_COMMIT, 8, &q);
}

/* Returns the first offset of the response, or the negated error. */
static int64_t fetch_of(struct offset_fetch_request_topic_array topics, bool is_stable)
{
    struct offset_fetch_request q = {
        .group_id = GROUP, .topics = topics, .require_stable = is_stable};
    const struct offset_fetch_response *a = round_trip(KAFKA_API_OFFSET_FETCH, 7, &q);
    if (a->error_code != KAFKA_NONE) return -a->error_code;
    if (a->topics.count == 0) return NONE;
    const struct offset_fetch_response_topic *t = a->topics.items;
    const struct offset_fetch_response_partition *p = t->partitions.items;
    return p->error_code != KAFKA_NONE ? -p->error_code : p->committed_offset;
}

static int64_t fetch(int32_t partition, bool is_stable)
{
    struct offset_fetch_request_topic t = {TOPIC, {&partition, 1}};
    return fetch_of((struct offset_fetch_request_topic_array){&t, 1}, is_stable);
}

/* The next coordinator must find the same in the log. */
#define EXPECT(partition, stable, any)                                    \
    for (int loads = 0; loads < 2; loads++) {                             \
        if (loads > 0) reload();                                          \
        cr_assert_eq(fetch(partition, true), stable, "loads: %d", loads); \
        cr_assert_eq(fetch(partition, false), any, "loads: %d", loads);   \
    }

static uint32_t send_heartbeat(const char *member, int32_t epoch)
{
    struct slice topic = TOPIC;
    struct consumer_group_heartbeat_request q = {.group_id = GROUP,
                                                 .member_id = slice_of_text(member),
                                                 .member_epoch = epoch,
                                                 .rebalance_timeout_ms = 60000,
                                                 .subscribed_topic_names = {&topic, 1}};
    return send_aside(KAFKA_API_CONSUMER_GROUP_HEARTBEAT, 1, &q);
}

static void join(struct client *c, const char *member)
{
    const struct consumer_group_heartbeat_response *a =
        rig_answer(&rig, send_heartbeat(member, 0), KAFKA_API_CONSUMER_GROUP_HEARTBEAT, 1);
    cr_assert_eq(a->error_code, KAFKA_NONE);
    c->member = slice_of_text(member);
    c->member_epoch = a->member_epoch;
}

/* ---- Markers ---- */

Claim(only_a_commit_marker_applies_the_offset)
{
    for (int16_t version = 0; version <= 6; version++) {
        struct client c = init("a", version);
        write_offset(&c, version, 5);
        EXPECT(version, UNSTABLE, NONE);
        end(&c, true);
        write_offset(&c, version, 6);
        EXPECT(version, UNSTABLE, 5);
        end(&c, false);
        EXPECT(version, 5, 5);
    }
}

Claim(a_coordinator_serves_nothing_once_it_has_proposed_a_handover)
{
    const struct coordinator *c = &coordinator()->base;
    struct coordinator_request request = {.topic_id = c->key.topic_id, .partition_count = 1};
    int16_t error;
    cr_assert_eq(coordinator_of_key(c->host, &request, GROUP, &error), c);
    c->partition->replica.handover = HANDOVER_PROPOSED;
    cr_assert_null(coordinator_of_key(c->host, &request, GROUP, &error));
    cr_assert_eq(error, KAFKA_NOT_COORDINATOR);
    c->partition->replica.handover = HANDOVER_NONE;
}

Claim(a_coordinator_serves_nothing_without_its_lease)
{
    const struct coordinator *c = &coordinator()->base;
    struct coordinator_request request = {.topic_id = c->key.topic_id, .partition_count = 1};
    int16_t error;
    /* Another broker could lead, and no reply of a controller is younger than the lease. */
    struct partition *p = c->partition;
    uint64_t session_ms = p->host->session_ms;
    p->replica.replicas.count = 2;
    p->host->session_ms = UINT64_MAX / 2;
    cr_assert_null(coordinator_of_key(c->host, &request, GROUP, &error));
    cr_assert_eq(error, KAFKA_NOT_COORDINATOR);
    p->replica.replicas.count = 1;
    p->host->session_ms = session_ms;
}

Claim(an_offset_is_unstable_before_its_record_is_committed)
{
    struct client c = init("a", 4);
    add_group(&c);
    stall();
    uint32_t sent = send_offset(&c, 0, 5);
    cr_assert_eq(fetch(0, true), UNSTABLE);
    cr_assert_eq(fetch_of((struct offset_fetch_request_topic_array){.count = -1}, true), UNSTABLE);
    cr_assert_eq(fetch_of((struct offset_fetch_request_topic_array){.count = -1}, false), NONE);
    cr_assert_eq(fetch(1, true), NONE);
    cr_assert_null(coordinator()->txns.producers);
    cr_assert_eq(result_of(&c, sent), KAFKA_NONE);
}

Claim(an_uncommitted_marker_has_no_effect)
{
    struct client c = init("a", 4);
    write_offset(&c, 0, 5);
    stall();
    send_marker(&c, true);
    cr_assert_not_null(coordinator()->base.markers);
    cr_assert_eq(fetch(0, false), NONE);
    rig_run_ms(&rig, STALL_MS);
    EXPECT(0, 5, 5);
}

Claim(writes_and_markers_that_commit_together_keep_their_order)
{
    struct client c = init("a", 4);
    add_group(&c);
    stall();
    send_plain(2, 1); /* Occupies the journal, so that the rest is written at once. */
    (void)send_offset(&c, 0, 5);
    send_marker(&c, true);
    cr_assert_eq(result_of(&c, send_offset(&c, 1, 6)), KAFKA_NONE);
    cr_assert_eq(fetch(0, true), 5);
    EXPECT(1, UNSTABLE, NONE);
}

Claim(a_marker_during_loading_is_applied_afterwards)
{
    struct client c = init("a", 4);
    write_offset(&c, 0, 5);
    stall();
    send_plain(1, 1);
    reload();
    send_marker(&c, true);
    cr_assert_not_null(coordinator()->base.markers);
    cr_assert_eq(result_of(&c, send_offset(&c, 0, 6)), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    c.version = 1;
    cr_assert_eq(result_of(&c, send_offset(&c, 0, 6)), KAFKA_COORDINATOR_NOT_AVAILABLE);
    rig_run_ms(&rig, STALL_MS);
    EXPECT(0, 5, 5);
}

Claim(a_queued_write_fails_if_its_transaction_ends)
{
    struct client c = init("a", 4);
    is_pipelined = true;
    int16_t error = KAFKA_NONE;
    for (int64_t offset = 0; offset < 40 && error == KAFKA_NONE; offset += 2) {
        write_offset(&c, 0, offset);
        sim_node_pause(rig.broker); /* Both requests mostly reach the partition in one turn. */
        uint32_t sent = send_offset(&c, 0, offset + 1);
        send_marker(&c, true);
        sim_node_resume(rig.broker);
        error = result_of(&c, sent);
        rig_run_ms(&rig, SETTLE_MS);
        int64_t committed = error == KAFKA_NONE ? offset + 1 : offset;
        EXPECT(0, committed, committed);
    }
    cr_assert_eq(error, KAFKA_INVALID_TXN_STATE);
}

Claim(the_marker_of_a_later_transaction_does_not_end_one_that_has_lost_its_own)
{
    struct client c = init("a", 4);
    write_offset(&c, 0, 5);
    int32_t partition = 0;
    struct txn_topic t = {slice_of_text(OFFSETS_TOPIC), {&partition, 1}};
    struct write_txn_marker m = {.producer_id = c.id,
                                 .producer_epoch = (int16_t)(c.epoch + 2),
                                 .transaction_result = true,
                                 .topics = {&t, 1},
                                 .transaction_version = TXN_VERSION_EPOCH_BUMP,
                                 .leader_epoch = -1,
                                 .sequence = 1};
    const struct write_txn_markers_response *a =
        round_trip(KAFKA_API_WRITE_TXN_MARKERS, 2, &(struct write_txn_markers_request){{&m, 1}});
    cr_expect_eq(a->markers.items->topics.items->partitions.items->error_code,
                 KAFKA_CONCURRENT_TRANSACTIONS);
    EXPECT(0, UNSTABLE, NONE);
}

Claim(a_full_disk_loses_the_write_and_the_marker)
{
    struct client c = init("a", 4);
    write_offset(&c, 0, 5);
    stall();
    sim_disk_limit(rig.broker, 1);
    uint32_t sent = send_offset(&c, 1, 6);
    send_marker(&c, true);
    cr_assert_not_null(coordinator()->base.markers);
    cr_assert_eq(result_of(&c, sent), KAFKA_NOT_COORDINATOR);
    sim_disk_limit(rig.broker, 1ull << 40);
    rig_run_ms(&rig, 2000);
    for (int64_t offset = 1; offset <= 3; offset++) send_plain(1, offset);
    cr_assert_eq(fetch(1, true), 3);
    EXPECT(0, UNSTABLE, NONE);
}

Claim(the_later_record_wins)
{
    struct client a = init("a", 5), b = init("b", 4);
    write_offset(&a, 0, 1);
    write_offset(&a, 1, 1);
    write_offset(&b, 0, 2);
    send_plain(1, 3);
    end(&b, true);
    end(&a, true);
    cr_assert_eq(fetch(0, true), 2);
    EXPECT(1, 3, 3);
    cr_assert_eq(fetch(0, true), 2);
}

Claim(compaction_changes_no_offset)
{
    configure_offsets("cleanup.policy", "compact");
    configure_offsets("segment.ms", "100");
    configure_offsets("delete.retention.ms", "100");
    configure_offsets("min.cleanable.dirty.ratio", "0");
    struct client c = init("a", 5);
    write_offset(&c, 1, 7);
    end(&c, true);
    for (int64_t i = 0; i < 6; i++) {
        write_offset(&c, 0, i);
        end(&c, i % 2 == 0);
        rig_run_ms(&rig, 1000);
    }
    write_offset(&c, 1, 8);
    rig_run_ms(&rig, 2000);
    EXPECT(0, 4, 4);
    cr_assert_eq(coordinator()->base.loaded_records, 3);
    EXPECT(1, UNSTABLE, 7);
    end(&c, true);
    EXPECT(1, 8, 8);
}

Claim(a_corrupt_marker_leaves_no_offset_unstable)
{
    struct client c = init("a", 5);
    send_plain(0, 4);
    write_offset(&c, 0, 5);
    end(&c, false);
    uint64_t size = coordinator()->base.partition->host->produce.bytes;
    send_plain(1, 1);
    cr_assert_eq(
        sim_disk_flip(rig.broker, "/log/" OFFSETS_TOPIC "-0/00000000000000000000.log", size - 2, 0),
        0);
    reload();
    rig_run_ms(&rig, 2000);
    cr_assert_not_null(journal_corruption(coordinator()->base.partition->journal));
    cr_assert_eq(fetch(0, true), 4);
}

/* ---- Verification and members ---- */

static uint32_t send_unverified(const struct client *c)
{
    stall();
    uint32_t sent = send_offset(c, 0, 5);
    cr_assert_not_null(coordinator()->unverified);
    return sent;
}

Claim(a_member_that_leaves_during_verification_is_fenced)
{
    struct client c = init("a", 5);
    join(&c, "m");
    uint32_t sent = send_unverified(&c);
    (void)send_heartbeat("m", -1);
    cr_assert_eq(result_of(&c, sent), KAFKA_UNKNOWN_MEMBER_ID);
    EXPECT(0, NONE, NONE);
}

Claim(a_failover_ends_the_verification)
{
    struct client c = init("a", 5);
    uint32_t sent = send_unverified(&c);
    reload();
    cr_assert_eq(result_of(&c, sent), KAFKA_NOT_COORDINATOR);
    rig_run_ms(&rig, STALL_MS);
    EXPECT(0, NONE, NONE);
}

Claim(the_broker_stops_during_verification)
{
    struct client c = init("a", 5);
    (void)send_unverified(&c);
}

Claim(the_broker_is_killed_during_verification)
{
    struct client c = init("a", 5);
    (void)send_unverified(&c);
    sim_node_kill(rig.broker);
}

Claim(a_member_of_the_consumer_protocol_needs_its_epoch)
{
    struct client c = init("a", 5), anonymous = c;
    join(&c, "m");
    write_offset(&anonymous, 0, 4);
    write_offset(&c, 0, 5);
    c.member_epoch++;
    cr_assert_eq(result_of(&c, send_offset(&c, 0, 6)), KAFKA_ILLEGAL_GENERATION);
    c.version = 6;
    cr_assert_eq(result_of(&c, send_offset(&c, 0, 6)), KAFKA_STALE_MEMBER_EPOCH);
    c.member_epoch -= 2; /* Before it got the partition. */
    cr_assert_eq(result_of(&c, send_offset(&c, 0, 6)), KAFKA_STALE_MEMBER_EPOCH);
    end(&c, true);
    EXPECT(0, 5, 5);
}

/* ---- Deletion ---- */

Claim(deletions_include_open_transactions)
{
    struct client c = init("a", 5);
    write_offset(&c, 0, 5);
    write_offset(&c, 1, 5);
    struct offset_delete_request_partition p = {0};
    struct offset_delete_request_topic t = {TOPIC, {&p, 1}};
    (void)round_trip(KAFKA_API_OFFSET_DELETE, 0, &(struct offset_delete_request){GROUP, {&t, 1}});
    EXPECT(0, NONE, NONE);
    EXPECT(1, UNSTABLE, NONE);
    struct slice group = GROUP;
    (void)round_trip(KAFKA_API_DELETE_GROUPS, 2, &(struct delete_groups_request){{&group, 1}});
    end(&c, true);
    EXPECT(1, NONE, NONE);
    cr_assert_null(coordinator()->entries);
}

Claim(an_open_transaction_prevents_expiry)
{
    struct client c = init("a", 5);
    send_plain(0, 4);
    send_plain(1, 4);
    write_offset(&c, 0, 5);
    sim_node_wall_jump(rig.broker, rig.options.groups.retention_minutes * 60000ll);
    rig_run_ms(&rig, 2000);
    cr_assert_eq(fetch(1, true), NONE);
    EXPECT(0, UNSTABLE, 4);
    end(&c, false);
    rig_run_ms(&rig, 2000);
    cr_assert_null(coordinator()->entries);
}

Claim(a_clock_that_was_behind_expires_no_transactional_id)
{
    /* The broker knows the right time, as from its heartbeats. */
    struct env *env = rig.shards[owner(TRANSACTIONS_TOPIC) - 1]->env;
    int64_t offset_ms = env_wall_ms(env) - (int64_t)env_now_ms(env);
    env->wall = (struct wall_bounds){.is_set = true,
                                     .is_confirmed = true,
                                     .low_offset_ms = offset_ms,
                                     .high_offset_ms = offset_ms};
    int64_t behind_ms = 2 * (int64_t)rig.options.transactions.id_expiry_ms;
    sim_node_wall_jump(rig.broker, -behind_ms);
    struct client c = init("a", 4);
    sim_node_wall_jump(rig.broker, behind_ms);

    struct meta_record p = partition_record(TRANSACTIONS_ID, 1);
    decide(&p, 1);
    rig_run_ms(&rig, 2000);
    add_group(&c);
}

Claim(a_recreated_topic_inherits_nothing)
{
    struct client c = init("a", 5);
    write_offset(&c, 0, 5);
    decide(&(struct meta_record){.kind = META_TOPIC_DELETED, .topic_deleted = {rig.topic_id}}, 1);
    create_topic("t", RECREATED_ID);
    EXPECT(0, NONE, NONE);
    end(&c, true);
    EXPECT(0, NONE, NONE);
    rig_run_ms(&rig, 2000);
    cr_assert_null(coordinator()->entries);
}

Claim(a_timeout_frees_the_group_of_an_abandoned_transaction)
{
    timeout_ms = 500;
    struct client c = init("a", 4);
    write_offset(&c, 0, 5);
    rig_run_ms(&rig, (uint64_t)timeout_ms + SETTLE_MS);
    cr_assert_null(coordinator()->entries);
    cr_assert_eq(result_of(&c, send_offset(&c, 0, 6)), KAFKA_INVALID_PRODUCER_EPOCH);
}

Claim(without_memory_only_new_groups_and_transactional_ids_are_refused)
{
    struct client c = init("a", 5);
    uint64_t *limits = rig.options.memory.limits;
    limits[MEMORY_GROUPS] = limits[MEMORY_TRANSACTIONS] = 0;
    struct init_producer_id_request q = {.transactional_id = slice_of_text("b"),
                                         .transaction_timeout_ms = timeout_ms,
                                         .producer_id = -1,
                                         .producer_epoch = -1};
    const struct init_producer_id_response *a = round_trip(KAFKA_API_INIT_PRODUCER_ID, 4, &q);
    cr_assert_eq(a->error_code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    c = init("a", 5);
    cr_assert_eq(result_of(&c, send_offset(&c, 0, 5)), KAFKA_COORDINATOR_NOT_AVAILABLE);
    send_plain(0, 6);
    cr_assert_null(coordinator()->entries);

    limits[MEMORY_GROUPS] = MEMORY_UNLIMITED;
    send_plain(0, 7);
    limits[MEMORY_GROUPS] = 0;
    send_plain(0, 8);
    EXPECT(0, 8, 8);
}

/* The lost records may have given out later epochs, whose batches the partitions remember. */
Claim(a_producer_skips_epochs_only_after_an_unclean_election_of_its_coordinator)
{
    struct client c = init("a", 4);
    struct meta_record p = partition_record(TRANSACTIONS_ID, 1);
    decide(&p, 1);
    cr_assert_eq(init("a", 4).epoch, c.epoch + 1);

    p = partition_record(TRANSACTIONS_ID, 2);
    p.partition.leader = META_NOBODY;
    p.partition.isr.count = 0;
    decide(&p, 1);
    p = partition_record(TRANSACTIONS_ID, 3);
    decide(&p, 1);
    cr_expect_eq(init("a", 4).epoch, c.epoch + 2 + TXN_EPOCH_GAP);
}

static void fork_transactions(int32_t epoch, enum history_cause cause)
{
    struct meta_record p = partition_record(TRANSACTIONS_ID, epoch);
    const struct meta_partition *state =
        meta_partition_find(&rig.shards[0]->image, p.partition.topic_id, 0);
    const struct histories parent = meta_histories(state);
    meta_record_fork(&p, &parent, cause, 1000);
    decide(&p, 1);
}

/* The log that the copy replaces began with a loss, too. So it may have made the same skip. */
Claim(a_producer_gets_a_new_id_after_a_copy_of_its_state_is_taken_back)
{
    struct client before = init("a", 4);
    fork_transactions(1, HISTORY_COPY);
    struct client after = init("a", 4);
    cr_assert_neq(after.id, before.id);

    struct meta_record p = partition_record(TRANSACTIONS_ID, 2);
    decide(&p, 1);
    struct client next = init("a", 4);
    cr_expect(next.id == after.id && next.epoch == after.epoch + 1);
}

Claim(a_producer_gets_a_new_id_if_a_second_loss_may_have_taken_its_skip)
{
    struct client a = init("a", 4), b = init("b", 4);
    fork_transactions(1, HISTORY_ELECTION);
    cr_assert_eq(init("b", 4).epoch, b.epoch + 1 + TXN_EPOCH_GAP);
    fork_transactions(2, HISTORY_ELECTION);
    cr_expect_neq(init("a", 4).id, a.id);
    cr_expect_eq(init("b", 4).epoch, b.epoch + 2 + 2 * TXN_EPOCH_GAP);
}

/* ---- The cuts of a mirror ---- */

/* The topic is promoted with this cut in partition 0, and in a new leader epoch. */
static void promote_with_cut(int64_t cut)
{
    const struct uuid id = {{7}};
    const struct slice source = slice_of_text("source");
    rig.options.groups.retention_check_ms = 600000;
    rig_run_ms(&rig, 1000); /* The last check. */
    set_feature(META_FEATURE_METADATA, META_LEVEL_HISTORY);
    struct meta_record records[] = {
        {META_MIRROR, .mirror = {id, slice_of_text("m"), source, false}},
        {META_MIRROR_TOPIC, .mirror_topic = {.topic_id = rig.topic_id,
                                             .mirror_id = id,
                                             .source_cluster_id = source,
                                             .message = slice_of_text(""),
                                             .state = MIRROR_COPYING,
                                             .cut_count = 1}},
        {META_MIRROR_REWIND,
         .mirror_rewind =
             {rig.topic_id, 0, -1, cut, 1, {.version = 1, .cut_epoch = MIRROR_EPOCH_GAP + 1}}},
        partition_record(0, 1)};
    records[3].partition.topic_id = rig.topic_id;
    records[3].partition.leader_epoch = MIRROR_EPOCH_GAP;
    rig_apply(&rig, (struct meta_record[]){records[0], records[1], records[3]}, 3);
    records[1].mirror_topic.state = MIRROR_PROMOTED;
    records[3].partition.leader_epoch++;
    records[3].partition.partition_epoch++;
    rig_apply(&rig, records + 1, 3);
    rig_run_ms(&rig, SETTLE_MS);
}

static int64_t stored_offset(void)
{
    return offsets_find(&coordinator()->entries->offsets, TOPIC, 0)->value.offset;
}

static void expect_fetched(int64_t offset)
{
    cr_expect_eq(fetch(0, false), offset);
    cr_expect_eq(fetch_of((struct offset_fetch_request_topic_array){.count = -1}, false), offset);
}

Claim(an_offset_goes_back_to_a_cut_although_the_write_fails)
{
    send_plain(0, 50);
    configure_offsets("max.message.bytes", "70");
    promote_with_cut(20);
    cr_assert_eq(stored_offset(), 50);
    expect_fetched(20);

    configure_offsets("max.message.bytes", "100000");
    rig_run_ms(&rig, 1500);
    cr_expect_eq(stored_offset(), 20);
    send_plain(0, 30);
    EXPECT(0, 30, 30);
}

Claim(an_offset_goes_back_to_a_cut_although_a_transaction_is_open)
{
    struct client c = init("a", 4);
    send_plain(0, 50);
    write_offset(&c, 0, 60);
    promote_with_cut(20);
    expect_fetched(20);

    end(&c, false);
    rig_run_ms(&rig, 1500);
    cr_expect_eq(stored_offset(), 20);
}

Claim(an_offset_from_before_a_cut_goes_back_when_its_transaction_commits)
{
    struct client c = init("a", 4);
    write_offset(&c, 0, 60);
    promote_with_cut(20);
    end(&c, true);
    EXPECT(0, 20, 20);
}
