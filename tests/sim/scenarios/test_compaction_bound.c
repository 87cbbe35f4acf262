/* The size of a compacted log under writes: at every turn, at most twice the live data plus the
 * active segment. After every pass and crash, each key has its latest value. The policy is the
 * broker's (broker/maintenance/cleaner.c): a closed segment is checked immediately, and a pass
 * starts when the dirty ratio exceeds min.cleanable.dirty.ratio.
 *
 * The bound holds if segments are small (an eighth of the live data), the ratio is low (0.3), and
 * less than an eighth of the live data is written during a pass. Before a pass, the size is live /
 * (1 - ratio) plus one newly closed segment. A group of segments exists twice while it is swapped.
 */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "journal/format/files.h"
#include "journal/format/scan.h"
#include "journal/journal.h"
#include "tests/sim/world/sim_world.h"

#define DIR "/data"
#define PARTITION DIR "/t-0"
#define KEYS 10000
#define BATCH 100 /* Records of each. */
#define VALUE_BYTES 40
#define UPDATES_MAX 1000000
#define SEGMENT_BYTES (64u * 1024)
#define DIRTY_PART 3000 /* min.cleanable.dirty.ratio=0.3 */

/* The reference model of all writes. A record's value is its offset. */
struct reference {
    uint16_t *keys; /* Of each offset. */
    int64_t end;
    int64_t newest[KEYS]; /* -1: none. */
    uint32_t size[KEYS];  /* Of that record. */
    uint16_t *living;     /* Per batch: its live records, excluding tombstones. */
    uint64_t live_bytes;  /* Size of the live records and their batches' headers. */
};

struct rig {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct journal *j;
    struct prng prng;
    struct reference ref;
    int64_t updates; /* To be written. */
    uint32_t dirty_part;
    int64_t cleaned, recovery_point, checked_base;
    bool is_complete, is_stale;         /* A pass has ended: its result needs a check. */
    uint64_t passes, crashes, most_ppm; /* The peak log size, relative to the bound. */
    char broken[256];
};

static bool is_tombstone(int64_t offset)
{
    return offset % 47 == 0;
}

/* ---- The reference ---- */

static void forget_newest(struct reference *f, uint32_t key)
{
    int64_t old = f->newest[key];
    if (old < 0 || is_tombstone(old)) return;
    f->live_bytes -= f->size[key];
    if (--f->living[old / BATCH] == 0) f->live_bytes -= BATCH_HEADER_SIZE;
}

static void note(struct reference *f, int64_t offset, uint32_t key, uint32_t size)
{
    forget_newest(f, key);
    f->keys[offset] = (uint16_t)key;
    f->newest[key] = offset;
    f->size[key] = size;
    f->end = offset + 1;
    if (is_tombstone(offset)) return;
    f->live_bytes += size;
    if (f->living[offset / BATCH]++ == 0) f->live_bytes += BATCH_HEADER_SIZE;
}

/* Discards all writes from `end` on. */
static void rewind_to(struct reference *f, int64_t end)
{
    uint32_t size = f->size[0];
    for (uint32_t key = 0; key < KEYS; key++) f->newest[key] = -1;
    memset(f->living, 0, UPDATES_MAX / BATCH * sizeof *f->living);
    f->live_bytes = 0;
    for (int64_t o = 0; o < end; o++) note(f, o, f->keys[o], size);
    f->end = end;
}

/* ---- Writing ---- */

