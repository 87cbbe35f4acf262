#include "cli/records/record_json.h"

#include "cli/base/json.h"

/* Headers may repeat a name, so they are a list and not an object. */
static json_t *headers_json(struct shown_record r)
{
    json_t *list = json_array();
    for (struct record_header h; shown_record_next_header(&r, &h);) {
        json_t *one = json_object();
        json_set_bytes(one, "name", slice_or_empty(h.key).data, h.key.size);
        json_set_bytes(one, "value", h.value.data, h.value.size);
        json_array_append_new(list, one);
    }
    return list;
}

void record_json_print(const struct shown_record *r, FILE *to)
{
    json_t *record = json_pack(
        "{s:s, s:i, s:I, s:I, s:s, s:o}", "topic", r->topic, "partition", (int)r->partition,
        "offset", (json_int_t)r->record.offset, "timestamp", (json_int_t)r->record.timestamp_ms,
        "timestamp_type", r->is_append_time ? "append" : "create", "headers", headers_json(*r));
    if (r->delivery_count > 0)
        json_object_set_new(record, "delivery_count", json_integer(r->delivery_count));
    json_set_bytes(record, "key", r->record.key.data, r->record.key.size);
    json_set_bytes(record, "value", r->record.value.data, r->record.value.size);
    json_print_to(record, to);
    json_decref(record);
}
