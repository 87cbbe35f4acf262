#include "web/filter.h"

#include <string.h>

DEFINE(RECORD_FILTER, record_filter);

/* A null key or value is not equal to an empty one. */
static bool is_wanted(struct slice wanted, struct slice bytes)
{
    return wanted.data == NULL || (bytes.data != NULL && slice_equal(wanted, bytes));
}

static bool contains(struct slice bytes, struct slice text)
{
    return bytes.size >= text.size && memmem(bytes.data, bytes.size, text.data, text.size) != NULL;
}

static bool has_decoded_key(struct slice wanted, struct decoding *d)
{
    struct slice json = decoding_text(d, DECODING_KEY);
    if (json.size >= 2 && json.data[0] == '"' &&
        slice_equal(wanted, slice_of(json.data + 1, json.size - 2)))
        return true;
    return slice_equal(wanted, json);
}

bool filter_matches(const struct record_filter *f, const struct record *record, int64_t time_ms,
                    struct decoding *d)
{
    if (f->from_ms >= 0 && time_ms < f->from_ms) return false;
    if (f->until_ms >= 0 && time_ms >= f->until_ms) return false;
    bool has_key = is_wanted(f->key, record->key);
    if (!has_key && d == NULL) return false;

    bool has_text =
        f->text.size == 0 || contains(record->key, f->text) || contains(record->value, f->text);
    bool has_header = f->header.data == NULL && f->header_value.data == NULL;
    struct record rest = *record;
    struct record_header h;
    while (!(has_text && has_header) && kafka_record_header_next(&rest, &h)) {
        has_text = has_text || contains(h.key, f->text) || contains(h.value, f->text);
        has_header |= is_wanted(f->header, h.key) && is_wanted(f->header_value, h.value);
    }
    if (d == NULL || !has_header) return has_text && has_header;
    if (!has_key && !has_decoded_key(f->key, d)) return false;

    return has_text || contains(decoding_text(d, DECODING_KEY), f->text) ||
           contains(decoding_text(d, DECODING_VALUE), f->text);
}
