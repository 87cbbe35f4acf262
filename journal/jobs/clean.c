/* Drives a compaction pass (compact.h) from the journal's shard. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "journal/jobs/jobs.h"

#define OUT_MAX ((size_t)INT32_MAX + 1)

enum clean_phase { CLEAN_MAP, CLEAN_COPY, CLEAN_SWAP, CLEAN_DROP };

struct clean_work {
    struct work w;
    enum clean_phase phase;
    struct compaction *x; /* Owned by the journal. */
    bool done;            /* This phase needs no further job. */
    int64_t base;         /* The segment in which an error occurred. */
};

static void submit(struct journal *j, enum clean_phase phase);

/* ---- The jobs ---- */

static void clean_run(struct fs *fs, struct job *job)
{
    struct clean_work *c = (struct clean_work *)job;
    struct compaction *x = c->x;
    c->done = true;
    int rc = 0;
    switch (c->phase) {
    case CLEAN_MAP: rc = compact_map(x, fs, &c->done); break;
    case CLEAN_COPY: rc = compact_copy(x, fs, &c->done); break;
    case CLEAN_SWAP: rc = compact_swap(x, fs); break;
    case CLEAN_DROP: rc = compact_drop(x, fs); break;
    }
    if (rc < 0) {
        uint32_t source = x->source < x->source_count ? x->source : x->source_count - 1;
        c->base = x->sources[source].base;
        struct path path = files_segment(x->dir, c->base, ".log");
        (void)work_fail(&c->w, rc, "%s, near byte %" PRIu64 ", offset %" PRId64, path.text, x->at,
                        x->offset_min);
    }
    job->rc = rc;
}

/* ---- On the journal's shard ---- */

static void report(struct journal *j, const char *how)
{
    const struct compaction *x = j->cleaning;
    char text[WORK_WHY_MAX + 256];
    int size = snprintf(text, sizeof text,
                        "%s; up to offset %" PRId64 ", %" PRIu64 " keys, %" PRIu64 " of %" PRIu64
                        " records and %" PRIu64 " of %" PRIu64 " bytes retained",
                        how, x->map_end, x->key_count, x->records_after, x->records_before,
                        x->bytes_after, x->bytes_before);
    CHECK(size > 0);
    free(j->clean_report);
    j->clean_report = strdup(text);
    CHECK(j->clean_report != NULL);
}

static void free_compaction(struct journal *j)
{
    compact_close(j->cleaning);
    free(j->cleaning);
    j->cleaning = NULL;
}

/* Whether the journal is open, no change is pending, and the group's segments exist. */
static bool may_continue(const struct journal *j)
{
    const struct compaction *x = j->cleaning;
    if (j->state != JOURNAL_OPEN) return false;
    if (j->changing.kind != CHANGE_NONE || j->change_wanted.kind != CHANGE_NONE) return false;
    if (x->group_count == 0) return true;

    const struct compact_source *first = &x->sources[x->group_first];
    uint32_t at = journal_segment_index(j, first->base);
    if (at + x->group_count > j->segment_count) return false;
    for (uint32_t i = 0; i < x->group_count; i++) {
        if (j->segments[at + i]->c.base != first[i].base) return false;
    }
    return true;
}

/* Whether the segments are unchanged since the job was created. */
static bool is_same(const struct journal *j, const struct work *w)
{
    return w->generation == j->generation && may_continue(j);
}

static bool is_limited(const struct journal *j)
{
    return j->clean_budget != NULL && j->clean_budget->is_limited;
}

/* Submits the next job that maps or copies, or leaves that to journal_clean_resume(). */
static void submit_or_hold(struct journal *j, enum clean_phase phase)
{
    CHECK(!j->is_clean_held);
    CHECK(phase == (j->cleaning->group_count == 0 ? CLEAN_MAP : CLEAN_COPY));
    j->is_clean_held = is_limited(j);
    if (!j->is_clean_held) submit(j, phase);
}

/* Ends the pass. Groups that are already swapped in stay. */
static unsigned abort_pass(struct journal *j, const char *why)
{
    report(j, why);
    bool leaves_files = j->cleaning->group_count > 0 && j->state == JOURNAL_OPEN;
    if (leaves_files) {
        submit(j, CLEAN_DROP);
        return 0;
    }
    free_compaction(j);
    return JOURNAL_EVENT_CLEANED;
}

/* Records how much disk space there was. The incomplete .cleaned files will be removed, so their
 * size counts as free. */
static void note_disk_full(struct journal *j)
{
    const struct compaction *x = j->cleaning;
    uint64_t free_bytes = x->free_bytes + x->c.size - x->out.size;
    j->clean_was_full = true;
    j->clean_free_bytes = free_bytes > x->floor_bytes ? free_bytes - x->floor_bytes : 0;
}

