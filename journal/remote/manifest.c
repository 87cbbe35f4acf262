/* The formats. A text is its size (u8) and its bytes; a list is its count (u32) and its items.
 *
 *    manifest   version i16, directory, topic, written i64, start i64, end i64, high watermark
 *               i64, is_copy u8, epochs (epoch i32, start offset i64), origins, pages, objects,
 *               from version 2 the writer, CRC32C u32
 *    writer     histories (ID u64, fork offset i64, first epoch i32, cause i32), index u64, term
 *               u64, term ID u64, recoveries (u64), generation u64, the previous manifest (epoch
 *               i32, sequence u64, nonce u64)
 *    page       version i16, objects. Origin 0 is the page's directory. The others are those of
 *               the manifest, whose list only grows while any is in use.
 *    entry      the fields of struct object_entry, in their order. Version 1 has no nonce.
 */
#include "journal/remote/manifest.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/grow.h"

#define VERSION_PLAIN 1
#define VERSION_EXTENDED 2
#define ENTRY_SIZE 74u /* Without a nonce. */
#define EPOCH_SIZE 12u
#define CRC_SIZE 4u
#define ENTRY_BYTES_MAX ((uint64_t)1 << 56)

uint32_t object_entries_find(const struct object_entries *list, int64_t offset)
{
    uint32_t low = 0, high = list->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (list->items[middle].end_offset > offset) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

void object_entries_add(struct object_entries *list, const struct object_entry *entry)
{
    struct object_entry copy = *entry; /* It may be in the list. */
    list->items = grow_for_one(list->items, list->count, sizeof *list->items);
    list->items[list->count++] = copy;
}

void object_entries_drop(struct object_entries *list, uint32_t count)
{
    CHECK(count <= list->count);
    if (count == 0) return;

    list->count -= count;
    memmove(list->items, list->items + count, list->count * sizeof *list->items);
}

void object_entries_close(struct object_entries *list)
{
    free(list->items);
    *list = (struct object_entries){0};
}

struct remote_key manifest_key_of(const struct manifest *m, enum object_kind kind,
                                  const struct object_entry *entry)
{
    CHECK(entry->origin <= m->origin_count);
    const struct remote_dir *dir = entry->origin == 0 ? &m->dir : &m->origins[entry->origin - 1];
    return layout_object(dir->text, kind, entry->id);
}

static void add_origin(struct manifest *m, const struct remote_dir *dir)
{
    CHECK(m->origin_count < UINT16_MAX);
    m->origins = grow_exactly(m->origins, m->origin_count + 1u, sizeof *m->origins);
    m->origins[m->origin_count++] = *dir;
}

/* Adds the entries to `sum`, which begins as {.max_timestamp_ms = -1}. */
static void add_up(const struct object_entry *entries, uint32_t count, struct object_entry *sum)
{
    for (const struct object_entry *e = entries; count > 0; e++, count--) {
        if (e->max_timestamp_ms > sum->max_timestamp_ms)
            sum->max_timestamp_ms = e->max_timestamp_ms;
        if (e->age_ms > sum->age_ms) sum->age_ms = e->age_ms;
        sum->bytes += e->bytes;
        sum->inherited_bytes += e->inherited_bytes;
        sum->object_count += e->object_count;
    }
}

/* ---- Decoding. Anything invalid sets the error state of the reader. ---- */

static void read_text(struct reader *r, char *out, size_t capacity)
{
    struct slice text = read_slice(r, read_u8(r));
    if (text.size >= capacity || (text.size > 0 && memchr(text.data, 0, text.size) != NULL)) {
        reader_fail(r);
    } else if (text.size > 0) {
        memcpy(out, text.data, text.size);
    }
}

static struct remote_dir read_dir(struct reader *r)
{
    struct remote_dir dir = {0};
    read_text(r, dir.text, sizeof dir.text);
    if (!layout_is_partition(slice_of_text(dir.text))) reader_fail(r);
    return dir;
}

static uint32_t read_count(struct reader *r, uint32_t item_size)
{
    uint32_t count = read_u32(r);
    if (count <= reader_left(r) / item_size) return count;

    reader_fail(r);
    return 0;
}

static struct object_entry read_entry(struct reader *r, int16_t version)
{
    struct object_entry e = {0};
    e.id.leader_epoch = read_i32(r);
    e.id.sequence = read_u64(r);
    if (version >= VERSION_EXTENDED) e.id.nonce = read_u64(r);
    e.origin = read_u16(r);
    e.base_offset = read_i64(r);
    e.end_offset = read_i64(r);
    e.max_timestamp_ms = read_i64(r);
    e.age_ms = read_i64(r);
    e.bytes = read_u64(r);
    e.size = read_u32(r);
    e.crc = read_u32(r);
    e.object_count = read_u32(r);
    e.inherited_bytes = read_u64(r);
    if (e.id.leader_epoch < 0 || e.base_offset >= e.end_offset || e.object_count == 0 ||
        e.bytes == 0 || e.bytes > ENTRY_BYTES_MAX || e.inherited_bytes > e.bytes || e.size == 0 ||
        e.size > OBJECT_INDEX_MAX_BYTES)
        reader_fail(r);
    return e;
}

/* *end is the end of the entries before these, and then theirs. */
static void read_entries(struct reader *r, int16_t version, uint16_t origin_count, int64_t *end,
                         struct object_entries *out)
{
    for (uint32_t left = read_count(r, ENTRY_SIZE); left > 0 && reader_ok(r); left--) {
        struct object_entry e = read_entry(r, version);
        if (e.base_offset < *end || e.origin > origin_count) reader_fail(r);
        *end = e.end_offset;
        object_entries_add(out, &e);
    }
}

static void read_epochs(struct reader *r, struct epochs *out)
{
    int64_t last_offset = -1;
    for (uint32_t left = read_count(r, EPOCH_SIZE); left > 0; left--) {
        int32_t epoch = read_i32(r);
        int64_t offset = read_i64(r);
        if (epoch <= epochs_last(out) || offset <= last_offset) {
            reader_fail(r);
            return;
        }
        epochs_note(out, epoch, offset);
        last_offset = offset;
    }
}

static void read_writer(struct reader *r, struct manifest *m)
{
    uint32_t count = read_u32(r);
    if (count > HISTORIES_MAX) reader_fail(r);
    for (; count > 0 && reader_ok(r); count--) {
        struct log_history *h = &m->histories.list[m->histories.count++];
        h->id = read_u64(r);
        h->fork_offset = read_i64(r);
        h->first_epoch = read_i32(r);
        h->cause = read_i32(r);
        if (h->fork_offset < 0 || h->first_epoch < 0 || h->cause < 0) reader_fail(r);
    }
    struct meta_position *p = &m->position;
    p->index = read_u64(r);
    p->term = read_u64(r);
    p->term_id = read_u64(r);
    count = read_u32(r);
    if (count > META_RECOVERIES_MAX) reader_fail(r);
    for (; count > 0 && reader_ok(r); count--) p->recoveries[p->recovery_count++] = read_u64(r);
    m->generation = read_u64(r);
    m->previous.leader_epoch = read_i32(r);
    m->previous.sequence = read_u64(r);
    m->previous.nonce = read_u64(r);
}

static void read_manifest(struct reader *r, int16_t version, struct manifest *m)
{
    m->dir = read_dir(r);
    read_text(r, m->topic, sizeof m->topic);
    m->written_ms = read_i64(r);
    m->start = read_i64(r);
    m->end = read_i64(r);
    m->high_watermark = read_i64(r);
    m->is_copy = read_u8(r) != 0;
    read_epochs(r, &m->epochs);
    uint32_t origin_count = read_count(r, 1);
    if (origin_count >= UINT16_MAX) reader_fail(r);
    for (; origin_count > 0 && reader_ok(r); origin_count--) {
        struct remote_dir dir = read_dir(r);
        add_origin(m, &dir);
    }
    int64_t end = 0;
    read_entries(r, version, m->origin_count, &end, &m->pages);
    read_entries(r, version, m->origin_count, &end, &m->objects);
    if (version >= VERSION_EXTENDED) read_writer(r, m);
    if (m->start < 0 || m->start > m->end || end > m->end || reader_left(r) > 0) reader_fail(r);
}

/* The checksum at the end is left out: the CRC of a message and its own CRC says nothing. */
static uint32_t manifest_crc(struct slice bytes)
{
    CHECK(bytes.size > CRC_SIZE);
    return crc32c(bytes.data, bytes.size - CRC_SIZE);
}

int manifest_decode(struct slice bytes, const char *dir, const struct meta_tier *committed,
                    struct manifest *out)
{
    *out = (struct manifest){0};
    if (bytes.size <= CRC_SIZE) return -ERR_CORRUPT;

    struct reader r = reader_of(slice_of(bytes.data + bytes.size - CRC_SIZE, CRC_SIZE));
    uint32_t crc = manifest_crc(bytes);
    if (read_u32(&r) != crc) return -ERR_CORRUPT;
    if (committed != NULL &&
        (committed->manifest_size != bytes.size || committed->manifest_crc != crc))
        return -ERR_CORRUPT;

    r = reader_of(slice_of(bytes.data, bytes.size - CRC_SIZE));
    int16_t version = read_i16(&r);
    if (version > VERSION_EXTENDED) return -ERR_UNSUPPORTED;
    read_manifest(&r, version, out);
    if (reader_ok(&r) && (dir == NULL || strcmp(out->dir.text, dir) == 0)) return 0;

    manifest_close(out);
    return -ERR_CORRUPT;
}

static void inherit(struct object_entries *list, uint16_t origin)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct object_entry *e = &list->items[i];
        if (e->origin == 0) e->origin = origin;
        e->inherited_bytes = e->bytes;
    }
}

