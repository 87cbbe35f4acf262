#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/base/args.h"
#include "cli/base/clock.h"
#include "cli/client/client.h"
#include "cli/client/reach.h"
#include "cli/client/where.h"
#include "cli/records/record_json.h"
#include "cli/verbs.h"
#include "common/base/check.h"

#define POLL_MS 100
#define METADATA_TIMEOUT_MS 10000
#define FLUSH_MS 100
#define SILENCE_MS 3000 /* After this time without a response, print the reason. */
#define BACKOFF_MS 200
#define BACKOFF_MAX_MS 2000 /* Retry often until then, and later at this interval. */
#define RETRY_TIMEOUT_MS 15000

enum column {
    COLUMN_TOPIC,
    COLUMN_PARTITION,
    COLUMN_OFFSET,
    COLUMN_TIMESTAMP,
    COLUMN_HEADERS,
    COLUMN_KEY,
    COLUMN_VALUE,
    COLUMN_COUNT,
};

static const char *const column_names[COLUMN_COUNT] = {
    "topic", "partition", "offset", "timestamp", "headers", "key", "value"};

struct consume_options {
    struct where where;
    const char *topic;
    const char *offset;
    const char *print;
    const char *isolation_level; /* NULL: not given. */
    struct strings partitions;
    struct strings extra;
    int64_t count;     /* 0: no end. */
    int64_t timeout_s; /* The longest time without a record; 0: no limit. */
    bool exit_at_end;
    bool committed;
    bool json;
    enum column columns[COLUMN_COUNT];
    size_t column_count;
};

struct consumer {
    const struct consume_options *o;
    rd_kafka_t *rk;
    rd_kafka_queue_t *records;
    rd_kafka_t *offsets_client; /* A second client: its requests do not wait behind fetches. */
    rd_kafka_topic_partition_list_t *assigned;
    bool *at_end;  /* By index in `assigned`. */
    int64_t *next; /* The position of each partition; -1: nothing was read. */
    int end_count;
    uint64_t got;
    uint64_t corrupt_since_ms; /* When a corrupt batch arrived; 0 after a valid record. */
    uint32_t backoff_ms;       /* The wait before the next retry. */
};

static volatile sig_atomic_t interrupted;

static void on_signal(int signal_number)
{
    (void)signal_number;
    interrupted = 1;
}

static bool parse_offset(const char *text, int64_t *out)
{
    if (strcasecmp(text, "beginning") == 0 || strcasecmp(text, "earliest") == 0) {
        *out = RD_KAFKA_OFFSET_BEGINNING;
    } else if (strcasecmp(text, "end") == 0 || strcasecmp(text, "latest") == 0) {
        *out = RD_KAFKA_OFFSET_END;
    } else if (text[0] == '-') {
        if (!number_of(text + 1, 1, INT32_MAX, out)) return false;
        *out = RD_KAFKA_OFFSET_TAIL(*out);
    } else {
        return number_of(text, 0, INT64_MAX, out);
    }
    return true;
}

static int parse_columns(struct consume_options *o)
{
    struct strings names = {0};
    int status = EXIT_OK;
    strings_list(&names, o->print);
    for (size_t i = 0; i < names.count && status == EXIT_OK; i++) {
        size_t column = 0;
        const char *name = names.items[i];
        while (column < COLUMN_COUNT && strcasecmp(column_names[column], name) != 0) column++;
        if (column == COLUMN_COUNT || o->column_count == COLUMN_COUNT) {
            status =
                usage_error("consume: --print takes topic, partition, offset, timestamp, headers, "
                            "key, value, not %s",
                            names.items[i]);
        } else {
            o->columns[o->column_count++] = (enum column)column;
        }
    }
    strings_close(&names);
    return status;
}

static void print_bytes(const void *at, size_t size)
{
    if (at == NULL) {
        fputs("null", stdout);
    } else {
        fwrite(at, 1, size, stdout);
    }
}

