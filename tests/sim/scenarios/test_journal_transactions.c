/* A journal with transactions under kills, power failures, truncations, full disks, retention,
 * compaction and damaged files. A model of all appends checks its last stable offset and what a
 * read_committed consumer gets. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/stable.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/min_max.h"
#include "journal/format/files.h"
#include "tests/sim/world/sim_world.h"

#define DIR "/data"
#define PARTITION DIR "/t-0"
#define DISK_BYTES (1 << 28)
#define OFFSETS_MAX 20000
#define KEYS 25
#define PRODUCERS 4
#define RETENTION_MS 60
#define FETCH_BYTES_MAX 1000
#define LISTED_MAX 64

enum kind { PLAIN, DATA, COMMIT, ABORT };

/* What was appended at one offset. */
struct fact {
    enum kind kind;
    int producer;
    uint8_t key;
    int64_t wall_ms;
};

struct totals {
    uint64_t filtered, compacted, markers_removed, truncations, full_errors, damaged;
};

struct rig {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct journal *j;
    struct producers producers;
    struct prng prng;
    struct fact facts[OFFSETS_MAX];
    bool is_compacted; /* Otherwise the log start offset advances. */
    bool is_changing;
    bool is_complete;
    int32_t epoch;
    int64_t committed, start, recovery_point, cleaned, marker_limit;
    int64_t position; /* Of the consumer. */
    struct totals *totals;
};

static int64_t draw(struct rig *r, int64_t low, int64_t high)
{
    return (int64_t)prng_range(&r->prng, (uint64_t)low, (uint64_t)high);
}

static void expect(struct rig *r, bool holds, const char *what, int64_t offset)
{
    if (!holds) sim_violation(r->sim, "%s at offset %" PRId64, what, offset);
}

/* ---- The model ---- */

/* Returns the kind of the record's committed marker, or the record's own kind. */
static enum kind outcome(const struct rig *r, int64_t offset)
{
    const struct fact *f = &r->facts[offset];
    for (int64_t o = offset + 1; f->kind == DATA && o < r->committed; o++) {
        const struct fact *later = &r->facts[o];
        if (later->kind >= COMMIT && later->producer == f->producer) return later->kind;
    }
    return f->kind;
}

static bool is_visible(const struct rig *r, int64_t offset)
{
    enum kind kind = r->facts[offset].kind;
    return kind == PLAIN || (kind == DATA && outcome(r, offset) == COMMIT);
}

static int64_t stable_from(const struct rig *r, int64_t offset)
{
    while (offset < r->committed && outcome(r, offset) != DATA) offset++;
    return offset > r->start ? offset : r->start;
}

/* A transaction whose records are all deleted is forgotten if its snapshots are lost. */
static void check_stable(struct rig *r)
{
    int64_t found = journal_last_stable(r->j);
    bool is_right = found == stable_from(r, r->start) || found == stable_from(r, 0);
    expect(r, is_right, "wrong last stable offset", found);
}

static void check_removed(struct rig *r, int64_t offset)
{
    const struct fact *f = &r->facts[offset];
    expect(r, r->is_compacted, "gap", offset);
    if (f->kind >= COMMIT) {
        bool is_due = offset < r->marker_limit && env_wall_ms(r->env) >= f->wall_ms + RETENTION_MS;
        expect(r, is_due, "marker removed too early", offset);
        r->totals->markers_removed++;
        return;
    }
    bool is_obsolete = outcome(r, offset) == ABORT;
    r->totals->compacted += is_obsolete;
    for (int64_t o = offset + 1; !is_obsolete && o < r->committed; o++) {
        is_obsolete = r->facts[o].key == f->key && is_visible(r, o);
    }
    expect(r, is_obsolete, "committed record removed", offset);
}

/* ---- A consumer that filters as Kafka's does ---- */

struct response {
    struct aborted_txn listed[LISTED_MAX];
    uint32_t count;
    bool is_aborting[PRODUCERS];
};

static void add_listed(void *arg, const struct aborted_txn *txn)
{
    struct response *response = arg;
    CHECK(response->count < LISTED_MAX);
    response->listed[response->count++] = *txn;
}

