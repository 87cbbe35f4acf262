#include "cli/demo/numbered.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "common/base/check.h"

#define STAMP_SIZE 32

/* With these, a pause shows the cluster's delay and not the client's timers. */
/* clang-format off */
#define PROMPT_SETTINGS                              \
    "linger.ms", "0",                                \
    "retry.backoff.ms", "10",                        \
    "reconnect.backoff.ms", "10",                    \
    "reconnect.backoff.max.ms", "50",                \
    "topic.metadata.refresh.interval.ms", "20",      \
    "topic.metadata.refresh.fast.interval.ms", "10", \
    "socket.timeout.ms", "1000",                     \
    "request.timeout.ms", "1000",                    \
    "queue.buffering.max.messages", "1000000"
/* clang-format on */

static int64_t number_in(const struct numbered_producer *p, struct slice value)
{
    char stamp[STAMP_SIZE] = "";
    uint32_t id = 0;
    uint64_t number = 0;
    if (value.size == 0) return -1;

    memcpy(stamp, value.data, value.size < sizeof stamp ? value.size : sizeof stamp - 1);
    bool has_stamp = sscanf(stamp, "%8" SCNx32 " %" SCNu64, &id, &number) == 2;
    return has_stamp && id == p->id && number < p->sent ? (int64_t)number : -1;
}

static void take_result(struct numbered_producer *p, const struct delivery *d)
{
    CHECK(numbered_pending(p) > 0);

    if (d->error == RD_KAFKA_RESP_ERR_NO_ERROR) {
        p->delivered++;
        p->fates[d->number] |= FATE_DELIVERED;
    } else {
        p->failed++;
        p->last_error = d->error;
    }
    if (p->options.on_delivery != NULL) p->options.on_delivery(p->options.context, d);
}

static void on_report(rd_kafka_t *client, const rd_kafka_message_t *m, void *opaque)
{
    (void)client;
    int64_t number = number_in(opaque, slice_of(m->payload, m->len));
    CHECK(number >= 0);

    take_result(opaque, &(struct delivery){.number = (uint64_t)number,
                                           .partition = m->partition,
                                           .offset = m->offset,
                                           .sent_ns = (uint64_t)(uintptr_t)m->_private,
                                           .now_ns = clock_ns(),
                                           .error = m->err});
}

static void ignore_error(rd_kafka_t *client, int error, const char *reason, void *opaque)
{
    (void)client, (void)error, (void)reason, (void)opaque;
}

static size_t write_value(struct numbered_producer *p)
{
    const struct numbered_options *o = &p->options;
    size_t filler_size = strlen(o->filler);
    size_t at =
        (size_t)snprintf(p->value, STAMP_SIZE, "%08" PRIx32 " %" PRIu64 " ", p->id, p->sent);
    size_t size = o->size_bytes > 0 ? o->size_bytes : at + filler_size;
    while (at < size) {
        size_t part = size - at < filler_size ? size - at : filler_size;
        memcpy(p->value + at, o->filler, part);
        at += part;
    }
    return at;
}

void numbered_poll(struct numbered_producer *p)
{
    rd_kafka_poll(p->client, 0);
}

void numbered_give_up(struct numbered_producer *p)
{
    (void)rd_kafka_purge(p->client, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT |
                                        RD_KAFKA_PURGE_F_NON_BLOCKING);
}

void numbered_stop(struct numbered_producer *p)
{
    if (p->topic != NULL) rd_kafka_topic_destroy(p->topic);
    if (p->client != NULL) rd_kafka_destroy(p->client);
    p->topic = NULL;
    p->client = NULL;
}

int64_t numbered_on_read(struct numbered_producer *p, struct slice value)
{
    int64_t number = number_in(p, value);
    if (number < 0) return -1;

    uint8_t *fate = &p->fates[number];
    p->read++;
    if ((*fate & (FATE_READ | FATE_READ_AGAIN)) == FATE_READ) {
        p->duplicated++;
        *fate |= FATE_READ_AGAIN;
    }
    *fate |= FATE_READ;
    return number;
}

void numbered_forget_reads(struct numbered_producer *p)
{
    for (uint64_t i = 0; i < p->sent; i++) p->fates[i] &= FATE_DELIVERED;
    p->read = p->duplicated = 0;
}

uint64_t numbered_missing(const struct numbered_producer *p)
{
    uint64_t count = 0;
    for (uint64_t i = 0; i < p->sent; i++) count += numbered_misses(p, i);
    return count;
}

void numbered_close(struct numbered_producer *p)
{
    numbered_stop(p);
    free(p->value);
    free(p->fates);
    *p = (struct numbered_producer){0};
}

bool numbered_send(struct numbered_producer *p)
{
    CHECK(p->options.partition_count > 0);

    struct delivery d = {.number = p->sent,
                         .partition = (int32_t)(p->sent % (uint64_t)p->options.partition_count),
                         .offset = -1,
                         .sent_ns = clock_ns()};
    if (rd_kafka_produce(p->topic, d.partition, RD_KAFKA_MSG_F_COPY, p->value, write_value(p), NULL,
                         0, (void *)(uintptr_t)d.sent_ns) != 0)
        d.error = rd_kafka_last_error();
    if (d.error == RD_KAFKA_RESP_ERR__QUEUE_FULL) return false;

    if (p->sent == p->fate_capacity) {
        p->fate_capacity = 2 * p->fate_capacity + 1;
        p->fates = grow_memory(p->fates, p->fate_capacity);
    }
    p->fates[p->sent++] = 0;
    d.now_ns = d.sent_ns;
    if (d.error != RD_KAFKA_RESP_ERR_NO_ERROR) take_result(p, &d);
    return true;
}

bool numbered_open(struct numbered_producer *p, const struct numbered_options *o)
{
    CHECK(o->filler[0] != 0);

    const char *const settings[] = {
        "acks",          o->acks, "enable.idempotence", o->is_idempotent ? "true" : "false",
        PROMPT_SETTINGS, NULL};
    *p = (struct numbered_producer){.options = *o};
    rd_kafka_conf_t *conf = client_conf(o->bootstrap, settings, o->properties);
    if (conf == NULL) return false;

    rd_kafka_conf_set_dr_msg_cb(conf, on_report);
    rd_kafka_conf_set_opaque(conf, p);
    if (o->is_quiet) rd_kafka_conf_set_error_cb(conf, ignore_error);
    p->client = client_new(RD_KAFKA_PRODUCER, conf);
    if (p->client == NULL) return false;

    fill_random(&p->id, sizeof p->id);
    p->value = get_memory(STAMP_SIZE + o->size_bytes + strlen(o->filler));
    p->topic = rd_kafka_topic_new(p->client, o->topic, NULL);
    if (p->topic == NULL) fail("%s: %s", o->topic, rd_kafka_err2str(rd_kafka_last_error()));
    return p->topic != NULL;
}
