#include "broker/partition/remote/item.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"

/* ---- In the job ---- */

static int load_page(struct item *item)
{
    struct object_entries entries = {0};
    int rc = remote_load_page(&item->call, &item->manifest, &item->entry, &entries);
    if (rc == 0) item->manifest.objects = entries;
    return rc;
}

static int load_blocks(struct item *item)
{
    CHECK(item->records->size == item_block_bytes(item));
    return remote_load_blocks(&item->call, item->key.text, item->blocks, item->slot_count,
                              item->records->data);
}

static void search_block(struct item *item)
{
    struct time_search *search = &item->search;
    int64_t wanted_ms = item->slots[0].name.timestamp_ms;
    struct slice rest = buf_slice(item->records), batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h)) {
        if (h.record_count == 0 || batch_last_offset(&h) < search->start) continue;
        if (wanted_ms == ITEM_NEWEST) {
            bool is_split = h.base_offset < search->start;
            int64_t newest_ms = is_split ? batch_times_newest(search, &h, batch) : h.max_timestamp;
            if (newest_ms > search->timestamp_ms) search->timestamp_ms = newest_ms;
        } else if (h.max_timestamp >= wanted_ms && batch_times_find(search, &h, batch, wanted_ms)) {
            return;
        }
    }
}

static int load(struct item *item)
{
    struct store_call *c = &item->call;
    switch (item->kind) {
    case ITEM_MANIFEST:
        return remote_load_manifest(c, item->key.text, &item->tier, &item->manifest);
    case ITEM_PAGE: return load_page(item);
    case ITEM_INDEX: return remote_load_index(c, item->key.text, &item->entry, &item->index);
    case ITEM_CHUNK:
    case ITEM_SEARCH: return load_blocks(item);
    }
    UNREACHABLE();
}

static void run(struct fs *fs, struct job *job)
{
    struct item *item = (struct item *)(void *)job;
    item->call.fs = fs;
    job->rc = count_get(item->call.cancel) != 0 ? -ERR_AGAIN : load(item);
    if (job->rc == 0 && item->kind == ITEM_SEARCH) search_block(item);
}

/* ---- On the shard ---- */

uint32_t item_block_bytes(const struct item *item)
{
    const struct object_block *last = &item->blocks[item->slot_count - 1];
    return (uint32_t)(last->at + last->size - item->blocks[0].at);
}

uint64_t item_memory(const struct item *item)
{
    const struct manifest *m = &item->manifest;
    return sizeof *item + item->slot_count * (sizeof *item->slots + sizeof *item->blocks) +
           (item->kind == ITEM_CHUNK ? item_block_bytes(item) : 0) +
           ((uint64_t)m->pages.count + m->objects.count) * sizeof *m->objects.items +
           m->origin_count * sizeof *m->origins + m->epochs.capacity * sizeof *m->epochs.items +
           item->index.block_count * sizeof *item->index.blocks +
           item->index.aborted_count * sizeof *item->index.aborted;
}

static void *copy_of(const void *items, size_t size)
{
    return size > 0 ? memcpy(zeroed(size), items, size) : NULL;
}

void item_set_page(struct item *item, const struct manifest *m, const struct object_entry *entry)
{
    CHECK(item->kind == ITEM_PAGE);

    item->entry = *entry;
    item->manifest.dir = m->dir;
    item->manifest.origins = copy_of(m->origins, m->origin_count * sizeof *m->origins);
    item->manifest.origin_count = m->origin_count;
}

void item_free(struct item *item)
{
    manifest_close(&item->manifest);
    object_index_close(&item->index);
    buf_unref(item->records);
    free(item->blocks);
    free(item);
}

struct item *item_new(const struct item_name *name, const struct object_block *blocks,
                      uint32_t count)
{
    CHECK(count > 0);
    CHECK(IMPLIES(count > 1, name->kind == ITEM_CHUNK));

    struct item *item = zeroed(sizeof *item + count * sizeof item->slots[0]);
    item->job.link.kind = PARTITION_JOB_REMOTE;
    item->job.run = run;
    item->job.lane = ENV_LANE_STORE_READS;
    item->kind = (enum item_kind)name->kind;
    if (blocks != NULL) item->blocks = copy_of(blocks, count * sizeof *blocks);
    item->slot_count = count;
    for (uint32_t i = 0; i < count; i++) {
        item->slots[i] = (struct item_slot){.name = *name, .item = item};
        if (item->kind == ITEM_CHUNK) item->slots[i].name.at = (int64_t)item->blocks[i].at;
    }
    return item;
}
