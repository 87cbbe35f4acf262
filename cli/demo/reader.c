#include "cli/demo/reader.h"

#include <string.h>

/* The callers say what they wait for. */
static void ignore_error(rd_kafka_t *client, int error, const char *reason, void *opaque)
{
    (void)client, (void)error, (void)reason, (void)opaque;
}

const rd_kafka_message_t *topic_reader_next(struct topic_reader *r, int timeout_ms)
{
    if (r->message != NULL) rd_kafka_message_destroy(r->message);
    r->message = rd_kafka_consume_queue(r->queue, timeout_ms);
    return r->message;
}

/* An offset out of range has the same code, so only the text tells them apart. */
bool topic_reader_sees_truncation(const rd_kafka_message_t *m)
{
    return m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET &&
           strstr(rd_kafka_message_errstr(m), "log truncation detected at ") != NULL;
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
        "auto.offset.reset", "error",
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
    r->partitions = rd_kafka_topic_partition_list_new(partition_count);
    for (int32_t i = 0; i < partition_count; i++)
        rd_kafka_topic_partition_list_add(r->partitions, topic, i)->offset = offset;
    rd_kafka_resp_err_t error = client_fetch_start(r->client, r->partitions);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return true;

    fail("cannot read %s: %s", topic, rd_kafka_err2str(error));
    return false;
}
