#include "broker/partition/write/last_batch.h"

#include <stdlib.h>

#include "broker/partition/read/batch_reader.h"
#include "broker/partition/replica/verdict.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/recorded_history.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

struct last_batch_check {
    int64_t elected_end;
    int32_t passed_epoch; /* These two: see (2). -1: it has not passed. */
    uint32_t passed_truncation_count;
    struct batch_reader reader;
};

void last_batch_close(struct partition *p)
{
    if (p->follow.last_batch == NULL) return;

    batch_reader_close(&p->follow.last_batch->reader);
    free(p->follow.last_batch);
    p->follow.last_batch = NULL;
}

/* The leader's later records have epochs from after the recovery. */
static int64_t elected_end(const struct meta_partition *state)
{
    int64_t end = state->history.fork_offset;
    for (uint32_t i = 0; state->inherited != NULL && i < state->inherited->count; i++) {
        if (state->inherited->items[i].end > end) end = state->inherited->items[i].end;
    }
    return end;
}

static void on_readable(void *partition)
{
    partition_mark_changed(partition);
}

void last_batch_on_assign(struct partition *p, const struct meta_partition *state)
{
    int32_t id = p->host->options->id;
    if (id_set_has(&state->isr, id) || id_set_has(&state->elr, id) ||
        !verdict_has_missed_recovery(state, recorded_history_of(p), partition_last_epoch(p))) {
        last_batch_close(p);
        return;
    }
    if (p->follow.last_batch == NULL) {
        p->follow.last_batch = zeroed(sizeof *p->follow.last_batch);
        p->follow.last_batch->passed_epoch = -1;
        batch_reader_init(&p->follow.last_batch->reader, p, 1, on_readable, p);
    }
    p->follow.last_batch->elected_end = elected_end(state);
}

void last_batch_pass(struct partition *p)
{
    struct last_batch_check *c = p->follow.last_batch;
    CHECK(c != NULL);

    c->passed_epoch = p->replica.leader_epoch;
    c->passed_truncation_count = p->steps.truncation_count;
    batch_reader_trim(&c->reader);
}

int64_t last_batch_offset(const struct partition *p)
{
    const struct last_batch_check *c = p->follow.last_batch;
    if (c == NULL || CANARY(history_trusts_epochs)) return -1;
    if (c->passed_epoch == p->replica.leader_epoch &&
        c->passed_truncation_count == p->steps.truncation_count)
        return -1;

    int64_t end = journal_written(p->journal);
    if (c->elected_end < end) end = c->elected_end;
    return end > journal_start(p->journal) && end > partition_log_start(p) ? end - 1 : -1;
}

enum last_batch last_batch_compare(struct partition *p, const struct partition_fetch_result *result)
{
    int64_t offset = last_batch_offset(p);
    CHECK(offset >= 0);

    struct slice rest = result->records, batch;
    struct record_batch_header theirs;
    do {
        if (!kafka_batch_next(&rest, &batch, &theirs)) return LAST_BATCH_UNKNOWN;
    } while (batch_last_offset(&theirs) < offset);
    /* The next fetch finds this divergence. */
    if (theirs.base_offset <= offset &&
        theirs.partition_leader_epoch > epochs_of(journal_epochs(p->journal), offset))
        return LAST_BATCH_FITS;

    struct batch_reader *r = &p->follow.last_batch->reader;
    struct read_batch own;
    enum batch_read read = batch_reader_next(r, offset, journal_written(p->journal), &own);
    if (read == BATCH_READ_WAIT) return LAST_BATCH_UNKNOWN;
    if (read == BATCH_READ_FAILED && r->failure == BATCH_FAILURE_READ) return LAST_BATCH_UNKNOWN;

    bool is_same = read == BATCH_READ_OK && kafka_batch_is_same(&own.header, &theirs);
    return is_same ? LAST_BATCH_FITS : LAST_BATCH_UNPROVED;
}
