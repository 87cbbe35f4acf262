#include "broker/tier/recovery/open_transactions.h"

#include "broker/tier/request.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

#define READ_MAX_BYTES (8u << 20)
#define READS_MAX 64u
#define PLAIN_MAX_BYTES (256u * 1024)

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
static void note_blocks(struct open_scan *s, struct slice blocks)
{
    struct slice rest = blocks;
    struct open_transaction *last = NULL;
    struct slice batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h)) {
        if (!batch_is_transactional(&h)) continue;
        bool is_open = !batch_is_control(&h) && h.record_count > 0;
        find_or_add(&last, h.producer_id, OPEN_NONE)->outcome =
            is_open ? OPEN_COMMITTED : OPEN_NONE;
    }
    s->effort.read_count++;
    s->effort.bytes += blocks.size;
    s->effort.plain_bytes = last == NULL ? s->effort.plain_bytes + blocks.size : 0;
    for (const struct open_transaction *t = last; t != NULL; t = t->hh.next)
        (void)find_or_add(&s->all, t->producer_id, t->outcome);
    open_transactions_close(&last);
}

/* Reads the last of the first *left blocks. An object's last block may have a single batch, so
 * small ones are read together. */
static int scan_blocks(struct open_scan *s, struct store_call *c, const char *key,
                       const struct object_block *blocks, uint32_t *left)
{
    CHECK(*left > 0);

    uint32_t end = *left;
    size_t size = 0;
    while (*left > 0 && size < OBJECT_BLOCK_BYTES) size += blocks[--*left].size;
    uint8_t *bytes = zeroed(size);
    int rc = remote_load_blocks(c, key, &blocks[*left], end - *left, bytes);
    if (rc == 0) note_blocks(s, slice_of(bytes, size));
    free(bytes);
    return rc;
}

static bool is_at_limit(struct open_effort e)
{
    return e.plain_bytes >= PLAIN_MAX_BYTES || e.bytes >= READ_MAX_BYTES ||
           e.read_count >= READS_MAX;
}

static int scan_object(struct open_scan *s, struct store_call *c, const struct object_entry *entry)
{
    struct remote_key key = manifest_key_of(s->finder.manifest, OBJECT_DATA, entry);
    struct object_index index;
    int rc = remote_load_index(c, key.text, entry, &index);
    if (rc != 0) return rc;

    for (uint32_t i = 0; s->effort.read_count == 0 && i < index.aborted_count; i++) {
        if (index.aborted[i].last_offset >= entry->end_offset)
            (void)find_or_add(&s->all, index.aborted[i].producer_id, OPEN_ABORTED);
    }
    for (uint32_t left = index.block_count; left > 0 && rc == 0 && !is_at_limit(s->effort);)
        rc = scan_blocks(s, c, key.text, index.blocks, &left);
    object_index_close(&index);
    return rc;
}

int open_scan_step(struct open_scan *s, struct store_call *c, const struct manifest *m)
{
    CHECK(!s->is_over);

    if (s->finder.manifest == NULL) {
        s->finder.manifest = m;
        s->offset = INT64_MAX;
    }
    struct open_effort before = s->effort;
    const struct object_entry *entry;
    int rc = finder_before(&s->finder, c, s->offset, &entry);
    if (entry != NULL) rc = scan_object(s, c, entry);
    if (tier_request_is_temporary(rc)) {
        s->effort = before;
        return rc;
    }
    if (entry != NULL) s->offset = entry->base_offset;
    s->is_over = rc != 0 || entry == NULL || is_at_limit(s->effort);
    /* Readers report the damage. Further back, it hides only some committed ones. */
    s->has_result = s->effort.read_count > 0 && (rc == 0 || object_is_lost(rc));
    return 0;
}

void open_scan_close(struct open_scan *s)
{
    finder_close(&s->finder);
    open_transactions_close(&s->all);
}
