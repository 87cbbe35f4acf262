/* Reads both logs of each partition for its comparison. Several partitions share each request. */
#include <stdlib.h>

#include "cli/base/clock.h"
#include "cli/mirror/check/fetching.h"
#include "cli/mirror/check/queries.h"
#include "cli/mirror/check/verification.h"
#include "cli/topics/progress.h"
#include "common/base/check.h"

#define SLOT_COUNT 32
#define KEYS_MAX 1000000 /* Of all slots together. Each key takes about 100 bytes. */
#define PARTITION_BYTES_MAX (4 << 20)
#define ALONE_AFTER_EMPTY 2
#define ALONE_WAIT_MS 500
#define ATTEMPT_COUNT_MAX 3

/* The epochs of this cluster are at least half of the gap above the source's. */
#define EPOCH_MARGIN (MIRROR_EPOCH_GAP / 4)

struct slot {
    struct verified_partition *p; /* NULL: it is free. */
    struct comparison comparison;
    uint64_t stalled_ms[SIDE_COUNT]; /* Since when responses are empty; 0: they are not. */
    bool is_out_of_range;
};

struct reading {
    struct verification *v;
    struct slot slots[SLOT_COUNT];
    size_t active_count;
    size_t next; /* The next partition for a slot. */
    uint32_t key_count;
    enum side_index side; /* Of the current request. */
    bool *is_open[SIDE_COUNT];
    int64_t *offsets[SIDE_COUNT]; /* For each partition of the metadata. */
    struct progress_bar bar;
    double total_offsets;
    double done_offsets;
    size_t done_count;
    size_t due_count;
};

static void set_fault(struct verified_partition *p, char *fault)
{
    if (p->fault == NULL)
        p->fault = fault;
    else
        free(fault);
}

/* ---- The offsets ---- */

static void read_offsets(struct reading *r, enum side_index side, enum log_position which,
                         uint64_t end_ms)
{
    struct verification *v = r->v;
    (void)leaders_offsets(&v->metadata[side], v->sides[side], which, NULL, r->offsets[side],
                          end_ms);
    for (size_t i = 0; i < v->partition_count; i++) {
        struct verified_partition *p = &v->partitions[i];
        if (!p->is_due) continue;
        int64_t *to = which == POSITION_START ? p->start
                      : which == POSITION_END ? p->end
                                              : p->stable;
        to[side] = r->offsets[side][p->indexes[side]];
        if (to[side] < 0 || to[side] == INT64_MAX) {
            to[side] = -1;
            set_fault(p, format_text("its offsets are unknown (%s)", v->sides[side]->cause != NULL
                                                                         ? v->sides[side]->cause
                                                                         : "they are invalid"));
        }
    }
}

static int32_t leader_epoch(const struct verification *v, const struct verified_partition *p,
                            enum side_index side)
{
    int32_t epoch = v->metadata[side].partitions[p->indexes[side]].leader_epoch;
    return epoch > 0 ? epoch : 0;
}

/* The copy in a promoted partition ends where this cluster's first leader epoch begins. */
static void read_copied_ends(struct reading *r, uint64_t end_ms)
{
    struct verification *v = r->v;
    struct epoch_end *ends =
        pool_take(v->command->pool, v->metadata[HERE].partition_count, sizeof *ends);
    for (size_t i = 0; i < v->partition_count; i++) {
        struct verified_partition *p = &v->partitions[i];
        if (p->is_due) p->copied_end = p->end[HERE];
        if (!p->is_due || p->fault != NULL || !verified_is_promoted(v, p->topic)) continue;
        int64_t epoch = (int64_t)leader_epoch(v, p, SOURCE) + EPOCH_MARGIN;
        ends[p->indexes[HERE]] = (struct epoch_end){(int32_t)epoch, -1};
        r->is_open[HERE][p->indexes[HERE]] = epoch < leader_epoch(v, p, HERE);
        if (epoch < leader_epoch(v, p, HERE)) continue;
        if (leader_epoch(v, p, SOURCE) >= leader_epoch(v, p, HERE) + (int64_t)EPOCH_MARGIN)
            set_fault(
                p, copy_text("the direction has been reversed; verify the other cluster's mirror"));
        else
            set_fault(p, copy_text("it was added after the promotion"));
    }
    (void)query_epochs(&v->metadata[HERE], v->sides[HERE], r->is_open[HERE], ends, end_ms);
    for (size_t i = 0; i < v->partition_count; i++) {
        struct verified_partition *p = &v->partitions[i];
        if (!p->is_due || p->fault != NULL || !verified_is_promoted(v, p->topic)) continue;
        int64_t end = ends[p->indexes[HERE]].offset;
        if (r->is_open[HERE][p->indexes[HERE]]) set_fault(p, copy_text(v->sides[HERE]->cause));
        r->is_open[HERE][p->indexes[HERE]] = false;
        if (end >= 0 && end < p->copied_end) p->copied_end = end;
    }
}

