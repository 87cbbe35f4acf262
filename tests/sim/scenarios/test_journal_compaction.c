/* Compaction under kills and power failures at any time: each key in the log must have the value
 * that results from applying all writes. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/canary.h"
#include "journal/format/files.h"
#include "journal/format/scan.h"
#include "journal/format/statement.h"
#include "journal/journal.h"
#include "proto/kafka/kafka_compress.h"
#include "proto/kafka/kafka_rebatch.h"
#include "tests/sim/scenarios/removal/quarantined.h"
#include "tests/sim/world/sim_internal.h"
#include "tests/sim/world/sim_watch.h"

#define DIR "/data"
#define PARTITION DIR "/t-0"
#define RECORDS_MAX 200000
#define KEYS 60
#define PRODUCERS 3
#define RETENTION_MS 150
#define CODECS 5

/* One record that was written: the reference. */
struct fact {
    uint8_t key;
    bool is_tombstone;
    uint32_t value;
    int64_t wall_ms;
};

struct rig {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct journal *j;
    struct prng prng;
    struct fact *facts;
    int64_t durable; /* Before the power failure. */
    int64_t cleaned; /* As stored in a checkpoint file. */
    int64_t recovery_point;
    bool is_complete;
    bool truncates_corrupt;
    int64_t producer_ends[PRODUCERS]; /* Last offset of its last batch; -1: none. */
    uint64_t passes, swaps_seen, power_failures, opens;
    char broken[512]; /* The reason why a check failed. */
};

/* ---- Writing ---- */

static struct buf *build(struct rig *r, int64_t base, int32_t count, int producer,
                         struct record_batch_header *header)
{
    struct record_spec specs[8] = {0};
    uint8_t keys[8][2];
    uint8_t values[8][24];
    for (int32_t i = 0; i < count; i++) {
        struct fact *f = &r->facts[base + i];
        *f = (struct fact){.key = (uint8_t)prng_range(&r->prng, 0, KEYS - 1),
                           .is_tombstone = prng_range(&r->prng, 0, 4) == 0,
                           .value = (uint32_t)prng_range(&r->prng, 0, UINT32_MAX),
                           .wall_ms = env_wall_ms(r->env)};
        keys[i][0] = 'k';
        keys[i][1] = f->key;
        memset(values[i], 'v', sizeof values[i]);
        memcpy(values[i], &f->value, sizeof f->value);
        specs[i].key = slice_of(keys[i], sizeof keys[i]);
        if (!f->is_tombstone) specs[i].value = slice_of(values[i], sizeof values[i]);
        specs[i].timestamp_ms = f->wall_ms;
    }
    struct batch_spec spec = batch_spec_of(specs, count);
    spec.base_offset = base;
    spec.partition_leader_epoch = 1;
    if (producer >= 0) {
        spec.producer_id = 100 + producer;
        spec.producer_epoch = 0;
        spec.base_sequence = (int32_t)(base & INT32_MAX);
    }
    struct writer plain = writer_with(1 << 20);
    struct writer out = writer_with(1 << 20);
    kafka_batch_build(&spec, &plain);
    cr_assert(writer_ok(&plain));
    cr_assert_eq(kafka_batch_peek(writer_slice(&plain), header), BATCH_OK);
    struct record_batch_header compressed = *header;
    compressed.attributes |= (int16_t)prng_range(&r->prng, 0, CODECS - 1);
    struct rebatch again = rebatch_begin(&compressed, -1, 1 << 20);
    struct record_cursor cursor = kafka_batch_records(writer_slice(&plain));
    struct record record;
    while (kafka_record_next(&cursor, &record)) rebatch_add(&again, &record);
    cr_assert(rebatch_write(&again, &out));
    cr_assert_eq(kafka_batch_peek(writer_slice(&out), header), BATCH_OK);
    struct buf *buf = buf_of(writer_slice(&out));
    rebatch_close(&again);
    writer_close(&plain);
    writer_close(&out);
    return buf;
}

