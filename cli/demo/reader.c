#include "cli/demo/reader.h"

#include <stdlib.h>

#include "common/base/check.h"

/* The callers say what they wait for. */
static void ignore_error(rd_kafka_t *client, int error, const char *reason, void *opaque)
{
    (void)client, (void)error, (void)reason, (void)opaque;
}

static void on_record(struct topic_reader *r, const rd_kafka_message_t *m)
{
    CHECK(m->partition >= 0);
    CHECK(m->partition < r->partitions->cnt);

    struct read_position *at = &r->positions[m->partition];
    if (m->offset < at->next_offset) r->rewind_count++;
    r->is_repeat = m->offset < at->end_offset;
    at->next_offset = m->offset + 1;
    if (!r->is_repeat) at->end_offset = at->next_offset;
}

const rd_kafka_message_t *topic_reader_next(struct topic_reader *r, int timeout_ms)
{
    if (r->message != NULL) rd_kafka_message_destroy(r->message);
    r->message = rd_kafka_consume_queue(r->queue, timeout_ms);
    r->is_repeat = false;
    if (r->message != NULL && r->message->err == RD_KAFKA_RESP_ERR_NO_ERROR)
        on_record(r, r->message);
    return r->message;
}

void topic_reader_close(struct topic_reader *r)
{
    if (r->message != NULL) rd_kafka_message_destroy(r->message);
    if (r->client != NULL) {
        client_fetch_stop(r->client, r->partitions);
        rd_kafka_topic_partition_list_destroy(r->partitions);
        rd_kafka_queue_destroy(r->queue);
        rd_kafka_destroy(r->client);
    }
    free(r->positions);
    *r = (struct topic_reader){0};
}

bool topic_reader_open(struct topic_reader *r, const char *bootstrap, const char *topic,
                       int32_t partition_count, int64_t offset)
{
    /* clang-format off */
    const char *const settings[] = {
        "enable.auto.commit", "false",
        "enable.auto.offset.store", "false",
        "enable.partition.eof", "true",
        "auto.offset.reset", offset >= 0 ? "error" : "latest",
        "fetch.wait.max.ms", "100",
        "reconnect.backoff.max.ms", "200",
        "topic.metadata.refresh.interval.ms", "500",
        NULL};
    /* clang-format on */
    *r = (struct topic_reader){0};
    rd_kafka_conf_t *conf = client_conf(bootstrap, settings, &(struct strings){0});
    if (conf == NULL) return false;

    rd_kafka_conf_set_error_cb(conf, ignore_error);
    r->client = client_new(RD_KAFKA_CONSUMER, conf);
    if (r->client == NULL) return false;

    r->queue = rd_kafka_queue_get_main(r->client);
    r->positions = get_memory((size_t)partition_count * sizeof *r->positions);
    r->partitions = rd_kafka_topic_partition_list_new(partition_count);
    for (int32_t i = 0; i < partition_count; i++)
        rd_kafka_topic_partition_list_add(r->partitions, topic, i)->offset = offset;
    rd_kafka_resp_err_t error = client_fetch_start(r->client, r->partitions);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return true;

    fail("cannot read %s: %s", topic, rd_kafka_err2str(error));
    return false;
}
