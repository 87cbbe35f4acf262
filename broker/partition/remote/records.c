/* Reads records from the cache, and decides what is read ahead. */
#include <string.h>

#include "broker/partition/remote/locate.h"
#include "broker/partition/steps/tier.h"
#include "common/base/check.h"

#define RETRY_MS 1000
#define PARTS_MAX 64   /* A read takes records from so many chunks. */
#define AHEAD_CHUNKS 8 /* Of the largest size. */
#define AHEAD_GROWTH 4 /* A reader gets this multiple of what it has read so far. */
#define AHEAD_STEPS 64 /* Chunks or objects, however small they are. */

/* How much a reader requests. */
struct pace {
    struct remote_stream *stream;
    uint64_t share_bytes;
    uint64_t ahead_bytes;
    uint64_t chunk_bytes;
};

/* The result of a read, before it is copied. */
struct gathered {
    struct slice parts[PARTS_MAX];
    uint32_t part_count;
    uint64_t max_bytes;
    bool is_at_local_start;
    struct buf *whole; /* The only part is all of this chunk. */
    struct journal_range range;
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- Read-ahead ---- */

static struct remote_stream *stream_at(struct partition *p, int64_t offset)
{
    struct remote_stream *streams = remote_reads_of(p)->streams, *oldest = streams;
    for (struct remote_stream *s = streams; s < streams + REMOTE_STREAMS_MAX; s++) {
        if (s->used_ms != 0 && s->offset <= offset && offset <= s->end) return s;
        if (s->used_ms < oldest->used_ms) oldest = s;
    }
    *oldest = (struct remote_stream){.offset = offset, .end = offset};
    return oldest;
}

/* A reader that looks at a few records costs one request of the size that it has asked for. With
 * many readers, each chunk is read in one fetch, so that none is evicted half read. */
static void set_sizes(struct pace *pace, const struct partition *p, uint32_t max_bytes)
{
    uint64_t read_bytes = p->host->options->tier.read_bytes;
    uint64_t wanted = smaller(max_bytes, read_bytes);
    uint64_t ahead = smaller(AHEAD_GROWTH * pace->stream->bytes, AHEAD_CHUNKS * read_bytes);
    ahead = smaller(ahead, pace->share_bytes / 2); /* The last chunk may end beyond it. */
    pace->chunk_bytes = ahead / 2 > wanted ? smaller(ahead / 2, read_bytes) : wanted;
    pace->ahead_bytes = wanted <= pace->share_bytes / 2 ? ahead : 0;
}

static void read_ahead(struct partition *p, int64_t offset, const struct pace *pace)
{
    struct locator l = {.partition = p, .mode = LOCATE_AHEAD};
    uint64_t bytes = 0;
    for (uint32_t step = 0; step < AHEAD_STEPS && bytes < pace->ahead_bytes; step++) {
        enum remote_result result = locate_block(&l, &offset, LOCATE_ANY_TIME);
        if (result == REMOTE_WAIT && l.entry != NULL) { /* For the index. */
            bytes += l.entry->bytes;
            offset = l.entry->end_offset;
            continue;
        }
        struct item *chunk = NULL;
        if (result == REMOTE_OK) (void)locate_chunk(&l, pace->chunk_bytes, &chunk);
        if (chunk == NULL) return;
        const struct object_block *last = &chunk->blocks[chunk->slot_count - 1];
        bytes += last->at + last->size - l.block->at;
        offset = last->end_offset;
    }
}

/* ---- Reading ---- */

static bool is_throttled(struct partition *p)
{
    struct throttle *t = &p->host->throttles[THROTTLE_TIER_FETCH];
    uint64_t now_ms = env_now_ms(p->host->env);
    if (throttle_is_open(t, now_ms)) return false;

    uint64_t user = (uint64_t)p->key.partition * RPC_SHARDS_MAX + p->host->env->actor;
    remote_reads_wake_at(p, throttle_retry_ms(t, user, now_ms));
    return true;
}

static enum remote_result prepare(struct locator *l, const struct remote_request *q,
                                  struct pace *pace)
{
    struct partition *p = l->partition;
    CHECK(partition_is_remote(p, q->offset));
    if (p->host->tier.cache == NULL) return locate_manifest(l, q->offset);