static unsigned on_failed(struct journal *j, struct clean_work *c)
{
    const struct compaction *x = j->cleaning;
    int rc = c->w.job.rc;
    char why[WORK_WHY_MAX + 32];
    (void)snprintf(why, sizeof why, "%s (%s)", c->w.why, err_text(rc));
    unsigned events = 0;
    if (rc == -ERR_CORRUPT)
        events = journal_note_corruption(j, x->corruption, x->blocked_from, why);
    if (rc == -ERR_ABSENT) events = journal_note_missing(j, c->base);
    bool is_missing = rc == -ERR_ABSENT && j->corruption != NULL;
    if (rc == -ERR_CORRUPT || rc == -ERR_LIMIT || is_missing) j->is_uncleanable = true;
    if (rc == -ERR_FULL) note_disk_full(j);
    /* After a failed sync, the content on disk is unknown. */
    bool is_final = (c->phase == CLEAN_SWAP && !x->is_unswapped) || rc == -ERR_IO;
    if (is_final && rc == -ERR_ABSENT) j->fail_rc = rc;
    return events | (is_final ? journal_fail(j, "cannot compact %s", why) : abort_pass(j, why));
}

/* Replaces the group's segments by the compacted one. */
static void install(struct journal *j)
{
    struct compaction *x = j->cleaning;
    uint32_t at = journal_segment_index(j, x->c.base);
    struct segment *s = j->segments[at];
    CHECK(s->c.base == x->c.base);
    int64_t *bases = calloc(x->group_count, sizeof *bases);
    CHECK(bases != NULL);
    for (uint32_t i = 0; i < x->group_count; i++) {
        bases[i] = x->sources[x->group_first + i].base;
        journal_scrub_again(j, bases[i]);
        int64_t written_ms = j->segments[at + i]->written_ms;
        if (written_ms > s->written_ms) s->written_ms = written_ms;
    }

    segment_close_file(j, s);
    contents_close(&s->c);
    segment_forget_counts(s);
    index_close(&x->c.offsets);
    index_close(&x->c.times);
    s->c = x->c;
    x->c = (struct contents){0};
    s->is_indexed = false;
    s->log_dirty = false;
    s->index_dirty = false;
    journal_drop_segments(j, at + 1, x->group_count - 1);
    aborted_remove(&j->ended.aborted, s->c.base, s->c.end_offset);
    tail_truncate_start(&j->tail, s->c.end_offset);
    lookups_clear(j);
    j->layout++;
    j->wants_digest = true;
    purge_now(j, bases, x->group_count);
}

/* Starts the next group, or ends the pass. */
static unsigned submit_next(struct journal *j)
{
    struct compaction *x = j->cleaning;
    /* Otherwise retention would interrupt every pass that is slow enough. */
    if (is_limited(j)) compact_skip_below(x, j->segments[0]->c.base);
    if (compact_next_group(x)) {
        submit_or_hold(j, CLEAN_COPY);
        return 0;
    }
    if (x->map_end > j->cleaned) j->cleaned = x->map_end;
    report(j, "compacted");
    free_compaction(j);
    return JOURNAL_EVENT_CLEANED;
}

static unsigned clean_finish(struct journal *j, struct work *w)
{
    struct clean_work *c = (struct clean_work *)w;
    struct compaction *x = j->cleaning;
    CHECK(x == c->x);
    if (x->is_limited) j->clean_budget->spent_bytes += x->read_bytes + x->written_bytes;
    if (c->phase == CLEAN_SWAP) j->is_swapping = false;
    if (c->phase == CLEAN_DROP) {
        free_compaction(j);
        return JOURNAL_EVENT_CLEANED;
    }
    if (w->job.rc < 0 && c->phase == CLEAN_SWAP) return on_failed(j, c);
    if (c->phase == CLEAN_SWAP) {
        install(j);
        if (j->state != JOURNAL_OPEN || j->change_wanted.kind != CHANGE_NONE) {
            x->group_count = 0;
            return abort_pass(j, "interrupted") | JOURNAL_EVENT_READ;
        }
        return submit_next(j) | JOURNAL_EVENT_READ;
    }
    if (!is_same(j, w)) return abort_pass(j, "interrupted");
    if (w->job.rc < 0) return on_failed(j, c);
    if (!c->done) {
        submit_or_hold(j, c->phase);
        return 0;
    }
    if (c->phase == CLEAN_MAP || !x->has_changed) return submit_next(j);
    j->is_swapping = true;
    submit(j, CLEAN_SWAP);
    return 0;
}

static void submit(struct journal *j, enum clean_phase phase)
{
    static const struct work_kind kind = {.finish = clean_finish};
    struct clean_work *c = work_new(j, &kind, sizeof *c, clean_run);
    c->phase = phase;
    c->x = j->cleaning;
    c->x->is_limited = is_limited(j);
    c->x->read_bytes = c->x->written_bytes = 0;
    /* Files are renamed in the journal's own lane, because jobs in that lane open files by name. */
    if (phase != CLEAN_SWAP) c->w.job.lane = j->background_lane;
    work_submit(j, &c->w);
}