static bool starts_later(const struct verification *v, const struct verified_partition *p)
{
    return p->is_due && p->fault == NULL && p->start[HERE] > p->start[SOURCE] &&
           !verified_has_own_start(v, p);
}

static bool is_rewound_from(const struct histories *h, int64_t offset)
{
    for (uint32_t i = 0; i < h->count; i++) {
        if (h->list[i].cause == HISTORY_REWIND && h->list[i].fork_offset >= offset) return true;
    }
    return false;
}

/* A rewind copies from the divergence on. What this cluster had deleted below that stays deleted.
 */
static void read_deletions(struct verification *v, uint64_t end_ms)
{
    struct verified_partition *end = v->partitions + v->partition_count;
    bool is_needed = false;
    for (struct verified_partition *p = v->partitions; p < end; p++)
        is_needed |= starts_later(v, p);
    if (!is_needed) return;

    const struct ancestry *ours =
        query_ancestry(&v->metadata[HERE], v->sides[HERE], DEBUGGING_REPLICA, end_ms);
    for (struct verified_partition *p = v->partitions; p < end; p++) {
        if (!starts_later(v, p)) continue;
        if (ours == NULL)
            set_fault(p, format_text("its history is unknown (%s)", v->sides[HERE]->cause));
        else
            p->has_deleted = is_rewound_from(&ours[p->indexes[HERE]].side.list, p->start[HERE]);
    }
}

/* This cluster is asked first. So the source's offsets are at least as high, unless it has lost
 * records. */
static void read_ranges(struct reading *r)
{
    static const enum side_index order[] = {HERE, SOURCE};
    for (size_t i = 0; i < SIDE_COUNT; i++) {
        uint64_t end_ms = clock_ms() + r->v->sides[order[i]]->timeout_ms;
        read_offsets(r, order[i], POSITION_START, end_ms);
        read_offsets(r, order[i], POSITION_END, end_ms);
        read_offsets(r, order[i], POSITION_STABLE, end_ms);
    }
    read_copied_ends(r, clock_ms() + r->v->sides[HERE]->timeout_ms);
    read_deletions(r->v, clock_ms() + r->v->sides[HERE]->timeout_ms);
}

static struct comparison_plan plan_of(const struct verification *v,
                                      const struct verified_partition *p)
{
    bool is_promoted = verified_is_promoted(v, p->topic);
    bool starts_here =
        (verified_has_own_start(v, p) || p->has_deleted) && p->start[HERE] > p->start[SOURCE];
    struct comparison_plan plan = {.from = p->start[starts_here ? HERE : SOURCE],
                                   .end = verified_end(p),
                                   .start = {p->start[SOURCE], p->start[HERE]},
                                   .uncopied_end = is_promoted ? p->end[SOURCE] : 0,
                                   .stable = {p->stable[SOURCE], p->stable[HERE]},
                                   .is_compacted = v->topics[p->topic].is_compacted,
                                   .keys_max = 1};
    if (plan.is_compacted && plan.end > plan.from)
        plan.keys_max =
            plan.end - plan.from < KEYS_MAX ? (uint32_t)(plan.end - plan.from) : KEYS_MAX;
    return plan;
}

static double size_of_plan(const struct comparison_plan *plan)
{
    return plan->end > plan->from ? (double)(plan->end - plan->from) : 0;
}

/* ---- Slots ---- */

static void finish_slot(struct reading *r, struct slot *s)
{
    struct verified_partition *p = s->p;
    struct comparison_plan plan = plan_of(r->v, p);
    p->result = s->comparison.result;
    if (p->copied_end > p->end[SOURCE] && p->copied_end > p->start[HERE])
        difference_add(&p->result, DIFFERENCE_END, SOURCE, p->end[SOURCE]);
    r->key_count -= plan.keys_max;
    r->done_offsets += size_of_plan(&plan);
    r->done_count++;
    r->active_count--;
    comparison_close(&s->comparison);
    *s = (struct slot){0};
}