static void append(struct rig *r)
{
    struct record_spec specs[BATCH] = {0};
    char keys[BATCH][12], values[BATCH][VALUE_BYTES + 1];
    int64_t base = journal_assigned(r->j);
    cr_assert_eq(base % BATCH, 0);
    for (int32_t i = 0; i < BATCH; i++) {
        uint32_t key = (uint32_t)prng_range(&r->prng, 0, KEYS - 1);
        (void)snprintf(keys[i], sizeof keys[i], "key-%05" PRIu32, key);
        (void)snprintf(values[i], sizeof values[i], "%0*" PRId64, VALUE_BYTES, base + i);
        specs[i].key = slice_of(keys[i], strlen(keys[i]));
        if (!is_tombstone(base + i)) specs[i].value = slice_of(values[i], VALUE_BYTES);
        specs[i].timestamp_ms = env_wall_ms(r->env);
        /* Upper bound for length, attributes, deltas, key and value lengths, and header count. */
        note(&r->ref, base + i, key, (uint32_t)(specs[i].key.size + VALUE_BYTES + 7));
    }
    struct batch_spec spec = batch_spec_of(specs, BATCH);
    spec.base_offset = base;
    spec.partition_leader_epoch = 1;
    struct writer out = writer_with(1 << 20);
    kafka_batch_build(&spec, &out);
    struct record_batch_header header;
    cr_assert_eq(kafka_batch_peek(writer_slice(&out), &header), BATCH_OK);
    struct buf *buf = buf_of(writer_slice(&out));
    journal_append(r->j, buf, 0, buf->size, &header);
    buf_unref(buf);
    writer_close(&out);
}

/* As broker/partition/steps/steps.c and broker/maintenance/cleaner.c do. */
static void maybe_clean(struct rig *r)
{
    int64_t base = journal_active_base(r->j);
    if (journal_is_cleaning(r->j) || base == r->checked_base) return;
    if (journal_durable(r->j) < base) {
        journal_sync_sealed(r->j);
        return;
    }
    struct journal_cleaning how = {.wall_ms = env_wall_ms(r->env),
                                   .max_lag_ms = INT64_MAX,
                                   .limit = journal_written(r->j),
                                   .map_bytes = 1 << 20};
    struct journal_cleanable cleanable = journal_cleanable(r->j, &how);
    r->checked_base = base;
    if (journal_clean_priority(&cleanable, r->dirty_part) > 0) (void)journal_clean(r->j, &how);
}

static uint64_t turn(void *actor, const struct env_event *events, uint32_t count)
{
    struct rig *r = actor;
    for (uint32_t i = 0; i < count; i++) {
        if (events[i].kind != ENV_JOB_DONE) continue;
        unsigned flags = journal_on_job(r->j, events[i].job);
        if ((flags & JOURNAL_EVENT_OPENED) != 0) rewind_to(&r->ref, journal_assigned(r->j));
        if ((flags & JOURNAL_EVENT_CLEANED) == 0) continue;
        r->passes++;
        r->is_stale = true;
        r->checked_base = -1;
    }
    if (journal_state_of(r->j) != JOURNAL_OPEN) return ENV_NEVER;
    if (count == 0 && r->ref.end < r->updates) append(r);
    journal_flush(r->j);
    maybe_clean(r);
    r->cleaned = journal_cleaned(r->j);
    r->recovery_point = journal_durable(r->j);
    return env_now_ms(r->env) + prng_range(&r->prng, 4, 8);
}

/* ---- The process ---- */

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
        .segment_bytes = SEGMENT_BYTES,
        .segment_ms = INT64_MAX,
        .index_interval_bytes = 4096,
        .segment_index_bytes = 1024 * 1024,
        .is_complete = r->is_complete,
        .recovery_point = r->recovery_point,
        .cleaned = r->cleaned,
        .owner = r,
    };
    r->checked_base = -1;
    r->j = journal_open(r->env, &o);
    *out = (struct sim_process){.process = r, .close = close_process};
    out->turns[0] = turn;
    out->actors[0] = r;
}

/* ---- The checks ---- */

struct sizes {
    struct fs *fs;
    uint64_t all; /* Sums all files with records, including renamed ones. */
    int64_t active_base;
    uint64_t active;
    struct bases logs;
};

static void add_size(void *arg, const struct fs_entry *entry)
{
    struct sizes *z = arg;
    if (strstr(entry->name, ".log") == NULL) return;
    int64_t base = 0;
    char path[256];
    struct file *file = NULL;
    uint64_t size = 0;
    (void)snprintf(path, sizeof path, PARTITION "/%s", entry->name);
    cr_assert_eq(z->fs->ops->open(z->fs, path, FS_READ, &file), 0);
    cr_assert_eq(z->fs->ops->size(z->fs, file, &size), 0);
    z->fs->ops->close(z->fs, file);
    z->all += size;
    if (!files_parse_as(entry->name, ".log", &base)) return;
    bases_add(&z->logs, base);
    if (base < z->active_base) return;
    z->active_base = base;
    z->active = size;
}

