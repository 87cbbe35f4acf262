#include "cli/restore/rebuilt.h"

#include "cli/log/log_txns.h"
#include "common/base/check.h"
#include "journal/remote/load.h"
#include "proto/kafka/kafka_rebatch.h"
#include "proto/meta/saved_tier.h"

static struct writer *add_object(struct partition_plan *p, const struct manifest *m,
                                 enum object_kind kind, struct object_id id)
{
    p->objects = grow_memory(p->objects, (p->object_count + 1) * sizeof *p->objects);
    struct rebuilt_object *object = &p->objects[p->object_count++];
    object->key = layout_object(m->dir.text, kind, id);
    object->bytes = writer_with(MANIFEST_MAX_BYTES);
    return &object->bytes;
}

/* Returns the aborted transaction with the first marker in [from, end), or NULL. */
static const struct aborted_txn *next_aborted(const struct object_index *index, int64_t from,
                                              int64_t end)
{
    const struct aborted_txn *next = NULL;
    for (uint32_t i = 0; i < index->aborted_count; i++) {
        const struct aborted_txn *txn = &index->aborted[i];
        if (txn->last_offset < from || txn->last_offset >= end) continue;
        next = txn;
        end = txn->last_offset;
    }
    return next;
}

/* Writes an object for the offsets from `before` to `end`. It has the markers of the aborted
 * transactions in `before`: without them, consumers would skip all later ones of those producers.
 * It also lists those that end beyond it, or a leader would commit them (open_transactions.h). */
static struct object_entry write_filler(const struct manifest *m, const struct object_entry *before,
                                        const struct object_index *index, int64_t end,
                                        struct object_id id, struct writer *out)
{
    struct object_builder b;
    object_builder_init(&b, before->end_offset, OBJECT_BLOCK_BYTES);
    for (uint32_t i = 0; i < index->aborted_count; i++) {
        if (index->aborted[i].last_offset >= before->end_offset)
            object_builder_add_aborted(&b, &index->aborted[i]);
    }
    while (b.end_offset < end) {
        int64_t from = b.end_offset, to = end - from > INT32_MAX ? from + INT32_MAX : end;
        int32_t epoch = epochs_of(&m->epochs, from);
        const struct aborted_txn *txn = next_aborted(index, from, to);
        size_t at = out->size;
        if (txn != NULL && txn->last_offset == from) {
            struct txn_marker marker = {.producer_id = txn->producer_id};
            log_txns_write_marker(&marker, from, epoch, before->max_timestamp_ms, out);
        } else {
            if (txn != NULL) to = txn->last_offset;
            kafka_batch_build_hole(from, to, epoch, before->max_timestamp_ms, out);
        }
        CHECK(writer_ok(out));
        struct slice batch = slice_of(out->base + at, out->size - at);
        struct record_batch_header header;
        CHECK(kafka_batch_peek(batch, &header) == BATCH_OK);
        CHECK(object_builder_add(&b, &header, batch));
    }
    struct object_entry entry = object_builder_finish(&b, id, before->age_ms, out);
    object_builder_close(&b);
    return entry;
}

static int load_index(struct store_call *call, const struct manifest *m,
                      const struct object_entry *entry, struct object_index *out)
{
    int rc;
    uint32_t failures = 0;
    do {
        rc = remote_load_index(call, manifest_key_of(m, OBJECT_DATA, entry).text, entry, out);
    } while (restore_retries(rc, &failures));
    return rc == -ERR_CORRUPT ? 0 : rc; /* No consumer gets its records. */
}

int rebuilt_plan(struct store_call *call, const struct remote_dir *dir, struct manifest *m,
                 struct partition_plan *out)
{
    CHECK(out->is_rebuilt);
    CHECK(m->pages.count == 0);

    manifest_inherit(m, dir);
    struct object_entries found = m->objects;
    struct object_id id = {0};
    for (uint32_t i = 0; i < found.count; i++) {
        if (object_id_compare(found.items[i].id, id) > 0) id = found.items[i].id;
    }
    int rc = 0;
    m->objects = (struct object_entries){0};
    for (uint32_t i = 0; rc == 0 && i < found.count; i++) {
        const struct object_entry *entry = &found.items[i];
        int64_t next = i + 1 < found.count ? entry[1].base_offset : m->end;
        object_entries_add(&m->objects, entry);
        if (entry->end_offset == next) continue;

        struct object_index index;
        rc = load_index(call, m, entry, &index);
        id.sequence++;
        struct object_entry filler =
            write_filler(m, entry, &index, next, id, add_object(out, m, OBJECT_DATA, id));
        object_entries_add(&m->objects, &filler);
        object_index_close(&index);
    }
    object_entries_close(&found);
    if (rc != 0) return rc;

    id.sequence++;
    struct writer *bytes = add_object(out, m, OBJECT_MANIFEST, id);
    manifest_encode(m, bytes);
    if (!writer_ok(bytes)) {
        (void)snprintf(call->cause, sizeof call->cause, "the manifest of %s is too large",
                       dir->text);
        return -ERR_LIMIT;
    }
    out->tier = manifest_summary(m, id, writer_slice(bytes), NULL);
    memcpy(out->tier.origin, dir->text, sizeof out->tier.origin);
    out->saved = saved_tier_of(&out->tier);
    return 0;
}

static int store_objects(struct store_call *call, const struct partition_plan *p)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < p->object_count; i++) {
        uint32_t failures = 0;
        do {
            rc = store_put(call, p->objects[i].key.text, writer_slice(&p->objects[i].bytes));
        } while (restore_retries(rc, &failures));
    }
    return rc;
}

int rebuilt_store(struct restore *r)
{
    struct store_call call = restore_call(r);
    for (struct topic_plan *t = r->topics; t < r->topics + r->topic_count; t++) {
        for (int32_t i = 0; t->outcome != OUTCOME_FAILED && i < t->saved->partitions.count; i++) {
            if (store_objects(&call, &t->partitions[i]) == 0) continue;
            return fail("restore: cannot store a new manifest for %s-%d: %s. Nothing is restored; "
                        "%s needs the right to write to the bucket",
                        t->name, i, call.cause,
                        !r->options.accept_loss ? "--entry" : "--accept-loss");
        }
    }
    return EXIT_OK;
}
