#include "cli/records/consume_unreadable.h"

#include <stdlib.h>
#include <string.h>

/* metadata.h has a macro of this name for its own partitions. */
#undef EACH_PARTITION

#include "cli/base/clock.h"
#include "cli/client/command_config.h"
#include "cli/client/queries/leaders.h"
#include "common/base/min_max.h"
#include "proto/kafka/kafka_compress.h"
#include "proto/msg/data/fetch.h"

#define TIMEOUT_MS 500
#define IDLE_INTERVAL_MS 2000
#define BUSY_INTERVAL_MS 10000
#define PAUSE_FACTOR 20 /* The consumer gets at least this many times the duration of a search. */
#define ATTEMPTS_MAX 10
#define FETCH_VERSION 12
#define FETCH_PARTITION_BYTES \
    (32 * 1024) /* The first partition with a batch gets it in any case. */
#define FETCH_BYTES (1024 * 1024) /* As in the consumer's own fetches. */
#define ONE_BATCH "max.partition.fetch.bytes=1"
#define PLAIN_MAX_BYTES ((size_t)64 * 1024 * 1024) /* A larger batch counts as readable. */

struct search {
    const struct consume_options *o;
    struct read_partition **partitions; /* By metadata_index(); NULL: it is not searched. */
    bool is_idle;
    bool is_at_gap;  /* Only a batch that the consumer has read in part is checked. */
    int64_t refused; /* An offset in a batch that librdkafka could not decompress; -1: none. */
    int status;
};

/* librdkafka reads only the first member of gzip. Each member ends with its own size, so this
 * misses only empty members before the last one. */
static bool is_one_member(struct slice stream, size_t plain_size)
{
    uint32_t size;
    memcpy(&size, stream.data + stream.size - sizeof size, sizeof size);
    return le32toh(size) == plain_size;
}

static bool decompress(enum batch_codec codec, struct slice stream, struct writer *plain)
{
    struct decompressor *d = decompressor_new();
    enum decompress_status status = DECOMPRESS_MORE;
    bool begins_empty = false; /* A chunk of gzip ends with its member. */
    decompressor_begin(d, codec, stream, false);
    while (status == DECOMPRESS_MORE && writer_ok(plain)) {
        struct slice chunk;
        status = decompressor_next(d, PLAIN_MAX_BYTES, &chunk);
        write_slice(plain, chunk);
        begins_empty |= plain->size == 0;
    }
    decompressor_free(d);
    plain->bad |= status == DECOMPRESS_NEEDS_MEMORY;
    return status == DECOMPRESS_END &&
           (codec != BATCH_CODEC_GZIP || (!begins_empty && is_one_member(stream, plain->size)));
}

enum readability {
    READABLE,
    UNREADABLE,
    /* librdkafka loops forever in a cut gzip stream, and fails an assertion if a stream has no
     * content. It then withholds the earlier batches of the same fetch. */
    BLOCKING,
};

static enum readability readability_of(struct slice batch, const struct record_batch_header *h,
                                       int64_t refused)
{
    struct slice records = slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE);
    if (batch_codec(h) == BATCH_CODEC_NONE) return READABLE; /* Every leader has checked it. */
    if (kafka_batch_check_crc(batch) != BATCH_OK) return READABLE; /* librdkafka reports that. */
    if (h->base_offset <= refused && refused <= batch_last_offset(h)) return UNREADABLE;

    struct writer plain = writer_with(PLAIN_MAX_BYTES);
    bool is_read = decompress(batch_codec(h), records, &plain);
    struct record_cursor cursor = kafka_records_of(writer_slice(&plain), h);
    struct record record;
    while (is_read && kafka_record_next(&cursor, &record)) continue;
    is_read = is_read && record_cursor_ok(&cursor) && reader_left(&cursor.in) == 0;
    is_read |= !writer_ok(&plain);
    bool is_blocking = batch_codec(h) == BATCH_CODEC_GZIP || plain.size == 0;
    writer_close(&plain);
    return is_read ? READABLE : is_blocking ? BLOCKING : UNREADABLE;
}

static int report(const struct consume_options *o, const struct read_partition *p,
                  const struct record_batch_header *h)
{
    long long last = batch_last_offset(h);
    char *advice =
        o->group != NULL
            ? format_text("stop the group's members and run `jackdaw groups reset %s %s-%d "
                          "--to-offset %lld --execute`",
                          o->group, p->topic, p->index, last + 1)
            : format_text("run `jackdaw consume %s --partition %d --offset %lld`", p->topic,
                          p->index, last + 1);
    const char *first = p->withheld_bytes > 0 ? "some records before it are not printed, so first "
                                                "repeat the command with `-X " ONE_BATCH "`; "
                                              : "";
    int status = fail("%s-%d: cannot read the batch at offsets %lld to %lld: its compressed "
                      "records are faulty, too large, or in an unusual format; %sto skip the "
                      "batch, %s",
                      p->topic, p->index, (long long)h->base_offset, last, first, advice);
    free(advice);
    return status;
}

