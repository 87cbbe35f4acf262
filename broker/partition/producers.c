#include "broker/partition/producers.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "common/check.h"
#include "common/crc32c.h"

#define NO_PRODUCER (-1)
#define GONE_MS (10 * 60 * 1000) /* Longer than producers try to have one batch acknowledged. */

#define SNAPSHOT_VERSION 1
#define SNAPSHOT_CRC_AT 2
#define SNAPSHOT_COUNT_AT 6

/* Sequences count from 0 to INT32_MAX and begin again. */
static int32_t add_sequence(int32_t sequence, int32_t count)
{
    return (int32_t)(((int64_t)sequence + count) & INT32_MAX);
}

static struct producer *find(const struct producers *p, int64_t id)
{
    struct producer *found = NULL;
    HASH_FIND(hh, p->by_id, &id, sizeof id, found);
    return found;
}

static int32_t last_sequence(const struct record_batch_header *h)
{
    return add_sequence(h->base_sequence, h->last_offset_delta);
}

/* Returns the index in `refusals`, or PRODUCERS_REFUSALS. */
static uint32_t find_refusal(const struct producers *p, const struct record_batch_header *batch)
{
    for (uint32_t i = 0; i < p->refusal_count && i < PRODUCERS_REFUSALS; i++) {
        const struct producer_refusal *r = &p->refusals[i];
        if (r->id == batch->producer_id && r->epoch == batch->producer_epoch) return i;
    }
    return PRODUCERS_REFUSALS;
}

void producers_refused(struct producers *p, const struct record_batch_header *batch)
{
    if (batch->producer_id == NO_PRODUCER) return;

    uint32_t i = find_refusal(p, batch);
    if (i == PRODUCERS_REFUSALS) {
        p->refusals[p->refusal_count++ % PRODUCERS_REFUSALS] = (struct producer_refusal){
            batch->producer_id, batch->producer_epoch, batch->base_sequence};
    } else if (batch->base_sequence < p->refusals[i].sequence) {
        p->refusals[i].sequence = batch->base_sequence;
    }
}

enum producers_verdict producers_check(const struct producers *p,
                                       const struct record_batch_header *batch,
                                       struct producer_batch *found)
{
    if (batch->producer_id == NO_PRODUCER) return PRODUCERS_NEXT;

    const struct producer *known = find(p, batch->producer_id);
    if (known == NULL) {
        uint32_t i = find_refusal(p, batch);
        bool is_first = i == PRODUCERS_REFUSALS || batch->base_sequence <= p->refusals[i].sequence;
        return is_first ? PRODUCERS_NEXT : PRODUCERS_OUT_OF_ORDER;
    }
    if (batch->producer_epoch < known->epoch) return PRODUCERS_FENCED;
    if (batch->producer_epoch > known->epoch || known->count == 0) {
        return batch->base_sequence == 0 ? PRODUCERS_NEXT : PRODUCERS_OUT_OF_ORDER;
    }

    for (uint32_t i = 0; i < known->count; i++) {
        const struct producer_batch *b = &known->batches[i];
        if (b->first_sequence != batch->base_sequence) continue;
        if (b->last_sequence != last_sequence(batch)) continue;
        *found = *b;
        return PRODUCERS_DUPLICATE;
    }
    int32_t last = known->batches[known->count - 1].last_sequence;
    if (batch->base_sequence == add_sequence(last, 1)) return PRODUCERS_NEXT;
    /* A sequence between the first in the log and the oldest remembered is an old duplicate. */
    int32_t first = known->first_sequence;
    if (first < 0) first = known->batches[0].first_sequence;
    int32_t span = add_sequence(known->batches[0].first_sequence, -first);
    int32_t at = add_sequence(batch->base_sequence, -first);
    return at < span ? PRODUCERS_OLD_DUPLICATE : PRODUCERS_OUT_OF_ORDER;
}

static struct producer *find_or_add(struct producers *p, int64_t id)
{
    struct producer *known = find(p, id);
    if (known != NULL) return known;

    known = malloc(sizeof *known);
    CHECK(known != NULL);
    *known = (struct producer){.id = id,
                               .epoch = -1,
                               .first_sequence = -1,
                               .coordinator_epoch = -1,
                               .txn_first_offset = -1};
    HASH_ADD(hh, p->by_id, id, sizeof known->id, known);
    return known;
}

static void add_batch(struct producer *known, const struct record_batch_header *batch)
{
    if (known->count == 0) known->first_sequence = batch->base_sequence;
    if (known->count == PRODUCERS_BATCHES) {
        memmove(&known->batches[0], &known->batches[1],
                (PRODUCERS_BATCHES - 1) * sizeof known->batches[0]);
        known->count--;
    }
    known->batches[known->count++] = (struct producer_batch){
        .first_sequence = batch->base_sequence,
        .last_sequence = last_sequence(batch),
        .first_offset = batch->base_offset,
        .last_offset = batch_last_offset(batch),
        .timestamp_ms = batch->max_timestamp,
    };
}

