/* Transactions whose marker a partition lacks (DESIGN 6.17), on one broker. The topic t has the
 * records. A truncation stands for a loss, and a new leader epoch for a failover. */
#include <criterion/criterion.h>
#include <string.h>

#include "broker/partition/steps/steps.h"
#include "broker/partition/storage/executor.h"
#include "broker/state/state.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/data/init_producer_id.h"
#include "proto/msg/data/produce.h"
#include "proto/msg/transactions/add_partitions_to_txn.h"
#include "proto/msg/transactions/end_txn.h"
#include "proto/msg/transactions/txn_offset_commit.h"
#include "proto/msg/transactions/write_txn_markers.h"
#include "proto/records/group_records.h"
#include "proto/records/txn_records.h"
#include "tests/sim/scenarios/broker_rig.h"

#define TOPIC slice_of_text("t")
#define SETTLE_MS 3000
#define LONG_MS 30000
#define TIMEOUT_MS 600000
#define WIDE_COUNT 70 /* More partitions than a record has last markers for. */
#define EACH_VERSION for (int version = 1; version <= 2; version++)

enum { TRANSACTIONS_ID = 2, OTHER_ID, RECREATED_ID, WIDE_ID, OFFSETS_ID };
enum outcome { OPEN, COMMITTED, ABORTED };

struct client {
    struct slice name;
    int version;
    int64_t id;
    int16_t epoch;
    int32_t sequences[2]; /* In t-0, and in the other topic. */
};

static struct rig rig;
static int32_t last_epoch, coordinator_epoch;

/* ---- The cluster ---- */

static void decide(struct meta_record *records, uint32_t count)
{
    rig_apply(&rig, records, count);
    rig_run_ms(&rig, SETTLE_MS);
}

static struct uuid id_of(uint8_t number)
{
    return (struct uuid){{number}};
}

static struct meta_record leadership(struct uuid topic_id, int32_t epoch)
{
    struct meta_record p = {.kind = META_PARTITION};
    p.partition.topic_id = topic_id;
    p.partition.leader = 1;
    p.partition.leader_epoch = p.partition.partition_epoch = epoch;
    p.partition.replicas = p.partition.isr = (struct id_set){.count = 1, .ids = {1}};
    return p;
}

static void create_topic(const char *name, uint8_t id)
{
    struct meta_record records[] = {{.kind = META_TOPIC, .topic = {id_of(id), slice_of_text(name)}},
                                    leadership(id_of(id), 0)};
    decide(records, 2);
}

static struct meta_record deletion_of(struct uuid id)
{
    struct meta_record r = {.kind = META_TOPIC_SOFT_DELETED};
    r.topic_soft_deleted.id = id;
    r.topic_soft_deleted.wall_ms = SIM_WALL_START_MS + (int64_t)(sim_now_us(rig.sim) / 1000) + 1;
    r.topic_soft_deleted.due_ms = INT64_MAX;
    return r;
}

static void delete_topic(struct uuid id)
{
    struct meta_record r = deletion_of(id);
    decide(&r, 1);
}

static void fill_restore(struct meta_record records[static 1 + RIG_PARTITIONS])
{
    records[0] = (struct meta_record){META_TOPIC_RESTORED, .topic_restored = {.id = rig.topic_id}};
    last_epoch++;
    for (int32_t i = 0; i < RIG_PARTITIONS; i++) {
        records[1 + i] = leadership(rig.topic_id, last_epoch);
        records[1 + i].partition.partition = i;
    }
}

static void restore_topic(void)
{
    struct meta_record records[1 + RIG_PARTITIONS];
    fill_restore(records);
    decide(records, 1 + RIG_PARTITIONS);
}

/* One snapshot has these decisions about t: 'd' deletes it, and 'r' restores it. */
static void send_snapshot(const char *steps)
{
    struct meta_record records[4 * (1 + RIG_PARTITIONS)];
    uint32_t count = 0;
    for (; *steps != 0; steps++) {
        if (*steps == 'd') {
            records[count++] = deletion_of(rig.topic_id);
        } else {
            fill_restore(&records[count]);
            count += 1 + RIG_PARTITIONS;
        }
    }
    rig_apply_by_snapshot(&rig, records, count);
    rig_run_ms(&rig, SETTLE_MS);
}

