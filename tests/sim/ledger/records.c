/* Finds the ledger's records in a batch.
 *
 * A producer's record has its ID in its value. A record of an internal or dead-letter topic gets
 * one when a leader commits it, and is recognized by a hash of all that compaction leaves as it is.
 * Such batches have any size, so each of their records is an entry of its own. */
#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "common/base/zeroed.h"
#include "tests/sim/cluster/compressed.h"
#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/world/grown.h"

#define INTERNAL_ID_MIN UINT64_C(1000000000)

/* Numbers the hashes of a table from 0 on. */
struct ledger_number {
    uint64_t hash;
    uint32_t number;
    UT_hash_handle hh;
};

static const struct ledger_number *find_number(const struct ledger_number *table, uint64_t hash)
{
    const struct ledger_number *found = NULL;
    HASH_FIND(hh, table, &hash, sizeof hash, found);
    return found;
}

static const struct ledger_number *add_number(struct ledger_number **table, uint64_t hash)
{
    struct ledger_number *n = zeroed(sizeof *n);
    *n = (struct ledger_number){.hash = hash, .number = HASH_COUNT(*table)};
    HASH_ADD(hh, *table, hash, sizeof hash, n);
    return n;
}

static void close_numbers(struct ledger_number **table)
{
    struct ledger_number *n = *table;
    HASH_CLEAR(hh, *table);
    while (n != NULL) {
        struct ledger_number *next = n->hh.next;
        free(n);
        n = next;
    }
}

static uint64_t hash_bytes(uint64_t hash, struct slice bytes)
{
    hash = hash_table_mix(hash, bytes.data == NULL ? UINT64_MAX : bytes.size);
    for (size_t at = 0; bytes.data != NULL && at < bytes.size; at += sizeof hash) {
        uint64_t word = 0;
        memcpy(&word, bytes.data + at,
               bytes.size - at < sizeof word ? bytes.size - at : sizeof word);
        hash = hash_table_mix(hash, word);
    }
    return hash;
}

static uint64_t hash_record(const struct record *r)
{
    uint64_t hash = hash_table_mix(0, (uint64_t)r->offset);
    hash = hash_table_mix(hash, (uint64_t)r->timestamp_ms);
    hash = hash_bytes(hash_bytes(hash, r->key), r->value);
    return r->header_count > 0 ? hash_bytes(hash, r->headers) : hash;
}

struct ledger_record *ledger_record(const struct ledger *l, uint64_t id)
{
    if (id >= INTERNAL_ID_MIN) return &l->internal[id - INTERNAL_ID_MIN];

    CHECK(id < l->record_count);
    return &l->records[id];
}

uint32_t ledger_key(const struct ledger_batch *batch, uint32_t place)
{
    return batch->first_id >= INTERNAL_ID_MIN ? batch->key : history_key(batch->first_id + place);
}

static const struct ledger_number *add_internal(struct ledger_log *log, const struct record *r)
{
    struct ledger *l = log->ledger;
    uint64_t key_hash = hash_bytes(0, r->key);
    const struct ledger_number *key = find_number(l->keys, key_hash);
    if (key == NULL) key = add_number(&l->keys, key_hash);

    const struct ledger_number *n = add_number(&l->internal_ids, hash_record(r));
    l->internal = grown32(l->internal, n->number, &l->internal_capacity, sizeof l->internal[0]);
    l->internal[n->number] = (struct ledger_record){.produced_to = log, .key = key->number};
    l->counts.internal_records++;
    return n;
}

static bool next_internal(struct ledger_parser *p, struct ledger_batch *out)
{
    struct record r;
    while (kafka_record_next(&p->cursor, &r)) {
        const struct ledger_number *n = find_number(p->ledger->internal_ids, hash_record(&r));
        if (n == NULL && p->log != NULL && p->log->is_internal) n = add_internal(p->log, &r);
        if (n == NULL) continue;

        *out = (struct ledger_batch){.first_id = INTERNAL_ID_MIN + n->number,
                                     .base_offset = r.offset,
                                     .records = 1,
                                     .tombstones = r.value.data == NULL,
                                     .is_keyed = r.key.data != NULL,
                                     .key = p->ledger->internal[n->number].key};
        return true;
    }
    return false;
}

/* A dead letter may have the value of a producer's record, but it has more headers. */
static bool parse_produced(const struct ledger_parser *p, struct ledger_batch *out)
{
    const char *why = NULL;
    struct record_cursor cursor = p->cursor;
    if (cursor.header.last_offset_delta >= HISTORY_BATCH_RECORDS_MAX) return false;

    *out = (struct ledger_batch){.first_id = history_ids_of(p->batch, &why),
                                 .base_offset = cursor.header.base_offset};
    if (out->first_id >= p->ledger->record_count) return false;
    struct record record;
    while (kafka_record_next(&cursor, &record)) {
        if (record.header_count > 1) return false;
        uint16_t bit = (uint16_t)(1u << record.offset_delta);
        out->records |= bit;
        if (record.value.data == NULL) out->tombstones |= bit;
        out->is_keyed = record.key.size == 1;
    }
    return true;
}

struct ledger_parser ledger_parser(const struct ledger *l, struct slice batch,
                                   struct ledger_log *log)
{
    struct ledger_parser p = {.ledger = l, .log = log, .batch = batch};
    p.is_done = p.is_corrupt = kafka_batch_check_crc(batch) != BATCH_OK;
    if (p.is_corrupt) return p;

    p.cursor = compressed_records(batch);
    p.is_done = batch_is_control(&p.cursor.header);
    return p;
}

bool ledger_parse_next(struct ledger_parser *p, struct ledger_batch *out)
{
    if (p->is_done) return false;

    p->is_done = !p->is_internal && parse_produced(p, out);
    p->is_internal = !p->is_done;
    return p->is_done || next_internal(p, out);
}

void records_close(struct ledger *l)
{
    close_numbers(&l->internal_ids);
    close_numbers(&l->keys);
    free(l->internal);
    free(l->records);
}