int manifest_page_decode(const struct manifest *m, const struct object_entry *page,
                         struct slice bytes, struct object_entries *out)
{
    *out = (struct object_entries){0};
    if (bytes.size != page->size || crc32c(bytes.data, bytes.size) != page->crc)
        return -ERR_CORRUPT;

    struct reader r = reader_of(bytes);
    int64_t end = page->base_offset;
    int16_t version = read_i16(&r);
    if (version > VERSION_EXTENDED) return -ERR_UNSUPPORTED;
    read_entries(&r, version, m->origin_count, &end, out);
    if (!reader_ok(&r) || reader_left(&r) > 0 || end != page->end_offset) {
        object_entries_close(out);
        return -ERR_CORRUPT;
    }
    if (page->origin != 0) inherit(out, page->origin);
    return 0;
}

/* ---- Changes and encoding ---- */

void manifest_append(struct manifest *m, const struct object_entry *entry,
                     const struct epochs *epochs)
{
    const struct object_entries *last = m->objects.count > 0 ? &m->objects : &m->pages;
    CHECK(last->count == 0 || last->items[last->count - 1].end_offset <= entry->base_offset);
    CHECK(entry->end_offset > m->end);

    object_entries_add(&m->objects, entry);
    m->end = entry->end_offset;
    for (uint32_t i = 0; i < epochs->count; i++)
        epochs_note(&m->epochs, epochs->items[i].epoch, epochs->items[i].start_offset);
}

