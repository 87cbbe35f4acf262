#include "cli/records/shown_record.h"

#include <string.h>

/* The fields that librdkafka stores in front of a header's name. */
struct header_prefix {
    size_t value_size;
    size_t name_size;
    const void *value;
};

/* A name may contain zero bytes, but librdkafka has no function that returns its size. The stored
 * size is used only if the fields around it have the expected values. */
size_t record_header_name_size(const char *name, const void *value, size_t value_size)
{
    struct header_prefix prefix;
    memcpy(&prefix, name - sizeof prefix, sizeof prefix);
    bool is_known = prefix.value == value && prefix.value_size == value_size;
    return is_known ? prefix.name_size : strlen(name);
}

struct shown_record shown_record_of(const rd_kafka_message_t *m)
{
    rd_kafka_timestamp_type_t type = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
    struct shown_record r = {.topic = rd_kafka_topic_name(m->rkt),
                             .partition = m->partition,
                             .record = {.offset = m->offset,
                                        .timestamp_ms = rd_kafka_message_timestamp(m, &type),
                                        .key = {m->key, m->key_len},
                                        .value = {m->payload, m->len}},
                             .message = m};
    r.is_append_time = type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME;
    return r;
}

bool shown_record_next_header(struct shown_record *r, struct record_header *out)
{
    if (r->message == NULL) return kafka_record_header_next(&r->record, out);

    rd_kafka_headers_t *headers = NULL;
    const char *name = NULL;
    const void *value = NULL;
    size_t size = 0;
    if (rd_kafka_message_headers(r->message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR ||
        rd_kafka_header_get_all(headers, r->header_index++, &name, &value, &size) != 0)
        return false;
    out->key = slice_of(name, record_header_name_size(name, value, size));
    out->value = (struct slice){value, size};
    return true;
}