/* Passes the batches that give the consumer no record, and checks the first other one. A consumer
 * of committed records that waits at a readable transaction has skipped it as aborted.
 * After a readable batch, the search continues for a blocking one, as far as a fetch reaches. */
static void check_batches(struct search *s, struct read_partition *p, struct slice rest)
{
    struct slice batch;
    struct record_batch_header h;
    while (p->searched >= 0 && s->status == EXIT_OK && kafka_batch_next(&rest, &batch, &h)) {
        if (batch_last_offset(&h) < p->searched) continue;
        if (s->is_at_gap && h.base_offset >= p->next) {
            p->searched = -1;
            return;
        }
        bool has_records = h.record_count > 0 && !batch_is_control(&h);
        bool may_be_aborted = s->o->committed && batch_is_transactional(&h);
        if (has_records && may_be_aborted && !s->is_idle) return;

        enum readability found = has_records ? readability_of(batch, &h, s->refused) : READABLE;
        if (found == BLOCKING || (found == UNREADABLE && p->withheld_bytes == 0))
            s->status = report(s->o, p, &h);
        if (p->withheld_bytes > 0 || (has_records && !may_be_aborted))
            p->withheld_bytes += batch.size;
        p->searched = p->withheld_bytes < FETCH_BYTES ? batch_last_offset(&h) + 1 : -1;
    }
}

static const void *build_fetch(struct leader_query *q, const struct partition_info *const *list,
                               size_t count)
{
    const struct search *s = q->context;
    struct fetch_request *request = pool_take(&q->pool, 1, sizeof *request);
    struct fetch_request_partition *parts = pool_take(&q->pool, count, sizeof *parts);
    kafka_defaults(&schema_fetch_request, request);
    request->max_bytes = FETCH_BYTES;
    if (s->o->committed) request->isolation_level = FETCH_READ_COMMITTED;
    for (size_t i = 0; i < count; i++) {
        kafka_defaults(&schema_fetch_request_partition, &parts[i]);
        parts[i].partition = list[i]->number;
        parts[i].fetch_offset = s->partitions[metadata_index(q->metadata, list[i])]->searched;
        parts[i].partition_max_bytes = s->is_idle ? FETCH_BYTES : FETCH_PARTITION_BYTES;
    }
    for (size_t i = 0, size = 0; i < count; i += size) {
        size = leaders_same_topic(list + i, count - i);
        *POOL_ADD(&q->pool, request->topics) = (struct fetch_request_topic){
            .topic = slice_of_text(list[i]->topic->name), .partitions = {parts + i, (int32_t)size}};
    }
    return request;
}

static void read_fetch(struct leader_query *q, const void *message)
{
    struct search *s = q->context;
    const struct fetch_response *response = message;
    EACH (t, response->responses) {
        EACH (p, t->partitions) {
            int64_t index = leaders_answer(q, t->topic, p->partition_index, p->error_code);
            if (index >= 0)
                check_batches(s, s->partitions[index],
                              slice_of(p->records.data, p->records.size_bytes));
        }
    }
}

/* The consumer starts a number of offsets before the end. */
static bool is_at_tail(const struct read_partition *p)
{
    return p->next <= RD_KAFKA_OFFSET_TAIL_BASE;
}

/* A partition that has delivered nothing has no offset yet. */
static void find_starts(struct metadata *m, struct admin *a, struct search *s, bool *is_open)
{
    bool *is_wanted = pool_take(&m->pool, m->partition_count, sizeof *is_wanted);
    int64_t *starts = pool_take(&m->pool, m->partition_count, sizeof *starts);
    int64_t *ends = pool_take(&m->pool, m->partition_count, sizeof *ends);
    bool has_any = false, has_tail = false;
    for (size_t i = 0; i < m->partition_count; i++) {
        const struct read_partition *p = s->partitions[i];
        is_wanted[i] = is_open[i] && p->next < 0 && p->searched == higher(s->refused, 0);
        has_any |= is_wanted[i];
        has_tail |= is_wanted[i] && is_at_tail(p) && s->refused < 0;
    }
    if (has_any) (void)leaders_offsets(m, a, POSITION_START, is_wanted, starts, 0);
    if (has_tail) (void)leaders_offsets(m, a, POSITION_END, is_wanted, ends, 0);
    for (size_t i = 0; i < m->partition_count; i++) {
        struct read_partition *p = s->partitions[i];
        if (!is_wanted[i]) continue;
        if (has_tail && is_at_tail(p)) {
            is_open[i] = ends[i] > 0;
            if (!is_open[i]) continue;
            p->searched = ends[i] - (RD_KAFKA_OFFSET_TAIL_BASE - p->next);
        }
        p->searched = higher(p->searched, higher(starts[i], 0));
    }
}

/* Begins the search of a partition again if it has advanced. Returns whether it has. */
static bool follow(struct read_partition *p)
{
    if (p->watched == p->next) return false;

    p->watched = p->next;
    p->withheld_bytes = 0;
    bool has_start = p->next == RD_KAFKA_OFFSET_BEGINNING || is_at_tail(p);
    p->searched = p->next >= 0 ? p->next : has_start ? 0 : -1;
    return true;
}

