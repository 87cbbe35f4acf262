/* Decisions on many partitions are made in slices, with the result of a single decision. */
#include <criterion/criterion.h>

#include "controller/decide/brokers.h"
#include "controller/decide/drain.h"
#include "controller/decide/handovers.h"
#include "controller/decide/partitions.h"
#include "tests/unit/controller/decide_fixture.h"

#define PARTITIONS 100
#define SLICE 7

/* Each of three brokers leads a third of the partitions. Every tenth has only its leader. */
static struct fixture *open_many(uint32_t slice_records)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    for (int32_t i = 1; i < PARTITIONS; i++) {
        struct meta_partition p = {.leader = i % 3 + 1};
        p.replicas = (struct id_set){3, {p.leader, (i + 1) % 3 + 1, (i + 2) % 3 + 1}};
        p.isr = i % 10 == 0 ? (struct id_set){1, {p.leader}} : p.replicas;
        partition_write(&f->d, f->image.topics_by_id->id, i, &p);
    }
    (void)fixture_commit(f);
    f->d.slice_records = slice_records;
    return f;
}

static void fence(struct fixture *f)
{
    decide_fence(&f->image, 1, "a test", &f->d);
}

static void register_empty(struct fixture *f)
{
    cr_assert_eq(fixture_register_empty(f, 1, 2), 0);
}

static void stop(struct fixture *f)
{
    decide_stop(&f->image, 1, &f->d);
}

static void drain(struct fixture *f)
{
    if (!broker_is_drained(&f->image, 1)) fixture_config(f, 4, "1", BROKER_DRAINED, "true");
    decide_drain_handovers(&f->image, 1, &f->d);
}

/* Moves the leaders away first. */
static void balance(struct fixture *f)
{
    const struct meta_topic *t = f->image.topics_by_id;
    if (f->image.totals.not_preferred == 0) {
        for (int32_t i = 0; i < PARTITIONS; i++) {
            struct partition_change c = partition_change_of(&f->image, t, i);
            c.to.leader = c.to.isr.ids[c.to.isr.count - 1];
            partition_change_end(&f->d, &c, false);
        }
        (void)fixture_commit(f);
    }
    decide_balance(&f->image, 10, &f->d);
}

/* Returns the number of slices. */
static uint32_t run(struct fixture *f, void (*decide)(struct fixture *))
{
    uint32_t count = 0;
    for (bool is_partial = true; is_partial; count++) {
        cr_assert_lt(count, PARTITIONS);
        decide(f);
        is_partial = f->d.is_partial;
        if (f->d.slice_records > 0) cr_expect_leq(f->d.count, SLICE + 1);
        if (f->d.count > 0) (void)fixture_commit(f);
    }
    return count;
}

Test(slices, have_the_result_of_one_decision)
{
    void (*const decisions[])(struct fixture *) = {fence, register_empty, stop, drain, balance};
    for (size_t n = 0; n < sizeof decisions / sizeof decisions[0]; n++) {
        struct fixture *whole = open_many(0), *sliced = open_many(SLICE);
        cr_expect_eq(run(whole, decisions[n]), 1);
        cr_expect_gt(run(sliced, decisions[n]), 3);
        for (int32_t i = 0; i < PARTITIONS; i++) {
            const struct meta_partition *a = fixture_partition(whole, "t", i);
            const struct meta_partition *b = fixture_partition(sliced, "t", i);
            cr_expect(a->leader == b->leader && a->leader_epoch == b->leader_epoch &&
                          id_set_equal(&a->isr, &b->isr) && id_set_equal(&a->elr, &b->elr) &&
                          id_set_equal(&a->last_known_elr, &b->last_known_elr) &&
                          id_set_equal(&a->successor, &b->successor),
                      "decision %zu, partition %d", n, i);
        }
        const struct meta_broker *a = meta_broker_find(&whole->image, 1);
        const struct meta_broker *b = meta_broker_find(&sliced->image, 1);
        cr_expect(a->fenced == b->fenced && a->stopping == b->stopping && !b->is_being_fenced);
        fixture_close(whole);
        fixture_close(sliced);
    }
}

Test(slices, a_broker_that_is_being_fenced_joins_no_isr_and_a_snapshot_keeps_the_mark)
{
    struct fixture *f = open_many(SLICE);
    fence(f);
    (void)fixture_commit(f);
    EXPECT(f, "t", "leader 2 epoch 1 isr 2,3 elr -");
    cr_expect_neq(fixture_alter_isr(f, "t", 2, "2,3,1"), 0);

    struct writer out = writer_with(1u << 20);
    struct meta_image read = {0};
    meta_snapshot_write(&f->image, &out);
    cr_assert_eq(meta_snapshot_read(writer_slice(&out), &read), 0);
    for (int32_t id = 1; id <= 3; id++) {
        cr_expect_not(meta_broker_find(&read, id)->fenced);
        cr_expect_eq(meta_broker_find(&read, id)->is_being_fenced, id == 1);
    }
    meta_image_close(&read);
    writer_close(&out);
    fixture_close(f);
}

Test(slices, a_decision_knows_its_partitions_also_after_truncations)
{
    struct decision d = {0};
    struct uuid id = {{1}};
    for (int32_t i = 0; i < 3000; i++) {
        partition_write(&d, id, i, &(struct meta_partition){0});
        cr_assert(decision_has_partition(&d, id, i));
        if (i % 100 != 0) decision_truncate(&d, d.count - 1);
    }
    for (int32_t i = 0; i < 3000; i++)
        cr_assert_eq(decision_has_partition(&d, id, i), i % 100 == 0);
    cr_expect_not(decision_has_partition(&d, (struct uuid){{2}}, 0));
    decision_close(&d);
}