static void consume(struct rig *r, struct response *response, const struct record_batch_header *h,
                    struct slice batch)
{
    int64_t offset = h->base_offset;
    while (r->position < offset) check_removed(r, r->position++);
    r->position++;
    for (uint32_t i = 0; i < response->count; i++) {
        struct aborted_txn *txn = &response->listed[i];
        if (txn->first_offset > offset) continue;
        response->is_aborting[txn->producer_id] = true;
        txn->first_offset = INT64_MAX;
    }
    struct txn_marker marker;
    if (batch_is_control(h)) {
        CHECK(txn_marker_read(batch, &marker));
        if (!marker.is_commit) response->is_aborting[h->producer_id] = false;
    } else if (h->record_count == 0) {
        check_removed(r, offset);
    } else if (batch_is_transactional(h) && response->is_aborting[h->producer_id]) {
        expect(r, !is_visible(r, offset), "committed record filtered", offset);
        expect(r, offset >= r->cleaned, "aborted record survived compaction", offset);
        r->totals->filtered++;
    } else {
        expect(r, is_visible(r, offset), "aborted record read", offset);
    }
}

static void fetch(struct rig *r)
{
    int64_t stable = journal_last_stable(r->j);
    if (r->position >= stable || r->position < r->start) r->position = draw(r, r->start, stable);
    struct journal_range range;
    uint32_t max_bytes = (uint32_t)draw(r, 1, FETCH_BYTES_MAX);
    enum journal_read result = journal_read(r->j, r->position, stable, max_bytes, true, &range);
    expect(r, result <= JOURNAL_READ_WAIT, "read failed", r->position);
    if (result != JOURNAL_READ_OK || range.size == 0) return;

    struct response response = {0};
    journal_visit_aborted(r->j, range.first_offset, range.end_offset, add_listed, &response);
    uint8_t bytes[FETCH_BYTES_MAX];
    int rc = env_read_now(r->env, range.file, bytes, range.size, range.at);
    env_file_unref(r->env, range.file);
    struct slice rest = slice_of(bytes, rc == 0 ? range.size : 0), batch;
    struct record_batch_header header;
    while (kafka_batch_next(&rest, &batch, &header)) consume(r, &response, &header, batch);
}

/* ---- The process ---- */

static void build(const struct fact *f, struct writer *out)
{
    if (f->kind >= COMMIT) {
        struct txn_marker marker = {.producer_id = f->producer, .is_commit = f->kind == COMMIT};
        txn_marker_build(&marker, f->wall_ms, out);
        return;
    }
    struct record_spec record = {.key = slice_of(&f->key, 1),
                                 .value = slice_of_text("a value that is longer than a marker"),
                                 .timestamp_ms = f->wall_ms};
    struct batch_spec spec = batch_spec_of(&record, 1);
    if (f->kind == DATA) {
        spec.attributes = BATCH_TRANSACTIONAL;
        spec.producer_id = f->producer;
        spec.producer_epoch = 0;
        spec.base_sequence = 0;
    }
    kafka_batch_build(&spec, out);
}

static void append(struct rig *r)
{
    static const enum kind kinds[] = {PLAIN, DATA, DATA, DATA, DATA, COMMIT, ABORT};
    int64_t offset = journal_assigned(r->j);
    CHECK(offset < OFFSETS_MAX);
    struct fact *f = &r->facts[offset];
    f->kind = kinds[draw(r, 0, sizeof kinds / sizeof kinds[0] - 1)];
    f->producer = (int)draw(r, 0, PRODUCERS - 1);
    f->key = (uint8_t)draw(r, 0, KEYS - 1);
    f->wall_ms = env_wall_ms(r->env);
    struct writer out = writer_with(FETCH_BYTES_MAX);
    build(f, &out);
    struct buf *buf = buf_of(writer_slice(&out));
    kafka_batch_set_base_offset(buf->data, offset);
    kafka_batch_set_leader_epoch(buf->data, r->epoch);
    struct record_batch_header header;
    CHECK(kafka_batch_peek(buf_slice(buf), &header) == BATCH_OK);
    journal_append(r->j, buf, 0, buf->size, &header);
    journal_observe(r->j, &header, buf_slice(buf));
    journal_flush(r->j);
    buf_unref(buf);
    writer_close(&out);
}

static void clean(struct rig *r)
{
    if (r->cleaned > r->marker_limit) r->marker_limit = draw(r, r->marker_limit, r->cleaned);
    struct journal_cleaning how = {
        .wall_ms = env_wall_ms(r->env),
        .delete_retention_ms = RETENTION_MS,
        .max_lag_ms = INT64_MAX,
        .limit = journal_last_stable(r->j),
        .marker_limit = r->marker_limit,
        .map_bytes = draw(r, 0, 1) == 0 ? 0 : 1 << 20,
    };
    if (journal_cleanable(r->j, &how).dirty_bytes > 0) (void)journal_clean(r->j, &how);
}