/* ---- A held pass ---- */

bool journal_clean_is_held(const struct journal *j)
{
    return j->is_clean_held;
}

void journal_clean_interrupt(struct journal *j)
{
    if (!j->is_clean_held) return;

    j->is_clean_held = false;
    (void)abort_pass(j, "interrupted");
}

void clean_maybe_interrupt(struct journal *j)
{
    if (j->is_clean_held && !may_continue(j)) journal_clean_interrupt(j);
}

void journal_clean_resume(struct journal *j)
{
    clean_maybe_interrupt(j);
    if (!j->is_clean_held) return;

    j->is_clean_held = false;
    submit(j, j->cleaning->group_count == 0 ? CLEAN_MAP : CLEAN_COPY);
}

/* ---- What can be compacted ---- */

uint32_t clean_count_segments(const struct journal *j, const struct journal_cleaning *how)
{
    /* A durable old value must not be removed for a new value that is not durable. */
    int64_t limit = how->limit < j->durable ? how->limit : j->durable;
    uint32_t count = 0;
    for (; count + 1 < j->segment_count; count++) {
        const struct segment *s = j->segments[count];
        if (s->c.base >= j->mark.contents.then.base) break; /* A write job uses this segment. */
        if (j->segments[count + 1]->c.base > limit) break;
        if (how->min_lag_ms > 0 && s->c.max_timestamp > how->wall_ms - how->min_lag_ms) break;
    }
    return count;
}

static void add_end(void *arg, int64_t last_offset)
{
    bases_add(arg, last_offset);
}

bool journal_clean(struct journal *j, const struct journal_cleaning *how)
{
    if (j->state != JOURNAL_OPEN || j->cleaning != NULL || j->is_uncleanable) return false;
    if (j->changing.kind != CHANGE_NONE || j->change_wanted.kind != CHANGE_NONE) return false;
    uint32_t count = clean_count_segments(j, how);
    if (count == 0 || j->segments[count - 1]->c.end_offset <= j->cleaned) return false;

    struct compaction *x = calloc(1, sizeof *x);
    CHECK(x != NULL);
    x->dir = j->dir;
    x->wall_ms = how->wall_ms;
    x->delete_retention_ms = how->delete_retention_ms;
    x->keeps_tombstones = how->keeps_tombstones;
    x->keeps_from = how->keeps_from;
    x->marker_limit = how->marker_limit;
    compact_txns_init(&x->txns, &j->ended.aborted, j->segments[count]->c.base);
    x->floor_bytes = how->floor_bytes;
    x->from = j->cleaned > j->segments[0]->c.base ? j->cleaned : j->segments[0]->c.base;
    x->map_end = x->from;
    x->interval = j->limits.index_interval_bytes;
    x->group_bytes_max = j->limits.segment_bytes;
    x->plain_max_bytes = j->plain_max_bytes;
    x->out = writer_with(OUT_MAX);
    x->sources = calloc(count, sizeof *x->sources);
    CHECK(x->sources != NULL);
    x->source_count = count;
    uint64_t keys = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct contents *c = &j->segments[i]->c;
        x->sources[i] =
            (struct compact_source){.base = c->base, .end_offset = c->end_offset, .size = c->size};
        int64_t from = c->base > x->from ? c->base : x->from;
        if (c->end_offset > from) keys += (uint64_t)(c->end_offset - from);
    }
    if (j->observer.needs != NULL) j->observer.needs(j->observer.self, add_end, &x->ends);
    bases_sort(&x->ends);
    if (j->observer.needed_spans != NULL)
        x->spans = spans_copy(j->observer.needed_spans(j->observer.self));
    uint8_t secret[KEYMAP_SECRET_SIZE];
    env_random(j->env, secret, sizeof secret);
    keymap_open(&x->map, how->map_bytes, keys, secret);
    x->map_bytes = x->map.capacity * KEYMAP_SLOT_SIZE;
    j->cleaning = x;
    j->clean_budget = how->budget;
    j->clean_was_full = false;
    submit(j, CLEAN_MAP);
    return true;
}

bool journal_is_cleaning(const struct journal *j)
{
    return j->cleaning != NULL;
}

int64_t journal_cleaned(const struct journal *j)
{
    return j->cleaned;
}

bool journal_may_have_gaps(const struct journal *j)
{
    return j->may_have_gaps || j->cleaned > 0;
}

bool journal_clean_was_full(const struct journal *j, uint64_t *free_bytes)
{
    *free_bytes = j->clean_free_bytes;
    return j->clean_was_full;
}

const char *journal_clean_report(const struct journal *j)
{
    return j->clean_report == NULL ? "" : j->clean_report;
}