static void note_schema_ids(void *meanings, const struct record *record)
{
    meanings_note_record(meanings, record);
}

static void advance_slot(struct reading *r, struct slot *s)
{
    if (s->p->fault == NULL) comparison_run(&s->comparison);
    if (s->p->fault != NULL || s->comparison.phase == PHASE_DONE) finish_slot(r, s);
}

static void fill_slots(struct reading *r)
{
    struct slot *s = r->slots;
    for (; r->next < r->v->partition_count && r->active_count < SLOT_COUNT; r->next++) {
        struct verified_partition *p = &r->v->partitions[r->next];
        if (!p->is_due || p->fault != NULL) continue;
        struct comparison_plan plan = plan_of(r->v, p);
        if (r->key_count + plan.keys_max > KEYS_MAX) return;

        while (s->p != NULL) s++;
        s->p = p;
        comparison_init(&s->comparison, &plan);
        s->comparison.on_record = note_schema_ids;
        s->comparison.context = &r->v->meanings;
        r->key_count += plan.keys_max;
        r->active_count++;
        advance_slot(r, s);
    }
}

static struct slot *slot_of(struct reading *r, size_t index)
{
    for (struct slot *s = r->slots; s < r->slots + SLOT_COUNT; s++) {
        if (s->p != NULL && s->p->indexes[r->side] == index) return s;
    }
    UNREACHABLE();
}

/* ---- Fetches ---- */

static int64_t position_of(void *context, size_t index)
{
    struct reading *r = context;
    return slot_of(r, index)->comparison.cursors[r->side].position;
}

static void on_response(void *context, size_t index,
                        const struct fetch_response_partition *response)
{
    struct reading *r = context;
    struct slot *s = slot_of(r, index);
    struct cursor *cursor = &s->comparison.cursors[r->side];
    const struct admin *side = r->v->sides[r->side];
    const char *cause = NULL;
    int64_t position = cursor->position;
    if (response->error_code == KAFKA_OFFSET_OUT_OF_RANGE) {
        s->is_out_of_range = true;
    } else if (response->error_code != KAFKA_NONE) {
        cause = kafka_error_text(response->error_code);
    } else {
        enum batch_fault fault = cursor_feed(cursor, response);
        if (fault != BATCH_OK) cause = batch_fault_text(fault);
    }
    if (cursor->fetched != NULL || cursor->position >= cursor->limit)
        s->stalled_ms[r->side] = 0;
    else if (s->stalled_ms[r->side] == 0)
        s->stalled_ms[r->side] = clock_ms();
    else if (cause == NULL && cursor->empty_count > ALONE_AFTER_EMPTY * 4 &&
             clock_ms() - s->stalled_ms[r->side] > side->timeout_ms)
        cause = "it returns no records";
    if (cause != NULL)
        set_fault(s->p, format_text("offset %lld cannot be read from %s: %s", (long long)position,
                                    side->name, cause));
}

/* Retention has deleted the records, or the log was truncated. */
static void on_out_of_range(struct reading *r)
{
    struct admin *side = r->v->sides[r->side];
    bool has_asked = false;
    for (struct slot *s = r->slots; s < r->slots + SLOT_COUNT; s++) {
        if (!s->is_out_of_range) continue;
        s->is_out_of_range = false;
        if (!has_asked)
            (void)leaders_offsets(&r->v->metadata[r->side], side, POSITION_START, NULL,
                                  r->offsets[r->side], clock_ms() + side->timeout_ms);
        has_asked = true;
        int64_t start = r->offsets[r->side][s->p->indexes[r->side]];
        int64_t position = s->comparison.cursors[r->side].position;
        if (start > position)
            comparison_on_start(&s->comparison, r->side, start);
        else
            set_fault(s->p,
                      format_text("%s no longer has offset %lld", side->name, (long long)position));
    }
}

/* A response has room only for the first large batch, and for one partition of tiered storage. So a
 * partition that gets nothing is requested alone. */