static void fail_over_coordinator(void)
{
    struct meta_record p = leadership(id_of(TRANSACTIONS_ID), ++coordinator_epoch);
    decide(&p, 1);
}

static void fail_over_leader(void)
{
    struct meta_record p = leadership(rig.topic_id, ++last_epoch);
    decide(&p, 1);
}

static struct partition *replica(struct uuid topic_id)
{
    for (size_t i = 0;; i++) {
        struct partition *p = shard_partition(rig.shards[i], topic_id, 0);
        if (p != NULL) return p;
    }
}

/* The replica loses its records from `offset` on. With an election, it returns from outside the
 * ISR, as after a power failure. Without one, nothing shows the loss, as after a repair. */
static void lose_in(struct uuid topic_id, int64_t offset, bool has_election)
{
    struct meta_record p = leadership(topic_id, ++last_epoch);
    p.partition.leader = META_NOBODY;
    *(has_election ? &p.partition.last_known_elr : &p.partition.elr) = p.partition.isr;
    p.partition.isr = (struct id_set){0};
    decide(&p, 1);
    executor_apply(replica(topic_id), verdict_truncate(REASON_DIVERGED, offset, NO_PROOF));
    rig_run_ms(&rig, SETTLE_MS);
    p = leadership(topic_id, ++last_epoch);
    decide(&p, 1);
    cr_assert_geq(journal_assigned(replica(topic_id)->journal), offset);
}

static void lose(int64_t offset, bool has_election)
{
    lose_in(rig.topic_id, offset, has_election);
}

static void open_rig(void)
{
    rig = (struct rig){0};
    last_epoch = coordinator_epoch = 0;
    rig_open(&rig, 3, 1);
    struct meta_record levels[] = {
        {.kind = META_FEATURE,
         .feature = {slice_of_text(META_FEATURE_METADATA), META_LEVEL_TRANSACTIONS}},
        {.kind = META_FEATURE,
         .feature = {slice_of_text(META_FEATURE_TRANSACTIONS), META_TRANSACTIONS_LEVEL}}};
    decide(&levels[0], 1);
    decide(&levels[1], 1);
    create_topic(TRANSACTIONS_TOPIC, TRANSACTIONS_ID);
    create_topic("other", OTHER_ID);
}

/* ---- Requests ---- */

static const void *round_trip(int16_t api, int16_t version, const void *q)
{
    return rig_answer(&rig, rig_send(&rig, api, version, q), api, version);
}

static struct client start(const char *name, int version)
{
    struct init_producer_id_request q = {.transactional_id = slice_of_text(name),
                                         .transaction_timeout_ms = TIMEOUT_MS,
                                         .producer_id = -1,
                                         .producer_epoch = -1};
    const struct init_producer_id_response *a = round_trip(KAFKA_API_INIT_PRODUCER_ID, 4, &q);
    cr_assert_eq(a->error_code, KAFKA_NONE);
    return (struct client){q.transactional_id, version, a->producer_id, a->producer_epoch, {0}};
}

static void add_partition(const struct client *c, struct slice topic, int32_t number)
{
    struct txn_topic named = {topic, {&number, 1}};
    struct add_partitions_to_txn_request q = {.transactional_id = c->name,
                                              .producer_id = c->id,
                                              .producer_epoch = c->epoch,
                                              .topics = {&named, 1}};
    const struct add_partitions_to_txn_response *a =
        round_trip(KAFKA_API_ADD_PARTITIONS_TO_TXN, 3, &q);
    cr_assert_eq(a->topics.items->partitions.items->error_code, KAFKA_NONE);
}

