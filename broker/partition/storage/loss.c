#include "broker/partition/storage/loss.h"

#include <inttypes.h>
#include <stdio.h>

#include "broker/partition/storage/recorded_history.h"
#include "common/base/check.h"
#include "proto/meta/meta_history.h"

void loss_set_expected_end(struct partition *p, bool is_complete, bool truncates_corruption)
{
    const struct partition_checkpoint *stored = &p->checkpoint.stored;
    bool is_reliable = is_complete || stored->recovery_point >= stored->watermark;
    int64_t end = is_reliable ? stored->watermark : stored->recovery_point;
    /* A log without records may have none of its files after a power failure. */
    p->loss.expected_end = !truncates_corruption && end > stored->log_start ? end : 0;
    if (truncates_corruption) p->checkpoint.stored.closed = (struct closed_log){0};
}

static const struct meta_partition *state_of(const struct partition *p)
{
    return meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
}

static bool is_from_earlier_run(const struct partition *p)
{
    const struct meta_topic *t = meta_topic_by_id(p->host->image, p->key.topic_id);
    const struct meta_broker *self = meta_broker_find(p->host->image, p->host->options->id);
    const struct meta_partition *state = state_of(p);
    if (state == NULL || self == NULL || CANARY(unreported_directory)) return false;

    uint64_t index = state->created_index != 0 ? state->created_index : t->created_index;
    return index <= p->host->log_dirs->applied_index && (int64_t)index < self->epoch;
}

/* A topic that is created, deleted and restored in one run has kept its checkpoint. */
static bool had_directory(const struct partition *p)
{
    const struct partition_checkpoint *stored = &p->checkpoint.stored;
    if (stored->watermark > stored->log_start && !CANARY(unreported_directory)) return true;
    return is_from_earlier_run(p);
}

static bool is_counted_on(const struct partition *p)
{
    const struct meta_partition *state = state_of(p);
    int32_t id = p->host->options->id;
    return state != NULL && (id_set_has(&state->isr, id) || id_set_has(&state->elr, id));
}

void loss_begin_opening(struct partition *p)
{
    p->loss.is_unopened = is_counted_on(p) && !had_directory(p);
    if (p->loss.is_unopened) (void)count_add(&p->host->log_dirs->unopened, 1);
}

void loss_maybe_end_opening(struct partition *p)
{
    bool waits = life_is_opening(p->state) ||
                 (p->state == PARTITION_FAILED && p->failure == FAILURE_DISK_FULL);
    if (!p->loss.is_unopened || waits || p->host->is_stopping) return;

    (void)count_add(&p->host->log_dirs->unopened, (uint64_t)-1);
    p->loss.is_unopened = false;
}

bool loss_needs_directory(const struct partition *p)
{
    return is_counted_on(p) && state_of(p)->partition_epoch > 0 && had_directory(p);
}

/* Returns the offset from which a mirror's rewind removes the records; negative: none. */
static int64_t rewind_cut(const struct partition *p)
{
    if (state_of(p) == NULL) return -1;
    return meta_mirror_rewind_offset(meta_topic_by_id(p->host->image, p->key.topic_id),
                                     p->key.partition);
}

/* A mirror's rewind can end without a replica that the metadata do not count on. */
static bool may_have_missed_cut(const struct partition *p)
{
    if (state_of(p) == NULL || is_counted_on(p)) return false;
    return meta_topic_by_id(p->host->image, p->key.topic_id)->mirror != NULL;
}

/* Returns the lowest cut that the open log has yet to follow; negative: none. A log records the
 * history of a cut only after its checkpoint. */
static int64_t unfinished_cut(const struct partition *p)
{
    int64_t cut = rewind_cut(p);
    if (cut >= 0 || !may_have_missed_cut(p)) return cut;

    const struct meta_partition *state = state_of(p);
    const struct histories all = meta_histories(state);
    const struct histories log =
        meta_log_histories(state, recorded_history_of(p), epochs_last(journal_epochs(p->journal)));
    cut = history_missed_cut(&all, &log);
    return cut == INT64_MAX ? -1 : cut;
}

bool loss_needs_segment(const struct partition *p)
{
    const struct partition_checkpoint *stored = &p->checkpoint.stored;
    /* The reset of a rewind leaves an empty segment. */
    bool may_be_cut = rewind_cut(p) >= 0 || may_have_missed_cut(p);
    bool may_be_reset = may_be_cut && state_of(p)->replicas.count > 1;
    bool may_be_empty = stored->watermark <= stored->log_start || may_be_reset;
    return may_be_empty && p->host->log_dirs->dirs[p->dir].is_complete && is_from_earlier_run(p);
}

static bool is_awaited(const struct partition *p)
{
    const struct meta_partition *state = state_of(p);
    return state != NULL && id_set_has(&state->last_known_elr, p->host->options->id);
}

