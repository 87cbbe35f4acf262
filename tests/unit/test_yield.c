/* Background threads yield the CPU between short steps (common/yield.h). */
#include <stdlib.h>
#include <unistd.h>

#include "common/crc32c.h"
#include "common/fs_real.h"
#include "common/prng.h"
#include "common/yield.h"
#include "common/yield_real.h"
#include "proto/kafka_compress.h"
#include "tests/unit/world_rig.h"

#define MIB ((size_t)1024 * 1024)
#define DATA_BYTES (4 * MIB)

/* ---- When a thread yields. ---- */

static _Thread_local uint64_t added_us; /* To the clock of this thread, ... */
static _Thread_local bool is_frozen;    /* ... which then counts nothing else. */
static _Thread_local uint64_t others_us, yields;

uint64_t __real_loop_clock_us(void);
uint64_t __wrap_loop_clock_us(void);
uint64_t __wrap_loop_clock_us(void)
{
    return added_us + (is_frozen ? 0 : __real_loop_clock_us());
}

int __wrap_sched_yield(void);
int __wrap_sched_yield(void)
{
    yields++;
    added_us += others_us;
    return 0;
}

/* Works for a second, in steps of 10 us. */
static void work(uint64_t others_take_us)
{
    is_frozen = true;
    others_us = others_take_us;
    yields = 0;
    yield_real_on_wake(added_us);
    for (int i = 0; i < 100000; i++) {
        added_us += 10;
        yield_real();
    }
}

Test(yield, a_thread_yields_once_per_step)
{
    work(0);
    cr_expect_eq(yields, 1000000 / YIELD_STEP_US);
}

Test(yield, a_thread_that_never_sleeps_gets_half_of_the_time_and_no_more)
{
    work(4000);
    cr_expect_eq(yields, 1000000 / 4000);
}

Test(yield, a_short_job_after_a_sleep_does_not_yield)
{
    is_frozen = true;
    for (int i = 0; i < 10; i++) {
        yield_real_on_wake(added_us += 1000000);
        added_us += YIELD_STEP_US - 1;
        yield_real();
    }
    cr_expect_eq(yields, 0);
}

/* ---- Which threads yield. ---- */

struct probe {
    struct job job;
    bool has_yielded;
};

static void run_probe(struct fs *fs, struct job *job)
{
    (void)fs;
    uint64_t before = yields;
    added_us += 1000000;
    yield_point();
    ((struct probe *)(void *)job)->has_yielded = yields > before;
}

static void stop_after_jobs(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_JOB_DONE && ++s->count == s->count2) env_stop(s->env);
}

Test(yield, only_threads_with_a_low_priority_yield)
{
    struct world *w =
        world_open(&(struct world_options){.urgent_threads = 1, .log_min = LOG_ERROR});
    struct shell s = {.env = world_env(w, 0), .on = stop_after_jobs, .count2 = 4};
    static const uint32_t lanes[] = {0, 1, ENV_LANE_BACKGROUND, ENV_LANE_BATCHES};
    struct probe probes[4];
    for (int i = 0; i < 4; i++) {
        probes[i] = (struct probe){.job = {.run = run_probe, .lane = lanes[i]}};
        env_submit(s.env, &probes[i].job);
    }
    run(w, &s, 1);
    world_close(w);
    for (int i = 0; i < 4; i++) cr_expect_eq(probes[i].has_yielded, i > 0, "job %d", i);
}

/* ---- Where the yield points are. ---- */

static size_t points;

static void count_point(void)
{
    points++;
}

static void expect_points(const char *what, size_t step_bytes)
{
    cr_expect_geq(points + 1, DATA_BYTES / step_bytes, "%s has %zu", what, points);
    points = 0;
}

static uint8_t *begin_counting(void)
{
    uint8_t *data = malloc(DATA_BYTES);
    struct prng prng = prng_from_seed(1);
    for (size_t i = 0; i < DATA_BYTES; i++) data[i] = (uint8_t)prng_range(&prng, 'a', 'd');
    yield_select(count_point);
    return data;
}

Test(yield, codecs_and_checksums_work_in_steps)
{
    uint8_t *data = begin_counting();
    (void)crc32c(data, DATA_BYTES);
    expect_points("the checksum", MIB);
    for (enum batch_codec codec = BATCH_CODEC_GZIP; codec <= BATCH_CODEC_ZSTD; codec++) {
        struct writer packed = writer_with(2 * DATA_BYTES), plain = writer_with(DATA_BYTES);
        cr_assert(kafka_compress(codec, 1, slice_of(data, DATA_BYTES), &packed));
        expect_points("compression", codec == BATCH_CODEC_GZIP ? 4096 : 65536);
        cr_assert(kafka_decompress(codec, writer_slice(&packed), &plain));
        expect_points("decompression", 65536);
        cr_expect(slice_equal(writer_slice(&plain), slice_of(data, DATA_BYTES)));
        writer_close(&packed);
        writer_close(&plain);
    }
    free(data);
}

Test(yield, the_steps_of_a_codec_fit_every_size_of_incompressible_data)
{
    static const size_t sizes[] = {0, 1, 4096, 4097, 65535, 65536, 65537, 131072, 131073, 400000};
    uint8_t *data = malloc(MIB);
    struct prng prng = prng_from_seed(2);
    for (size_t i = 0; i < MIB; i++) data[i] = (uint8_t)prng_next(&prng);
    for (enum batch_codec codec = BATCH_CODEC_GZIP; codec <= BATCH_CODEC_ZSTD; codec++) {
        for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
            struct slice given = slice_of(data, sizes[i]);
            struct writer packed = writer_with(MIB), plain = writer_with(MIB),
                          small = writer_with(sizes[i] + 1);
            cr_assert(kafka_compress(codec, COMPRESSION_LEVEL_DEFAULT, given, &packed));
            cr_assert(kafka_decompress(codec, writer_slice(&packed), &plain));
            cr_expect(plain.size == given.size &&
                          (given.size == 0 || slice_equal(writer_slice(&plain), given)),
                      "codec %d, %zu bytes", codec, sizes[i]);
            cr_expect(!kafka_compress(codec, COMPRESSION_LEVEL_DEFAULT, given, &small));
            writer_close(&packed);
            writer_close(&plain);
            writer_close(&small);
        }
    }
    free(data);
}

Test(yield, files_are_written_and_read_in_steps)
{
    char path[] = "/tmp/test_yield.XXXXXX";
    struct fs *fs = fs_real();
    struct file *file;
    cr_assert_eq(close(mkstemp(path)), 0);
    cr_assert_eq(fs->ops->open(fs, path, FS_READ | FS_WRITE, &file), 0);
    cr_assert_eq(unlink(path), 0);
    uint8_t *data = begin_counting(), *again = malloc(DATA_BYTES);
    struct iovec parts[] = {
        {data, 7}, {data + 7, 0}, {data + 7, MIB}, {data + 7 + MIB, DATA_BYTES - MIB - 7}};
    size_t got = 0;

    cr_assert_eq(fs->ops->pwritev(fs, file, parts, 4, 100), 0);
    expect_points("a write", MIB / 2);
    cr_assert_eq(fs->ops->pread(fs, file, again, DATA_BYTES, 100, &got), 0);
    expect_points("a read", MIB / 4);
    cr_expect(got == DATA_BYTES && memcmp(data, again, DATA_BYTES) == 0);
    cr_assert_eq(fs->ops->load(fs, file, DATA_BYTES, 100, &got), 0);
    expect_points("a load", MIB / 4);
    fs->ops->close(fs, file);
    free(data);
    free(again);
}