static void print_headers(const rd_kafka_message_t *m)
{
    rd_kafka_headers_t *headers = NULL;
    const char *name = NULL;
    const void *value = NULL;
    size_t size = 0;
    if (rd_kafka_message_headers(m, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR) return;
    for (size_t i = 0; rd_kafka_header_get_all(headers, i, &name, &value, &size) == 0; i++) {
        printf("%s%s=", i ? "," : "", name);
        print_bytes(value, size);
    }
}

static void print_column(const struct consume_options *o, enum column column,
                         const rd_kafka_message_t *m)
{
    switch (column) {
    case COLUMN_TOPIC: fputs(o->topic, stdout); return;
    case COLUMN_PARTITION: printf("%d", m->partition); return;
    case COLUMN_OFFSET: printf("%lld", (long long)m->offset); return;
    case COLUMN_TIMESTAMP: printf("%lld", (long long)rd_kafka_message_timestamp(m, NULL)); return;
    case COLUMN_HEADERS: print_headers(m); return;
    case COLUMN_KEY: print_bytes(m->key, m->key_len); return;
    case COLUMN_VALUE: print_bytes(m->payload, m->len); return;
    case COLUMN_COUNT: break;
    }
    UNREACHABLE();
}

static void print_record(const struct consume_options *o, const rd_kafka_message_t *m)
{
    if (o->json) {
        record_json_print(m);
        return;
    }
    for (size_t i = 0; i < o->column_count; i++) {
        if (i > 0) putchar('\t');
        print_column(o, o->columns[i], m);
    }
    putchar('\n');
}

static bool is_wanted(const struct consume_options *o, int32_t partition)
{
    char text[16];
    snprintf(text, sizeof text, "%d", partition);
    return o->partitions.count == 0 || strings_have(&o->partitions, text);
}

static size_t distinct(const struct strings *list)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++) {
        bool is_new = true;
        for (size_t j = 0; j < i; j++) is_new &= strcmp(list->items[i], list->items[j]) != 0;
        count += is_new;
    }
    return count;
}

/* Assigns the wanted partitions from the wanted offsets. */
static int assign(struct consumer *c, int64_t offset)
{
    const struct rd_kafka_metadata *md = client_metadata(c->rk, c->o->topic, METADATA_TIMEOUT_MS);
    if (md == NULL) return EXIT_FAILED;

    int status = EXIT_OK;
    const struct rd_kafka_metadata_topic *t = md->topic_cnt == 1 ? &md->topics[0] : NULL;
    c->assigned = rd_kafka_topic_partition_list_new(16);
    if (t == NULL || t->err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) {
        status = fail("topic %s does not exist; see `jackdaw topics list`", c->o->topic);
    } else if (t->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        status = fail("%s: %s", c->o->topic, rd_kafka_err2str(t->err));
    }
    for (int i = 0; status == EXIT_OK && i < t->partition_cnt; i++) {
        if (!is_wanted(c->o, t->partitions[i].id)) continue;
        rd_kafka_topic_partition_list_add(c->assigned, c->o->topic, t->partitions[i].id)->offset =
            offset;
    }
    size_t wanted = distinct(&c->o->partitions);
    if (status == EXIT_OK && (size_t)c->assigned->cnt < (wanted > 0 ? wanted : 1)) {
        status = fail("no such partition: %s has %d partitions, numbered from 0", c->o->topic,
                      t->partition_cnt);
    }
    if (status == EXIT_OK) {
        rd_kafka_resp_err_t err = client_fetch_start(c->rk, c->assigned);
        if (err != RD_KAFKA_RESP_ERR_NO_ERROR) status = fail("%s", rd_kafka_err2str(err));
    }
    c->at_end = get_memory((size_t)c->assigned->cnt * sizeof *c->at_end);
    int count = t == NULL ? 0 : t->partition_cnt;
    c->next = get_memory((size_t)count * sizeof *c->next);
    for (int i = 0; i < count; i++) c->next[i] = -1;
    rd_kafka_metadata_destroy(md);
    return status;
}

/* Waits for a leader until `until_ms`. */
static rd_kafka_resp_err_t query_end(rd_kafka_t *rk, const char *topic, int32_t partition,
                                     uint64_t until_ms, int64_t *end)
{
    int64_t first;
    rd_kafka_resp_err_t err;
    do {
        err = rd_kafka_query_watermark_offsets(rk, topic, partition, &first, end,
                                               METADATA_TIMEOUT_MS);
    } while (!interrupted && client_may_retry_offsets(rk, topic, err, until_ms));
    return err;
}

/* After an election the leader may not know its high watermark yet. Consumers then see an end that
 * is too early; ListOffsets reports this state (KIP-207). */
static bool is_end(const struct consumer *c, const rd_kafka_message_t *m, int *status)
{
    int64_t end = 0;
    rd_kafka_resp_err_t err = query_end(c->offsets_client, c->o->topic, m->partition,
                                        clock_ms() + METADATA_TIMEOUT_MS, &end);
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) return m->offset >= end;

    *status = fail("%s-%d: cannot get the end offset: %s", c->o->topic, m->partition,
                   client_offsets_error(err));
    return true;
}

