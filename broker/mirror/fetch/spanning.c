#include "broker/mirror/fetch/spanning.h"

#include "broker/mirror/fetch/compare.h"
#include "broker/partition/read/batch_reader.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "common/base/hash_table.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "proto/records/txn_marker.h"

#define CHUNK_BYTES (1u << 20)
#define TURN_BYTES (2u << 20)
#define FIRST_WINDOW 256 /* Offsets. */

struct spanning_producer {
    int64_t id;
    int64_t first_offset; /* In this window, of its batches after its last marker; -1: none. */
    bool is_settled;      /* No earlier window has a batch of that transaction. */
    UT_hash_handle hh;
};

struct spanning_search {
    struct partition *partition;
    struct batch_reader reader;
    struct spanning_producer *producers;
    struct spanning_result result;
    int64_t from, next, limit; /* The window. The first one is the tail. */
};

static void on_readable(void *partition)
{
    partition_mark_changed(partition);
}

struct spanning_search *spanning_open(struct partition *p, int64_t cut)
{
    struct spanning_search *s = zeroed(sizeof *s);
    s->partition = p;
    s->from = s->next = cut;
    s->limit = journal_assigned(p->journal);
    s->result = (struct spanning_result){SPANNING_GOES_ON, cut, cut, false};
    if (journal_written(p->journal) < s->limit) s->result.state = SPANNING_FAILED;
    batch_reader_init(&s->reader, p, CHUNK_BYTES, on_readable, p);
    s->reader.fails_only_if_lost = true;
    return s;
}

void spanning_close(struct spanning_search *s)
{
    if (s == NULL) return;

    struct spanning_producer *x = s->producers, *next;
    HASH_CLEAR(hh, s->producers);
    for (; x != NULL; x = next) {
        next = x->hh.next;
        free(x);
    }
    batch_reader_close(&s->reader);
    free(s);
}

/* A producer's first batch in the tail decides. The bucket itself removes the objects of a
 * transaction that the tail aborts (broker/tier/recovery/rewind.h). */
static void add_producer(struct spanning_search *s, const struct read_batch *b)
{
    struct txn_marker marker;
    struct spanning_producer *x = zeroed(sizeof *x);
    x->id = b->header.producer_id;
    x->first_offset = -1;
    x->is_settled = batch_is_control(&b->header)
                        ? !txn_marker_read(b->bytes, &marker) || !marker.is_commit
                        : b->header.base_sequence == 0;
    HASH_ADD(hh, s->producers, id, sizeof x->id, x);
}

static void note_batch(struct spanning_search *s, const struct read_batch *b)
{
    const struct record_batch_header *h = &b->header;
    if (!batch_is_transactional(h)) return;

    struct spanning_producer *x = NULL;
    HASH_FIND(hh, s->producers, &h->producer_id, sizeof h->producer_id, x);
    if (s->from == s->result.cut) {
        if (x == NULL) add_producer(s, b);
    } else if (x != NULL && batch_is_control(h)) {
        x->first_offset = -1;
        x->is_settled = true;
    } else if (x != NULL && x->first_offset < 0) {
        x->first_offset = h->base_offset;
        x->is_settled |= h->base_sequence == 0;
    }
}

/* Returns whether an earlier window is needed. */
static bool end_window(struct spanning_search *s)
{
    for (struct spanning_producer *x = s->producers, *next; x != NULL; x = next) {
        next = x->hh.next;
        if (x->first_offset >= 0 && x->first_offset < s->result.first_offset)
            s->result.first_offset = x->first_offset;
        x->first_offset = -1;
        if (!x->is_settled) continue;
        HASH_DELETE(hh, s->producers, x);
        free(x);
    }
    return s->producers != NULL && s->from > partition_log_start(s->partition);
}

static void begin_earlier_window(struct spanning_search *s)
{
    int64_t size = s->result.cut - s->from + FIRST_WINDOW;
    s->limit = s->from;
    s->from = s->next = s->from > size ? s->from - size : 0;
}

static void on_failure(struct spanning_search *s, enum batch_failure failure)
{
    struct partition *p = s->partition;
    int64_t offset = s->next;
    if (failure == BATCH_FAILURE_CORRUPT && offset < journal_start(p->journal))
        offset = journal_start(p->journal);
    if (!compare_is_lost(p, offset, failure)) {
        s->result.state = SPANNING_FAILED;
        return;
    }
    log_burst(p->host->env, LOG_WARN,
              "%s-%d: the batch at offset %lld is lost or corrupt: copying all that the source has "
              "again; older records may include a part of a transaction that spans offset %lld",
              p->topic, p->key.partition, (long long)offset, (long long)s->result.cut);
    (void)end_window(s);
    s->result.state = SPANNING_DONE;
    s->result.has_lost_batch = true;
}

void spanning_advance(struct spanning_search *s)
{
    if (s == NULL) return;

    if (s->result.state == SPANNING_WAITS) s->result.state = SPANNING_GOES_ON;
    for (size_t bytes = 0; s->result.state == SPANNING_GOES_ON && bytes < TURN_BYTES;) {
        struct read_batch b;
        enum batch_read read = batch_reader_next(&s->reader, s->next, s->limit, &b);
        if (read == BATCH_READ_WAIT) {
            s->result.state = SPANNING_WAITS;
        } else if (read == BATCH_READ_END) {
            if (end_window(s)) {
                begin_earlier_window(s);
            } else {
                s->result.state = SPANNING_DONE;
            }
        } else if (read == BATCH_READ_FAILED) {
            on_failure(s, s->reader.failure);
        } else if (kafka_batch_check_crc(b.bytes) != BATCH_OK) {
            on_failure(s, s->reader.chunk.is_remote ? BATCH_FAILURE_BUCKET : BATCH_FAILURE_CORRUPT);
        } else {
            note_batch(s, &b);
            s->next = batch_last_offset(&b.header) + 1;
            bytes += b.bytes.size;
        }
    }
    if (s->result.state == SPANNING_DONE) batch_reader_trim(&s->reader);
}

struct spanning_result spanning_result_of(const struct spanning_search *s)
{
    return s != NULL ? s->result : (struct spanning_result){SPANNING_DONE, -1, -1, false};
}