    struct remote_stream *stream = pace->stream = stream_at(p, q->offset);
    pace->share_bytes = remote_cache_share(p->host->tier.cache, stream->used_ms);
    stream->used_ms = env_now_ms(p->host->env);
    set_sizes(pace, p, q->max_bytes);
    int64_t offset = q->offset;
    struct item *chunk;
    enum remote_result result = locate_block(l, &offset, LOCATE_ANY_TIME);
    if (result == REMOTE_OK) result = locate_chunk(l, pace->chunk_bytes, &chunk);
    if (result == REMOTE_OK) return is_throttled(p) ? REMOTE_WAIT : REMOTE_OK;
    if (result != REMOTE_WAIT) return result;

    p->host->tier.counters.cache_misses += !stream->has_waited;
    stream->has_waited = true;
    /* It would renew the chunks that were read ahead, whose memory a needed one may wait for. */
    if (!remote_cache_is_overbooked(p->host->tier.cache)) read_ahead(p, offset, pace);
    return REMOTE_WAIT;
}

enum remote_result remote_prepare(struct partition *p, const struct remote_request *q)
{
    struct locator l = {.partition = p, .mode = LOCATE_NEEDED};
    struct pace pace = {0};
    return prepare(&l, q, &pace);
}

static void take(struct gathered *g, struct slice bytes, int64_t end_offset)
{
    struct slice *last = g->part_count > 0 ? &g->parts[g->part_count - 1] : NULL;
    if (last != NULL && last->data + last->size == bytes.data) {
        last->size += bytes.size;
    } else {
        CHECK(g->part_count < PARTS_MAX);
        g->parts[g->part_count++] = bytes;
    }
    g->range.size += (uint32_t)bytes.size;
    g->range.end_offset = end_offset;
}

/* Returns false if the read ends within the block. */
static bool take_block(struct gathered *g, const struct remote_request *q, struct slice rest,
                       const struct object_block *block, int64_t local_start)
{
    struct journal_range *range = &g->range;
    bool fits = range->size + rest.size <= g->max_bytes && block->end_offset <= local_start;
    if (range->size > 0 && fits) {
        take(g, rest, block->end_offset);
        return true;
    }
    struct slice batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h)) {
        if (batch_last_offset(&h) < q->offset) continue;
        bool is_first = range->size == 0;
        /* A follower's high watermark may be below the end of the object. */
        g->is_at_local_start = h.base_offset >= local_start;
        if (g->is_at_local_start) return false;
        if (range->size + batch.size > g->max_bytes && !(is_first && q->at_least_one)) return false;
        if (is_first) range->first_offset = h.base_offset;
        if (is_first) range->first_size = (uint32_t)batch.size;
        take(g, batch, batch_last_offset(&h) + 1);
    }
    return rest.size == 0;
}

/* Those that begin below `first_min` were visited with the object before (is_same_history()). */
static void visit_aborted(const struct object_index *index, const struct remote_request *q,
                          const struct journal_range *range, int64_t first_min)
{
    if (q->visit == NULL || range->size == 0) return;

    for (uint32_t i = 0; i < index->aborted_count; i++) {
        const struct aborted_txn *txn = &index->aborted[i];
        if (txn->first_offset >= range->end_offset) return;
        if (txn->first_offset >= first_min && txn->last_offset >= range->first_offset)
            q->visit(q->arg, txn);
    }
}

/* Takes batches from l->block on. Returns false if the read ends within the object. */
static bool take_object(struct gathered *g, const struct remote_request *q, struct locator *l)
{
    int64_t local_start = journal_start(l->partition->journal);
    for (; l->block < l->index->blocks + l->index->block_count; l->block++) {
        struct item *chunk;
        if (g->part_count == PARTS_MAX || locate_chunk(l, 0, &chunk) != REMOTE_OK) return false;
        const uint8_t *data = chunk->records->data + (l->block->at - chunk->blocks[0].at);
        if (!take_block(g, q, slice_of(data, l->block->size), l->block, local_start)) return false;
        if (l->block->at != chunk->blocks[chunk->slot_count - 1].at) continue;
        remote_cache_spend(chunk);
        /* A large chunk is a response of its own, without a copy. */
        bool is_whole = g->part_count == 1 && g->range.size == chunk->records->size;
        if (is_whole && g->range.size >= l->partition->host->options->tier.read_bytes / 2) {
            g->whole = chunk->records;
            return false;
        }
    }
    return true;
}