bool loss_needs_statement(const struct partition *p)
{
    return is_awaited(p) && had_directory(p);
}

void loss_on_prepared(struct partition *p, const struct prepare_job *prepare)
{
    if (p->loss.stage == LOSS_SUSPECTED) p->loss.stage = LOSS_NONE;
    if (prepare->has_no_log && had_directory(p)) p->loss.stage = LOSS_SUSPECTED;
    if (prepare->created) (void)count_add(&p->host->log_dirs->created, 1);
}

/* A mirror's rewind cuts or resets the log before it updates the checkpoint. */
static bool may_be_rewound(const struct partition *p, int64_t end)
{
    int64_t cut = unfinished_cut(p);
    if (cut < 0) return false;
    if (end > cut) return true;

    /* The only replica would stay offline, and the source has what follows its records. */
    bool is_alone = state_of(p)->replicas.count == 1;
    if (end == journal_start(p->journal)) return is_alone || p->loss.stage != LOSS_SUSPECTED;
    /* Diverged records may have replaced some of the remaining ones in a compaction. The rewind
     * must then still find a tail to cut, or it would not copy the log again. */
    if (p->config.is_compacted || p->checkpoint.stored.cleaned > cut) return false;
    return is_alone || end == cut;
}

static struct closed_log end_of(const struct journal *j)
{
    int64_t end = journal_assigned(j);
    return (struct closed_log){end, journal_start(j) < end ? epochs_last(journal_epochs(j)) : -1};
}

struct closed_log loss_closed_log(const struct partition *p)
{
    const struct journal *j = p->journal;
    bool is_closed = p->host->is_stopping && journal_state_of(j) == JOURNAL_STOPPED &&
                     journal_durable(j) == journal_assigned(j);
    return is_closed ? end_of(j) : (struct closed_log){0};
}

/* Returns whether the log is not the one that was closed, and another replica can replace it. The
 * statement then stays until the loss is handled, so that another start finds the loss again. */
static bool is_replaced(struct partition *p, const struct meta_partition *state)
{
    struct closed_log *closed = &p->checkpoint.stored.closed, found = end_of(p->journal);
    bool differs = state != NULL && closed->end > 0 &&
                   (found.end != closed->end || found.epoch != closed->epoch);
    if (differs) {
        log_error(p->host->env,
                  "%s-%d: the log was closed at offset %" PRId64 " in leader epoch %d, but ends at "
                  "offset %" PRId64 " in leader epoch %d: its files were changed or replaced",
                  p->topic, p->key.partition, closed->end, closed->epoch, found.end, found.epoch);
    }
    if (!differs || state->replicas.count == 1) *closed = (struct closed_log){0};
    return closed->end > 0;
}

bool loss_check_log(struct partition *p, char why[DIR_WHY_SIZE])
{
    const struct meta_partition *state = state_of(p);
    int64_t end = journal_assigned(p->journal);
    bool is_short = state != NULL && end < p->loss.expected_end && !may_be_rewound(p, end);
    /* It reports that it had more records, so that an election waits for all replicas. */
    bool had_more = p->loss.stage == LOSS_SUSPECTED && is_awaited(p);
    p->loss.stage = is_short || is_replaced(p, state) || had_more ? LOSS_DETECTED : LOSS_NONE;
    if (!is_short) return true;

    (void)snprintf(why, DIR_WHY_SIZE,
                   "%s/%s-%d/%020" PRId64 ".log ends at offset %" PRId64
                   ", but records up to offset %" PRId64
                   " were committed: their segments are missing",
                   p->host->options->log_dirs[p->dir], p->topic, p->key.partition,
                   journal_active_base(p->journal), end, p->loss.expected_end - 1);
    if (state->replicas.count == 1) return false;
    log_error(p->host->env, "%s-%d: %s; fetching the records from other replicas", p->topic,
              p->key.partition, why);
    return true;
}

bool loss_is_only_corrupt(const struct partition *p)
{
    if (p->state != PARTITION_FAILED || p->failure != FAILURE_CORRUPT) return false;
    return p->checkpoint.stored.closed.end > 0 && p->loss.stage == LOSS_NONE &&
           !p->host->dirs[p->dir].is_offline;
}

bool loss_is_unreported(const struct partition *p)
{
    return p->loss.stage == LOSS_DETECTED && is_counted_on(p);
}

bool loss_allows_role(struct partition *p)
{
    if (!loss_is_detected(&p->loss)) return true;
    if (loss_is_unreported(p)) return false;

    const struct meta_partition *state = state_of(p);
    CHECK(state != NULL);
    p->loss.stage = state->leader == META_NOBODY ? LOSS_REPORTED : LOSS_NONE;
    if (p->loss.stage == LOSS_NONE) p->checkpoint.stored.closed = (struct closed_log){0};
    return true;
}
