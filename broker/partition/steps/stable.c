#include "broker/partition/steps/stable.h"

#include <stdlib.h>

#include "broker/partition/state/holes_state.h"
#include "broker/partition/steps/tier.h"
#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/zeroed.h"
#include "journal/jobs/snapshot.h"
#include "proto/meta/meta_holes.h"
#include "proto/msg/data/fetch.h"

static int64_t open_since(const void *producers, int64_t id)
{
    return producers_transaction(producers, id).first_offset;
}

static int64_t first_open(const void *producers)
{
    return producers_first_open(producers);
}

static const struct spans *evicted(const void *producers)
{
    return &((const struct producers *)producers)->evicted;
}

void partition_observer_options(struct producers *producers, struct journal_options *options)
{
    options->observer = producers;
    options->observe = producers_observe;
    options->restore = producers_restore;
    options->save = producers_save;
    options->needs = producers_needs;
    options->needed_spans = evicted;
    options->open_since = open_since;
    options->first_open = first_open;
    options->confirms = producers_confirms;
}

static void free_producers(void *producers)
{
    producers_close(producers);
    free(producers);
}

void partition_build_snapshot(struct partition *p, int64_t offset, bool stores)
{
    if (!journal_may_build_snapshot(p->journal, offset, stores)) return;

    struct producers *producers = zeroed(sizeof *producers);
    producers->limit = p->producers.limit;
    producers->promoted_epoch = p->producers.promoted_epoch;
    journal_build_snapshot(p->journal, offset, stores, producers, free_producers);
}

int64_t partition_cleaned(const struct partition *p)
{
    /* The copy on another disk is not compacted. */
    return p->config.is_compacted && p->mover.move == NULL ? journal_cleaned(p->journal) : 0;
}

int64_t partition_marker_limit(const struct partition *p)
{
    int64_t own = partition_cleaned(p);
    if (partition_leads(p) && p->replica.replicas.count == 1) return own;

    int64_t by_all = cleaned_by_all(&p->cleaned, p->replica.leader_epoch);
    return by_all < own ? by_all : own;
}

static int compare_aborted(const void *a, const void *b)
{
    const struct fetch_response_aborted_transaction *x = a, *y = b;
    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

void op_add_aborted(void *arg, const struct aborted_txn *txn)
{
    struct op *op = arg;
    size_t count = op->fetch.aborted_count++;
    op->fetch.aborted = grow_for_one(op->fetch.aborted, count, sizeof *op->fetch.aborted);
    op->fetch.aborted[count] = (struct fetch_response_aborted_transaction){
        .producer_id = txn->producer_id, .first_offset = txn->first_offset};
}

void partition_list_aborted(const struct partition *p, struct op *op)
{
    const struct journal_range *range = &op->fetch.range;
    CHECK(op->fetch.aborted_count == 0);
    if (!op->reads_committed || range->size == 0) return;

    int64_t end = range->end_offset >= 0 ? range->end_offset : op->fetch.last_stable;
    journal_visit_aborted(p->journal, range->first_offset, end, op_add_aborted, op);
    if (op->fetch.aborted_count < 2) return;
    /* Clients use the list in this order, and KafkaJS does not sort it. */
    qsort(op->fetch.aborted, op->fetch.aborted_count, sizeof *op->fetch.aborted, compare_aborted);
}

int64_t partition_readable_end(const struct partition *p, int64_t offset)
{
    if (p->holes == NULL || CANARY(hole_skipped)) return INT64_MAX;
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    if (state == NULL) return INT64_MAX;

    int64_t start = journal_start(p->journal);
    struct holes pending = meta_holes_unreported(state, &p->holes->statement.holes);
    pending = holes_between(&pending, offset > start ? offset : start, INT64_MAX);
    return pending.count > 0 ? pending.items[0].from : INT64_MAX;
}

int64_t partition_visible_end(const struct partition *p, const struct op *op)
{
    bool is_consumer = op->group->replica_id == OP_OF_CONSUMER;
    if (!is_consumer || CANARY(fetch_uncommitted)) return p->replica.written;
    if (CANARY(follower_uncommitted) && !partition_leads(p)) return p->replica.written;

    int64_t end = op->reads_committed ? partition_last_stable(p) : p->replica.high_watermark;
    int64_t hole = partition_readable_end(p, op->fetch.offset);
    return hole < end ? hole : end;
}

bool partition_gets_gaps(const struct partition *p)
{
    return p->config.is_mirrored || partition_needs_download(p);
}
