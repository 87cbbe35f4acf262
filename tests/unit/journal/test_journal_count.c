/* Counts of records in a segment with a flipped bit. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/partition/steps/stable.h"
#include "journal/format/scan.h"
#include "journal/jobs/count.h"
#include "journal/state/state.h"
#include "tests/unit/journal/journal_rig.h"

#define SEGMENT "00000000000000000000.log"
#define LARGE_BYTES (2 * SCAN_SMALL_BATCH) /* A flipped length can skip exactly one such batch. */

static struct rig *const r = &suite_rig;
static struct producers producers;

static void begin(void)
{
    rig_begin();
    partition_observer_options(&producers, &r->options);
    r->options.is_complete = true;
    r->options.segment_bytes = 1u << 20;
    rig_open(r);
}

static void end(void)
{
    rig_end();
    producers_close(&producers);
}

TestSuite(journal_count, .init = begin, .fini = end);

static void append(struct writer *out)
{
    struct buf *buf = buf_of(writer_slice(out));
    kafka_batch_set_base_offset(buf->data, journal_assigned(r->j));
    kafka_batch_set_leader_epoch(buf->data, 1);
    struct record_batch_header header;
    cr_assert_eq(kafka_batch_peek(buf_slice(buf), &header), BATCH_OK);
    journal_append(r->j, buf, 0, buf->size, &header);
    journal_observe(r->j, &header, buf_slice(buf));
    buf_unref(buf);
    writer_close(out);
}

/* Appends three records in a batch of `size` bytes. */
static void append_records(int64_t producer_id, size_t size)
{
    static const uint8_t zeros[LARGE_BYTES];
    struct record_spec records[3] = {0};
    struct batch_spec spec = batch_spec_of(records, 3);
    spec.attributes = BATCH_TRANSACTIONAL;
    spec.producer_id = producer_id;
    spec.producer_epoch = 0;
    spec.base_sequence = 0;
    for (size_t value_size = size - 100; value_size < size; value_size++) {
        records[0].value = slice_of(zeros, value_size);
        struct writer out = writer_with(2 * size);
        kafka_batch_build(&spec, &out);
        if (writer_slice(&out).size == size) {
            append(&out);
            return;
        }
        writer_close(&out);
    }
    cr_assert_fail("no batch has that size");
}

static void append_marker(int64_t producer_id, bool is_commit)
{
    struct writer out = writer_with(1000);
    struct txn_marker marker = {.producer_id = producer_id, .is_commit = is_commit};
    txn_marker_build(&marker, 0, &out);
    append(&out);
}

static struct count_sum count_again(void)
{
    record_counts_close(&r->j->segments[0]->counted.ranges);
    r->j->segments[0]->counted.retry_ms = 0;
    struct count_query q = {.to = journal_assigned(r->j)};
    for (;;) {
        struct count_sum sum = journal_count(r->j, q, false, 1u << 20, &(uint64_t){0});
        if (sum.next_end == 0) return sum;
        journal_count_next(r->j, &sum, false);
        rig_run_all(r);
    }
}

static void flip(size_t at, uint32_t bit)
{
    int fd = open(rig_path(r, SEGMENT), O_RDWR);
    uint8_t byte = 0;
    cr_assert_eq(pread(fd, &byte, 1, (off_t)at), 1);
    byte ^= (uint8_t)(1u << bit);
    cr_assert_eq(pwrite(fd, &byte, 1, (off_t)at), 1);
    cr_assert_eq(close(fd), 0);
}

/* Four batches of producers 1 and 2, and their markers. Each bit of each header is flipped. */
static void check_flips(size_t batch_bytes, bool is_commit)
{
    for (int i = 0; i < 4; i++) append_records(1 + i % 2, batch_bytes);
    append_marker(1, true);
    append_marker(2, is_commit);
    journal_flush(r->j);
    rig_run_all(r);
    int64_t records = is_commit ? 12 : 6;
    cr_assert_eq(count_again().records, records);
    cr_assert_not(count_again().is_upper_bound);

    size_t size = 0;
    uint8_t *bytes = rig_load(r, SEGMENT, &size);
    struct slice rest = slice_of(bytes, size), batch;
    struct record_batch_header header;
    uint32_t bound_count = 0;
    while (kafka_batch_next(&rest, &batch, &header)) {
        size_t at = (size_t)(batch.data - bytes);
        for (uint32_t bit = 0; bit < 8 * BATCH_HEADER_SIZE; bit++) {
            flip(at + bit / 8, bit % 8);
            struct count_sum sum = count_again();
            flip(at + bit / 8, bit % 8);
            cr_assert(sum.is_upper_bound ? sum.records >= records : sum.records == records,
                      "bit %u of the batch at %zu: %lld records", bit, at, (long long)sum.records);
            bound_count += sum.is_upper_bound;
        }
    }
    cr_assert_gt(bound_count, 0);
    free(bytes);
}

Test(journal_count, a_flipped_header_of_a_small_batch_gives_no_wrong_count)
{
    check_flips(128, true);
}

Test(journal_count, a_flipped_header_of_a_large_batch_gives_no_wrong_count)
{
    check_flips(LARGE_BYTES, true);
}

Test(journal_count, a_flipped_header_beside_an_abort_gives_no_wrong_count)
{
    check_flips(LARGE_BYTES, false);
}