void manifest_set_start(struct manifest *m, int64_t start)
{
    if (start <= m->start) return;

    m->start = start;
    object_entries_drop(&m->pages, object_entries_find(&m->pages, start));
    object_entries_drop(&m->objects, object_entries_find(&m->objects, start));
    if (start < m->end) {
        epochs_truncate_start(&m->epochs, start);
    } else {
        m->end = start;
        epochs_close(&m->epochs);
    }
}

void manifest_inherit(struct manifest *m, const struct remote_dir *dir)
{
    if (strcmp(m->dir.text, dir->text) == 0) return;

    /* The sources of earlier restores are not needed if all their objects were copied. */
    struct object_entry sum = {.max_timestamp_ms = -1};
    add_up(m->pages.items, m->pages.count, &sum);
    add_up(m->objects.items, m->objects.count, &sum);
    if (sum.inherited_bytes == 0) m->origin_count = 0;

    add_origin(m, &m->dir);
    m->dir = *dir;
    inherit(&m->pages, m->origin_count);
    inherit(&m->objects, m->origin_count);
}

static void write_text(struct writer *out, const char *text)
{
    size_t size = strlen(text);
    CHECK(size <= UINT8_MAX);
    write_u8(out, (uint8_t)size);
    write_bytes(out, text, size);
}

static bool has_nonce(const struct object_entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (entries[i].id.nonce != 0) return true;
    }
    return false;
}

bool manifest_is_extended(const struct manifest *m)
{
    return m->histories.count > 0 || has_nonce(m->pages.items, m->pages.count) ||
           has_nonce(m->objects.items, m->objects.count);
}

static void write_entries(struct writer *out, int16_t version, const struct object_entry *entries,
                          uint32_t count)
{
    write_i32(out, (int32_t)count);
    for (const struct object_entry *e = entries; count > 0; e++, count--) {
        write_i32(out, e->id.leader_epoch);
        write_i64(out, (int64_t)e->id.sequence);
        if (version >= VERSION_EXTENDED) write_i64(out, (int64_t)e->id.nonce);
        write_i16(out, (int16_t)e->origin);
        write_i64(out, e->base_offset);
        write_i64(out, e->end_offset);
        write_i64(out, e->max_timestamp_ms);
        write_i64(out, e->age_ms);
        write_i64(out, (int64_t)e->bytes);
        write_i32(out, (int32_t)e->size);
        write_i32(out, (int32_t)e->crc);
        write_i32(out, (int32_t)e->object_count);
        write_i64(out, (int64_t)e->inherited_bytes);
    }
}

