#include "broker/mirror/fetch/session.h"

#include "broker/mirror/fetch/compare.h"
#include "broker/mirror/fetch/progress.h"
#include "broker/mirror/fetch/spanning.h"
#include "common/base/canary.h"
#include "common/base/zeroed.h"

#define ADDED_MAX 4096 /* Partitions that one request adds to a session. */
/* Only the limit of the response applies. A partition that had records moves to the end of the
 * session, so each gets its turn, and a batch of any size is sent when its partition is first. */
#define PARTITION_MAX_BYTES (64 << 20)
#define REWIND_MAX_BYTES (64 << 10) /* It needs one batch, and uses no more. */

static bool is_ready(const struct mirror_fetch *f)
{
    if (f->awaits_lookup || f->check != FETCH_CHECK_NONE || !fetch_is_active(f)) return false;
    if (f->step == FETCH_STEP_READ || f->question.is_open) return false;
    if (spanning_result_of(f->spanning).state == SPANNING_WAITS) return false;
    if (fetch_is_rewinding(f)) return f->has_probe && f->partition->state == PARTITION_READY;
    return mirrored_can_append(f->partition);
}

static void set_ready(struct mirror_fetch *f, bool ready)
{
    struct source_fetcher *x = f->fetcher;
    if (ready == f->is_ready) return;

    f->is_ready = ready;
    x->ready_count = ready ? x->ready_count + 1 : x->ready_count - 1;
}

void source_session_touch(struct mirror_fetch *f)
{
    if (f->fetcher == NULL) return;

    set_ready(f, is_ready(f));
    fetcher_session_mark(&f->fetcher->session, &f->part);
}

void source_session_await_check(struct mirror_fetch *f, enum fetch_check check,
                                const struct fetch_result *result)
{
    CHECK(f->check == FETCH_CHECK_NONE);
    CHECK(check != FETCH_CHECK_NONE);

    f->check = check;
    if (result != NULL) {
        progress_on_unlisted(f); /* It has changed, so the response does not confirm its old end. */
        f->held = zeroed(sizeof *f->held);
        *f->held = (struct fetch_result){result->fields, buf_ref(result->frame)};
        f->held->fields.aborted_transactions = (struct fetch_response_aborted_transaction_array){0};
    }
    TAILQ_INSERT_TAIL(&f->fetcher->checks, f, check_link);
    f->fetcher->check_count++;
    source_session_touch(f);
}

void source_session_end_check(struct mirror_fetch *f)
{
    if (f->check == FETCH_CHECK_NONE) return;

    if (f->held != NULL) buf_unref(f->held->frame);
    free(f->held);
    f->held = NULL;
    f->check = FETCH_CHECK_NONE;
    f->is_asked = false;
    TAILQ_REMOVE(&f->fetcher->checks, f, check_link);
    f->fetcher->check_count--;
}

void source_session_leave(struct mirror_fetch *f)
{
    if (f->fetcher == NULL) return;

    source_session_end_check(f);
    progress_on_unlisted(f);
    f->must_leave |= f->part.in_session;
    f->checked_run = 0;
    source_session_touch(f);
}

void source_session_interrupt(struct mirror_fetch *f)
{
    compare_reset(f);
    f->times = (struct fetch_times){0};
    f->validation = (struct fetch_validation){0};
    f->history.is_current = false;
    source_session_leave(f);
}

void source_session_interrupt_all(struct source_fetcher *x)
{
    struct mirror_fetch *f;
    TAILQ_FOREACH(f, &x->partitions, fetcher_link) source_session_interrupt(f);
    source_session_reset(x);
}

void source_session_on_appended(struct mirror_fetch *f)
{
    struct source_fetcher *x = f->fetcher;
    /* Within a leader epoch, the source's log only grows. */
    f->validation = (struct fetch_validation){.is_done = x->validates,
                                              .position = mirrored_position(f->partition)};
    TAILQ_REMOVE(&x->partitions, f, fetcher_link);
    TAILQ_INSERT_TAIL(&x->partitions, f, fetcher_link);
    if (!f->is_writing) TAILQ_INSERT_TAIL(&x->writing, f, writing_link);
    f->is_writing = true;
}