static void truncate_at(struct rig *r, int64_t offset)
{
    (void)journal_truncate(r->j, offset);
    r->is_changing = true;
    r->epoch++;
    r->totals->truncations++;
}

static void act(struct rig *r)
{
    int64_t dice = draw(r, 0, 199);
    if (dice < 120) append(r);
    if (dice < 10) journal_sync(r->j);
    /* Other replicas would restore committed records, so only durable ones are committed. */
    if (dice % 8 == 0 && journal_durable(r->j) > r->committed) {
        r->committed = draw(r, r->committed, journal_durable(r->j));
        journal_set_committed(r->j, r->committed);
        check_stable(r);
    }
    fetch(r);
    if (dice >= 150 && r->is_compacted) clean(r);
    if (dice == 184 && !r->is_compacted) {
        r->start = lower(r->committed, r->start + draw(r, 0, 80));
        journal_set_start(r->j, r->start);
        journal_remove_below(r->j, r->start);
    }
    if (dice == 183) r->recovery_point = r->committed;
    if (dice == 182 && (!journal_is_cleaning(r->j) || draw(r, 0, 4) == 0)) {
        truncate_at(r, draw(r, r->committed, journal_assigned(r->j)));
    }
    r->cleaned = journal_cleaned(r->j);
}

static uint64_t turn(void *actor, const struct env_event *events, uint32_t count)
{
    struct rig *r = actor;
    for (uint32_t i = 0; i < count; i++) {
        if (events[i].kind != ENV_JOB_DONE) continue;
        unsigned flags = journal_on_job(r->j, events[i].job);
        if ((flags & JOURNAL_EVENT_FAILED) != 0) sim_violation(r->sim, "%s", journal_error(r->j));
        if (journal_state_of(r->j) != JOURNAL_OPEN) continue;
        if ((flags & (JOURNAL_EVENT_OPENED | JOURNAL_EVENT_TRUNCATED)) != 0) {
            r->is_changing = false;
            check_stable(r);
        }
        if ((flags & JOURNAL_EVENT_FULL) != 0 && !r->is_changing) {
            r->totals->full_errors++;
            truncate_at(r, journal_assigned(r->j));
        }
    }
    if (journal_state_of(r->j) == JOURNAL_OPEN && !r->is_changing) act(r);
    return env_now_ms(r->env) + 2;
}

static void close_process(void *process)
{
    struct rig *r = process;
    journal_close(r->j, true);
    producers_close(&r->producers);
}

static void open_process(void *arg, struct sim_node *node, struct env *const *envs,
                         uint32_t actor_count, struct sim_process *out)
{
    struct rig *r = arg;
    (void)node;
    (void)actor_count;
    r->env = envs[0];
    struct journal_options o = {
        .dir = PARTITION,
        .lane = 1,
        .segment_bytes = 1500,
        .segment_ms = INT64_MAX,
        .index_interval_bytes = 200,
        .segment_index_bytes = 1024 * 1024,
        .is_complete = r->is_complete,
        .recovery_point = r->recovery_point,
        .start_offset = r->start,
        .committed = r->committed,
        .cleaned = r->cleaned,
    };
    partition_observer_options(&r->producers, &o);
    r->j = journal_open(r->env, &o);
    r->epoch++;
    *out =
        (struct sim_process){.process = r, .close = close_process, .turns = {turn}, .actors = {r}};
}

/* ---- Faults ---- */

struct listing {
    const char *extension;
    struct bases bases;
};

static void add_file(void *arg, const struct fs_entry *entry)
{
    struct listing *l = arg;
    int64_t base = 0;
    if (files_parse_as(entry->name, l->extension, &base)) bases_add(&l->bases, base);
}

/* Removes a file, shortens it by a whole entry, or flips a bit. */
static void damage_file(struct rig *r, const struct path *path)
{
    struct fs *fs = sim_node_fs(r->node);
    uint8_t *bytes = NULL;
    size_t size = 0;
    cr_assert_eq(fs_read_file(fs, path->text, 1 << 20, &bytes, &size), 0);
    int64_t how = size < ABORTED_ENTRY_SIZE ? 0 : draw(r, 0, 2);
    if (how == 1) size -= ABORTED_ENTRY_SIZE;
    if (how == 2) bytes[draw(r, 0, (int64_t)size - 1)] ^= 1;
    int rc = how == 0 ? fs->ops->unlink(fs, path->text) : files_store(fs, path, bytes, size, true);
    cr_assert_eq(rc, 0);
    r->totals->damaged++;
    free(bytes);
}

