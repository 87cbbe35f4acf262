#include "journal/format/ended.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/grow.h"

#define MAGIC 0x4a547831 /* "JTx1" */
#define FOOTER_SIZE 12u
#define UNCOMMITTED_SIZE 16u
/* In Kafka's snapshots, the checksum covers all bytes after it. */
#define CRC_AT 2u
#define CRC_END 6u
#define CAPACITY_IDLE_MAX 64u

static void clear_uncommitted(struct ended *e)
{
    e->head = e->count = 0;
    if (e->capacity <= CAPACITY_IDLE_MAX) return;

    free(e->uncommitted);
    e->uncommitted = NULL;
    e->capacity = 0;
}

void ended_close(struct ended *e)
{
    aborted_close(&e->aborted);
    free(e->uncommitted);
    *e = (struct ended){0};
}

static void make_space(struct ended *e)
{
    if (e->head > e->capacity / 2) {
        e->count -= e->head;
        memmove(e->uncommitted, e->uncommitted + e->head, e->count * sizeof *e->uncommitted);
        e->head = 0;
        return;
    }
    e->uncommitted = grow_to(e->uncommitted, &e->capacity, e->count + 1, sizeof *e->uncommitted);
}

void ended_add(struct ended *e, struct ended_txn txn)
{
    if (txn.last_offset < e->committed) return;

    while (e->count > e->head && e->uncommitted[e->count - 1].first_offset >= txn.first_offset) {
        e->count--;
    }
    if (e->count == e->capacity) make_space(e);
    e->uncommitted[e->count++] = txn;
}

void ended_set_committed(struct ended *e, int64_t offset)
{
    e->committed = offset;
    while (e->head < e->count && e->uncommitted[e->head].last_offset < offset) e->head++;
    if (e->head == e->count) clear_uncommitted(e);
}

/* ---- The trailer ---- */

static uint32_t stored_crc(struct slice snapshot)
{
    struct reader in = reader_of(slice_of(snapshot.data + CRC_AT, CRC_END - CRC_AT));
    return read_u32(&in);
}

static uint32_t computed_crc(struct slice snapshot)
{
    return crc32c(snapshot.data + CRC_END, snapshot.size - CRC_END);
}

void ended_save(const struct ended *e, struct writer *snapshot)
{
    if (!writer_ok(snapshot) || (e->aborted.count == 0 && e->head == e->count)) return;

    size_t size = snapshot->size;
    CHECK(size >= CRC_END);
    uint32_t crc = stored_crc(writer_slice(snapshot));
    write_i32(snapshot, (int32_t)(e->count - e->head));
    for (size_t i = e->head; i < e->count; i++) {
        write_i64(snapshot, e->uncommitted[i].first_offset);
        write_i64(snapshot, e->uncommitted[i].last_offset);
    }
    aborted_summarize(&e->aborted, snapshot);
    write_i32(snapshot, (int32_t)crc);
    write_i32(snapshot, (int32_t)size);
    write_i32(snapshot, MAGIC);
    if (!writer_ok(snapshot)) return;
    writer_patch_i32(snapshot, CRC_AT, (int32_t)computed_crc(writer_slice(snapshot)));
}

struct ended_parts ended_split(struct slice stored)
{
    struct ended_parts plain = {.snapshot = stored};
    if (stored.size < CRC_END + FOOTER_SIZE) return plain;

    size_t footer_at = stored.size - FOOTER_SIZE;
    struct reader in = reader_of(slice_of(stored.data + footer_at, FOOTER_SIZE));
    struct slice own_crc = read_slice(&in, CRC_END - CRC_AT);
    uint32_t size = read_u32(&in);
    if (read_u32(&in) != MAGIC || size < CRC_END || size > footer_at) return plain;
    if (stored_crc(stored) != computed_crc(stored)) return plain;

    struct ended_parts parts = {0};
    in = reader_of(slice_of(stored.data + size, footer_at - size));
    size_t count = read_u32(&in);
    parts.uncommitted = read_slice(&in, count * UNCOMMITTED_SIZE);
    parts.summary = read_slice(&in, reader_left(&in));
    if (!reader_ok(&in)) return plain;

    parts.copy = malloc(size);
    CHECK(parts.copy != NULL);
    memcpy(parts.copy, stored.data, size);
    memcpy(parts.copy + CRC_AT, own_crc.data, own_crc.size);
    parts.snapshot = slice_of(parts.copy, size);
    return parts;
}

void ended_restore(struct ended *e, const struct ended_parts *parts, int64_t offset)
{
    aborted_remove(&e->aborted, offset, INT64_MAX);
    clear_uncommitted(e);
    for (size_t at = 0; at < parts->uncommitted.size; at += UNCOMMITTED_SIZE) {
        struct reader in = reader_of(slice_of(parts->uncommitted.data + at, UNCOMMITTED_SIZE));
        struct ended_txn txn;
        txn.first_offset = read_i64(&in);
        txn.last_offset = read_i64(&in);
        ended_add(e, txn);
    }
}
