#include "journal/compaction/compact_txns.h"

#include <stdlib.h>

#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "common/base/zeroed.h"

struct retained_txn {
    int64_t producer_id;
    UT_hash_handle hh;
};

static void copy(void *arg, const struct aborted_txn *txn)
{
    struct compact_txns *t = arg;
    t->aborted[t->aborted_count++] = *txn;
}

void compact_txns_init(struct compact_txns *t, const struct aborted *aborted, int64_t end)
{
    *t = (struct compact_txns){0};
    if (aborted->count == 0 || CANARY(txn_compact_aborted)) return;

    t->aborted = zeroed(aborted->count * sizeof *t->aborted);
    aborted_visit(aborted, 0, end, copy, t);
}

static bool is_transactional_data(const struct record_batch_header *h)
{
    return batch_is_transactional(h) && !batch_is_control(h);
}

static struct retained_txn *find_retained(const struct compact_txns *t, int64_t producer_id)
{
    struct retained_txn *found = NULL;
    HASH_FIND(hh, t->retained, &producer_id, sizeof producer_id, found);
    return found;
}

void compact_txns_retain(struct compact_txns *t, const struct record_batch_header *h)
{
    if (!is_transactional_data(h) || find_retained(t, h->producer_id) != NULL) return;

    struct retained_txn *txn = zeroed(sizeof *txn);
    txn->producer_id = h->producer_id;
    HASH_ADD(hh, t->retained, producer_id, sizeof txn->producer_id, txn);
}

bool compact_txns_end(struct compact_txns *t, int64_t producer_id)
{
    struct retained_txn *txn = find_retained(t, producer_id);
    if (txn == NULL) return false;

    HASH_DEL(t->retained, txn);
    free(txn);
    return true;
}

void compact_txns_close(struct compact_txns *t)
{
    while (t->retained != NULL) CHECK(compact_txns_end(t, t->retained->producer_id));
    free(t->aborted);
    *t = (struct compact_txns){0};
}

/* Overlapping ranges are equal. The transactions of one producer never overlap. */
static int compare(const void *a, const void *b)
{
    const struct aborted_txn *x = a, *y = b;
    if (x->producer_id != y->producer_id) return x->producer_id < y->producer_id ? -1 : 1;
    return (x->first_offset > y->last_offset) - (x->last_offset < y->first_offset);
}

bool compact_txns_is_aborted(struct compact_txns *t, const struct record_batch_header *h)
{
    if (t->aborted_count == 0 || !is_transactional_data(h)) return false;

    if (!t->is_sorted) qsort(t->aborted, t->aborted_count, sizeof *t->aborted, compare);
    t->is_sorted = true;
    struct aborted_txn batch = {.producer_id = h->producer_id,
                                .first_offset = h->base_offset,
                                .last_offset = batch_last_offset(h)};
    return bsearch(&batch, t->aborted, t->aborted_count, sizeof batch, compare) != NULL;
}
