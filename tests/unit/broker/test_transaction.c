/* The core of the transaction coordinator. tests/e2e/protocol/txn_answers compares its errors with
 * Kafka's; these tests cover what depends on the order of writes, markers and failovers. */
#include <criterion/criterion.h>

#include "broker/transactions/transaction.h"
#include "common/base/prng.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/records/txn_marker.h"

#define FIRST_ID 100
#define EPOCH_MAX 5
#define TIMEOUT_MS 1000
#define EXPIRY_MS 5000

static struct transaction t;
static uint64_t now_ms;
static int16_t epoch_max = EPOCH_MAX;
static int64_t wall_offset_ms, unused_id;
static struct writer key, value; /* The last committed record. */
static _Alignas(max_align_t) uint8_t memory[4096];

static struct txn_effects step(struct txn_event e)
{
    e.now_ms = now_ms;
    e.wall_ms = (int64_t)now_ms + wall_offset_ms;
    e.id_expiry_ms = EXPIRY_MS;
    e.epoch_max = epoch_max;
    e.timeout_ms = TIMEOUT_MS;
    e.unused_producer_id = unused_id;
    struct txn_effects effects;
    transaction_step(&t, &e, &effects);
    unused_id += effects.uses_producer_id;
    return effects;
}

static struct txn_effects init(int64_t id, int16_t epoch)
{
    return step((struct txn_event){.kind = TXN_INIT, .producer_id = id, .epoch = epoch});
}

static struct txn_effects add(int64_t id, int16_t epoch, int32_t partition)
{
    struct txn_topic topic = {slice_of_text("topic"), {&partition, 1}};
    return step((struct txn_event){
        .kind = TXN_ADD, .producer_id = id, .epoch = epoch, .version = 2, .topics = {&topic, 1}});
}

static struct txn_effects end(int64_t id, int16_t epoch, bool is_commit)
{
    return step((struct txn_event){
        .kind = TXN_END, .producer_id = id, .epoch = epoch, .version = 2, .is_commit = is_commit});
}

static void tick_at(uint64_t at_ms)
{
    now_ms = at_ms;
    step((struct txn_event){.kind = TXN_TICK});
}

static struct txn_effects store(bool is_committed)
{
    struct arena arena = {.base = memory, .size = sizeof memory};
    struct txn_record record = {.key = {slice_of_text("id")}};
    cr_assert(transaction_start_write(&t, &arena, &record));
    if (is_committed) {
        writer_reset(&key);
        writer_reset(&value);
        cr_assert_eq(txn_record_encode_key(&record, &key), 0);
        if (!record.is_tombstone) cr_assert_eq(txn_record_encode_value(&record, &value), 0);
    }
    return step((struct txn_event){.kind = TXN_STORED, .has_failed = !is_committed});
}

static void mark_one(void)
{
    step((struct txn_event){.kind = TXN_MARKED, .partition = t.partitions.all});
}

static struct txn_effects fail_over(void)
{
    transaction_close(&t);
    transaction_init(&t);
    if (value.size > 0) {
        struct arena arena = {.base = memory, .size = sizeof memory};
        struct txn_record record;
        cr_assert_eq(txn_record_decode(writer_slice(&key), writer_slice(&value), &arena, &record),
                     0);
        transaction_restore(&t, &record.value);
    }
    return step((struct txn_event){.kind = TXN_LOADED});
}

/* A transaction with the partitions 0 and 1, which share a write. It begins at time 0. */
static void begin(int16_t epoch)
{
    transaction_close(&t);
    transaction_init(&t);
    if (key.base == NULL) key = value = writer_with(sizeof memory);
    now_ms = 0;
    wall_offset_ms = 1000000;
    unused_id = FIRST_ID;
    for (int16_t i = 0; i <= epoch; i++) {
        cr_assert_eq(init(-1, -1).epoch, i);
        store(true);
    }
    cr_assert_eq(add(FIRST_ID, epoch, 1).verdict, TXN_RESPOND_WHEN_STORED);
    cr_assert_eq(add(FIRST_ID, epoch, 0).verdict, TXN_RESPOND_WHEN_STORED);
    store(true);
}

Test(transaction, markers_follow_the_stored_decision_and_precede_the_next_transaction)
{
    begin(0);
    cr_assert(!end(FIRST_ID, 0, true).sends_markers);
    cr_assert(!store(false).sends_markers);
    cr_assert_eq(end(FIRST_ID, 0, true).epoch, 1);
    cr_assert(store(true).sends_markers);
    mark_one();
    cr_assert_eq(add(FIRST_ID, 1, 0).verdict, TXN_HOLD);
    mark_one();
    cr_assert_eq(add(FIRST_ID, 1, 0).verdict, TXN_RESPOND_WHEN_STORED);
}