struct object_entry manifest_page_encode(const struct object_entry *entries, uint32_t count,
                                         struct object_id id, struct writer *out)
{
    CHECK(count > 0);
    size_t at = out->size;
    int16_t version = has_nonce(entries, count) ? VERSION_EXTENDED : VERSION_PLAIN;
    write_i16(out, version);
    write_entries(out, version, entries, count);
    CHECK(writer_ok(out));

    struct object_entry page = {
        .id = id,
        .base_offset = entries[0].base_offset,
        .end_offset = entries[count - 1].end_offset,
        .max_timestamp_ms = -1,
        .size = (uint32_t)(out->size - at),
        .crc = crc32c(out->base + at, out->size - at),
    };
    add_up(entries, count, &page);
    return page;
}

static void write_writer(struct writer *out, const struct manifest *m)
{
    const struct meta_position *p = &m->position;
    CHECK(m->histories.count <= HISTORIES_MAX);
    CHECK(p->recovery_count <= META_RECOVERIES_MAX);

    write_i32(out, (int32_t)m->histories.count);
    for (uint32_t i = 0; i < m->histories.count; i++) {
        const struct log_history *h = &m->histories.list[i];
        write_i64(out, (int64_t)h->id);
        write_i64(out, h->fork_offset);
        write_i32(out, h->first_epoch);
        write_i32(out, h->cause);
    }
    write_i64(out, (int64_t)p->index);
    write_i64(out, (int64_t)p->term);
    write_i64(out, (int64_t)p->term_id);
    write_i32(out, (int32_t)p->recovery_count);
    for (uint32_t i = 0; i < p->recovery_count; i++) write_i64(out, (int64_t)p->recoveries[i]);
    write_i64(out, (int64_t)m->generation);
    write_i32(out, m->previous.leader_epoch);
    write_i64(out, (int64_t)m->previous.sequence);
    write_i64(out, (int64_t)m->previous.nonce);
}

void manifest_encode(const struct manifest *m, struct writer *out)
{
    size_t at = out->size;
    int16_t version = manifest_is_extended(m) ? VERSION_EXTENDED : VERSION_PLAIN;
    write_i16(out, version);
    write_text(out, m->dir.text);
    write_text(out, m->topic);
    write_i64(out, m->written_ms);
    write_i64(out, m->start);
    write_i64(out, m->end);
    write_i64(out, m->high_watermark);
    write_u8(out, m->is_copy);
    write_i32(out, (int32_t)m->epochs.count);
    for (uint32_t i = 0; i < m->epochs.count; i++) {
        write_i32(out, m->epochs.items[i].epoch);
        write_i64(out, m->epochs.items[i].start_offset);
    }
    write_i32(out, m->origin_count);
    for (uint32_t i = 0; i < m->origin_count; i++) write_text(out, m->origins[i].text);
    write_entries(out, version, m->pages.items, m->pages.count);
    write_entries(out, version, m->objects.items, m->objects.count);
    if (version >= VERSION_EXTENDED) write_writer(out, m);
    if (writer_ok(out)) write_i32(out, (int32_t)crc32c(out->base + at, out->size - at));
}

struct meta_tier manifest_summary(const struct manifest *m, struct object_id id, struct slice bytes,
                                  const struct object_entry *first)
{
    struct object_entry sum = {.max_timestamp_ms = -1};
    add_up(m->pages.items, m->pages.count, &sum);
    add_up(m->objects.items, m->objects.count, &sum);
    if (first == NULL && sum.object_count > 0)
        first = m->pages.count > 0 ? m->pages.items : m->objects.items;

    uint64_t origin_bits = 0;
    for (uint32_t i = 0; sum.inherited_bytes > 0 && i < m->origin_count; i++)
        origin_bits |= layout_topic_bits(m->origins[i].text);

    bool is_empty = m->start == m->end;
    return (struct meta_tier){
        .start = m->start,
        .end = m->end,
        .start_epoch = is_empty ? -1 : epochs_of(&m->epochs, m->start),
        .end_epoch = is_empty ? -1 : epochs_of(&m->epochs, m->end - 1),
        .is_copy = m->is_copy,
        .manifest = id,
        .manifest_size = (uint32_t)bytes.size,
        .manifest_crc = manifest_crc(bytes),
        .manifest_start = m->start,
        .object_count = sum.object_count,
        .bytes = sum.bytes,
        .inherited_bytes = sum.inherited_bytes,
        .origin_bits = origin_bits,
        .max_timestamp_ms = sum.max_timestamp_ms,
        .first_bytes = first != NULL ? first->bytes : 0,
        .first_age_ms = first != NULL ? first->age_ms : 0,
    };
}

void manifest_close(struct manifest *m)
{
    epochs_close(&m->epochs);
    free(m->origins);
    object_entries_close(&m->pages);
    object_entries_close(&m->objects);
    *m = (struct manifest){0};
}