static void fetch(struct reading *r, enum fetch_isolation_level isolation)
{
    struct admin *side = r->v->sides[r->side];
    struct slot *wanting[SLOT_COUNT];
    size_t count = 0;
    bool is_alone = false;
    for (struct slot *s = r->slots; s < r->slots + SLOT_COUNT && !is_alone; s++) {
        struct cursor *cursor = &s->comparison.cursors[r->side];
        if (s->p == NULL || s->p->fault != NULL || !cursor_needs_response(cursor) ||
            cursor_isolation(cursor) != isolation)
            continue;
        is_alone = cursor->empty_count >= ALONE_AFTER_EMPTY;
        if (is_alone) count = 0;
        wanting[count++] = s;
    }
    if (count == 0) return;

    int32_t share = FETCHING_BYTES_MAX / (int32_t)r->active_count;
    struct fetching f = {.isolation = isolation,
                         .wait_ms = is_alone ? ALONE_WAIT_MS : 0,
                         .partition_bytes_max =
                             share < PARTITION_BYTES_MAX ? share : PARTITION_BYTES_MAX,
                         .offset_of = position_of,
                         .on_response = on_response,
                         .context = r};
    bool *is_open = r->is_open[r->side];
    for (size_t i = 0; i < count; i++) is_open[wanting[i]->p->indexes[r->side]] = true;
    (void)fetching_run(&f, &r->v->metadata[r->side], side, is_open);
    for (size_t i = 0; i < count; i++) {
        struct verified_partition *p = wanting[i]->p;
        if (is_open[p->indexes[r->side]]) set_fault(p, copy_text(side->cause));
        is_open[p->indexes[r->side]] = false;
    }
    on_out_of_range(r);
}

static void show_progress(struct reading *r)
{
    if (r->v->command->json || !progress_is_drawn()) return;

    double done = r->done_offsets;
    for (const struct slot *s = r->slots; s < r->slots + SLOT_COUNT; s++) {
        struct comparison_plan part = s->comparison.plan;
        int64_t position = s->comparison.cursors[HERE].position;
        if (s->comparison.phase == PHASE_BOTH && !s->comparison.is_repeated && position < part.end)
            part.end = position;
        done += size_of_plan(&part);
    }
    char *text = format_text("%zu of %zu partitions compared", r->done_count, r->due_count);
    progress_show(&r->bar, (struct progress){text, (int)(100 * done / (r->total_offsets + 1)), 0});
    free(text);
}

static void compare_due(struct reading *r)
{
    struct verification *v = r->v;
    read_ranges(r);
    r->next = r->done_count = r->due_count = 0;
    r->total_offsets = r->done_offsets = 0;
    for (size_t i = 0; i < v->partition_count; i++) {
        if (!v->partitions[i].is_due || v->partitions[i].fault != NULL) continue;
        struct comparison_plan plan = plan_of(v, &v->partitions[i]);
        r->total_offsets += size_of_plan(&plan);
        r->due_count++;
    }
    for (fill_slots(r); r->active_count > 0; fill_slots(r)) {
        show_progress(r);
        for (r->side = 0; r->side < SIDE_COUNT; r->side++) {
            fetch(r, FETCH_READ_COMMITTED);
            fetch(r, FETCH_READ_UNCOMMITTED);
        }
        for (struct slot *s = r->slots; s < r->slots + SLOT_COUNT; s++) {
            if (s->p != NULL) advance_slot(r, s);
        }
    }
    CHECK(r->next == v->partition_count);
    CHECK(r->key_count == 0);
}

/* A log that is compacted while it is read may lose the record that explains a missing one. So a
 * difference in a compacted topic counts only if it is found again. */
void verify_logs(struct verification *v)
{
    struct reading *r = pool_take(v->command->pool, 1, sizeof *r);
    struct difference *before = pool_take(v->command->pool, v->partition_count, sizeof *before);
    r->v = v;
    for (enum side_index side = 0; side < SIDE_COUNT; side++) {
        r->is_open[side] =
            pool_take(v->command->pool, v->metadata[side].partition_count, sizeof(bool));
        r->offsets[side] =
            pool_take(v->command->pool, v->metadata[side].partition_count, sizeof(int64_t));
    }
    bool is_due = v->partition_count > 0;
    for (int attempt = 0; is_due && attempt < ATTEMPT_COUNT_MAX; attempt++) {
        compare_due(r);
        is_due = false;
        for (size_t i = 0; i < v->partition_count; i++) {
            struct verified_partition *p = &v->partitions[i];
            struct difference first = p->result.first;
            bool is_new = first.kind != before[i].kind || first.offset != before[i].offset;
            p->is_due = p->is_due && p->fault == NULL && v->topics[p->topic].is_compacted &&
                        first.kind != DIFFERENCE_NONE && is_new;
            is_due |= p->is_due;
            before[i] = first;
        }
    }
    progress_close(&r->bar);
}
