#include "broker/tier/recovery/open_transactions.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"

#define READ_MAX_BYTES (8u << 20)
#define READS_MAX 64u

struct scan {
    struct store_call *call;
    const struct manifest *manifest;
    struct open_transaction **all;
    uint64_t bytes;
    uint32_t read_count;
    bool is_over;
};

struct open_transaction *open_transactions_find(struct open_transaction *all, int64_t producer_id)
{
    struct open_transaction *found = NULL;
    HASH_FIND(hh, all, &producer_id, sizeof producer_id, found);
    return found;
}

static struct open_transaction *find_or_add(struct open_transaction **all, int64_t producer_id,
                                            enum open_outcome outcome)
{
    struct open_transaction *t = open_transactions_find(*all, producer_id);
    if (t != NULL) return t;

    t = zeroed(sizeof *t);
    t->producer_id = producer_id;
    t->outcome = outcome;
    HASH_ADD(hh, *all, producer_id, sizeof t->producer_id, t);
    return t;
}

void open_transactions_close(struct open_transaction **all)
{
    struct open_transaction *t = *all, *next;
    HASH_CLEAR(hh, *all);
    for (; t != NULL; t = next) {
        next = t->hh.next;
        free(t);
    }
}

/* A producer's last batch decides, and later blocks were read before. */
static void note_blocks(struct scan *s, struct slice rest)
{
    struct open_transaction *last = NULL;
    struct slice batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h)) {
        if (!batch_is_transactional(&h)) continue;
        bool is_open = !batch_is_control(&h) && h.record_count > 0;
        find_or_add(&last, h.producer_id, OPEN_NONE)->outcome =
            is_open ? OPEN_COMMITTED : OPEN_NONE;
    }
    s->is_over = last == NULL || s->bytes >= READ_MAX_BYTES || s->read_count == READS_MAX;
    for (const struct open_transaction *t = last; t != NULL; t = t->hh.next)
        (void)find_or_add(s->all, t->producer_id, t->outcome);
    open_transactions_close(&last);
}

/* Reads the last of the first *left blocks. An object's last block may have a single batch, so
 * small ones are read together. */
static int scan_blocks(struct scan *s, const char *key, const struct object_block *blocks,
                       uint32_t *left)
{
    CHECK(*left > 0);

    uint32_t end = *left;
    size_t size = 0;
    while (*left > 0 && size < OBJECT_BLOCK_BYTES) size += blocks[--*left].size;
    uint8_t *bytes = zeroed(size);
    int rc = remote_load_blocks(s->call, key, &blocks[*left], end - *left, bytes);
    s->bytes += size;
    s->read_count++;
    if (rc == 0) note_blocks(s, slice_of(bytes, size));
    free(bytes);
    return rc;
}

static int scan_object(struct scan *s, const struct object_entry *entry)
{
    struct remote_key key = manifest_key_of(s->manifest, OBJECT_DATA, entry);
    struct object_index index;
    int rc = remote_load_index(s->call, key.text, entry, &index);
    if (rc != 0) return rc;

    for (uint32_t i = 0; s->read_count == 0 && i < index.aborted_count; i++) {
        if (index.aborted[i].last_offset >= entry->end_offset)
            (void)find_or_add(s->all, index.aborted[i].producer_id, OPEN_ABORTED);
    }
    for (uint32_t left = index.block_count; left > 0 && rc == 0 && !s->is_over;)
        rc = scan_blocks(s, key.text, index.blocks, &left);
    object_index_close(&index);
    return rc;
}

static int scan_list(struct scan *s, const struct object_entries *list)
{
    int rc = 0;
    for (uint32_t i = list->count; i > 0 && rc == 0 && !s->is_over; i--)
        rc = scan_object(s, &list->items[i - 1]);
    return rc;
}

int open_transactions_load(struct store_call *c, const struct manifest *m,
                           struct open_transaction **out)
{
    CHECK(*out == NULL);
    CHECK(m->pages.count + m->objects.count > 0);

    struct scan s = {.call = c, .manifest = m, .all = out};
    int rc = scan_list(&s, &m->objects);
    for (uint32_t i = m->pages.count; i > 0 && rc == 0 && !s.is_over; i--) {
        struct object_entries page;
        rc = remote_load_page(c, m, &m->pages.items[i - 1], &page);
        if (rc == 0) rc = scan_list(&s, &page);
        object_entries_close(&page);
    }
    /* Damage further back hides only some committed ones. */
    return s.read_count > 0 && (rc == -ERR_ABSENT || rc == -ERR_CORRUPT) ? 0 : rc;
}
