#include "broker/tier/recovery/compare.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"

/* The block that has an offset, or the gap at it. */
struct block_search {
    int64_t offset;
    int64_t from;                    /* Where the block begins; at most `offset`. */
    struct record_batch_header last; /* Of its batches that begin at `offset` or before. */
};

static struct block_search search_for(int64_t offset)
{
    return (struct block_search){.offset = offset, .from = offset, .last.base_offset = -1};
}

static int search_object(struct store_call *c, const char *key, const struct object_entry *entry,
                         struct block_search *s)
{
    CHECK(s->offset < entry->end_offset);

    struct object_index index;
    int rc = remote_load_index(c, key, entry, &index);
    if (rc != 0) return rc;

    uint32_t number = object_index_find(&index, s->offset);
    CHECK(number < index.block_count);
    const struct object_block *block = &index.blocks[number];
    int64_t from = number > 0 ? block[-1].end_offset : entry->base_offset;
    if (from < s->from) s->from = from;
    uint8_t *bytes = zeroed(block->size);
    rc = remote_load_blocks(c, key, block, 1, bytes);
    struct slice rest = slice_of(bytes, block->size), batch;
    for (struct record_batch_header h; rc == 0 && kafka_batch_next(&rest, &batch, &h);) {
        if (h.base_offset <= s->offset) s->last = h;
    }
    free(bytes);
    object_index_close(&index);
    return rc;
}

static int search_manifest(struct store_call *c, const struct manifest *m, struct block_search *s)
{
    struct object_entries page = {0};
    const struct object_entries *list = &m->objects;
    uint32_t at = object_entries_find(&m->pages, s->offset);
    if (at < m->pages.count) {
        int rc = remote_load_page(c, m, &m->pages.items[at], &page);
        if (rc != 0) return rc;
        list = &page;
    }
    int rc = 0;
    at = object_entries_find(list, s->offset);
    if (at < list->count) {
        const struct object_entry *entry = &list->items[at];
        rc = search_object(c, manifest_key_of(m, OBJECT_DATA, entry).text, entry, s);
    }
    object_entries_close(&page);
    return rc;
}

static bool has_offset(const struct block_search *s)
{
    return s->last.base_offset >= 0 && s->offset <= batch_last_offset(&s->last);
}

int compare_load(struct store_call *c, const char *key, const struct object_entry *entry,
                 int64_t offset, struct record_batch_header *out)
{
    struct block_search s = search_for(offset);
    int rc = search_object(c, key, entry, &s);
    if (has_offset(&s)) *out = s.last;
    return rc;
}

int compare_load_listed(struct store_call *c, const struct manifest *m, int64_t offset,
                        struct record_batch_header *out)
{
    struct block_search s = search_for(offset);
    int rc = search_manifest(c, m, &s);
    if (has_offset(&s)) *out = s.last;
    return rc;
}

int compare_load_last(struct store_call *c, const struct manifest *m, int64_t from, int64_t offset,
                      struct record_batch_header *out)
{
    if (from < m->start) from = m->start;
    while (offset >= from) {
        struct block_search s = search_for(offset);
        int rc = search_manifest(c, m, &s);
        if (rc != 0) return rc;
        if (s.last.base_offset >= 0) {
            if (batch_last_offset(&s.last) >= from) *out = s.last;
            return 0;
        }
        offset = s.from - 1;
    }
    return 0;
}

bool compare_differs(const struct record_batch_header *a, const struct record_batch_header *b,
                     bool is_compacted)
{
    if (a->base_offset < 0 || b->base_offset < 0) return !is_compacted;
    if (a->base_offset != b->base_offset) return true;
    if (a->crc == b->crc) return false;
    if (!is_compacted) return true;

    /* Compaction removes some records of a batch, or gives it a delete horizon. */
    return a->last_offset_delta != b->last_offset_delta || a->producer_id != b->producer_id ||
           (a->record_count == b->record_count && a->attributes == b->attributes);
}