/* Returns the offset, or the negated error code. */
static int64_t write_to(struct client *c, bool is_other)
{
    struct slice name = is_other ? slice_of_text("other") : TOPIC;
    if (c->version == 1) add_partition(c, name, 0);
    struct record_spec record = {.value = slice_of_text("v"), .timestamp_ms = SIM_WALL_START_MS};
    struct batch_spec spec = batch_spec_of(&record, 1);
    spec.attributes = BATCH_TRANSACTIONAL;
    spec.producer_id = c->id;
    spec.producer_epoch = c->epoch;
    spec.base_sequence = c->sequences[is_other];
    struct writer batch = writer_with(1000);
    kafka_batch_build(&spec, &batch);
    struct produce_request_partition part = {
        .records = {.data = batch.base, .size_bytes = batch.size}};
    struct produce_request_topic topic = {.name = name, .partition_data = {&part, 1}};
    struct produce_request q = {
        .transactional_id = c->name, .acks = -1, .timeout_ms = 2000, .topic_data = {&topic, 1}};
    const struct produce_response *a = round_trip(KAFKA_API_PRODUCE, c->version == 1 ? 11 : 12, &q);
    writer_close(&batch);
    const struct produce_response_partition *result = a->responses.items->partition_responses.items;
    if (result->error_code != KAFKA_NONE) return -result->error_code;
    c->sequences[is_other]++;
    return result->base_offset;
}

static int64_t write_record(struct client *c)
{
    return write_to(c, false);
}

static const struct end_txn_response *try_end(const struct client *c, enum outcome outcome)
{
    struct end_txn_request q = {c->name, c->id, c->epoch, outcome == COMMITTED};
    return round_trip(KAFKA_API_END_TXN, c->version == 1 ? 3 : 5, &q);
}

static void end(struct client *c, enum outcome outcome)
{
    const struct end_txn_response *a = try_end(c, outcome);
    cr_assert_eq(a->error_code, KAFKA_NONE);
    if (c->version == 2) {
        c->epoch = a->producer_epoch;
        c->sequences[0] = c->sequences[1] = 0;
    }
    rig_run_ms(&rig, SETTLE_MS);
}

static void run_elsewhere(struct client *c, enum outcome outcome)
{
    cr_assert_geq(write_to(c, true), 0);
    end(c, outcome);
}

static void run_wide(struct client *c)
{
    struct meta_record records[1 + WIDE_COUNT] = {
        {.kind = META_TOPIC, .topic = {id_of(WIDE_ID), slice_of_text("wide")}}};
    for (int32_t i = 0; i < WIDE_COUNT; i++) {
        records[1 + i] = leadership(id_of(WIDE_ID), 0);
        records[1 + i].partition.partition = i;
    }
    decide(records, 1 + WIDE_COUNT);
    for (int32_t i = 0; i < WIDE_COUNT; i++) add_partition(c, slice_of_text("wide"), i);
    end(c, COMMITTED);
}

static int16_t commit_offset(const struct client *c)
{
    add_partition(c, slice_of_text(OFFSETS_TOPIC), 0);
    struct txn_offset_commit_partition part = {.committed_offset = 1};
    struct txn_offset_commit_topic topic = {.name = TOPIC, .partitions = {&part, 1}};
    struct txn_offset_commit_request q = {.transactional_id = c->name,
                                          .group_id = slice_of_text("g"),
                                          .generation_id_or_member_epoch = -1,
                                          .producer_id = c->id,
                                          .producer_epoch = c->epoch,
                                          .topics = {&topic, 1}};
    const struct txn_offset_commit_response *a = round_trip(KAFKA_API_TXN_OFFSET_COMMIT, 2, &q);
    return a->topics.items->partitions.items->error_code;
}

static void commit_as_operator(const struct client *c)
{
    int32_t number = 0;
    struct txn_topic named = {TOPIC, {&number, 1}};
    struct write_txn_marker m = {.producer_id = c->id,
                                 .producer_epoch = c->epoch,
                                 .transaction_result = true,
                                 .topics = {&named, 1}};
    const struct write_txn_markers_response *a =
        round_trip(KAFKA_API_WRITE_TXN_MARKERS, 1, &(struct write_txn_markers_request){{&m, 1}});
    cr_assert_eq(a->markers.items->topics.items->partitions.items->error_code, KAFKA_NONE);
    rig_run_ms(&rig, SETTLE_MS);
}

