#include "proto/kafka/kafka_scan.h"

#include "common/base/check.h"

struct record_scan record_scan_begin(const struct record_batch_header *h)
{
    CHECK(h->record_count >= 0);

    return (struct record_scan){.timestamp_max = INT64_MIN,
                                .timestamp_min = INT64_MAX,
                                .expected_count = h->record_count,
                                .base_timestamp = h->base_timestamp};
}

static inline int64_t signed_of(uint64_t zigzag)
{
    return (int64_t)((zigzag >> 1) ^ (0 - (zigzag & 1)));
}

/* The sum may wrap around, and is then out of range. */
static inline void note_time(struct record_scan *s, int64_t delta)
{
    int64_t time_ms = (int64_t)((uint64_t)s->base_timestamp + (uint64_t)delta);
    if (time_ms > s->timestamp_max) s->timestamp_max = time_ms;
    if (time_ms < s->timestamp_min && time_ms != NO_TIMESTAMP) s->timestamp_min = time_ms;
}

static inline void note_size(struct record_scan *s, uint32_t bytes)
{
    if (bytes > s->largest_bytes) s->largest_bytes = bytes;
}

/* ---- Byte by byte ---- */

static bool skip_data(struct record_scan *s, int64_t size, bool may_be_null)
{
    if (size < 0) return size == -1 && may_be_null;
    if (size > s->left_bytes) return false;

    s->skip_bytes = (uint32_t)size;
    s->left_bytes -= (uint32_t)size;
    return true;
}

static bool next_header(struct record_scan *s, int64_t left_count)
{
    if (left_count < 0) return false;

    s->headers_left = (uint32_t)left_count;
    s->field = left_count > 0 ? SCAN_HEADER_KEY : SCAN_LENGTH;
    s->count += left_count == 0;
    return left_count > 0 || s->left_bytes == 0;
}

/* `size` is that of the varint. */
static enum batch_fault take_field(struct record_scan *s, int64_t value, uint32_t size)
{
    enum scan_field field = s->field;
    bool is_valid = true;
    if (field != SCAN_HEADER_VALUE) s->field = (enum scan_field)(field + 1);
    switch (field) {
    case SCAN_LENGTH:
        if (value < 0) return BATCH_BAD_RECORD;
        s->left_bytes = (uint32_t)value;
        note_size(s, s->left_bytes + size);
        break;
    case SCAN_ATTRIBUTES: break; /* None is in use. */
    case SCAN_TIMESTAMP: note_time(s, value); break;
    case SCAN_OFFSET: return value == s->count ? BATCH_OK : BATCH_BAD_DELTA;
    case SCAN_KEY:
        s->keyless_count += value == -1;
        is_valid = skip_data(s, value, true);
        break;
    case SCAN_VALUE: is_valid = skip_data(s, value, true); break;
    case SCAN_HEADER_COUNT: is_valid = next_header(s, value); break;
    case SCAN_HEADER_KEY: is_valid = skip_data(s, value, false); break;
    case SCAN_HEADER_VALUE:
        is_valid = skip_data(s, value, true) && next_header(s, s->headers_left - 1);
        break;
    }
    return is_valid ? BATCH_OK : BATCH_BAD_RECORD;
}

static enum batch_fault take_byte(struct record_scan *s, uint8_t byte)
{
    if (s->field == SCAN_LENGTH) {
        if (s->count == s->expected_count) return BATCH_TRAILING;
    } else if (s->left_bytes-- == 0) {
        return BATCH_BAD_RECORD;
    }
    if (s->field == SCAN_ATTRIBUTES) return take_field(s, 0, 1);

    uint32_t bits_left = (s->field == SCAN_TIMESTAMP ? 64 : 32) - s->shift;
    if (bits_left < 7 && byte >> bits_left != 0) return BATCH_BAD_RECORD;
    s->varint |= (uint64_t)(byte & 0x7f) << s->shift;
    s->shift += 7;
    if (byte >= 0x80) return BATCH_OK;