static void maybe_damage(struct rig *r, const char *extension)
{
    if (draw(r, 0, 2) != 0) return;

    struct fs *fs = sim_node_fs(r->node);
    struct listing l = {.extension = extension};
    (void)fs->ops->list(fs, PARTITION, add_file, &l);
    int64_t rarity = draw(r, 0, 5);
    for (uint32_t i = 0; i < l.bases.count; i++) {
        struct path path = files_segment(PARTITION, l.bases.items[i], extension);
        if (draw(r, 0, rarity) == 0) damage_file(r, &path);
    }
    bases_close(&l.bases);
}

static bool is_recovered(void *arg)
{
    const struct rig *r = arg;
    return journal_state_of(r->j) != JOURNAL_RECOVERING;
}

static void run_until_crash(struct rig *r)
{
    sim_node_start(r->node, 1, open_process, r);
    (void)sim_run_while_not(r->sim, is_recovered, r, sim_now_us(r->sim) + 60000000);
    (void)sim_run_for_ms(r->sim, (uint64_t)draw(r, 1, 300));
    int64_t fault = draw(r, 0, 3);
    if (fault == 0) sim_disk_limit(r->node, sim_disk_used(r->node) + (uint64_t)draw(r, 0, 500));
    (void)sim_run_for_ms(r->sim, 30);
    sim_disk_limit(r->node, DISK_BYTES);
    if (fault == 1) journal_stop(r->j);
    (void)sim_run_for_ms(r->sim, (uint64_t)draw(r, 1, 100));

    r->is_complete = draw(r, 0, 1) == 0;
    if (r->is_complete) {
        sim_node_kill(r->node);
    } else {
        sim_node_power_fail(r->node);
        sim_node_boot(r->node);
    }
    maybe_damage(r, ABORTED_EXTENSION);
    maybe_damage(r, ".snapshot");
}

/* Returns the first violation, or "". */
static const char *run_seeds(uint64_t count, struct totals *totals)
{
    static char violation[600];
    static struct rig r;
    for (uint64_t seed = 1; seed <= count && violation[0] == 0; seed++) {
        struct sim_options options = sim_options_default(seed);
        /* On a slow disk, most compaction passes are interrupted. */
        options.job_delay = (struct sim_range){20, seed % 3 == 0 ? 3000 : 300};
        options.job_done_delay = options.sync_cost = options.job_delay;
        options.disk_bytes = DISK_BYTES;
        options.log_min = LOG_ERROR;
        r = (struct rig){.sim = sim_open(&options), .is_compacted = seed % 2, .totals = totals};
        r.node = sim_node_add(r.sim, "node", "host");
        r.prng = sim_prng(r.sim, 7);
        cr_assert_eq(fs_make_directories(sim_node_fs(r.node), DIR), 0);
        for (int i = 0; i < 12 && sim_violated(r.sim) == NULL; i++) run_until_crash(&r);
        const char *what = sim_violated(r.sim);
        if (what != NULL) snprintf(violation, sizeof violation, "seed %" PRIu64 ": %s", seed, what);
        sim_close(r.sim);
    }
    return violation;
}

/* SEEDS=N in the environment runs more. */
Test(journal_transactions, a_consumer_reads_exactly_the_committed_records)
{
    struct totals totals = {0};
    const char *seeds = getenv("SEEDS");
    const char *violation = run_seeds(seeds == NULL ? 24 : strtoull(seeds, NULL, 10), &totals);
    cr_assert_str_empty(violation, "%s", violation);
    cr_assert_gt(totals.filtered, 1000);
    cr_assert_gt(totals.compacted, 1000);
    cr_assert_gt(totals.markers_removed, 100);
    cr_assert_gt(totals.truncations, 100);
    cr_assert_gt(totals.full_errors, 20);
    cr_assert_gt(totals.damaged, 100);
}

static void expect_caught(enum canary canary, const char *text)
{
    canary_active = canary;
    const char *violation = run_seeds(10, &(struct totals){0});
    cr_assert_not_null(strstr(violation, text), "%s", violation);
}

Test(journal_transactions, a_search_in_one_segment_is_noticed)
{
    expect_caught(CANARY_txn_aborted_one_segment, "aborted record read");
}

Test(journal_transactions, a_stable_offset_past_an_open_transaction_is_noticed)
{
    expect_caught(CANARY_txn_stable_ignores_open, "wrong last stable offset");
}

Test(journal_transactions, compaction_that_keeps_aborted_records_is_noticed)
{
    expect_caught(CANARY_txn_compact_aborted, " record ");
}
