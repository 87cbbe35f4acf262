#include "journal/format/aborted_lookup.h"

#include <stdlib.h>

static int compare_aborted(const void *a, const void *b)
{
    const struct aborted_txn *x = a, *y = b;
    if (x->producer_id != y->producer_id) return x->producer_id < y->producer_id ? -1 : 1;
    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

void aborted_lookup_sort(struct aborted_txn *txns, uint32_t count)
{
    if (count > 1) qsort(txns, count, sizeof *txns, compare_aborted);
}

static int compare_batch(const void *batch, const void *item)
{
    const struct record_batch_header *h = batch;
    const struct aborted_txn *txn = item;
    if (h->producer_id != txn->producer_id) return h->producer_id < txn->producer_id ? -1 : 1;
    return h->base_offset < txn->first_offset ? -1 : h->base_offset > txn->last_offset;
}

bool aborted_lookup_has(const struct aborted_txn *txns, uint32_t count,
                        const struct record_batch_header *header)
{
    if (count == 0 || !batch_is_transactional(header) || batch_is_control(header)) return false;
    return bsearch(header, txns, count, sizeof *txns, compare_batch) != NULL;
}