static struct sizes sizes_now(struct rig *r)
{
    struct sizes z = {.fs = sim_node_fs(r->node), .active_base = -1};
    cr_assert_eq(z.fs->ops->list(z.fs, PARTITION, add_size, &z), 0);
    bases_sort(&z.logs);
    return z;
}

static void check_size(struct rig *r)
{
    struct sizes z = sizes_now(r);
    bases_close(&z.logs);
    /* The bound does not apply to a log of few segments. */
    uint64_t live = r->ref.live_bytes > 8 * SEGMENT_BYTES ? r->ref.live_bytes : 8 * SEGMENT_BYTES;
    uint64_t allowed = 2 * live + z.active;
    uint64_t ppm = z.all * 1000000 / allowed;
    if (ppm > r->most_ppm) r->most_ppm = ppm;
    if (z.all <= allowed || r->broken[0] != 0) return;
    (void)snprintf(r->broken, sizeof r->broken,
                   "at offset %" PRId64 " the log has %" PRIu64 " bytes, %" PRIu64
                   " of them active, with %" PRIu64 " live",
                   r->ref.end, z.all, z.active, r->ref.live_bytes);
}

static bool matches_reference(struct rig *r, const struct record *record)
{
    char value[VALUE_BYTES + 1], key[12];
    (void)snprintf(key, sizeof key, "key-%05u", r->ref.keys[record->offset]);
    (void)snprintf(value, sizeof value, "%0*" PRId64, VALUE_BYTES, record->offset);
    if (!slice_equal(record->key, slice_of(key, strlen(key)))) return false;
    if (is_tombstone(record->offset)) return record->value.data == NULL;
    return slice_equal(record->value, slice_of(value, VALUE_BYTES));
}

static void apply_file(struct rig *r, int64_t base, int64_t *newest)
{
    struct fs *fs = sim_node_fs(r->node);
    struct path path = files_segment(PARTITION, base, ".log");
    struct scan_source source = {.fs = fs};
    uint64_t size = 0;
    cr_assert_eq(fs->ops->open(fs, path.text, FS_READ, &source.file), 0);
    cr_assert_eq(fs->ops->size(fs, source.file, &size), 0);
    struct scan s = scan_of(source, base, 0, size, base);
    s.reads_records = true;
    while (scan_next(&s) == 1 && batch_last_offset(&s.header) < r->ref.end) {
        cr_assert_eq(kafka_batch_check_crc(s.batch), BATCH_OK);
        struct record_cursor cursor = kafka_batch_records(s.batch);
        struct record record;
        while (kafka_record_next(&cursor, &record)) {
            if (!matches_reference(r, &record))
                (void)snprintf(r->broken, sizeof r->broken, "%" PRId64 " has changed",
                               record.offset);
            newest[r->ref.keys[record.offset]] = record.offset;
        }
    }
    scan_close(&s);
    fs->ops->close(fs, source.file);
}

static void check_applied(struct rig *r)
{
    static int64_t newest[KEYS];
    for (uint32_t i = 0; i < KEYS; i++) newest[i] = -1;
    struct sizes z = sizes_now(r);
    for (uint32_t i = 0; i < z.logs.count; i++) apply_file(r, z.logs.items[i], newest);
    bases_close(&z.logs);
    for (uint32_t i = 0; i < KEYS; i++) {
        int64_t expected = r->ref.newest[i];
        bool is_gone = newest[i] < 0 && expected >= 0 && is_tombstone(expected);
        if (newest[i] == expected || is_gone || r->broken[0] != 0) continue;
        /* The last batches may not be written yet. */
        if (expected >= journal_written(r->j)) continue;
        (void)snprintf(r->broken, sizeof r->broken,
                       "key %" PRIu32 ": its newest record is at %" PRId64 " and not at %" PRId64,
                       i, newest[i], expected);
    }
}

