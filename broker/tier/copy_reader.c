#include "broker/tier/copy_reader.h"

#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "journal/format/aborted_lookup.h"
#include "proto/kafka/kafka_rebatch.h"

static const struct object_entry *find_entry(const struct object_entries *list, int64_t offset)
{
    uint32_t at = object_entries_find(list, offset);
    return at < list->count && list->items[at].base_offset <= offset ? &list->items[at] : NULL;
}

static void end_at_next(const struct object_entries *list, int64_t offset, int64_t *end)
{
    uint32_t at = object_entries_find(list, offset);
    if (at < list->count && list->items[at].base_offset < *end) *end = list->items[at].base_offset;
}

/* Lowers *end to the end of the page, object or gap at `offset`. */
static int load_index(struct copy_reader *r, struct store_call *c, int64_t offset, int64_t *end)
{
    const struct object_entry *page = find_entry(&r->manifest.pages, offset);
    if (page != NULL) *end = page->end_offset;
    if (page != NULL && find_entry(&r->page, offset) == NULL) {
        object_entries_close(&r->page);
        int rc = remote_load_page(c, &r->manifest, page, &r->page);
        if (rc != 0) return rc;
    }
    const struct object_entry *entry =
        find_entry(page != NULL ? &r->page : &r->manifest.objects, offset);
    if (entry == NULL) {
        if (page == NULL) end_at_next(&r->manifest.pages, offset, end);
        end_at_next(page != NULL ? &r->page : &r->manifest.objects, offset, end);
        (void)snprintf(c->cause, sizeof c->cause, "%s has no object for offset %lld",
                       r->manifest.dir.text, (long long)offset);
        return -ERR_CORRUPT;
    }
    *end = entry->end_offset;
    object_index_close(&r->index);
    r->object = (struct object_entry){0};
    struct remote_key key = manifest_key_of(&r->manifest, OBJECT_DATA, entry);
    int rc = remote_load_index(c, key.text, entry, &r->index);
    if (rc != 0) return rc;

    r->object = *entry;
    aborted_lookup_sort(r->index.aborted, r->index.aborted_count);
    return 0;
}

static void filter(const struct copy_reader *r, int64_t offset, struct buf *batches)
{
    struct slice rest = buf_slice(batches), batch;
    struct record_batch_header header;
    batches->size = 0;
    while (kafka_batch_next(&rest, &batch, &header)) {
        if (batch_last_offset(&header) < offset || header.record_count == 0) continue;
        if (batch_is_control(&header)) continue;
        if (aborted_lookup_has(r->index.aborted, r->index.aborted_count, &header)) continue;

        uint8_t *to = batches->data + batches->size;
        memmove(to, batch.data, batch.size);
        if (header.producer_id >= 0 || batch_delete_horizon(&header) >= 0)
            kafka_batch_make_plain(to, batch.size);
        batches->size += (uint32_t)batch.size;
    }
}

static int read_blocks(struct copy_reader *r, struct store_call *c, int64_t offset,
                       struct copy_chunk *out)
{
    const struct object_block *blocks = r->index.blocks;
    uint32_t first = object_index_find(&r->index, offset), end = first + 1;
    if (first == r->index.block_count) {
        *out = (struct copy_chunk){.batches = buf_new(0), .end = r->object.end_offset};
        return 0;
    }
    uint32_t size = blocks[first].size;
    while (end < r->index.block_count && (uint64_t)size + blocks[end].size <= r->read_bytes)
        size += blocks[end++].size;

    struct buf *batches = buf_new(size);
    batches->size = size;
    struct remote_key key = manifest_key_of(&r->manifest, OBJECT_DATA, &r->object);
    int rc = remote_load_blocks(c, key.text, &blocks[first], end - first, batches->data);
    if (rc == -ERR_CORRUPT && end > first + 1) { /* The first block may be intact. */
        end = first + 1;
        batches->size = blocks[first].size;
        rc = remote_load_blocks(c, key.text, &blocks[first], 1, batches->data);
    }
    if (rc != 0) {
        out->end = blocks[end - 1].end_offset;
        buf_unref(batches);
        return rc;
    }
    filter(r, offset, batches);
    *out = (struct copy_chunk){.batches = batches, .end = blocks[end - 1].end_offset};
    return 0;
}

int copy_reader_next(struct copy_reader *r, struct store_call *c, int64_t offset,
                     struct copy_chunk *out)
{
    CHECK(offset >= r->committed.start);
    CHECK(offset < r->committed.end);

    *out = (struct copy_chunk){.end = r->committed.end};
    if (!r->has_manifest) {
        int rc = remote_load_manifest(c, r->dir.text, &r->committed, &r->manifest);
        if (rc != 0) return rc;
        r->has_manifest = true;
    }
    bool has_index = offset >= r->object.base_offset && offset < r->object.end_offset;
    int rc = has_index ? 0 : load_index(r, c, offset, &out->end);
    return rc == 0 ? read_blocks(r, c, offset, out) : rc;
}

void copy_reader_close(struct copy_reader *r)
{
    manifest_close(&r->manifest);
    object_entries_close(&r->page);
    object_index_close(&r->index);
    *r = (struct copy_reader){0};
}
