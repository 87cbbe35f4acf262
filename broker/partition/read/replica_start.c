#include "broker/partition/read/replica_start.h"

#include "broker/partition/read/reads.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/waiters.h"
#include "broker/partition/storage/mover.h"
#include "broker/partition/storage/retention.h"
#include "common/base/check.h"
#include "common/log_bursts.h"
#include "proto/kafka/kafka_errors.h"

struct epoch_end replica_start_epoch_end(const struct partition *p, int32_t epoch)
{
    struct epoch_end end = {-1, journal_start(p->journal)};
    if (epochs_end_of(journal_epochs(p->journal), epoch, journal_assigned(p->journal), &end.epoch,
                      &end.end_offset))
        return end;

    /* The followers of a leader that has uploaded and removed everything stay in sync. */
    const struct meta_tier *t = p->tier.committed;
    if (partition_is_tiered(p) && t->end == end.end_offset && t->end_epoch <= epoch)
        end.epoch = t->end_epoch;
    return end;
}

bool replica_start_is_needed(const struct partition *p, const struct op *op)
{
    int64_t start = journal_start(p->journal);
    if (op->group->replica_id < 0 || partition_log_start(p) >= start) return false;
    if (op->fetch.offset < start) return true;

    /* Even a log that ends exactly at the local start may have diverged below it. */
    return op->fetch.last_epoch >= 0 && replica_start_epoch_end(p, op->fetch.last_epoch).epoch < 0;
}

static int64_t tier_end(const struct partition *p)
{
    return partition_is_tiered(p) ? p->tier.committed->end : -1;
}

static void build_for(struct partition *p, const struct op *op)
{
    int64_t start = journal_start(p->journal);
    partition_build_snapshot(p, op->start.offset > start ? op->start.offset : start, false);
}

void replica_start_begin(struct partition *p, struct op *op)
{
    int16_t error = reads_check(p, op);
    if (error != KAFKA_NONE) {
        op_refuse(p->host, op, error);
        return;
    }
    if (op->start.offset > tier_end(p)) op->start.offset = tier_end(p);
    if (op->start.offset > p->replica.written) op->start.offset = p->replica.written;
    waiters_add(p, op);
    build_for(p, op);
}

static void finish(struct partition *p, struct op *op, const struct built_snapshot *built)
{
    waiters_remove(op);
    if (built->rc != 0) {
        op_finish(p->host, op, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    struct snapshot_bytes copy =
        snapshots_copy(slice_of(built->snapshot.bytes, built->snapshot.size));
    op->start.offset = built->offset;
    op->start.tier_end = tier_end(p);
    op->start.snapshot = copy.bytes;
    op->start.snapshot_size = copy.size;
    op_finish(p->host, op, KAFKA_NONE);
}

void replica_start_on_snapshot(struct partition *p)
{
    struct built_snapshot *built = journal_take_snapshot(p->journal);
    if (built->rc != 0 && built->rc != -ERR_AGAIN) {
        log_burst(p->host->env, LOG_ERROR, "%s-%d: cannot save the producers at offset %lld: %s",
                  p->topic, p->key.partition, (long long)built->offset, err_text(built->rc));
    }
    retention_on_snapshot(p, built);
    mover_on_snapshot(p, built);

    struct op *op, *next;
    OP_LIST_EACH_SAFE(op, &p->waiters.starts, next)
    {
        if (built->rc != -ERR_AGAIN && built->offset >= op->start.offset) {
            finish(p, op, built);
        } else if (p->state == PARTITION_READY) {
            build_for(p, op);
        }
    }
    retention_after_snapshot(p, built);
    built_snapshot_free(built);
}