static void after_turn(void *arg, struct sim_node *node, uint32_t actor)
{
    struct rig *r = arg;
    (void)node;
    (void)actor;
    if (r->j == NULL || journal_state_of(r->j) != JOURNAL_OPEN) return;
    check_size(r);
    if (r->is_stale) check_applied(r);
    r->is_stale = false;
}

/* ---- Running ---- */

static bool is_over(void *arg)
{
    const struct rig *r = arg;
    if (r->broken[0] != 0) return true;
    return r->j != NULL && r->ref.end >= r->updates && !journal_is_cleaning(r->j);
}

static void crash(struct rig *r)
{
    bool is_power_failure = prng_range(&r->prng, 0, 1) == 0;
    r->crashes++;
    if (is_power_failure) {
        sim_node_power_fail(r->node);
        sim_node_boot(r->node);
    } else {
        sim_node_kill(r->node);
    }
    r->is_complete = !is_power_failure;
    r->is_stale = true; /* Checked as soon as it is open. */
}

/* crash_ms: the interval between crashes; 0: none. */
static void live(struct rig *r, uint64_t seed, int64_t updates, uint64_t crash_ms)
{
    struct sim_options options = sim_options_default(seed);
    options.job_delay = (struct sim_range){50, 400};
    options.disk_bytes = 1 << 28;
    options.log_min = LOG_ERROR;
    options.arg = r;
    options.after_turn = after_turn;
    *r = (struct rig){.sim = sim_open(&options),
                      .updates = updates,
                      .dirty_part = DIRTY_PART,
                      .is_complete = true};
    r->ref.keys = calloc(UPDATES_MAX, sizeof *r->ref.keys);
    r->ref.living = calloc(UPDATES_MAX / BATCH, sizeof *r->ref.living);
    r->node = sim_node_add(r->sim, "node", "host");
    r->prng = sim_prng(r->sim, 7);
    struct fs *fs = sim_node_fs(r->node);
    cr_assert_eq(fs->ops->mkdir(fs, DIR), 0);
    cr_assert_eq(fs->ops->sync_dir(fs, "/"), 0);
    sim_node_start(r->node, 1, open_process, r);
    while (!is_over(r)) {
        uint64_t limit_us = crash_ms == 0
                                ? UINT64_MAX
                                : sim_now_us(r->sim) + prng_range(&r->prng, 0, 2 * crash_ms * 1000);
        if (sim_run_while_not(r->sim, is_over, r, limit_us)) break;
        cr_assert_null(sim_violated(r->sim), "%s", sim_violated(r->sim));
        crash(r);
        sim_node_start(r->node, 1, open_process, r);
    }
    if (r->broken[0] == 0) check_applied(r);
    printf("seed %" PRIu64 ": %" PRIu64 " passes, %" PRIu64 " crashes, at most %" PRIu64
           ".%02" PRIu64 " %% of the bound, %" PRIu64 " live; %s\n",
           seed, r->passes, r->crashes, r->most_ppm / 10000, r->most_ppm / 100 % 100,
           r->ref.live_bytes, r->broken);
    sim_close(r->sim);
    free(r->ref.keys);
    free(r->ref.living);
}

Test(compaction_bound, a_million_updates_stay_within_twice_the_live_data_and_the_active_segment)
{
    static struct rig r;
    live(&r, 1, UPDATES_MAX / SEED_STEP, 0);
    cr_assert_eq(r.broken[0], 0, "%s", r.broken);
    cr_assert_gt(r.passes, 100 / SEED_STEP);
    cr_assert_gt(r.most_ppm, 500000, "the log never approached the bound");
}

Test(compaction_bound, the_size_bound_holds_across_crashes)
{
    static struct rig r;
    uint64_t crashes = 0;
    for (uint64_t seed = 2; seed <= 5; seed++) {
        live(&r, seed, 100000, 700);
        cr_assert_eq(r.broken[0], 0, "seed %" PRIu64 ": %s", seed, r.broken);
        crashes += r.crashes;
    }
    cr_assert_gt(crashes, 20);
}