static void on_end(struct consumer *c, int32_t partition)
{
    for (int i = 0; i < c->assigned->cnt; i++) {
        if (c->assigned->elems[i].partition != partition || c->at_end[i]) continue;
        c->at_end[i] = true;
        c->end_count++;
    }
}

/* librdkafka retries temporary errors. */
static bool is_transient(rd_kafka_resp_err_t err)
{
    return err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN ||
           err == RD_KAFKA_RESP_ERR__RESOLVE || err == RD_KAFKA_RESP_ERR__TIMED_OUT;
}

static rd_kafka_t *new_handle(const struct consume_options *o, rd_kafka_type_t type)
{
    int64_t wait_s = o->timeout_s > 0 ? o->timeout_s : METADATA_TIMEOUT_MS / 1000;
    char *bootstrap = reach_bootstrap(&o->where, wait_s, REACH_STARTING);
    if (bootstrap == NULL) return NULL;

    const char *settings[] = {"enable.auto.commit",
                              "false",
                              "enable.auto.offset.store",
                              "false",
                              "enable.partition.eof",
                              "true",
                              "auto.offset.reset",
                              "error",
                              "fetch.wait.max.ms",
                              "100",
                              "allow.auto.create.topics",
                              "false",
                              "check.crcs",
                              "true",
                              "isolation.level",
                              o->committed ? "read_committed" : "read_uncommitted",
                              NULL};
    rd_kafka_conf_t *conf = client_conf(bootstrap, settings, &o->extra);
    free(bootstrap);
    return conf ? client_new(type, conf) : NULL;
}

/* Continues every partition at its position with a new client: librdkafka 2.0.2 may abort if
 * partitions are assigned while it still stops them. The old client is freed when the process
 * exits. */