/* As a read_committed consumer sees the transaction that begins at `offset`. */
static enum outcome outcome_at(int64_t offset)
{
    struct rig_fetch fetch = {.max_bytes = 10000,
                              .partition_max_bytes = 10000,
                              .partitions = rig_partitions,
                              .count = 1,
                              .offset = offset,
                              .reads_committed = true};
    const struct fetch_response_partition *p =
        rig_fetch_answer(&rig, rig_fetch(&rig, &fetch))->responses.items->partitions.items;
    cr_assert_eq(p->error_code, KAFKA_NONE);
    if (p->last_stable_offset <= offset) return OPEN;
    for (int32_t i = 0; i < p->aborted_transactions.count; i++) {
        if (p->aborted_transactions.items[i].first_offset == offset) return ABORTED;
    }
    return COMMITTED;
}

/* ---- Restored topics ---- */

Test(restored_topic, a_transaction_that_ended_meanwhile_keeps_its_outcome)
{
    EACH_VERSION
    {
        open_rig();
        struct client a = start("a", version), b = start("b", version);
        cr_assert_eq(write_record(&a), 0);
        cr_assert_eq(write_record(&b), 1);
        delete_topic(rig.topic_id);
        end(&a, COMMITTED);
        end(&b, ABORTED);
        run_elsewhere(&a, ABORTED); /* The deletion holds up no producer. */
        run_elsewhere(&b, COMMITTED);
        restore_topic();
        cr_expect_eq(outcome_at(0), COMMITTED, "version %d", version);
        cr_expect_eq(outcome_at(1), ABORTED, "version %d", version);
        rig_close(&rig);
    }
}

Test(restored_topic, an_ongoing_transaction_is_aborted)
{
    EACH_VERSION
    {
        open_rig();
        struct client c = start("a", version);
        cr_assert_eq(write_record(&c), 0);
        delete_topic(rig.topic_id);
        restore_topic();
        cr_expect_eq(outcome_at(0), ABORTED, "version %d", version);
        cr_expect_neq(try_end(&c, COMMITTED)->error_code, KAFKA_NONE);
        rig_close(&rig);
    }
}

Test(restored_topic, so_it_is_after_a_snapshot)
{
    const char *const cases[] = {"r", "dr", "drdr", "drd", "rd"};
    for (size_t i = 0; i < 2 * sizeof cases / sizeof cases[0]; i++) {
        const char *steps = cases[i / 2];
        int version = 1 + (int)(i % 2);
        open_rig();
        struct client c = start("a", version);
        cr_assert_eq(write_record(&c), 0);
        if (steps[0] == 'r') delete_topic(rig.topic_id);
        send_snapshot(steps);
        cr_expect_neq(try_end(&c, COMMITTED)->error_code, KAFKA_NONE, "%s, %d", steps, version);
        if (steps[strlen(steps) - 1] == 'd') restore_topic();
        rig_run_ms(&rig, SETTLE_MS);
        cr_expect_eq(outcome_at(0), ABORTED, "%s, %d", steps, version);
        rig_close(&rig);
    }
}

Test(restored_topic, a_deletion_in_a_snapshot_keeps_the_outcome)
{
    EACH_VERSION
    {
        open_rig();
        struct client c = start("a", version);
        cr_assert_eq(write_record(&c), 0);
        send_snapshot("d");
        end(&c, COMMITTED);
        run_elsewhere(&c, ABORTED);
        restore_topic();
        cr_expect_eq(outcome_at(0), COMMITTED, "version %d", version);
        rig_close(&rig);
    }
}

static struct meta_record no_leader(struct uuid topic_id, int32_t epoch)
{
    struct meta_record p = leadership(topic_id, epoch);
    p.partition.leader = META_NOBODY;
    p.partition.elr = p.partition.isr;
    p.partition.isr = (struct id_set){0};
    return p;
}

/* A successor may have finished the commit. The open records would then be of the next transaction,
 * which has the same epoch. */