static void append(struct rig *r)
{
    int64_t base = journal_assigned(r->j);
    int32_t count = (int32_t)prng_range(&r->prng, 1, 6);
    int producer = (int)prng_range(&r->prng, 0, 2 * PRODUCERS) - PRODUCERS;
    if (base + count > RECORDS_MAX) return;
    struct record_batch_header header;
    struct buf *buf = build(r, base, count, producer, &header);
    journal_append(r->j, buf, 0, buf->size, &header);
    if (producer >= 0 && producer < PRODUCERS) r->producer_ends[producer] = base + count - 1;
    buf_unref(buf);
}

static void needs(void *observer, void (*add)(void *arg, int64_t last_offset), void *arg)
{
    const struct rig *r = observer;
    for (int i = 0; i < PRODUCERS; i++) {
        if (r->producer_ends[i] >= 0) add(arg, r->producer_ends[i]);
    }
}

static void clean(struct rig *r)
{
    struct journal_cleaning how = {
        .wall_ms = env_wall_ms(r->env),
        .delete_retention_ms = RETENTION_MS,
        .max_lag_ms = INT64_MAX,
        .limit = journal_written(r->j),
        .map_bytes = prng_range(&r->prng, 0, 1) == 0 ? 0 : 1 << 20,
    };
    if (journal_cleanable(r->j, &how).dirty_bytes > 0) (void)journal_clean(r->j, &how);
}

/* ---- The process ---- */

