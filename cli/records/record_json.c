#include "cli/records/record_json.h"

#include <stdbool.h>
#include <string.h>

#include "cli/base/json.h"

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

/* Headers may repeat a name, so they are a list and not an object. */
static json_t *headers_json(const rd_kafka_message_t *m)
{
    json_t *list = json_array();
    rd_kafka_headers_t *headers = NULL;
    const char *name = NULL;
    const void *value = NULL;
    size_t size = 0;
    if (rd_kafka_message_headers(m, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR) return list;
    for (size_t i = 0; rd_kafka_header_get_all(headers, i, &name, &value, &size) == 0; i++) {
        json_t *one = json_object();
        json_set_bytes(one, "name", name, record_header_name_size(name, value, size));
        json_set_bytes(one, "value", value, size);
        json_array_append_new(list, one);
    }
    return list;
}

void record_json_print(const rd_kafka_message_t *m, FILE *to)
{
    rd_kafka_timestamp_type_t kind = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
    int64_t timestamp = rd_kafka_message_timestamp(m, &kind);
    json_t *record = json_pack(
        "{s:s, s:i, s:I, s:I, s:s, s:o}", "topic", rd_kafka_topic_name(m->rkt), "partition",
        (int)m->partition, "offset", (json_int_t)m->offset, "timestamp", (json_int_t)timestamp,
        "timestamp_type", kind == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME ? "append" : "create",
        "headers", headers_json(m));
    json_set_bytes(record, "key", m->key, m->key_len);
    json_set_bytes(record, "value", m->payload, m->len);
    json_print_to(record, to);
    json_decref(record);
}