Test(restored_topic, a_replaced_coordinator_decides_nothing)
{
    for (int n = 0; n < 4; n++) {
        bool is_snapshot = n % 2 == 1, has_successor = n >= 2;
        open_rig();
        struct client c = start("a", 1);
        cr_assert_eq(write_record(&c), 0);
        struct meta_record all[RIG_PARTITIONS];
        last_epoch++;
        for (int32_t i = 0; i < RIG_PARTITIONS; i++) {
            all[i] = no_leader(rig.topic_id, last_epoch);
            all[i].partition.partition = i;
        }
        decide(all, RIG_PARTITIONS);
        end(&c, COMMITTED);
        struct meta_record missed[] = {no_leader(id_of(TRANSACTIONS_ID), ++coordinator_epoch),
                                       deletion_of(rig.topic_id)};
        (is_snapshot ? rig_apply_by_snapshot : rig_apply)(&rig, missed, 2);
        if (has_successor) fail_over_coordinator();
        restore_topic();
        cr_expect_eq(outcome_at(0), has_successor ? COMMITTED : OPEN, "case %d", n);
        rig_close(&rig);
    }
}

Test(restored_topic, a_snapshot_does_not_repeat_what_is_known)
{
    open_rig();
    struct client c = start("a", 1);
    delete_topic(rig.topic_id);
    restore_topic();
    cr_assert_eq(write_record(&c), 0);
    struct meta_record other = deletion_of(id_of(OTHER_ID));
    rig_apply_by_snapshot(&rig, &other, 1);
    rig_run_ms(&rig, SETTLE_MS);
    end(&c, COMMITTED);
    cr_expect_eq(outcome_at(0), COMMITTED);
    rig_close(&rig);
}

Test(restored_topic, a_transaction_in_a_newer_topic_of_that_name_decides_nothing)
{
    EACH_VERSION
    {
        open_rig();
        struct client c = start("a", version);
        cr_assert_eq(write_record(&c), 0);
        delete_topic(rig.topic_id);
        create_topic("t", RECREATED_ID);
        end(&c, COMMITTED);
        c.sequences[0] = 0;
        cr_assert_geq(write_record(&c), 0);
        delete_topic(id_of(RECREATED_ID));
        restore_topic(); /* It aborts the second transaction. */
        cr_expect_eq(outcome_at(0), COMMITTED, "version %d", version);
        rig_close(&rig);
    }
}

Test(restored_topic, the_outcome_survives_a_failover_of_the_coordinator)
{
    EACH_VERSION
    {
        open_rig();
        struct client c = start("a", version);
        cr_assert_eq(write_record(&c), 0);
        delete_topic(rig.topic_id);
        fail_over_coordinator();
        end(&c, COMMITTED);
        run_elsewhere(&c, ABORTED);
        fail_over_coordinator();
        restore_topic();
        cr_expect_eq(outcome_at(0), COMMITTED, "version %d", version);
        rig_close(&rig);
    }
}

Test(restored_topic, a_new_coordinator_aborts_an_ongoing_transaction)
{
    EACH_VERSION
    {
        open_rig();
        struct client c = start("a", version);
        cr_assert_eq(write_record(&c), 0);
        delete_topic(rig.topic_id);
        fail_over_coordinator();
        restore_topic();
        cr_expect_eq(outcome_at(0), ABORTED, "version %d", version);
        cr_expect_neq(try_end(&c, COMMITTED)->error_code, KAFKA_NONE);
        rig_close(&rig);
    }
}

Test(restored_topic, a_new_coordinator_does_not_take_a_later_transaction_for_the_open_one)
{
    open_rig();
    struct client c = start("a", 1);
    cr_assert_eq(write_record(&c), 0);
    delete_topic(rig.topic_id);
    create_topic("t", RECREATED_ID);
    fail_over_coordinator();
    end(&c, COMMITTED);
    c.sequences[0] = 0;
    cr_assert_geq(write_record(&c), 0);
    struct meta_record purge = {.kind = META_TOPIC_DELETED, .topic_deleted = {id_of(RECREATED_ID)}};
    decide(&purge, 1);
    fail_over_coordinator();
    restore_topic();
    cr_expect_eq(outcome_at(0), OPEN);
    rig_close(&rig);
}

