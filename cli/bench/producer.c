/* A producer of `jackdaw bench`. With a rate, each record has a time at which it is due, and its
 * latency counts from that time. A stall therefore counts for every record that it delays. */
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/wait_notice.h"
#include "cli/bench/types.h"
#include "common/base/check.h"
#include "common/base/prng.h"

#define TEXT_BYTES (1024u * 1024) /* Values are parts of a text of this size, plus one value. */
#define QUEUE_KIB (64 * 1024)     /* Of all producers. */
#define WAIT_MAX_NS 100000000ull
#define POLL_EVERY 64
#define FLUSH_STEP_MS 1000

struct sender {
    struct worker *worker;
    rd_kafka_topic_t *topic;
    struct prng random;
    char *text;
    int events[2]; /* A pipe that becomes readable when there are acknowledgements. */
    uint64_t in_transaction;
};

static void note_error(struct worker *w, const char *text)
{
    if (w->error[0] == '\0') snprintf(w->error, sizeof w->error, "%s", text);
}

static void note_gap(struct worker *w, const rd_kafka_message_t *m, uint64_t due_ns,
                     uint64_t now_ns)
{
    if (m->partition < 0 || (uint32_t)m->partition >= w->run->partition_count) return;

    struct last_ack last = w->acks[m->partition];
    struct last_ack ack = {.at_ns = now_ns, .broker_id = rd_kafka_message_broker_id(m)};
    w->acks[m->partition] = ack;
    if (due_ns < w->run->measure_ns) return;

    uint64_t gap_ns = now_ns - (last.at_ns > due_ns ? last.at_ns : due_ns);
    if (gap_ns > w->gap_ns) w->gap_ns = gap_ns;
    bool has_new_leader = last.at_ns != 0 && last.broker_id != ack.broker_id;
    if (has_new_leader && gap_ns > w->change_gap_ns) w->change_gap_ns = gap_ns;
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    (void)rk;
    struct worker *w = opaque;
    if (m->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        note_error(w,
                   m->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE
                       ? "a batch is too large: raise max.message.bytes of the topic (--config), "
                         "or lower --size and --batch-bytes"
                       : rd_kafka_err2str(m->err));
        count_up(&w->failed);
        return;
    }
    struct stamp stamp;
    CHECK(m->len >= sizeof stamp);
    memcpy(&stamp, m->payload, sizeof stamp);
    w->last_ns = clock_ns();
    if (w->run->acks != 0 && stamp.due_ns >= w->run->measure_ns)
        latencies_add(&w->latencies, (w->last_ns - stamp.due_ns) / 1000);
    if (w->run->acks != 0) note_gap(w, m, stamp.due_ns, w->last_ns);
    if (w->run->consumer_count > 0) (void)numbers_add(&w->numbers, stamp.number);
    count_set(&w->records, count_get(&w->records) + 1);
    count_set(&w->bytes, count_get(&w->bytes) + m->len);
}