static bool read_again(struct consumer *c)
{
    rd_kafka_t *rk = new_handle(c->o, RD_KAFKA_CONSUMER);
    if (rk == NULL) return false;
    /* Not a copy of the list, which would refer to the partitions of the old client. */
    rd_kafka_topic_partition_list_t *at = rd_kafka_topic_partition_list_new(c->assigned->cnt);
    for (int i = 0; i < c->assigned->cnt; i++) {
        const rd_kafka_topic_partition_t *p = &c->assigned->elems[i];
        int64_t next = c->next[p->partition];
        rd_kafka_topic_partition_list_add(at, c->o->topic, p->partition)->offset =
            next >= 0 ? next : p->offset;
    }
    (void)rd_kafka_pause_partitions(c->rk, c->assigned);
    c->rk = rk;
    rd_kafka_queue_destroy(c->records);
    c->records = rd_kafka_queue_get_main(rk);
    rd_kafka_resp_err_t err = client_fetch_start(rk, at);
    rd_kafka_topic_partition_list_destroy(at);
    return err == RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* Fetches a corrupt batch again: the leader then verifies it, and a replica with a valid copy
 * becomes leader. librdkafka continues behind the damage and interprets the bytes there as offsets,
 * so its positions are unusable. */
static bool retry_corrupt_batch(struct consumer *c, const rd_kafka_message_t *m)
{
    uint64_t now_ms = clock_ms();
    if (c->corrupt_since_ms == 0 && m->err != RD_KAFKA_RESP_ERR__BAD_MSG) return false;
    if (c->corrupt_since_ms == 0) {
        c->corrupt_since_ms = now_ms;
        c->backoff_ms = BACKOFF_MS;
        fprintf(stderr, "jackdaw: %s-%d: %s; retrying\n", c->o->topic, m->partition,
                rd_kafka_message_errstr(m));
    }
    if (now_ms - c->corrupt_since_ms > RETRY_TIMEOUT_MS) return false;
    pause_us(c->backoff_ms * 1000);
    if (now_ms - c->corrupt_since_ms > BACKOFF_MAX_MS) c->backoff_ms = BACKOFF_MAX_MS;
    return read_again(c);
}

/* True if there is more to read. */
static bool on_message(struct consumer *c, const rd_kafka_message_t *m, int *status)
{
    const struct consume_options *o = c->o;
    if (m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        c->next[m->partition] = m->offset;
        if (!o->exit_at_end || !is_end(c, m, status)) return true;
        on_end(c, m->partition);
        return *status == EXIT_OK && c->end_count < c->assigned->cnt;
    }
    if (m->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        if (is_transient(m->err) || retry_corrupt_batch(c, m)) return true;
        if (c->corrupt_since_ms != 0) {
            *status = fail("%s-%d: no replica returned a valid copy of the corrupt batch within %d "
                           "s; see `jackdaw log repair --help`",
                           o->topic, m->partition, RETRY_TIMEOUT_MS / 1000);
            return false;
        }
        *status = fail("%s-%d: %s: %s", o->topic, m->partition, rd_kafka_err2name(m->err),
                       rd_kafka_message_errstr(m));
        return false;
    }
    print_record(o, m);
    c->next[m->partition] = m->offset + 1;
    c->got++;
    c->corrupt_since_ms = 0;
    return o->count == 0 || c->got < (uint64_t)o->count;
}

static bool is_past_end(rd_kafka_t *rk, const rd_kafka_topic_partition_t *p, uint64_t until_ms)
{
    int64_t end = 0;
    rd_kafka_resp_err_t err = query_end(rk, p->topic, p->partition, until_ms, &end);
    return err == RD_KAFKA_RESP_ERR_NO_ERROR && p->offset > end;
}

/* librdkafka reports no end for a position between the last stable offset and the high watermark.
 */
static int end_unstable_partitions(struct consumer *c)
{
    struct consume_options uncommitted = *c->o;
    uncommitted.committed = false;
    rd_kafka_t *rk = new_handle(&uncommitted, RD_KAFKA_PRODUCER);
    if (rk == NULL) return EXIT_FAILED;

    uint64_t until_ms = clock_ms() + METADATA_TIMEOUT_MS;
    for (int i = 0; i < c->assigned->cnt; i++) {
        const rd_kafka_topic_partition_t *p = &c->assigned->elems[i];
        if (is_past_end(c->offsets_client, p, until_ms) && !is_past_end(rk, p, until_ms))
            on_end(c, p->partition);
    }
    rd_kafka_destroy(rk);
    return EXIT_OK;
}

static int poll_loop(struct consumer *c)
{
    int status = EXIT_OK;
    uint64_t last_record_ms = clock_ms(), flushed_ms = last_record_ms,
             last_event_ms = last_record_ms;
    bool more = true, has_reported = false;
    while (more && !interrupted) {
        rd_kafka_message_t *m = rd_kafka_consume_queue(c->records, POLL_MS);
        uint64_t now = clock_ms();
        if (m != NULL) {
            last_record_ms = m->err == RD_KAFKA_RESP_ERR_NO_ERROR ? now : last_record_ms;
            last_event_ms = now;
            more = on_message(c, m, &status);
            rd_kafka_message_destroy(m);
        }
        if (m == NULL || now - flushed_ms > FLUSH_MS) {
            flushed_ms = now;
            if (fflush(stdout) != 0) return status; /* after_output() reports the error. */
        }
        if (more && !has_reported && now - last_event_ms > SILENCE_MS) {
            has_reported = true;
            client_report_leaderless(c->rk, c->o->topic);
        }
        bool is_late =
            c->o->timeout_s > 0 && now - last_record_ms > (uint64_t)c->o->timeout_s * 1000;
        if (more && is_late) {
            return fail("no record for %lld s; %llu read", (long long)c->o->timeout_s,
                        (unsigned long long)c->got);
        }
    }
    return status;
}

/* The process exits after reading. rd_kafka_destroy() is not called: after a failed fetch (a
 * corrupt batch) librdkafka 2.0.2 can lock a queue twice there and hang. */
static int consume(const struct consume_options *o, int64_t offset)
{
    struct consumer c = {.o = o, .rk = new_handle(o, RD_KAFKA_CONSUMER)};
    if (c.rk == NULL) return EXIT_FAILED;
    if (o->exit_at_end) c.offsets_client = new_handle(o, RD_KAFKA_PRODUCER);
    if (o->exit_at_end && c.offsets_client == NULL) return EXIT_FAILED;

    signal(SIGINT, on_signal);
    signal(SIGTERM, on_signal);
    c.records = rd_kafka_queue_get_main(c.rk);
    int status = assign(&c, offset);
    if (status == EXIT_OK && o->exit_at_end && o->committed && offset > 0)
        status = end_unstable_partitions(&c);
    if (status == EXIT_OK && c.end_count < c.assigned->cnt) status = poll_loop(&c);
    _exit(after_output(status));
}

/* "0,2" or --partition 0 --partition 2. */
static int split_partitions(struct consume_options *o)
{
    struct strings all = {0};
    int status = EXIT_OK;
    for (size_t i = 0; i < o->partitions.count; i++) strings_list(&all, o->partitions.items[i]);
    strings_close(&o->partitions);
    for (size_t i = 0; i < all.count && status == EXIT_OK; i++) {
        int64_t number = 0;
        char text[16]; /* "03" is 3. */
        if (!number_of(all.items[i], 0, INT32_MAX, &number))
            status = usage_error("consume: --partition expects numbers, not %s", all.items[i]);
        (void)snprintf(text, sizeof text, "%d", (int32_t)number);
        strings_add(&o->partitions, text);
    }
    strings_close(&all);
    return status;
}

static int parse_isolation_level(struct consume_options *o)
{
    if (o->isolation_level == NULL) return EXIT_OK;

    if (strcasecmp(o->isolation_level, "read_committed") == 0) {
        o->committed = true;
    } else if (strcasecmp(o->isolation_level, "read_uncommitted") != 0) {
        return usage_error("consume: --isolation-level must be read_committed or read_uncommitted");
    } else if (o->committed) {
        return usage_error("consume: --read-committed contradicts --isolation-level");
    }
    return EXIT_OK;
}

static int run(struct consume_options *o, const char *topic)
{
    int64_t offset = 0;
    o->topic = topic;
    if (!parse_offset(o->offset, &offset)) {
        return usage_error(
            "consume: --offset must be beginning, end, a number, or -N for the last N");
    }
    int status = split_partitions(o);
    if (status == EXIT_OK) status = parse_columns(o);
    if (status == EXIT_OK) status = parse_isolation_level(o);
    return status == EXIT_OK ? consume(o, offset) : status;
}

int verb_consume(int argc, char **argv)
{
    struct consume_options o = {.offset = "beginning", .print = "value"};
    o.where.properties = &o.extra;
    const struct option_row rows[] = {
        ROW_BOOTSTRAP(&o.where),
        ROW_WHERE_DIR(&o.where),
        ROW_COMMAND_CONFIG(&o.where),
        OPT_LIST("partition", 'p', &o.partitions, "N,...", "partitions to read (default: all)"),
        OPT_TEXT("offset", 'o', &o.offset, "OFFSET",
                 "beginning, end, a number, or -N for the last N (default: beginning)"),
        OPT_NUMBER("count", 'n', &o.count, "N", 1, INT64_MAX, "exit after N records"),
        OPT_FLAG("exit-at-end", 'e', &o.exit_at_end, "exit at the current end of all partitions"),
        OPT_NUMBER("timeout", 0, &o.timeout_s, "SECONDS", 1, 86400,
                   "fail if no record arrives within this time"),
        OPT_TEXT("print", 0, &o.print, "COLUMN,...",
                 "topic, partition, offset, timestamp, headers, key, value (default: value)",
                 .excludes = "json", .harmless = EVERY),
        OPT_TEXT("isolation-level", 0, &o.isolation_level, "LEVEL",
                 "read_committed or read_uncommitted (default)"),
        OPT_FLAG("read-committed", 0, &o.committed,
                 "skip aborted records; a partition ends at its first open transaction"),
        OPT_FLAG("json", 0, &o.json, "print one JSON object per record; binary data in base64"),
        OPT_LIST("property", 'X', &o.extra, "KEY=VALUE",
                 "set a librdkafka property; may be repeated"),
    };
    const struct usage usage = {
        .verb = "consume",
        .operands = "TOPIC",
        .operand_min = 1,
        .operand_max = 1,
        .summary = "Prints the records of a topic, one per line, with tab-separated columns. Runs\n"
                   "until interrupted, unless --count or --exit-at-end is given. Does not join a\n"
                   "consumer group or commit offsets.",
        ROWS(rows),
        .example = "jackdaw consume events --exit-at-end --print partition,offset,key,value",
        .statuses = "0 success, 1 failed, 2 usage error",
    };
    struct strings operands = {0};
    enum args_result result = args_parse(&usage, argc, argv, &operands);
    int status = result == ARGS_RUN ? run(&o, operands.items[0]) : args_status(result);
    strings_close(&operands);
    strings_close(&o.partitions);
    strings_close(&o.extra);
    return status;
}