Test(restored_topic, an_unknown_outcome_waits_for_an_operator)
{
    open_rig();
    struct client c = start("a", 1);
    cr_assert_eq(write_record(&c), 0);
    delete_topic(rig.topic_id);
    create_topic("t", RECREATED_ID); /* The new coordinator cannot tell which topic is meant. */
    fail_over_coordinator();
    end(&c, COMMITTED);
    delete_topic(id_of(RECREATED_ID));
    restore_topic();
    cr_expect_eq(write_record(&c), -KAFKA_NOT_ENOUGH_REPLICAS);
    end(&c, ABORTED);
    rig_run_ms(&rig, LONG_MS);
    cr_assert_eq(outcome_at(0), OPEN);

    commit_as_operator(&c);
    cr_expect_eq(outcome_at(0), COMMITTED);
    cr_expect_geq(write_record(&c), 0);
    rig_close(&rig);
}

/* ---- Lost markers ---- */

Test(lost_marker, the_recorded_outcome_is_appended_again_after_an_election)
{
    open_rig();
    struct client a = start("a", 2), b = start("b", 2);
    cr_assert_eq(write_record(&a), 0);
    cr_assert_eq(write_record(&b), 1);
    end(&a, COMMITTED);
    end(&b, ABORTED);
    for (int i = 0; i < 40; i++) run_elsewhere(&a, i < 20 ? COMMITTED : ABORTED);
    run_elsewhere(&b, COMMITTED);
    fail_over_coordinator();
    lose(2, true);
    cr_expect_eq(outcome_at(0), COMMITTED);
    cr_expect_eq(outcome_at(1), ABORTED);
    rig_close(&rig);
}

Test(lost_marker, the_next_write_of_its_producer_does_not_abort_a_commit)
{
    open_rig();
    struct client c = start("a", 2);
    cr_assert_eq(write_record(&c), 0);
    end(&c, COMMITTED);
    lose(1, false);
    cr_expect_eq(write_record(&c), -KAFKA_NOT_ENOUGH_REPLICAS);
    rig_run_ms(&rig, 100);
    cr_expect_eq(write_record(&c), 2);
    end(&c, ABORTED);
    cr_expect_eq(outcome_at(0), COMMITTED);
    cr_expect_eq(outcome_at(2), ABORTED);
    rig_close(&rig);
}

Test(lost_marker, nor_does_the_marker_of_a_later_transaction)
{
    for (enum outcome later = COMMITTED; later <= ABORTED; later++) {
        open_rig();
        struct client c = start("a", 2);
        cr_assert_eq(write_record(&c), 0);
        end(&c, COMMITTED);
        cr_assert_eq(write_record(&c), 2);
        lose(1, false);
        end(&c, later);
        cr_expect_eq(outcome_at(0), COMMITTED);
        run_elsewhere(&c, COMMITTED);
        rig_close(&rig);
    }
}

Test(lost_marker, an_unknown_outcome_waits_for_an_operator)
{
    open_rig();
    struct client first = start("a", 1);
    cr_assert_eq(write_record(&first), 0);
    end(&first, COMMITTED);
    lose(1, true);
    cr_expect_eq(write_record(&first), -KAFKA_NOT_ENOUGH_REPLICAS);
    end(&first, ABORTED);
    rig_run_ms(&rig, LONG_MS);
    cr_assert_eq(outcome_at(0), OPEN);

    commit_as_operator(&first);
    cr_expect_eq(outcome_at(0), COMMITTED);
    struct client second = start("a", 1);
    cr_expect_geq(write_record(&second), 0);
    rig_close(&rig);
}

Test(lost_marker, an_election_that_loses_nothing_needs_no_operator)
{
    EACH_VERSION
    {
        open_rig();
        struct client c = start("a", version);
        cr_assert_eq(write_record(&c), 0);
        lose(1, true);
        rig_run_ms(&rig, LONG_MS);
        cr_expect_eq(write_record(&c), 1);
        end(&c, COMMITTED);
        cr_expect_eq(outcome_at(0), COMMITTED);
        rig_close(&rig);
    }
}

/* ---- Transaction version 1: the next transaction has the same epoch ---- */

/* The first transaction begins at 0 and has lost its marker. The second one is ongoing. */
static void expect_kept_apart(struct client *c, enum outcome later)
{
    cr_expect_eq(write_record(c), -KAFKA_NOT_ENOUGH_REPLICAS);
    end(c, later);
    fail_over_leader();
    fail_over_coordinator();
    rig_run_ms(&rig, LONG_MS);
    cr_expect_eq(outcome_at(0), OPEN);
}