/* Returns true if there is no error. */
static bool succeeded(struct worker *w, rd_kafka_error_t *error)
{
    if (error == NULL) return true;
    note_error(w, rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
    return false;
}

bool producer_open(struct worker *w)
{
    const struct bench_options *o = w->run->options;
    bool is_transactional = o->transaction_records > 0;
    int64_t queue_kib = QUEUE_KIB / o->producers + 4 * (o->size_bytes / 1024 + 1);
    char linger[24], batch[24], queue[24], timeout[24], largest[24], id[64];
    snprintf(linger, sizeof linger, "%" PRId64, o->linger_ms);
    snprintf(batch, sizeof batch, "%" PRId64, o->batch_bytes);
    snprintf(queue, sizeof queue, "%" PRId64, queue_kib);
    snprintf(timeout, sizeof timeout, "%" PRId64, o->timeout_ms);
    snprintf(largest, sizeof largest, "%" PRId64, o->size_bytes + o->batch_bytes + 1024);
    snprintf(id, sizeof id, "jackdaw-bench-%016" PRIx64 "-%u", w->run->id, w->index);
    /* clang-format off */
    const char *const settings[] = {
        "client.id", "jackdaw-bench", "acks", o->acks, "compression.type", o->compression,
        "linger.ms", linger, "batch.size", batch, "message.max.bytes", largest,
        "queue.buffering.max.kbytes", queue, "message.timeout.ms", timeout,
        "enable.idempotence", o->idempotent || is_transactional ? "true" : "false",
        "partitioner", "murmur2_random", "socket.nagle.disable", "true",
        "enable.sparse.connections", "false", "retry.backoff.ms", "10",
        is_transactional ? "transactional.id" : NULL, id, "transaction.timeout.ms", timeout, NULL};
    /* clang-format on */
    rd_kafka_conf_t *conf = client_conf(w->run->bootstrap, settings, &o->extra);
    if (conf == NULL) return false;
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_conf_set_opaque(conf, w);
    w->rk = client_new(RD_KAFKA_PRODUCER, conf);
    if (w->rk == NULL) return false;

    w->acks = get_memory(w->run->partition_count * sizeof *w->acks);
    memset(w->acks, 0, w->run->partition_count * sizeof *w->acks);
    if (!is_transactional) return true;

    wait_notice_begin(clock_ms(), "the coordinator to start transactions");
    bool is_started = succeeded(w, rd_kafka_init_transactions(w->rk, (int)o->timeout_ms));
    wait_notice_end(false);
    if (!is_started) fail("cannot start transactions: %s", w->error);
    return is_started;
}

/* The text looks like JSON, and compresses about as well. */
static char *make_text(struct prng *random, size_t size)
{
    static const char *const names[] = {"id",      "customer", "amount", "created_at",
                                        "product", "session",  "status", "region"};
    char *text = get_memory(size + 64);
    for (size_t used = 0; used < size;) {
        uint64_t bits = prng_next(random);
        used += (size_t)snprintf(text + used, 64, "\"%s\":\"%" PRIx64 "\",", names[bits % 8],
                                 bits >> (24 + bits % 8 * 4));
    }
    return text;
}

static void sender_open(struct sender *s, struct worker *w)
{
    *s = (struct sender){.worker = w, .random = prng_from_seed(w->index + 1)};
    s->text = make_text(&s->random, TEXT_BYTES + (size_t)w->run->options->size_bytes);
    s->topic = rd_kafka_topic_new(w->rk, w->run->topic, NULL);
    CHECK(s->topic != NULL);
    CHECK(pipe2(s->events, O_NONBLOCK | O_CLOEXEC) == 0);
    if (w->run->options->rate == 0) return;

    rd_kafka_queue_t *queue = rd_kafka_queue_get_main(w->rk);
    rd_kafka_queue_io_event_enable(queue, s->events[1], "", 1);
    rd_kafka_queue_destroy(queue);
    (void)prctl(PR_SET_TIMERSLACK, 1000ul); /* The default adds 50 us to each latency. */
}

static void sender_close(struct sender *s)
{
    rd_kafka_queue_t *queue = rd_kafka_queue_get_main(s->worker->rk);
    rd_kafka_queue_io_event_enable(queue, -1, NULL, 0);
    rd_kafka_queue_destroy(queue);
    close(s->events[0]);
    close(s->events[1]);
    rd_kafka_topic_destroy(s->topic);
    free(s->text);
}

static bool is_stopped(const struct sender *s)
{
    return count_get(&s->worker->run->stop_producers) != 0;
}

/* Handles acknowledgements until `due_ns`. librdkafka's own timeouts are whole milliseconds. */
static void wait_until(struct sender *s, uint64_t due_ns)
{
    for (;;) {
        rd_kafka_poll(s->worker->rk, 0);
        uint64_t now_ns = clock_ns();
        if (now_ns >= due_ns || is_stopped(s)) return;

        uint64_t wait_ns = due_ns - now_ns < WAIT_MAX_NS ? due_ns - now_ns : WAIT_MAX_NS;
        struct pollfd readable = {.fd = s->events[0], .events = POLLIN};
        char bytes[64];
        if (ppoll(&readable, 1, &(struct timespec){.tv_nsec = (long)wait_ns}, NULL) > 0)
            MAYBE(read(s->events[0], bytes, sizeof bytes) > 0);
    }
}

static bool send_record(struct sender *s, struct stamp stamp)
{
    struct worker *w = s->worker;
    const struct bench_options *o = w->run->options;
    uint64_t bits = prng_next(&s->random);
    char key[24], saved[sizeof stamp], *value = s->text + bits % TEXT_BYTES;
    int key_size = 0;
    if (o->keys > 0)
        key_size = snprintf(key, sizeof key, "key-%" PRIu64, (bits >> 20) % (uint64_t)o->keys);

    memcpy(saved, value, sizeof stamp);
    memcpy(value, &stamp, sizeof stamp);
    rd_kafka_resp_err_t err;
    do {
        int rc = rd_kafka_produce(s->topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, value,
                                  (size_t)o->size_bytes, o->keys > 0 ? key : NULL, (size_t)key_size,
                                  NULL);
        err = rc == 0 ? RD_KAFKA_RESP_ERR_NO_ERROR : rd_kafka_last_error();
        if (err == RD_KAFKA_RESP_ERR__QUEUE_FULL) rd_kafka_poll(w->rk, 10);
    } while (err == RD_KAFKA_RESP_ERR__QUEUE_FULL && !is_stopped(s));
    memcpy(value, saved, sizeof stamp);

    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        count_set(&w->sent, count_get(&w->sent) + 1);
    } else if (err != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
        note_error(w, rd_kafka_err2str(err));
    }
    return err == RD_KAFKA_RESP_ERR_NO_ERROR;
}