uint64_t source_session_unwritten_bytes(struct source_fetcher *x)
{
    uint64_t total = 0;
    for (struct mirror_fetch *f = TAILQ_FIRST(&x->writing), *next; f != NULL; f = next) {
        next = TAILQ_NEXT(f, writing_link);
        const struct partition *p = f->partition;
        uint64_t bytes = p->state == PARTITION_READY ? journal_unwritten_bytes(p->journal) : 0;
        total += bytes;
        if (bytes > 0) continue;
        f->is_writing = false;
        TAILQ_REMOVE(&x->writing, f, writing_link);
    }
    return total;
}

/* ---- Joining and leaving a fetcher ---- */

static struct session_key key_of(const struct mirror_fetch *f)
{
    return (struct session_key){slice_of_text(f->topic->name), f->topic->source_id,
                                f->partition->key.partition};
}

void source_session_detach(struct mirror_fetch *f)
{
    struct source_fetcher *x = f->fetcher;
    if (x == NULL) return;

    source_session_interrupt(f);
    fetcher_session_remove(&x->session, &f->part, key_of(f));
    fetcher_session_unmark(&x->session, &f->part);
    set_ready(f, false);
    if (f->is_writing) TAILQ_REMOVE(&x->writing, f, writing_link);
    TAILQ_REMOVE(&x->partitions, f, fetcher_link);
    f->is_writing = f->must_leave = false;
    f->fetcher = NULL;
}

static struct source_fetcher *fetcher_of(struct fetch_mirror *m, int32_t broker_id)
{
    struct source_fetcher *x = NULL;
    HASH_FIND(hh, m->fetchers, &broker_id, sizeof broker_id, x);
    if (x != NULL) return x;

    x = zeroed(sizeof *x);
    x->mirror = m;
    x->broker_id = broker_id;
    fetcher_session_init(&x->session);
    x->run = 1;
    x->round_trip_ms = UINT32_MAX;
    TAILQ_INIT(&x->partitions);
    TAILQ_INIT(&x->writing);
    TAILQ_INIT(&x->checks);
    HASH_ADD(hh, m->fetchers, broker_id, sizeof broker_id, x);
    m->all->fetcher_count++;
    return x;
}

void source_session_attach(struct mirror_fetch *f, int32_t broker_id)
{
    CHECK(broker_id >= 0);

    if (f->fetcher == NULL || f->fetcher->broker_id != broker_id) {
        source_session_detach(f);
        struct source_fetcher *x = f->fetcher = fetcher_of(f->topic->mirror, broker_id);
        TAILQ_INSERT_TAIL(&x->partitions, f, fetcher_link);
        x->unsettled_ms = fetch_now_ms(x->mirror);
        /* The source may still have it in the session, and would not report on it again. */
        f->must_leave = x->session.removal_count > 0;
    }
    source_session_touch(f);
}

void source_session_reset(struct source_fetcher *x)
{
    struct mirror_fetch *f;
    TAILQ_FOREACH(f, &x->partitions, fetcher_link)
    {
        progress_on_unlisted(f);
        fetcher_session_reset_part(&x->session, &f->part);
        f->must_leave = false;
        source_session_touch(f);
    }
    fetcher_session_reset(&x->session);
}

void source_session_free(struct source_fetcher *x)
{
    CHECK(TAILQ_EMPTY(&x->partitions));
    CHECK(x->ready_count == 0);

    source_cancel(&x->request);
    fetcher_session_close(&x->session);
    HASH_DEL(x->mirror->fetchers, x);
    x->mirror->all->fetcher_count--;
    free(x->fault);
    free(x);
}

/* ---- A request ---- */

struct filling {
    struct session_draft draft;
    const struct fetch_topic *last_topic;
};

static int32_t partition_max_bytes(const struct mirror_fetch *f)
{
    if (!fetch_is_rewinding(f)) return f->step == FETCH_STEP_EPOCH ? 1 : PARTITION_MAX_BYTES;
    return f->step == FETCH_STEP_EPOCH ? 1 : REWIND_MAX_BYTES;
}

