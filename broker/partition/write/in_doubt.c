#include "broker/partition/write/in_doubt.h"

#include "broker/partition/steps/tier.h"
#include "broker/partition/write/mirrored.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_holes.h"
#include "proto/records/txn_records.h"

int64_t in_doubt_offset_of_epoch(const struct partition *p, int32_t leader_epoch)
{
    if (leader_epoch <= 0) return 0;
    /* An empty log has no epochs. */
    int64_t end = journal_assigned(p->journal);
    if (journal_start(p->journal) == end) return p->replica.epoch_start;

    int32_t epoch;
    int64_t offset;
    bool has_older =
        epochs_end_of(journal_epochs(p->journal), leader_epoch - 1, end, &epoch, &offset);
    return has_older ? offset : 0;
}

static bool is_restored(const struct partition *p, struct producer_txn open)
{
    return open.first_offset < in_doubt_offset_of_epoch(p, p->produce.restored_epoch);
}

/* Returns the offset below which a transaction may have missed or lost its marker. */
static int64_t doubted_end(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    int32_t epoch = p->produce.restored_epoch;
    if (state != NULL && meta_unclean_epoch(state) > epoch) epoch = meta_unclean_epoch(state);
    int64_t end = in_doubt_offset_of_epoch(p, epoch);
    int64_t hole_end = state != NULL ? meta_holes_last_end(state, p->host->options->id) : 0;
    return hole_end > end ? hole_end : end;
}

static void drop(struct doubt *d)
{
    if (d->partition == NULL) return;

    HASH_DEL(d->partition->produce.doubts, d);
    d->partition = NULL;
}

void in_doubt_free(struct doubt *d)
{
    drop(d);
    free(d);
}

bool in_doubt_is_open(const struct doubt *d)
{
    const struct partition *p = d->partition;
    if (p == NULL || p->state != PARTITION_READY || partition_is_mirrored(p)) return false;
    if (!partition_leads(p) || p->replica.leader_epoch != d->leader_epoch) return false;

    struct producer_txn open = producers_transaction(&p->producers, d->producer_id);
    return open.first_offset == d->first_offset && open.epoch == d->producer_epoch;
}

static struct doubt *find(struct partition *p, int64_t producer_id)
{
    struct doubt *d = NULL;
    HASH_FIND(hh, p->produce.doubts, &producer_id, sizeof producer_id, d);
    if (d == NULL || in_doubt_is_open(d)) return d;

    drop(d);
    return NULL;
}

static void maybe_add(struct partition *p, int64_t producer_id)
{
    struct producer_txn open = producers_transaction(&p->producers, producer_id);
    CHECK(open.first_offset >= 0);
    if (find(p, producer_id) != NULL) return;

    int64_t start = journal_start(p->journal);
    struct doubt *d = zeroed(sizeof *d);
    d->producer_id = producer_id;
    d->producer_epoch = open.epoch;
    d->first_offset = open.first_offset;
    d->first_leader_epoch = epochs_of(journal_epochs(p->journal),
                                      open.first_offset > start ? open.first_offset : start);
    d->is_restored = is_restored(p, open);
    d->partition = p;
    d->leader_epoch = p->replica.leader_epoch;
    HASH_ADD(hh, p->produce.doubts, producer_id, sizeof d->producer_id, d);
    LIST_INSERT_HEAD(&p->host->produce.new_doubts, d, link);
}

struct doubt *in_doubt_next(struct partition_host *host)
{
    struct doubt *d = LIST_FIRST(&host->produce.new_doubts);
    if (d != NULL) LIST_REMOVE(d, link);
    return d;
}

bool in_doubt_has_records(const struct doubt *d)
{
    const struct partition *p = d->partition;
    return producers_last_offset(&p->producers, d->producer_id) >= partition_log_start(p);
}

void in_doubt_set_hanging(struct doubt *d)
{
    CHECK(in_doubt_is_open(d));
    if (d->state == DOUBT_HANGING) return;

    const struct partition *p = d->partition;
    d->state = DOUBT_HANGING;
    log_burst(p->host->env, LOG_WARN,
              "%s-%d: the transaction of producer %lld at offset %lld has no marker, and no "
              "coordinator knows its outcome; see `jackdaw txn hanging`",
              p->topic, p->key.partition, (long long)d->producer_id, (long long)d->first_offset);
}

bool in_doubt_blocks(struct partition *p, int64_t producer_id, int16_t epoch)
{
    struct producer_txn open = producers_transaction(&p->producers, producer_id);
    if (open.first_offset < 0 || epoch < open.epoch) return false;

    if (epoch == open.epoch) {
        const struct doubt *d = find(p, producer_id);
        if (d != NULL && d->state != DOUBT_ASKING) return d->state == DOUBT_HANGING;
        if (open.first_offset >= doubted_end(p)) return false;
    }
    maybe_add(p, producer_id);
    return true;
}

bool in_doubt_blocks_marker(struct partition *p, const struct marker_request *request)
{
    if (request->sequence == 0) return false; /* An operator has sent it. */

    int16_t epoch = request->marker.producer_epoch;
    if (request->transaction_version >= TXN_VERSION_EPOCH_BUMP) epoch--;
    return in_doubt_blocks(p, request->marker.producer_id, epoch);
}

void in_doubt_on_changed(struct partition *p)
{
    struct doubt *d, *next;
    HASH_ITER(hh, p->produce.doubts, d, next)
    {
        if (!in_doubt_is_open(d)) drop(d);
    }
    if (p->state != PARTITION_READY || !partition_leads(p) || partition_is_mirrored(p)) return;
    if (producers_first_open(&p->producers) < 0) return;

    int64_t limit = doubted_end(p);
    const struct producer *open = p->producers.open;
    for (; open != NULL && open->txn_first_offset < limit; open = open->next)
        maybe_add(p, open->id);
}