void producers_note(struct producers *p, const struct record_batch_header *batch)
{
    if (batch->producer_id < 0 || batch->producer_epoch < 0) return;
    if (batch->base_sequence < 0 && !batch_is_transactional(batch)) return;

    struct producer *known = find_or_add(p, batch->producer_id);
    bool is_data = !batch_is_control(batch);
    /* Data has a lower epoch only if the leader had forgotten the producer. */
    if (is_data ? batch->producer_epoch != known->epoch : batch->producer_epoch > known->epoch) {
        known->epoch = batch->producer_epoch;
        known->count = 0;
    }
    bool has_sequence = is_data && batch->base_sequence >= 0;
    if (has_sequence) add_batch(known, batch);
    if (has_sequence || (known->count == 0 && batch->producer_epoch == known->epoch))
        known->last_offset = batch_last_offset(batch);
    known->timestamp_ms = batch->max_timestamp;
    known->gone_ms = 0;

    /* Compaction empties only batches of ended transactions, whose markers may be gone. */
    bool opens = is_data && batch_is_transactional(batch) && batch->record_count > 0;
    if (opens && known->txn_first_offset < 0) {
        known->txn_first_offset = batch->base_offset;
        DL_APPEND(p->open, known);
    }
}

int64_t producers_note_marker(struct producers *p, const struct record_batch_header *batch,
                              const struct txn_marker *marker)
{
    CHECK(batch_is_control(batch));

    producers_note(p, batch);
    struct producer *known = find(p, batch->producer_id);
    if (known == NULL) return -1;

    int64_t first_offset = known->txn_first_offset;
    if (first_offset >= 0) DL_DELETE(p->open, known);
    known->txn_first_offset = -1;
    known->coordinator_epoch = marker->coordinator_epoch;
    return first_offset;
}

struct producer_txn producers_transaction(const struct producers *p, int64_t id)
{
    const struct producer *known = find(p, id);
    if (known == NULL) return (struct producer_txn){-1, -1, -1};
    return (struct producer_txn){known->epoch, known->coordinator_epoch, known->txn_first_offset};
}

int64_t producers_first_open(const struct producers *p)
{
    return p->open != NULL ? p->open->txn_first_offset : -1;
}

static const struct producer_batch *last_batch(const struct producer *known)
{
    static const struct producer_batch none = {-1, -1, -1, -1, -1};
    return known->count > 0 ? &known->batches[known->count - 1] : &none;
}

static bool is_expired(struct producer *known, const struct producers_age *age)
{
    if (known->txn_first_offset >= 0 || known->last_offset >= age->log_start) return false;

    if (known->gone_ms == 0) known->gone_ms = age->now_ms;
    uint64_t gone_ms = age->now_ms - known->gone_ms;
    if (gone_ms >= age->expiry_ms) return true;
    bool is_past = known->timestamp_ms < age->wall_ms;
    uint64_t old_ms = is_past ? (uint64_t)age->wall_ms - (uint64_t)known->timestamp_ms : 0;
    return gone_ms >= GONE_MS && old_ms >= age->expiry_ms;
}

void producers_forget(struct producers *p, const struct producers_age *age)
{
    struct producer *known, *next;
    HASH_ITER(hh, p->by_id, known, next)
    {
        if (!is_expired(known, age)) continue;
        HASH_DEL(p->by_id, known);
        free(known);
    }
}

void producers_observe(void *producers, const struct record_batch_header *header,
                       struct slice batch)
{
    struct txn_marker marker;
    if (batch_is_control(header) && txn_marker_read(batch, &marker))
        (void)producers_note_marker(producers, header, &marker);
    else
        producers_note(producers, header);
}

struct producer_state *producers_list(const struct producers *p, uint32_t *count)
{
    *count = HASH_COUNT(p->by_id);
    if (*count == 0) return NULL;

    struct producer_state *all = calloc(*count, sizeof *all);
    CHECK(all != NULL);
    struct producer_state *to = all;
    for (const struct producer *known = p->by_id; known != NULL; known = known->hh.next) {
        *to++ = (struct producer_state){known->id,
                                        known->epoch,
                                        last_batch(known)->last_sequence,
                                        known->timestamp_ms,
                                        known->coordinator_epoch,
                                        known->txn_first_offset};
    }
    return all;
}