static bool breaks(struct rig *r, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void on_opened(struct rig *r)
{
    if (journal_state_of(r->j) != JOURNAL_OPEN) return;
    int64_t end = journal_assigned(r->j);
    if (end < r->durable) {
        (void)breaks(r, "the log ends at %" PRId64 ", and %" PRId64 " were durable", end,
                     r->durable);
    }
    /* Lost records were never reported as stored. */
    for (int i = 0; i < PRODUCERS; i++) {
        if (r->producer_ends[i] >= end) r->producer_ends[i] = -1;
    }
}

static uint64_t turn(void *actor, const struct env_event *events, uint32_t count)
{
    struct rig *r = actor;
    for (uint32_t i = 0; i < count; i++) {
        if (events[i].kind != ENV_JOB_DONE) continue;
        unsigned flags = journal_on_job(r->j, events[i].job);
        if ((flags & JOURNAL_EVENT_CLEANED) != 0) r->passes++;
        if ((flags & JOURNAL_EVENT_OPENED) != 0) on_opened(r);
        if (journal_state_of(r->j) == JOURNAL_FAILED) {
            if (r->broken[0] == 0) {
                (void)snprintf(r->broken, sizeof r->broken, "%s", journal_error(r->j));
            }
            return ENV_NEVER;
        }
    }
    if (journal_state_of(r->j) == JOURNAL_OPEN) {
        uint64_t dice = prng_range(&r->prng, 0, 99);
        if (dice < 60) append(r);
        if (dice < 4) journal_sync(r->j);
        if (dice >= 90) clean(r);
        journal_flush(r->j);
        journal_check(r->j);
        r->durable = journal_durable(r->j);
        r->cleaned = journal_cleaned(r->j);
        if (dice == 50) r->recovery_point = r->durable;
    }
    return env_now_ms(r->env) + prng_range(&r->prng, 1, 3);
}

static void close_process(void *process)
{
    struct rig *r = process;
    journal_close(r->j, true);
    r->j = NULL;
}

static void open_process(void *arg, struct sim_node *node, struct env *const *envs,
                         uint32_t actor_count, struct sim_process *out)
{
    struct rig *r = arg;
    (void)node;
    cr_assert_eq(actor_count, 1);
    r->env = envs[0];
    struct journal_options o = {
        .dir = PARTITION,
        .lane = 1,
        .segment_bytes = 900,
        .segment_ms = INT64_MAX,
        .index_interval_bytes = 100,
        .segment_index_bytes = 1024 * 1024,
        .is_complete = r->is_complete,
        .truncates_corrupt = r->truncates_corrupt,
        .recovery_point = r->recovery_point,
        .needs = needs,
        .observer = r,
        .cleaned = r->cleaned,
        .owner = r,
    };
    r->j = journal_open(r->env, &o);
    r->opens++;
    *out = (struct sim_process){.process = r, .close = close_process};
    out->turns[0] = turn;
    out->actors[0] = r;
}

/* ---- The check ---- */

static bool breaks(struct rig *r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (r->broken[0] == 0) (void)vsnprintf(r->broken, sizeof r->broken, format, args);
    va_end(args);
    return false;
}

struct seen {
    int64_t at[KEYS]; /* Offset of the key's newest stored record; -1: none. */
    bool producer_end[PRODUCERS];
    int64_t end;
};

static bool check_record(struct rig *r, struct seen *seen, const struct record *record)
{
    const struct fact *f = &r->facts[record->offset];
    uint32_t value = 0;
    if (record->value.size >= sizeof value) memcpy(&value, record->value.data, sizeof value);
    bool same = record->key.size == 2 && record->key.data[1] == f->key &&
                (record->value.data == NULL) == f->is_tombstone &&
                (f->is_tombstone || value == f->value) && record->timestamp_ms == f->wall_ms;
    if (!same) return breaks(r, "the record at %" PRId64 " has changed", record->offset);
    seen->at[f->key] = record->offset;
    return true;
}

static bool check_batch(struct rig *r, struct seen *seen, const struct scan *s, int64_t end)
{
    const struct record_batch_header *h = &s->header;
    if (kafka_batch_check_crc(s->batch) != BATCH_OK) return breaks(r, "a checksum is wrong");
    if (batch_last_offset(h) >= end) return true;
    struct writer plain = writer_with(1 << 20);
    struct slice compressed =
        slice_of(s->batch.data + BATCH_HEADER_SIZE, s->batch.size - BATCH_HEADER_SIZE);
    bool ok = h->record_count == 0 || kafka_decompress(batch_codec(h), compressed, &plain);
    if (!ok) ok = breaks(r, "a batch cannot be decompressed");
    struct record_cursor cursor = kafka_records_of(writer_slice(&plain), h);
    struct record record;
    while (ok && kafka_record_next(&cursor, &record)) ok = check_record(r, seen, &record);
    writer_close(&plain);
    for (int i = 0; i < PRODUCERS; i++) {
        bool is_it = batch_last_offset(h) == r->producer_ends[i] && h->producer_id == 100 + i;
        if (is_it) seen->producer_end[i] = true;
    }
    return ok;
}

static void add_log(void *arg, const struct fs_entry *entry)
{
    int64_t base = 0;
    if (files_parse_as(entry->name, ".log", &base)) bases_add(arg, base);
}

static bool scan(struct rig *r, struct seen *seen, int64_t end)
{
    struct fs *fs = sim_node_fs(r->node);
    struct bases logs = {0};
    bool ok = fs->ops->list(fs, PARTITION, add_log, &logs) == 0;
    bases_sort(&logs);
    for (int i = 0; i < KEYS; i++) seen->at[i] = -1;
    for (uint32_t i = 0; ok && i < logs.count; i++) {
        struct path path = files_segment(PARTITION, logs.items[i], ".log");
        struct scan_source source = {.fs = fs};
        uint64_t size = 0;
        cr_assert_eq(fs->ops->open(fs, path.text, FS_READ, &source.file), 0);
        cr_assert_eq(fs->ops->size(fs, source.file, &size), 0);
        struct scan s = scan_of(source, logs.items[i], 0, size, logs.items[i]);
        s.reads_records = true;
        int rc = 0;
        while (ok && (rc = scan_next(&s)) == 1) ok = check_batch(r, seen, &s, end);
        if (rc < 0) ok = breaks(r, "%s is corrupt at byte %" PRIu64, path.text, s.at);
        seen->end = s.offset_min;
        if (ok && i + 1 < logs.count && s.offset_min != logs.items[i + 1]) {
            ok = breaks(r, "%s ends at %" PRId64, path.text, s.offset_min);
        }
        scan_close(&s);
        fs->ops->close(fs, source.file);
    }
    bases_close(&logs);
    return ok;
}

/* Applies all writes below `end`, and compares the result with the files. */
static bool check(struct rig *r)
{
    struct seen seen = {0};
    int64_t end = journal_written(r->j);
    int64_t newest[KEYS];
    if (!scan(r, &seen, end)) return false;
    for (int i = 0; i < KEYS; i++) newest[i] = -1;
    for (int64_t o = 0; o < end; o++) newest[r->facts[o].key] = o;
    for (int i = 0; i < KEYS; i++) {
        if (newest[i] == seen.at[i]) continue;
        if (newest[i] < 0) return breaks(r, "key %d was never written", i);
        const struct fact *f = &r->facts[newest[i]];
        if (!f->is_tombstone || seen.at[i] >= 0) {
            return breaks(r,
                          "key %d: the newest of its records is at %" PRId64 " and not at %" PRId64,
                          i, seen.at[i], newest[i]);
        }
        if (env_wall_ms(r->env) < f->wall_ms + RETENTION_MS) {
            return breaks(r, "key %d: its tombstone at %" PRId64 " was removed too early", i,
                          newest[i]);
        }
    }
    for (int i = 0; i < PRODUCERS; i++) {
        bool is_there = r->producer_ends[i] < 0 || r->producer_ends[i] >= end;
        if (!is_there && !seen.producer_end[i]) {
            return breaks(r, "the last batch of producer %d, which ends at %" PRId64 ", is missing",
                          i, r->producer_ends[i]);
        }
    }
    return true;
}

/* ---- Running ---- */

static bool is_open(void *arg)
{
    const struct rig *r = arg;
    if (r->broken[0] != 0) return true;
    return r->j != NULL && journal_state_of(r->j) == JOURNAL_OPEN;
}

static bool start(struct rig *r)
{
    sim_node_start(r->node, 1, open_process, r);
    bool opened = sim_run_while_not(r->sim, is_open, r, sim_now_us(r->sim) + 60000000);
    if (!opened) return breaks(r, "the journal does not open");
    if (r->broken[0] != 0) return false;
    return true;
}

static void crash(struct rig *r)
{
    bool is_power_failure = prng_range(&r->prng, 0, 1) == 0;
    if (is_power_failure) {
        r->power_failures++;
        sim_node_power_fail(r->node);
        sim_node_boot(r->node);
    } else {
        /* Written data survives, synced or not. */
        r->durable = 0;
        sim_node_kill(r->node);
    }
    r->is_complete = !is_power_failure;
}

static void open_rig(struct rig *r, uint64_t seed)
{
    struct sim_options options = sim_options_default(seed);
    options.job_delay = (struct sim_range){50, 4000};
    options.disk_bytes = 1 << 28;
    options.log_min = LOG_ERROR;
    *r = (struct rig){.sim = sim_open(&options), .is_complete = true};
    r->facts = calloc(RECORDS_MAX, sizeof *r->facts);
    r->node = sim_node_add(r->sim, "node", "host");
    r->prng = sim_prng(r->sim, 7);
    r->recovery_point = 0;
    for (int i = 0; i < PRODUCERS; i++) r->producer_ends[i] = -1;
    struct fs *fs = sim_node_fs(r->node);
    cr_assert_eq(fs->ops->mkdir(fs, DIR), 0);
    cr_assert_eq(fs->ops->sync_dir(fs, "/"), 0);
}

static void close_rig(struct rig *r)
{
    sim_close(r->sim);
    free(r->facts);
}

/* True if every guarantee held. */
static bool live(uint64_t seed, int episodes, struct rig *r)
{
    open_rig(r, seed);
    bool ok = true;
    for (int i = 0; ok && i < episodes; i++) {
        ok = start(r) && check(r);
        uint64_t pieces = prng_range(&r->prng, 1, 6);
        for (uint64_t k = 0; ok && k < pieces; k++) {
            ok = sim_run_for_ms(r->sim, prng_range(&r->prng, 5, 120));
            if (ok && r->broken[0] != 0) ok = false;
            ok = ok && check(r);
        }
        if (ok) crash(r);
    }
    if (!ok) printf("seed %" PRIu64 ": %s\n", seed, r->broken);
    close_rig(r);
    return ok;
}

Test(journal_compaction, each_key_keeps_its_latest_value_across_crashes)
{
    struct rig r;
    uint64_t passes = 0, power_failures = 0;
    /* A few seeds may compact too seldom, so further ones follow then. */
    for (uint64_t seed = 1; seed <= 30 || (seed <= 60 && passes <= 200 / SEED_STEP);
         seed += SEED_STEP) {
        cr_assert(live(seed, 12, &r), "seed %" PRIu64 ": %s", seed, r.broken);
        passes += r.passes;
        power_failures += r.power_failures;
    }
    cr_assert_gt(passes, 200 / SEED_STEP);
    cr_assert_gt(power_failures, 100 / SEED_STEP);
}

static bool some_seed_breaks(struct rig *r)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        if (!live(seed, 20, r)) return true;
    }
    return false;
}