/* The lost states may have had any epoch above 0. The abort of the open transaction takes 1. */
static struct txn_effects init_after_loss(void)
{
    begin(0);
    fail_over();
    transaction_doubt(&t, TXN_LOSSES_ONE);
    cr_assert_eq(init(-1, -1).verdict, TXN_HOLD);
    store(true);
    mark_one();
    mark_one();
    init(-1, -1);
    store(false);
    struct txn_effects effects = init(-1, -1);
    store(true);
    return effects;
}

Test(transaction, after_a_loss_of_state_one_new_instance_skips_the_epochs_that_may_be_used)
{
    cr_expect_gt(init_after_loss().producer_id, FIRST_ID);
    epoch_max = INT16_MAX - 1;
    struct txn_effects first = init_after_loss();
    cr_expect(first.producer_id == FIRST_ID && first.epoch == 2 + TXN_EPOCH_GAP);
    cr_expect_eq(init(-1, -1).epoch, first.epoch + 1);
}

Test(transaction, a_cancelled_transaction_does_not_commit)
{
    begin(0);
    step((struct txn_event){.kind = TXN_CANCEL});
    cr_assert_eq(end(FIRST_ID, 0, true).verdict, TXN_HOLD);
    tick_at(0);
    cr_assert(store(true).sends_markers);
    cr_assert_eq(t.current.state, TXN_PREPARE_ABORT);
    cr_assert_eq(end(FIRST_ID, 0, true).error, KAFKA_INVALID_TXN_STATE);
}

Test(transaction, a_new_coordinator_sends_all_markers_again_until_the_completion_is_stored)
{
    begin(0);
    end(FIRST_ID, 0, true);
    store(true);
    for (int round = 0; round < 2; round++) {
        cr_assert(fail_over().sends_markers);
        cr_assert_eq(HASH_COUNT(t.partitions.all), 2);
        mark_one();
        mark_one();
    }
    tick_at(transaction_deadline(&t));
    store(true);
    cr_assert(!fail_over().sends_markers);
    cr_assert_eq(t.current.state, TXN_COMPLETE_COMMIT);
}

Test(transaction, a_partition_counts_only_when_it_is_stored)
{
    begin(0);
    add(FIRST_ID, 0, 2);
    cr_assert_eq(add(FIRST_ID, 0, 2).verdict, TXN_RESPOND_WHEN_STORED);
    cr_assert_eq(add(FIRST_ID, 0, 1).verdict, TXN_RESPOND);
    store(false);
    cr_assert_eq(HASH_COUNT(t.partitions.all), 2);
}

Test(transaction, neither_a_partition_nor_another_clock_extends_the_timeout_without_limit)
{
    begin(0);
    now_ms = 600;
    add(FIRST_ID, 0, 2);
    store(true);
    cr_assert_eq(transaction_deadline(&t), TIMEOUT_MS);
    fail_over();
    cr_assert_eq(transaction_deadline(&t), TIMEOUT_MS);
    wall_offset_ms = 0;
    fail_over();
    cr_assert_eq(transaction_deadline(&t), now_ms + TIMEOUT_MS);
}

Test(transaction, an_id_expires_only_after_its_markers)
{
    begin(0);
    tick_at(10 * EXPIRY_MS);
    store(false);
    tick_at(transaction_deadline(&t));
    store(true);
    cr_assert_eq(t.current.state, TXN_PREPARE_ABORT);
    cr_assert_eq(transaction_deadline(&t), TXN_NEVER);
    mark_one();
    mark_one();
    tick_at(transaction_deadline(&t));
    store(true);
    cr_assert_eq(transaction_deadline(&t), now_ms + EXPIRY_MS);
    tick_at(now_ms + EXPIRY_MS);
    store(true);
    cr_assert_eq(value.size, 0);
    cr_assert_eq(add(FIRST_ID, 1, 0).error, KAFKA_INVALID_PRODUCER_ID_MAPPING);
}

Test(transaction, the_last_epoch_is_followed_by_a_new_producer_id_also_in_a_retry)
{
    begin(EPOCH_MAX);
    unused_id = -1;
    cr_assert(end(FIRST_ID, EPOCH_MAX, true).needs_producer_id);
    unused_id = 777;
    cr_assert_eq(end(FIRST_ID, EPOCH_MAX, true).producer_id, 777);
    store(true);
    fail_over();
    cr_assert(t.current.producer_id == FIRST_ID && t.current.epoch == EPOCH_MAX + 1);
    for (int i = 0; i < 2; i++) {
        mark_one();
        struct txn_effects retry = end(FIRST_ID, EPOCH_MAX, true);
        cr_assert(retry.verdict == TXN_RESPOND && retry.producer_id == 777 && retry.epoch == 0);
    }
}