void producers_close(struct producers *p)
{
    struct producer *known, *next;
    HASH_ITER(hh, p->by_id, known, next)
    {
        HASH_DEL(p->by_id, known);
        free(known);
    }
    p->open = NULL;
}

/* ---- Snapshots ---- */

void producers_save(void *producers, struct writer *out)
{
    const struct producers *p = producers;
    size_t begin = out->size;
    write_i16(out, SNAPSHOT_VERSION);
    write_i32(out, 0);
    write_i32(out, (int32_t)HASH_COUNT(p->by_id));
    for (const struct producer *known = p->by_id; known != NULL; known = known->hh.next) {
        const struct producer_batch *last = last_batch(known);
        write_i64(out, known->id);
        write_i16(out, known->epoch);
        write_i32(out, last->last_sequence);
        write_i64(out, last->last_offset);
        write_i32(out, (int32_t)(last->last_offset - last->first_offset));
        write_i64(out, known->timestamp_ms);
        write_i32(out, known->coordinator_epoch);
        write_i64(out, known->txn_first_offset);
    }
    for (const struct producer *known = p->by_id; known != NULL; known = known->hh.next) {
        write_i32(out, known->first_sequence);
    }
    for (const struct producer *known = p->by_id; known != NULL; known = known->hh.next) {
        if (known->count == 0) write_i64(out, known->last_offset);
    }
    if (!writer_ok(out)) return;
    const uint8_t *covered = out->base + begin + SNAPSHOT_COUNT_AT;
    uint32_t crc = crc32c(covered, out->size - begin - SNAPSHOT_COUNT_AT);
    writer_patch_i32(out, begin + SNAPSHOT_CRC_AT, (int32_t)crc);
}

void producers_needs(void *producers, void (*add)(void *arg, int64_t last_offset), void *arg)
{
    const struct producers *p = producers;
    for (const struct producer *known = p->by_id; known != NULL; known = known->hh.next) {
        if (known->last_offset >= 0) add(arg, known->last_offset);
    }
}

static bool restore_one(struct producers *p, struct reader *in)
{
    int64_t id = read_i64(in);
    int16_t epoch = read_i16(in);
    struct producer_batch last = {0};
    last.last_sequence = read_i32(in);
    last.last_offset = read_i64(in);
    int32_t delta = read_i32(in);
    last.timestamp_ms = read_i64(in);
    int32_t coordinator_epoch = read_i32(in);
    int64_t txn_first_offset = read_i64(in);
    if (!reader_ok(in) || id < 0 || epoch < 0 || find(p, id) != NULL) return false;

    struct producer *known = find_or_add(p, id);
    known->epoch = epoch;
    known->coordinator_epoch = coordinator_epoch;
    known->last_offset = last.last_offset;
    known->timestamp_ms = last.timestamp_ms;
    if (txn_first_offset >= 0) {
        known->txn_first_offset = txn_first_offset;
        DL_APPEND(p->open, known);
    }
    if (last.last_sequence < 0) return true;
    if (delta < 0 || last.last_offset < delta) return false;

    last.first_offset = last.last_offset - delta;
    last.first_sequence = add_sequence(last.last_sequence, -delta);
    known->batches[known->count++] = last;
    return true;
}

/* Reads what follows Kafka's entries. The table has the order of the entries. */
static bool restore_trailer(struct producers *p, struct reader *in)
{
    for (struct producer *known = p->by_id; known != NULL; known = known->hh.next) {
        known->first_sequence = read_i32(in);
    }
    for (struct producer *known = p->by_id; known != NULL; known = known->hh.next) {
        if (known->count == 0) known->last_offset = read_i64(in);
    }
    return reader_ok(in) && reader_left(in) == 0;
}

static int by_transaction(const struct producer *a, const struct producer *b)
{
    return (a->txn_first_offset > b->txn_first_offset) -
           (a->txn_first_offset < b->txn_first_offset);
}

bool producers_restore(void *producers, struct slice snapshot)
{
    struct producers *p = producers;
    producers_close(p);
    if (snapshot.data == NULL) return true;

    struct reader in = reader_of(snapshot);
    int16_t version = read_i16(&in);
    uint32_t crc = read_u32(&in);
    if (!reader_ok(&in) || version != SNAPSHOT_VERSION) return false;
    if (crc != crc32c(in.at, reader_left(&in))) return false;
    int32_t count = read_i32(&in);
    if (!reader_ok(&in) || count < 0) return false;
    bool ok = true;
    for (int32_t i = 0; ok && i < count; i++) ok = restore_one(p, &in);
    if (ok && reader_left(&in) > 0) ok = restore_trailer(p, &in);
    DL_SORT(p->open, by_transaction);
    if (!ok) producers_close(p);
    return ok;
}