static bool lists(const struct object_index *index, const struct aborted_txn *txn)
{
    for (uint32_t i = 0; i < index->aborted_count; i++) {
        const struct aborted_txn *other = &index->aborted[i];
        if (other->first_offset > txn->first_offset) return false;
        if (other->first_offset == txn->first_offset && other->producer_id == txn->producer_id)
            return other->last_offset == txn->last_offset;
    }
    return false;
}

/* Whether both objects list the same aborted transactions across `offset`. If not, the response
 * ends there. After a reset of the log, a marker may be lost, and a client would skip its
 * producer's later transactions. After a lost object, a beginning may be, and it would get aborted
 * records. */
static bool is_same_history(const struct object_index *before, const struct object_index *after,
                            int64_t offset)
{
    if (CANARY(tier_joins_histories) || CANARY(tier_leaves_unended)) return true;

    for (uint32_t i = 0; i < before->aborted_count; i++) {
        const struct aborted_txn *txn = &before->aborted[i];
        if (txn->last_offset >= offset && !lists(after, txn)) return false;
    }
    for (uint32_t i = 0; i < after->aborted_count && after->aborted[i].first_offset < offset; i++) {
        if (!lists(before, &after->aborted[i])) return false;
    }
    return true;
}

static void gather(struct gathered *g, const struct remote_request *q, struct locator *l)
{
    l->mode = LOCATE_CACHED;
    for (;;) {
        int64_t first_min = g->range.size > 0 ? g->range.end_offset : INT64_MIN;
        bool continues = take_object(g, q, l);
        visit_aborted(l->index, q, &g->range, first_min);
        int64_t offset = l->entry->end_offset;
        const struct object_index *before = l->index;
        if (!continues || locate_block(l, &offset, LOCATE_ANY_TIME) != REMOTE_OK) return;
        if (q->visit != NULL && !is_same_history(before, l->index, offset)) return;
    }
}

/* Parts of chunks are copied. A client that does not read would otherwise keep whole chunks, which
 * the limit on responses does not count. */
static struct buf *copy_of(const struct gathered *g)
{
    struct buf *b = buf_new(g->range.size);
    for (uint32_t i = 0; i < g->part_count; i++) {
        memcpy(b->data + b->size, g->parts[i].data, g->parts[i].size);
        b->size += (uint32_t)g->parts[i].size;
    }
    CHECK(b->size == g->range.size);
    return b;
}

static enum remote_result retry_later(struct partition *p)
{
    if (p->host->tier.cache != NULL) remote_reads_wake_at(p, env_now_ms(p->host->env) + RETRY_MS);
    return REMOTE_WAIT;
}

enum remote_result remote_read(struct partition *p, const struct remote_request *q,
                               struct buf **out, struct journal_range *range)
{
    *out = NULL;
    *range = (struct journal_range){0};
    struct locator l = {.partition = p, .mode = LOCATE_NEEDED};
    struct pace pace = {0};
    enum remote_result result = prepare(&l, q, &pace);
    if (result == REMOTE_FAILED && q->fails_only_if_lost && !l.is_lost) return retry_later(p);
    if (result != REMOTE_OK) return result;

    struct throttle *throttle = &p->host->throttles[THROTTLE_TIER_FETCH];
    uint64_t now_ms = env_now_ms(p->host->env);
    if (!remote_cache_count_copy(p->host->tier.cache, 0)) {
        remote_reads_wake_at(p, now_ms + 1);
        return REMOTE_WAIT;
    }
    struct gathered g = {.max_bytes = smaller(q->max_bytes, throttle_allowance(throttle, now_ms))};
    gather(&g, q, &l);
    /* Compaction may have left no record between the offset and the local start. */
    if (g.range.size == 0) return g.is_at_local_start ? REMOTE_END : REMOTE_OK;

    *out = g.whole != NULL ? buf_ref(g.whole) : copy_of(&g);
    *range = g.range;
    (void)remote_cache_count_copy(p->host->tier.cache, range->size);
    throttle_spend(throttle, range->size, now_ms);
    struct remote_stream *stream = pace.stream;
    p->host->tier.counters.read_bytes += range->size;
    p->host->tier.counters.cache_hits += !stream->has_waited;
    bool is_sequential = q->offset > stream->offset;
    if (is_sequential) stream->bytes += range->size;
    stream->offset = q->offset;
    stream->end = range->end_offset;
    stream->has_waited = false;
    set_sizes(&pace, p, q->max_bytes);
    read_ahead(p, range->end_offset, &pace);
    return REMOTE_OK;
}