Test(transaction, a_producer_recovers_from_a_timeout_after_a_failover)
{
    for (int16_t epoch = 0; epoch <= EPOCH_MAX; epoch += EPOCH_MAX) {
        begin(epoch);
        tick_at(TIMEOUT_MS);
        store(true);
        fail_over();
        mark_one();
        mark_one();
        cr_assert_eq(add(FIRST_ID, epoch, 0).error, KAFKA_PRODUCER_FENCED);
        cr_assert_eq(init(FIRST_ID, epoch).verdict, TXN_RESPOND_WHEN_STORED);
    }
}

Test(transaction, a_fenced_producer_cannot_abort_the_transaction_of_its_successor)
{
    begin(1);
    cr_assert_eq(init(FIRST_ID, 0).error, KAFKA_PRODUCER_FENCED);
    cr_assert_eq(end(FIRST_ID, 0, false).error, KAFKA_PRODUCER_FENCED);
    cr_assert_eq(t.write, TXN_WRITE_NONE);
}

/* ---- Random events ---- */

#define STEPS 2000

/* Per producer ID and epoch: 0 unknown, 1 aborted, 2 committed. */
static uint8_t outcomes[STEPS][EPOCH_MAX + 1];

static uint8_t *outcome_of(int64_t id, int16_t epoch)
{
    cr_assert(epoch >= 0 && epoch <= EPOCH_MAX);
    return &outcomes[id - FIRST_ID][epoch];
}

/* Returns true if a repeated commit was confirmed. */
static bool random_step(struct prng *r)
{
    int64_t id = t.current.producer_id < 0 ? FIRST_ID : t.current.producer_id;
    int16_t epoch = t.current.epoch - prng_chance(r, 1, 3);
    switch (prng_range(r, 0, 11)) {
    case 0: cr_assert(init(prng_chance(r, 1, 2) ? id : -1, epoch).epoch <= EPOCH_MAX); break;
    case 1:
    case 2: add(id, epoch, prng_range(r, 0, 3)); break;
    case 3: end(id, epoch, false); break;
    case 4:
    case 5: {
        struct txn_effects e = end(id, epoch, true);
        if (e.verdict != TXN_RESPOND || e.error != KAFKA_NONE) break;
        cr_assert_eq(*outcome_of(id, epoch), 2);
        return true;
    }
    case 6: tick_at(now_ms + prng_range(r, 0, TIMEOUT_MS)); break;
    case 7: fail_over(); break;
    default:
        if (txn_is_prepared(&t.current)) mark_one();
        if (t.write == TXN_WRITE_PLANNED) store(prng_chance(r, 4, 5));
    }
    return false;
}

Test(transaction, each_epoch_has_one_outcome)
{
    uint32_t confirmed = 0;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct prng r = prng_from_seed(seed);
        memset(outcomes, 0, sizeof outcomes);
        begin(0);
        for (int i = 0; i < STEPS; i++) {
            confirmed += random_step(&r);
            const struct txn_metadata *m = &t.current;
            if (m->state == TXN_ONGOING) cr_assert_eq(*outcome_of(m->producer_id, m->epoch), 0);
            if (!txn_is_prepared(m)) continue;
            uint8_t *known = outcome_of(m->producer_id, m->epoch - 1);
            uint8_t outcome = m->state == TXN_PREPARE_COMMIT ? 2 : 1;
            cr_assert(*known == 0 || *known == outcome);
            *known = outcome;
        }
    }
    cr_assert(confirmed > 100);
}

Test(transaction, a_marker_is_read_as_it_was_built_and_only_if_it_is_complete)
{
    struct prng r = prng_from_seed(1);
    for (int i = 0; i < 200; i++) {
        struct txn_marker in = {prng_next(&r) >> 1, prng_range(&r, 0, INT16_MAX),
                                (int32_t)prng_next(&r), i % 2},
                          out;
        struct writer w = writer_with(TXN_MARKER_SIZE);
        txn_marker_build(&in, i, &w);
        cr_assert(!txn_marker_read(slice_of(w.base, prng_range(&r, 0, w.size - 1)), &out));
        cr_assert(txn_marker_read(writer_slice(&w), &out));
        cr_assert(out.producer_id == in.producer_id && out.producer_epoch == in.producer_epoch);
        cr_assert(out.coordinator_epoch == in.coordinator_epoch && out.is_commit == in.is_commit);
        writer_close(&w);
    }
}