Test(same_epoch, a_transaction_still_hangs_under_the_next_leader)
{
    for (enum outcome first = COMMITTED; first <= ABORTED; first++) {
        open_rig();
        struct client c = start("a", 1);
        cr_assert_eq(write_record(&c), 0);
        end(&c, first);
        lose(1, true);
        cr_assert_eq(write_record(&c), -KAFKA_NOT_ENOUGH_REPLICAS);
        fail_over_leader();
        expect_kept_apart(&c, first == COMMITTED ? ABORTED : COMMITTED);
        rig_close(&rig);
    }
}

Test(same_epoch, the_next_transaction_may_begin_before_the_election)
{
    open_rig();
    struct client c = start("a", 1);
    cr_assert_eq(write_record(&c), 0);
    end(&c, COMMITTED);
    run_elsewhere(&c, COMMITTED);
    fail_over_coordinator();
    add_partition(&c, TOPIC, 0);
    lose(1, true);
    expect_kept_apart(&c, ABORTED);

    commit_as_operator(&c);
    cr_expect_eq(outcome_at(0), COMMITTED);
    cr_expect_geq(write_record(&c), 0);
    rig_close(&rig);
}

Test(same_epoch, the_timeout_of_the_next_transaction_does_not_abort_a_commit)
{
    open_rig();
    struct client c = start("a", 1);
    cr_assert_eq(write_record(&c), 0);
    end(&c, COMMITTED);
    cr_assert_eq(write_record(&c), 2);
    lose(1, true);
    rig_run_ms(&rig, TIMEOUT_MS + LONG_MS);
    cr_assert_eq(try_end(&c, COMMITTED)->error_code, KAFKA_PRODUCER_FENCED);
    cr_expect_eq(outcome_at(0), OPEN);
    rig_close(&rig);
}

Test(same_epoch, a_transaction_that_is_really_open_continues)
{
    for (int is_wide = 0; is_wide <= 1; is_wide++) {
        open_rig();
        struct client c = start("a", 1);
        cr_assert_eq(write_record(&c), 0);
        end(&c, ABORTED);
        if (is_wide) run_wide(&c);
        cr_assert_eq(write_record(&c), 2);
        fail_over_coordinator();
        lose(3, true);
        cr_expect_eq(write_record(&c), 3);
        end(&c, COMMITTED);
        cr_expect_eq(outcome_at(2), COMMITTED);
        rig_close(&rig);
    }
}

Test(same_epoch, so_does_one_that_follows_a_lost_tail)
{
    open_rig();
    struct client c = start("a", 1);
    cr_assert_eq(write_record(&c), 0);
    end(&c, ABORTED);
    lose(0, true);
    c.sequences[0] = 0;
    cr_assert_eq(write_record(&c), 0); /* Below the last marker, but in a later leader epoch. */
    lose(1, true);
    end(&c, COMMITTED);
    cr_expect_eq(outcome_at(0), COMMITTED);
    rig_close(&rig);
}

Test(same_epoch, a_coordinator_without_the_last_marker_confirms_nothing)
{
    open_rig();
    struct client c = start("a", 1);
    cr_assert_eq(write_record(&c), 0);
    end(&c, COMMITTED);
    run_wide(&c);
    fail_over_coordinator();
    add_partition(&c, TOPIC, 0);
    lose(1, true);
    expect_kept_apart(&c, ABORTED);
    rig_close(&rig);
}

Test(same_epoch, offsets_do_not_join_a_hanging_transaction)
{
    open_rig();
    create_topic(OFFSETS_TOPIC, OFFSETS_ID);
    struct client c = start("a", 1);
    cr_assert_eq(commit_offset(&c), KAFKA_NONE);
    end(&c, COMMITTED);
    lose_in(id_of(OFFSETS_ID), 1, true);
    cr_expect_eq(commit_offset(&c), KAFKA_COORDINATOR_NOT_AVAILABLE);
    cr_expect_eq(journal_assigned(replica(id_of(OFFSETS_ID))->journal), 1);
    rig_close(&rig);
}