Test(journal_compaction, a_segment_swapped_in_without_its_fsync_is_noticed)
{
    struct rig r;
    canary_active = CANARY_swap_unsynced;
    cr_assert(some_seed_breaks(&r));
}

Test(journal_compaction, a_tombstone_that_is_dropped_too_early_is_noticed)
{
    struct rig r;
    canary_active = CANARY_drop_early;
    cr_assert(some_seed_breaks(&r));
    cr_assert_not_null(strstr(r.broken, "too early"), "%s", r.broken);
}

/* ---- Renames that fail ---- */

static const struct fs_ops *disk_ops;
static uint32_t rename_count, refused_counts[2];
static struct path swap; /* The last .log.swap. */

static bool ends_with(const char *text, const char *end)
{
    size_t size = strlen(text), end_size = strlen(end);
    return size >= end_size && strcmp(text + size - end_size, end) == 0;
}

struct ending {
    const char *text;
    uint32_t count;
};

static void count_ending(void *arg, const struct fs_entry *entry)
{
    struct ending *e = arg;
    e->count += ends_with(entry->name, e->text);
}

static uint32_t count_files(struct sim_node *node, const char *ending)
{
    struct ending e = {.text = ending};
    struct fs *fs = sim_node_fs(node);
    cr_assert_eq(fs->ops->list(fs, PARTITION, count_ending, &e), 0);
    return e.count;
}

