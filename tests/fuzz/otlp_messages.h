/* otlp_messages.h -- writes OTLP messages for tests, and checks the values that they become. */
#ifndef TESTS_FUZZ_OTLP_MESSAGES_H
#define TESTS_FUZZ_OTLP_MESSAGES_H

#include "broker/telemetry/values.h"
#include "common/base/check.h"

/* The field of a metric that has its points, and the other fields of that message. */
struct otlp_type {
    uint32_t field;
    const char *rest;
};
#define AS_GAUGE ((struct otlp_type){5, ""})
#define AS_COUNTER ((struct otlp_type){7, "\x10\2\x18\1"})
#define AS_DELTA ((struct otlp_type){7, "\x10\1\x18\1"})
#define AS_SUM ((struct otlp_type){7, "\x10\2"})

static inline void otlp_put(struct writer *w, uint32_t field, struct slice bytes)
{
    write_uvarint(w, field << 3 | 2);
    write_uvarint(w, (uint32_t)bytes.size);
    write_slice(w, bytes);
}

/* Makes the bytes from `at` on the contents of a field. */
static inline void otlp_wrap(struct writer *w, size_t at, uint32_t field)
{
    struct writer head = writer_with(16);
    write_uvarint(&head, field << 3 | 2);
    write_uvarint(&head, (uint32_t)(w->size - at));
    writer_insert(w, at, head.base, head.size);
    writer_close(&head);
}

/* Appends a metric with one point. `labels` has keys and values by turns, and ends with NULL. */
static inline void otlp_add(struct writer *w, const char *name, struct otlp_type type, double value,
                            const char *const *labels)
{
    size_t at = w->size;
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    bits = htole64(bits);
    write_u8(w, 4 << 3 | 1);
    write_bytes(w, &bits, sizeof bits);
    for (; labels != NULL && *labels != NULL; labels += 2) {
        size_t pair_at = w->size;
        otlp_put(w, 1, slice_of_text(labels[1]));
        otlp_wrap(w, pair_at, 2);
        otlp_put(w, 1, slice_of_text(labels[0]));
        otlp_wrap(w, pair_at, 7);
    }
    otlp_wrap(w, at, 1);
    write_slice(w, slice_of_text(type.rest));
    otlp_wrap(w, at, type.field);
    otlp_put(w, 1, slice_of_text(name));
    otlp_wrap(w, at, 2);
    otlp_wrap(w, at, 2);
    otlp_wrap(w, at, 1);
}

/* A push of the client "c" with the instance ID "i", for a subscription to all metrics. */
static inline struct push otlp_push(struct slice payload)
{
    static struct slice all = {(const uint8_t *)"", 0};
    struct push push = {.pusher.interval_ms = 1000,
                        .prefixes = {&all, 1},
                        .limits = {100, 1 << 16},
                        .payload = payload,
                        .decompressed_max_bytes = 1 << 16};
    for (uint32_t i = 0; i < PUSHER_TEXT_COUNT; i++)
        push.pusher.texts[i] = slice_of_text(i == PUSHER_CLIENT_ID ? "c" : "i");
    return push;
}

/* The invariants of values.h. The line is parsed as Prometheus does it. */
static inline void otlp_check_line(struct slice line)
{
    static const char NAME[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
    const char *at = (const char *)line.data, *end = at + line.size - 1;
    CHECK(memchr(at, '\n', line.size) == end);
    CHECK(memchr(at, 0, line.size) == NULL);
    struct slice names[32];
    uint32_t count = 0;
    for (at += strspn(at, NAME); *at == (count == 0 ? '{' : ','); at++, count++) {
        at++;
        CHECK(*at > '9' && *at != '_');
        names[count] = slice_of(at, strspn(at, NAME));
        for (uint32_t i = 0; i < count; i++) CHECK(!slice_equal(names[i], names[count]));
        at += names[count].size;
        CHECK(at[0] == '=' && at[1] == '"');
        for (at += 2; *at != '"'; at += *at == '\\' ? 2 : 1) CHECK(at < end);
    }
    CHECK(at[0] == '}' && at[1] == ' ');
    for (at += 2; at < end; at++) CHECK(strchr("0123456789.e+-", *at) != NULL);
}

static inline void otlp_check_values(const struct client_values *v, struct series_limits limits)
{
    CHECK(v->count <= limits.count_max);
    CHECK(v->count == 0 || v->size_bytes <= limits.size_max_bytes);
    for (const struct client_value *x = v->items; x < v->items + v->count; x++) {
        otlp_check_line(x->line);
        int order = x == v->items ? -1 : slice_compare(x[-1].series, x->series);
        CHECK(order < 0 || (order == 0 && slice_compare(x[-1].labels, x->labels) < 0));
    }
}

#endif