struct partition_list {
    struct read_partition **items;
    size_t count;
};

static size_t withheld_bytes_of(struct partition_list list)
{
    size_t bytes = 0;
    for (size_t i = 0; i < list.count; i++) bytes += list.items[i]->withheld_bytes;
    return bytes;
}

/* A failed request is no error: the next search repeats it. */
static int search(struct admin *a, struct partition_list list, struct search s)
{
    if (list.count == 0 || command_config()->unsupported != NULL) return EXIT_OK;

    struct strings topics = {0};
    for (size_t i = 0; i < list.count; i++) {
        if (i == 0 || strcmp(list.items[i - 1]->topic, list.items[i]->topic) != 0)
            strings_add(&topics, list.items[i]->topic);
    }
    struct metadata m = {0};
    s.status = EXIT_OK;
    admin_forget(a);
    if (metadata_read_brief(&m, a, &topics) && m.partition_count > 0) {
        bool *is_open = pool_take(&m.pool, m.partition_count, sizeof *is_open);
        s.partitions = pool_take(&m.pool, m.partition_count, sizeof *s.partitions);
        EACH_BROKER (&m, b) admin_set_address(a, b->id, slice_of_text(b->host), b->port);
        for (size_t i = 0; i < list.count; i++) {
            const struct partition_info *info =
                metadata_partition(&m, slice_of_text(list.items[i]->topic), list.items[i]->index);
            if (info == NULL) continue;
            s.partitions[metadata_index(&m, info)] = list.items[i];
            is_open[metadata_index(&m, info)] = true;
        }
        find_starts(&m, a, &s, is_open);
        struct leader_query q = {.api = API_RANGE(fetch, FETCH_VERSION, FETCH_VERSION),
                                 .build = build_fetch,
                                 .read = read_fetch,
                                 .context = &s};
        (void)leaders_ask(&m, a, &q, is_open, 0);
    }
    metadata_close(&m);
    strings_close(&topics);
    return s.status;
}

void unreadable_init(struct unreadable_search *s, const char *bootstrap)
{
    *s = (struct unreadable_search){.searched_ms = clock_ms()};
    admin_init(&s->admin, bootstrap, TIMEOUT_MS);
}

int unreadable_search_in(struct unreadable_search *s, struct read_partitions *all,
                         struct read_partition *p)
{
    (void)follow(p);
    if (p->searched < 0) return EXIT_OK;
    return search(&s->admin, (struct partition_list){&p, 1},
                  (struct search){.o = all->o, .is_idle = true, .refused = -1});
}

/* Repeats the search until the leader has answered. */
static int search_from(struct admin *a, struct read_partition *p, int64_t from, struct search s)
{
    int status = EXIT_OK;
    p->searched = from;
    p->withheld_bytes = 0;
    for (int i = 0; i < ATTEMPTS_MAX && status == EXIT_OK && p->searched == from; i++)
        status = search(a, (struct partition_list){&p, 1}, s);
    return status;
}

int unreadable_search_gap(struct unreadable_search *s, struct read_partitions *all,
                          struct read_partition *p)
{
    for (struct read_partition *other = all->table; other != NULL; other = other->hh.next)
        other->has_gaps |= strcmp(other->topic, p->topic) == 0;
    struct search at_gap = {.o = all->o, .is_idle = true, .is_at_gap = true, .refused = -1};
    return search_from(&s->admin, p, p->next, at_gap);
}

int unreadable_name_refused(struct unreadable_search *s, struct read_partitions *all,
                            struct read_partition *p, int64_t offset)
{
    int64_t from = higher(offset, p->next); /* The log may begin inside the batch. */
    return search_from(&s->admin, p, from,
                       (struct search){.o = all->o, .is_idle = true, .refused = offset});
}

int unreadable_maybe_search(struct unreadable_search *s, struct read_partitions *all, bool is_idle)
{
    uint64_t began_ms = clock_ms(), pause_ms = is_idle ? IDLE_INTERVAL_MS : BUSY_INTERVAL_MS;
    if (is_idle && s->has_more) pause_ms = 0;
    if (began_ms < s->searched_ms + pause_ms + s->took_ms * PAUSE_FACTOR) return EXIT_OK;

    struct partition_list list = {get_memory((HASH_COUNT(all->table) + 1) * sizeof *list.items), 0};
    for (struct read_partition *p = all->table; p != NULL; p = p->hh.next) {
        bool has_advanced = follow(p) && !is_idle;
        if (p->is_assigned && !p->is_done && !has_advanced && p->searched >= 0 &&
            p->next != RD_KAFKA_OFFSET_INVALID)
            list.items[list.count++] = p;
    }
    size_t before = withheld_bytes_of(list);
    int status = search(&s->admin, list,
                        (struct search){.o = all->o, .is_idle = is_idle, .refused = -1});
    s->has_more = withheld_bytes_of(list) > before;
    free(list.items);
    s->searched_ms = clock_ms();
    s->took_ms = s->searched_ms - began_ms;
    return status;
}
