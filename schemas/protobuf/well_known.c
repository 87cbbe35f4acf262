/* The texts of Timestamp, Duration and FieldMask in JSON. */
#include <inttypes.h>
#include <time.h>

#include "common/base/check.h"
#include "schemas/base/json_tree.h"
#include "schemas/protobuf/steps.h"

#define NANOS_MAX 999999999
#define TIMESTAMP_MIN_S (-62135596800) /* The years 1 to 9999. */
#define TIMESTAMP_MAX_S 253402300799
#define DURATION_MAX_S 315576000000 /* 10,000 years. */

static bool is_in_range(enum json_form form, struct protobuf_time t)
{
    if (t.nanos < -NANOS_MAX || t.nanos > NANOS_MAX) return false;
    if (form == FORM_TIMESTAMP)
        return t.seconds >= TIMESTAMP_MIN_S && t.seconds <= TIMESTAMP_MAX_S && t.nanos >= 0;
    if (t.seconds < 0) return t.seconds >= -DURATION_MAX_S && t.nanos <= 0;
    return t.seconds <= DURATION_MAX_S && (t.seconds == 0 || t.nanos >= 0);
}

bool protobuf_write_time(enum json_form form, struct protobuf_time t, struct writer *out)
{
    if (!is_in_range(form, t)) return false;

    if (form == FORM_TIMESTAMP) {
        struct tm at;
        CHECK(gmtime_r(&(time_t){t.seconds}, &at) != NULL);
        write_format(out, "\"%04d-%02d-%02dT%02d:%02d:%02d", at.tm_year + 1900, at.tm_mon + 1,
                     at.tm_mday, at.tm_hour, at.tm_min, at.tm_sec);
    } else {
        write_format(out, "\"%s%" PRId64, t.seconds < 0 || t.nanos < 0 ? "-" : "",
                     t.seconds < 0 ? -t.seconds : t.seconds);
    }
    int digit_count = 9, fraction = t.nanos < 0 ? -t.nanos : t.nanos;
    for (; fraction > 0 && fraction % 1000 == 0; fraction /= 1000) digit_count -= 3;
    if (fraction > 0) write_format(out, ".%0*d", digit_count, fraction);
    write_text(out, form == FORM_TIMESTAMP ? "Z\"" : "s\"");
    return true;
}

/* A letter may have either case. */
static bool skip(struct reader *r, char c)
{
    bool is_next = reader_left(r) > 0 && (*r->at == c || (c >= 'A' && *r->at == (c ^ 32)));
    if (is_next) r->at++;
    return is_next;
}

static int64_t read_digits(struct reader *r, int count_min, int count_max)
{
    int64_t value = 0;
    int count = 0;
    for (; count < count_max && reader_left(r) > 0 && *r->at >= '0' && *r->at <= '9'; count++)
        value = value * 10 + (*r->at++ - '0');
    if (count < count_min) reader_fail(r);
    return value;
}

/* Reads two digits, after the separator unless that is 0. */
static int read_part(struct reader *r, char separator, int min, int max)
{
    if (separator != 0 && !skip(r, separator)) reader_fail(r);
    int value = (int)read_digits(r, 2, 2);
    if (value < min || value > max) reader_fail(r);
    return value;
}

static int32_t read_nanos(struct reader *r)
{
    if (!skip(r, '.')) return 0;

    size_t left = reader_left(r);
    int64_t nanos = read_digits(r, 1, 9);
    for (size_t count = left - reader_left(r); count < 9; count++) nanos *= 10;
    return (int32_t)nanos;
}

/* RFC 3339, without leap seconds. */
static struct protobuf_time read_timestamp(struct reader *r)
{
    struct tm at = {.tm_year = (int)read_digits(r, 4, 4) - 1900};
    at.tm_mon = read_part(r, '-', 1, 12) - 1;
    int day = at.tm_mday = read_part(r, '-', 1, 31);
    at.tm_hour = read_part(r, 'T', 0, 23);
    at.tm_min = read_part(r, ':', 0, 59);
    at.tm_sec = read_part(r, ':', 0, 59);
    struct protobuf_time t = {.seconds = timegm(&at), .nanos = read_nanos(r)};
    if (at.tm_mday != day) reader_fail(r); /* timegm() turns 30 February into a day in March. */
    if (skip(r, 'Z')) return t;

    bool is_west = skip(r, '-');
    int minutes = 60 * read_part(r, is_west ? 0 : '+', 0, 23);
    minutes += read_part(r, ':', 0, 59);
    t.seconds += is_west ? 60 * minutes : -60 * minutes;
    return t;
}

bool protobuf_read_time(enum json_form form, struct slice text, struct protobuf_time *t)
{
    struct reader r = reader_of(text);
    if (form == FORM_TIMESTAMP) {
        *t = read_timestamp(&r);
    } else {
        int sign = skip(&r, '-') ? -1 : 1;
        t->seconds = sign * read_digits(&r, 1, 18);
        t->nanos = sign * read_nanos(&r);
        if (!skip(&r, 's')) return false;
    }
    return reader_ok(&r) && reader_left(&r) == 0 && is_in_range(form, *t);
}

/* Whether the path is the same after a conversion to JSON and back. */
static bool is_reversible(struct slice path)
{
    for (size_t i = 0; i < path.size; i++) {
        uint8_t c = path.data[i], next = i + 1 < path.size ? path.data[i + 1] : 0;
        if ((c >= 'A' && c <= 'Z') || c == ',' || c == '"' || c == '\\' || c < ' ') return false;
        if (c == '_' && (next < 'a' || next > 'z')) return false;
    }
    return path.size > 0;
}

bool protobuf_write_mask(struct entries paths, struct writer *out)
{
    for (uint32_t i = 0; i < paths.count; i++) {
        if (!is_reversible(paths.at[i].bytes)) return false;
    }
    write_u8(out, '"');
    for (uint32_t i = 0; i < paths.count; i++) {
        if (i > 0) write_u8(out, ',');
        write_camel_case(out, paths.at[i].bytes, false);
    }
    write_u8(out, '"');
    return true;
}

bool protobuf_read_mask(struct slice text, struct writer *payload)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == ',') continue;

        size_t start = wire_begin(payload, 1);
        for (; i < text.size && text.data[i] != ','; i++) {
            uint8_t c = text.data[i];
            if (c == '_') return false;

            if (c >= 'A' && c <= 'Z') write_u8(payload, '_');
            write_u8(payload, c >= 'A' && c <= 'Z' ? c | 32 : c);
        }
        wire_end(payload, start);
    }
    return true;
}