static void start_with(struct rig *r, int (*rename)(struct fs *, const char *, const char *))
{
    static struct fs_ops ops;
    open_rig(r, 1);
    cr_assert(start(r));
    disk_ops = r->node->fs.fs.ops;
    ops = *disk_ops;
    ops.rename = rename;
    r->node->fs.fs.ops = &ops;
}

/* The directory needs another block for every second .log.swap, and for each new segment while the
 * old ones have their names. */
static int rename_on_full_disk(struct fs *fs, const char *from, const char *to)
{
    if (ends_with(to, ".log.swap") && ++rename_count % 2 == 0) {
        refused_counts[0]++;
        return -ERR_FULL;
    }
    if (ends_with(from, ".log.swap") && count_files(((struct sim_fs *)fs)->node, ".deleted") > 0) {
        refused_counts[1]++;
        return -ERR_FULL;
    }
    return disk_ops->rename(fs, from, to);
}

Test(journal_compaction, a_swap_on_a_full_disk_is_undone_or_completed)
{
    struct rig r;
    start_with(&r, rename_on_full_disk);
    for (int i = 0; i < 100; i++) {
        cr_assert(sim_run_for_ms(r.sim, 10));
        cr_assert(r.broken[0] == 0 && check(&r), "%s", r.broken);
        cr_assert_eq(count_files(r.node, ".swap"), 0);
    }
    cr_expect(refused_counts[0] > 1 && refused_counts[1] > 1);
    sim_node_kill(r.node);
    cr_expect(start(&r) && check(&r), "%s", r.broken);
    close_rig(&r);
}

static enum { ALL_SOURCES, FIRST_SOURCE, NO_SOURCE } left;

/* The swap ends when `left` is what remains of its sources. */
static int rename_until_crash(struct fs *fs, const char *from, const char *to)
{
    if (ends_with(to, ".log.swap")) {
        (void)snprintf(swap.text, sizeof swap.text, "%s", to);
        rename_count = 0;
    }
    bool is_source = ends_with(to, ".log.deleted");
    bool is_first = is_source && strncmp(from, swap.text, strlen(from)) == 0;
    if (left == ALL_SOURCES && is_source) return -ERR_IO;
    if (left == FIRST_SOURCE && is_first && rename_count > 0) return -ERR_IO;
    if (left == NO_SOURCE && ends_with(from, ".swap")) return -ERR_IO;
    rename_count += is_source;
    return disk_ops->rename(fs, from, to);
}

