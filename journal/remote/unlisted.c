#include "journal/remote/unlisted.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"

/* Of an index (object.h). A block and a transaction have the same size. */
#define HEADER_SIZE 18u
#define ITEM_SIZE 24u
#define TAIL_BYTES ((uint64_t)64 * 1024) /* Of the first request. */

static bool read_entry(struct slice bytes, const struct stored_object *object,
                       struct object_entry *out)
{
    struct reader r = reader_of(bytes);
    *out = (struct object_entry){.id = object->id,
                                 .max_timestamp_ms = -1,
                                 .bytes = object->size_bytes - bytes.size,
                                 .size = (uint32_t)bytes.size,
                                 .object_count = 1};
    if (read_i16(&r) != 1) return false;
    out->base_offset = read_i64(&r);
    uint64_t block_count = read_u32(&r), aborted_count = read_u32(&r);
    if (out->base_offset < 0 || (block_count + aborted_count) * ITEM_SIZE != reader_left(&r))
        return false;

    for (; block_count > 0; block_count--) {
        out->end_offset = read_i64(&r);
        int64_t timestamp_ms = read_i64(&r);
        (void)read_u64(&r);
        if (timestamp_ms > out->max_timestamp_ms) out->max_timestamp_ms = timestamp_ms;
    }
    /* A name is about the time of the upload. */
    int64_t upload_ms = (int64_t)(object->id.sequence / 1000);
    bool has_age = out->max_timestamp_ms >= 0 && out->max_timestamp_ms <= upload_ms;
    out->age_ms = has_age ? out->max_timestamp_ms : upload_ms;
    out->crc = crc32c(bytes.data, bytes.size);

    struct object_index index;
    bool is_valid = object_index_decode(out, bytes, &index) == 0;
    object_index_close(&index);
    return is_valid;
}

bool unlisted_find_index(struct slice tail, const struct stored_object *object,
                         struct object_entry *out)
{
    CHECK(tail.size <= object->size_bytes);
    CHECK(tail.size <= OBJECT_INDEX_MAX_BYTES);

    for (size_t size = HEADER_SIZE + ITEM_SIZE; size <= tail.size; size += ITEM_SIZE) {
        if (read_entry(slice_of(tail.data + tail.size - size, size), object, out)) return true;
    }
    return false;
}

int unlisted_load_entry(struct store_call *c, const char *key, const struct stored_object *object,
                        struct object_entry *out)
{
    uint64_t most = object->size_bytes;
    if (most > OBJECT_INDEX_MAX_BYTES) most = OBJECT_INDEX_MAX_BYTES;
    for (uint64_t size = 0; size < most;) {
        size = size == 0 ? TAIL_BYTES : size * 16;
        if (size > most) size = most;
        uint8_t *tail = zeroed(size);
        int rc = store_get_range(c, key, object->size_bytes - size, size, tail);
        bool is_found = rc == 0 && unlisted_find_index(slice_of(tail, size), object, out);
        free(tail);
        if (rc != 0 || is_found) return rc;
    }
    (void)snprintf(c->cause, sizeof c->cause, "%s does not end with an index", key);
    return -ERR_CORRUPT;
}

static int note_block(struct store_call *c, const char *key, const struct object_index *index,
                      uint32_t number, struct epochs *epochs)
{
    const struct object_block *block = &index->blocks[number];
    uint8_t *bytes = zeroed(block->size);
    int rc = remote_load_blocks(c, key, block, 1, bytes);
    int64_t offset = number == 0 ? index->base_offset : block[-1].end_offset;
    struct slice rest = slice_of(bytes, block->size), batch;
    for (struct record_batch_header h; rc == 0 && kafka_batch_next(&rest, &batch, &h);) {
        epochs_note(epochs, h.partition_leader_epoch, offset);
        offset = batch_last_offset(&h) + 1;
    }
    free(bytes);
    return rc;
}

int unlisted_load_epochs(struct store_call *c, const char *key, const struct object_entry *entry,
                         struct epochs *epochs)
{
    struct object_index index;
    struct epochs last = {0};
    int rc = remote_load_index(c, key, entry, &index);
    if (rc == 0) rc = note_block(c, key, &index, 0, epochs);
    if (rc == 0 && index.block_count > 1)
        rc = note_block(c, key, &index, index.block_count - 1, &last);
    for (uint32_t i = 1; rc == 0 && epochs_last(epochs) < epochs_last(&last); i++) {
        CHECK(i < index.block_count);
        rc = note_block(c, key, &index, i, epochs);
    }
    epochs_close(&last);
    object_index_close(&index);
    return rc;
}

/* Returns whether the two differ at most from the last block of `part` on, which is no larger. */
static bool has_first_blocks(const struct object_index *whole, const struct object_index *part)
{
    if (whole->block_count < part->block_count) return false;

    uint32_t last = part->block_count - 1;
    for (uint32_t i = 0; i < last; i++) {
        const struct object_block *a = &whole->blocks[i], *b = &part->blocks[i];
        if (a->size != b->size || a->crc != b->crc) return false;
    }
    return whole->blocks[last].size >= part->blocks[last].size;
}

int unlisted_is_prefix(struct store_call *c, const char *dir, const struct object_entry *part,
                       const struct object_entry *whole, bool *out)
{
    *out = false;
    if (whole->base_offset != part->base_offset || whole->end_offset < part->end_offset) return 0;

    struct remote_key key = layout_object(dir, OBJECT_DATA, whole->id);
    struct object_index own = {0}, other = {0};
    int rc = remote_load_index(c, layout_object(dir, OBJECT_DATA, part->id).text, part, &own);
    if (rc == 0) rc = remote_load_index(c, key.text, whole, &other);
    if (rc == 0 && has_first_blocks(&other, &own)) {
        uint32_t last = own.block_count - 1;
        uint8_t *bytes = zeroed(other.blocks[last].size);
        rc = remote_load_blocks(c, key.text, &other.blocks[last], 1, bytes);
        *out = rc == 0 && crc32c(bytes, own.blocks[last].size) == own.blocks[last].crc;
        free(bytes);
    }
    object_index_close(&other);
    object_index_close(&own);
    return rc;
}
