#include "broker/tier/recovery/compare.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"

int compare_load(struct store_call *c, const char *key, const struct object_entry *entry,
                 int64_t offset, struct record_batch_header *out)
{
    CHECK(offset < entry->end_offset);

    struct object_index index;
    int rc = remote_load_index(c, key, entry, &index);
    if (rc != 0) return rc;

    uint32_t number = object_index_find(&index, offset);
    CHECK(number < index.block_count);
    const struct object_block *block = &index.blocks[number];
    uint8_t *bytes = zeroed(block->size);
    rc = remote_load_blocks(c, key, block, 1, bytes);
    struct slice rest = slice_of(bytes, block->size), batch;
    for (struct record_batch_header h; rc == 0 && kafka_batch_next(&rest, &batch, &h);) {
        if (h.base_offset <= offset && offset <= batch_last_offset(&h)) *out = h;
    }
    free(bytes);
    object_index_close(&index);
    return rc;
}

int compare_load_listed(struct store_call *c, const struct manifest *m, int64_t offset,
                        struct record_batch_header *out)
{
    struct object_entries page = {0};
    const struct object_entries *list = &m->objects;
    uint32_t at = object_entries_find(&m->pages, offset);
    if (at < m->pages.count) {
        int rc = remote_load_page(c, m, &m->pages.items[at], &page);
        if (rc != 0) return rc;
        list = &page;
    }
    int rc = 0;
    at = object_entries_find(list, offset);
    if (at < list->count) {
        const struct object_entry *entry = &list->items[at];
        rc = compare_load(c, manifest_key_of(m, OBJECT_DATA, entry).text, entry, offset, out);
    }
    object_entries_close(&page);
    return rc;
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
