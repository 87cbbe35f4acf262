#include "broker/tier/parts.h"

#include "common/base/check.h"

/* The buffer has verified bytes up to its size, and after them `ahead` bytes from x->at on. */
struct filling {
    struct parts *x;
    struct fs *fs;
    struct buf *buf;
    uint32_t ahead;
};

uint32_t parts_next_bytes(const struct parts *x)
{
    uint64_t bytes = x->rest != NULL ? x->rest->size : 0;
    if (!x->has_index) bytes += x->segment.written_bytes - x->at;
    return bytes < x->part_bytes ? (uint32_t)bytes : x->part_bytes;
}

static void append(struct filling *f, struct slice bytes)
{
    f->buf = buf_grow(f->buf, f->buf->size + (uint32_t)bytes.size);
    memcpy(f->buf->data + f->buf->size, bytes.data, bytes.size);
    f->buf->size += (uint32_t)bytes.size;
}

/* Reads at least `size` bytes from x->at on, and as many more as the part needs. */
static int read_ahead(struct filling *f, uint64_t size)
{
    struct parts *x = f->x;
    uint64_t left = x->segment.written_bytes - x->at;
    if (size <= f->ahead) return 0;
    if (size > left) return -ERR_CORRUPT;

    uint64_t wanted = x->part_bytes - f->buf->size + BATCH_HEADER_SIZE;
    if (wanted > left) wanted = left;
    if (wanted < size) wanted = size;
    f->buf = buf_grow(f->buf, f->buf->size + (uint32_t)wanted);
    size_t got = 0;
    int rc = f->fs->ops->pread(f->fs, x->file, f->buf->data + f->buf->size + f->ahead,
                               (size_t)wanted - f->ahead, x->at + f->ahead, &got);
    if (rc < 0) return rc;
    f->ahead += (uint32_t)got;
    return f->ahead < size ? -ERR_CORRUPT : 0;
}

static struct slice ahead_of(const struct filling *f, size_t size)
{
    CHECK(size <= f->ahead);
    return slice_of(f->buf->data + f->buf->size, size);
}

/* A batch's checksum covers neither its offset nor its leader epoch. Only the next batch shows that
 * they are wrong. Returns false if it does. */
static bool confirms_previous(struct parts *x, const struct record_batch_header *h)
{
    struct epoch_watch watch = {.known = &x->known,
                                .last_matched = !x->is_epoch_unknown,
                                .is_mismatch = x->is_epoch_mismatch};
    bool is_wrong = epoch_watch_next(&watch, h->partition_leader_epoch, batch_last_offset(h));
    x->is_epoch_unknown = !watch.last_matched;
    x->is_epoch_mismatch = watch.is_mismatch;
    return x->builder.bytes == 0 || (!is_wrong && h->base_offset >= x->builder.end_offset);
}

/* Adds the next batch. Returns 1 if the object goes on, 0 at its end, or an error. */
static int add_batch(struct filling *f)
{
    struct parts *x = f->x;
    struct object_builder *b = &x->builder;
    struct record_batch_header h;
    x->suspect = b->end_offset;
    if (x->at == x->segment.written_bytes) return 0;
    int rc = read_ahead(f, BATCH_HEADER_SIZE);
    if (rc < 0) return rc;
    if (kafka_batch_peek(ahead_of(f, BATCH_HEADER_SIZE), &h) != BATCH_OK) return -ERR_CORRUPT;
    if (batch_last_offset(&h) >= x->segment.end_offset) return -ERR_CORRUPT;
    if (!confirms_previous(x, &h)) {
        x->suspect = x->previous;
        return -ERR_CORRUPT;
    }
    if (batch_last_offset(&h) >= x->limit) return 0;

    rc = read_ahead(f, batch_size(&h));
    if (rc < 0) return rc;
    bool follows_gap = h.base_offset > b->end_offset;
    x->previous = b->end_offset;
    if (!object_builder_add(b, &h, ahead_of(f, batch_size(&h)))) return -ERR_CORRUPT;

    x->is_compacted |= follows_gap || h.record_count <= h.last_offset_delta;
    x->at += batch_size(&h);
    f->buf->size += (uint32_t)batch_size(&h);
    f->ahead -= (uint32_t)batch_size(&h);
    if (b->end_offset == x->limit && !follows_gap) return 0;
    return b->bytes < x->object_bytes || follows_gap || x->is_epoch_mismatch;
}

static void add_index(struct filling *f)
{
    struct parts *x = f->x;
    struct writer index = writer_with(OBJECT_INDEX_MAX_BYTES);
    x->entry = object_builder_finish(&x->builder, x->id, x->wall_ms, &index);
    /* As in the local log, records without a usable timestamp are as old as their file. */
    if (x->entry.age_ms != x->entry.max_timestamp_ms && x->segment.written_ms < x->wall_ms)
        x->entry.age_ms = x->segment.written_ms;
    append(f, writer_slice(&index));
    writer_close(&index);
    x->has_index = true;
}

int parts_read(struct parts *x, struct fs *fs, struct buf **part)
{
    CHECK(!x->is_complete);
    CHECK((*part)->size == 0);

    struct filling f = {.x = x, .fs = fs, .buf = *part};
    if (x->rest != NULL) append(&f, buf_slice(x->rest));
    buf_unref(x->rest);
    x->rest = NULL;
    int rc = 1;
    while (rc == 1 && !x->has_index && f.buf->size < x->part_bytes) rc = add_batch(&f);
    if (rc == 0 && x->builder.bytes == 0) rc = -ERR_CORRUPT;
    if (rc == 0) add_index(&f);
    *part = f.buf;
    if (rc < 0) return rc;

    if (f.buf->size > x->part_bytes) {
        x->rest = buf_of(slice_of(f.buf->data + x->part_bytes, f.buf->size - x->part_bytes));
        f.buf->size = x->part_bytes;
    }
    x->is_complete = x->has_index && x->rest == NULL;
    return 0;
}

void parts_close(struct parts *x)
{
    epochs_close(&x->known);
    object_builder_close(&x->builder);
    buf_unref(x->rest);
    *x = (struct parts){0};
}