static bool commit(struct sender *s)
{
    struct worker *w = s->worker;
    uint64_t began_ns = clock_ns();
    s->in_transaction = 0;
    if (!succeeded(w, rd_kafka_commit_transaction(w->rk, -1))) return false;
    if (began_ns >= w->run->measure_ns) latencies_add(&w->commits, (clock_ns() - began_ns) / 1000);
    return true;
}

static bool send_in_transaction(struct sender *s, struct stamp stamp)
{
    struct worker *w = s->worker;
    if (s->in_transaction++ == 0 && !succeeded(w, rd_kafka_begin_transaction(w->rk))) return false;
    if (!send_record(s, stamp)) return false;
    return s->in_transaction < (uint64_t)w->run->options->transaction_records || commit(s);
}

static void send_all(struct sender *s)
{
    const struct run *run = s->worker->run;
    const struct bench_options *o = run->options;
    uint64_t rate = (uint64_t)o->rate;
    uint64_t end_ns =
        o->records > 0 ? UINT64_MAX : run->measure_ns + (uint64_t)o->duration_ms * NS_PER_MS;
    struct stamp stamp = {.run_id = run->id, .number = s->worker->index};
    for (uint64_t n = 0; o->records == 0 || stamp.number < (uint64_t)o->records; n++) {
        stamp.due_ns = rate == 0 ? clock_ns()
                                 : run->start_ns + stamp.number / rate * NS_PER_S +
                                       stamp.number % rate * NS_PER_S / rate;
        if (stamp.due_ns >= end_ns) return;
        if (rate > 0) {
            wait_until(s, stamp.due_ns);
        } else if (n % POLL_EVERY == 0) {
            rd_kafka_poll(s->worker->rk, 0);
        }
        if (is_stopped(s) || count_get(&s->worker->failed) > 0) return;
        if (!(o->transaction_records > 0 ? send_in_transaction : send_record)(s, stamp)) return;
        stamp.number += run->producer_count;
    }
}

void *producer_run(void *worker)
{
    struct worker *w = worker;
    struct sender s;
    sender_open(&s, w);
    send_all(&s);
    if (s.in_transaction > 0 && w->error[0] == '\0') (void)commit(&s);
    /* After the first failure, newer records do not wait for their own timeouts. */
    while (rd_kafka_flush(w->rk, FLUSH_STEP_MS) == RD_KAFKA_RESP_ERR__TIMED_OUT) {
        if (count_get(&w->failed) > 0)
            (void)rd_kafka_purge(w->rk, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    }
    sender_close(&s);
    count_set(&w->is_done, 1);
    return NULL;
}