static void add_partition(struct filling *to, struct mirror_fetch *f)
{
    struct fetch_request_partition *out =
        fetcher_session_list(&to->draft, &f->part, key_of(f), f->topic == to->last_topic);
    to->last_topic = f->topic;
    f->fetcher->may_read_copies |= fetch_may_be_copy(f->sent.source_epoch);
    out->current_leader_epoch = f->sent.source_epoch;
    out->fetch_offset = f->sent.asked.offset;
    out->last_fetched_epoch = f->fetcher->validates ? -1 : f->sent.asked.last_epoch;
    if (!fetch_is_rewinding(f) && CANARY(mirror_ignores_divergence)) out->last_fetched_epoch = -1;
    out->partition_max_bytes = partition_max_bytes(f);
}

static struct fetch_sent next_fetch(struct mirror_fetch *f)
{
    struct fetch_sent now = {.log = mirrored_position(f->partition),
                             .source_epoch = f->source_epoch};
    now.asked = f->has_probe ? f->probe : now.log;
    if (f->step == FETCH_STEP_BATCH && f->compared_offset != now.asked.offset - 1) compare_reset(f);
    if (f->step == FETCH_STEP_BATCH) now.asked = (struct mirrored_position){f->compared_offset, -1};
    /* An empty log has nothing to compare. */
    if (f->step == FETCH_STEP_EPOCH && now.asked.last_epoch < 0) f->step = FETCH_STEP_DONE;
    now.step = f->step;
    return now;
}

/* Returns whether the partition waits for OffsetForLeaderEpoch instead of being fetched: for the
 * source's history, or for the validation of KIP-320. */
static bool maybe_validate(struct mirror_fetch *f)
{
    bool needs_history = f->fetcher->has_histories && !f->history.is_current;
    if (!f->is_ready || (!needs_history && !f->fetcher->validates)) return false;

    struct fetch_sent now = next_fetch(f);
    if (!needs_history && !fetch_needs_validation(f, now.asked)) return false;

    f->sent = now;
    source_session_await_check(f, FETCH_CHECK_EPOCH, NULL);
    return true;
}

static void maybe_add_partition(struct filling *to, struct mirror_fetch *f)
{
    struct fetch_sent now = next_fetch(f);
    bool is_same = f->part.in_session && fetch_same_position(now.asked, f->sent.asked) &&
                   now.source_epoch == f->sent.source_epoch && now.step == f->sent.step;
    f->sent = now;
    if (!is_same) add_partition(to, f);
}

bool source_session_fill(struct source_fetcher *x, struct arena *arena, struct fetch_request *q,
                         bool *may_wait)
{
    struct fetcher_session *s = &x->session;
    struct filling to = {0};
    if (!fetcher_session_begin(s, arena, &to.draft)) return false;

    for (struct session_part *part = TAILQ_FIRST(&s->changed), *next; part != NULL; part = next) {
        next = TAILQ_NEXT(part, link);
        struct mirror_fetch *f = FETCH_OWNER(part, struct mirror_fetch, part);
        set_ready(f, is_ready(f));
        if (maybe_validate(f)) *may_wait = false;
        bool joins_session = !part->in_session && !s->is_refused;
        bool is_excess = joins_session && to.draft.added_count == ADDED_MAX;
        if (f->is_ready && !f->must_leave && !is_excess) {
            if (joins_session) *may_wait = false;
            maybe_add_partition(&to, f);
            fetcher_session_unmark(s, part);
            continue;
        }
        if (part->in_session) {
            fetcher_session_remove(s, part, key_of(f));
            progress_on_unlisted(f);
            x->unsettled_ms = fetch_now_ms(x->mirror);
        }
        f->must_leave = false;
        f->checked_run = 0;
        if (f->is_ready) *may_wait = false;
        if (!f->is_ready) fetcher_session_unmark(s, part);
    }
    fetcher_session_finish(&to.draft, q);
    return true;
}