    int64_t value = signed_of(s->varint);
    uint32_t size = s->shift / 7;
    s->varint = s->shift = 0;
    return take_field(s, value, size);
}

/* ---- Ordinary records, at once. Anything else is left to take_byte(), which finds faults. ---- */

/* The reads below check no bounds. They go at most 10 bytes past the end of a record. */
#define SLACK_BYTES 16
#define ZIGZAG_NULL 1u
#define ZIGZAG_LONG UINT32_MAX /* More than three bytes. As a size, it is negative. */

#define INLINED __attribute__((always_inline)) static inline

INLINED uint32_t short_zigzag(const uint8_t *data, size_t *at)
{
    uint32_t low = data[(*at)++];
    if (low < 0x80) return low;
    uint32_t middle = data[(*at)++];
    if (middle < 0x80) return (low & 0x7f) | middle << 7;
    uint32_t high = data[(*at)++];
    return high < 0x80 ? (low & 0x7f) | (middle & 0x7f) << 7 | high << 14 : ZIGZAG_LONG;
}

/* Passes the data whose size was just read. */
INLINED bool pass_data(uint32_t zigzag, size_t *at, size_t end)
{
    *at += zigzag >> 1;
    return ((zigzag & 1) == 0 || zigzag == ZIGZAG_NULL) && *at <= end;
}

INLINED bool pass_headers(const uint8_t *data, size_t *at, size_t end)
{
    uint32_t count = short_zigzag(data, at);
    if ((count & 1) != 0) return false;

    for (; count > 0; count -= 2) {
        uint32_t key = short_zigzag(data, at);
        if (key == ZIGZAG_NULL || !pass_data(key, at, end)) return false;
        if (!pass_data(short_zigzag(data, at), at, end)) return false;
    }
    return *at == end;
}

/* Returns the start of the first record that it has not taken. */
static size_t take_records(struct record_scan *scan, struct slice chunk, size_t start)
{
    const uint8_t *data = chunk.data;
    struct record_scan s = *scan; /* A copy stays in registers. */
    while (s.count < s.expected_count && start + SLACK_BYTES <= chunk.size) {
        size_t at = start;
        uint32_t length = short_zigzag(data, &at);
        size_t end = at + (length >> 1);
        if ((length & 1) != 0 || end + SLACK_BYTES > chunk.size) break;

        at++; /* The attributes. */
        uint32_t time = short_zigzag(data, &at);
        if (time == ZIGZAG_LONG || short_zigzag(data, &at) != 2 * (uint32_t)s.count) break;
        uint32_t key = short_zigzag(data, &at);
        if (!pass_data(key, &at, end) || !pass_data(short_zigzag(data, &at), &at, end)) break;
        if (!pass_headers(data, &at, end)) break;

        note_time(&s, signed_of(time));
        note_size(&s, (uint32_t)(end - start));
        s.keyless_count += key == ZIGZAG_NULL;
        s.count++;
        start = end;
    }
    *scan = s;
    return start;
}

/* ---- Chunks ---- */

enum batch_fault record_scan_add(struct record_scan *s, struct slice chunk)
{
    CHECK(s->count <= s->expected_count);

    size_t at = 0;
    while (s->skip_bytes < chunk.size - at) {
        at += s->skip_bytes;
        s->skip_bytes = 0;
        if (s->field == SCAN_LENGTH && s->shift == 0) at = take_records(s, chunk, at);
        enum batch_fault fault = take_byte(s, chunk.data[at++]);
        if (fault != BATCH_OK) return fault;
    }
    s->skip_bytes -= (uint32_t)(chunk.size - at);
    return BATCH_OK;
}

enum batch_fault record_scan_end(const struct record_scan *s)
{
    if (s->field != SCAN_LENGTH || s->shift > 0 || s->skip_bytes > 0) return BATCH_BAD_RECORD;
    return s->count == s->expected_count ? BATCH_OK : BATCH_BAD_COUNT;
}