static bool has_failed(void *arg)
{
    return ((const struct rig *)arg)->broken[0] != 0;
}

#define MAGIC_AT 16

/* Returns whether the journal opens. */
static bool start_with_corrupt_swap(struct rig *r)
{
    start_with(r, rename_until_crash);
    cr_assert(sim_run_while_not(r->sim, has_failed, r, sim_now_us(r->sim) + 60000000));
    sim_node_kill(r->node);
    r->node->fs.fs.ops = disk_ops;
    r->broken[0] = 0;
    cr_assert_eq(sim_disk_flip(r->node, swap.text, MAGIC_AT, 6), 0);
    return start(r);
}

Test(journal_compaction, a_corrupt_swap_does_not_replace_its_sources)
{
    struct rig r;
    left = ALL_SOURCES;
    cr_expect(start_with_corrupt_swap(&r) && check(&r), "%s", r.broken);
    cr_expect(quarantined_in(sim_node_fs(r.node), DIR, ".log").file_count == 1 &&
              count_files(r.node, ".swap") == 0);
    close_rig(&r);
}

Test(journal_compaction, the_sources_that_a_corrupt_swap_has_replaced_count_as_missing)
{
    struct rig r;
    left = FIRST_SOURCE;
    cr_assert_not(start_with_corrupt_swap(&r));
    cr_expect_eq(journal_fail_rc(r.j), -ERR_CORRUPT, "%s", r.broken);
    cr_expect_eq(quarantined_in(sim_node_fs(r.node), DIR, ".log").file_count, 1);
    close_rig(&r);
}

Test(journal_compaction, a_corrupt_swap_without_sources_goes_only_if_others_have_the_records)
{
    struct rig r;
    left = NO_SOURCE;
    cr_assert_not(start_with_corrupt_swap(&r));
    cr_expect(journal_fail_rc(r.j) == -ERR_CORRUPT && count_files(r.node, ".log.swap") == 1);
    sim_node_kill(r.node);
    r.broken[0] = 0;
    r.durable = 0;
    r.truncates_corrupt = true;
    cr_assert(start(&r), "%s", r.broken);
    cr_expect(journal_statement(r.j).lacks_end && count_files(r.node, ".swap") == 0);
    cr_expect(check(&r), "%s", r.broken);
    close_rig(&r);
}

/* ---- A kill before a sync, and a power failure during the next start ---- */

/* The swap ends before the name of its .log.swap is synced. */
static int rename_until_swap(struct fs *fs, const char *from, const char *to)
{
    int rc = disk_ops->rename(fs, from, to);
    return rc == 0 && ends_with(to, ".log.swap") ? -ERR_IO : rc;
}

/* The start ends after it has removed one source. */
static int rename_until_removal(struct fs *fs, const char *from, const char *to)
{
    int rc = disk_ops->rename(fs, from, to);
    return rc == 0 && ends_with(to, ".log.deleted") ? -ERR_IO : rc;
}

Test(journal_compaction, a_start_syncs_the_name_of_a_swap_before_it_removes_the_sources)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct rig r;
        start_with(&r, rename_until_swap);
        cr_assert(sim_run_while_not(r.sim, has_failed, &r, sim_now_us(r.sim) + 60000000));
        sim_node_kill(r.node);

        struct fs_ops ops = *disk_ops;
        ops.rename = rename_until_removal;
        r.node->fs.fs.ops = &ops;
        r.broken[0] = 0;
        cr_assert_not(start(&r));
        cr_assert_eq(count_files(r.node, ".log.deleted"), 1);
        sim_node_kill(r.node);

        struct prng losses = sim_prng(r.sim, seed);
        (void)sim_disk_power_fail(sim_node_disk(r.node), &losses);
        r.node->fs.fs.ops = disk_ops;
        r.broken[0] = 0;
        r.is_complete = false;
        cr_assert(start(&r) && check(&r), "seed %" PRIu64 ": %s", seed, r.broken);
        cr_assert_eq(journal_start(r.j), 0, "seed %" PRIu64 ": the first segment is lost", seed);
        close_rig(&r);
    }
}
