#include "broker/telemetry/values.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_compress.h"
#include "proto/metrics/metrics.h"
#include "proto/metrics/otlp.h"

#define KAFKA_PREFIX "org.apache.kafka."
#define EXPORTED "exported_" /* Prometheus renames a label in the same way. */
#define LABEL_NAME_SIZE (sizeof EXPORTED + CLIENT_TEXT_MAX)
#define NUMBER_SIZE 32

/* A value while the text still grows. The client's name of the metric is at `at`, and its line
 * follows. The other positions are in the text, too. */
struct draft {
    size_t at, line_at, series_end, labels_at, labels_end, end;
    double value;
};

struct builder {
    const struct push *push;
    struct writer text;
    struct writer drafts;
    uint32_t count;
    uint32_t omitted_count;
    bool is_full;
};

struct label {
    char name[LABEL_NAME_SIZE];
    struct slice value;
};

/* ---- One line ---- */

static void write_text(struct writer *to, const char *text)
{
    write_slice(to, slice_of_text(text));
}

static char name_character(uint8_t c)
{
    bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    return is_letter || (c >= '0' && c <= '9') ? (char)c : '_';
}

static void end_name_with(struct writer *to, size_t name_at, const char *suffix)
{
    size_t size = strlen(suffix);
    if (to->size - name_at < size || memcmp(to->base + to->size - size, suffix, size) != 0)
        write_text(to, suffix);
}

static void write_series(struct writer *to, const struct otlp_point *p)
{
    size_t name_at = to->size, skipped = strlen(KAFKA_PREFIX);
    if (p->name.size <= skipped || memcmp(p->name.data, KAFKA_PREFIX, skipped) != 0) skipped = 0;
    write_text(to, CLIENT_SERIES_PREFIX);
    for (size_t i = skipped; i < p->name.size; i++)
        write_u8(to, (uint8_t)name_character(p->name.data[i]));
    if (*p->part != '\0') write_u8(to, '_');
    write_text(to, p->part);
    if (p->kind == OTLP_COUNTER) end_name_with(to, name_at, CLIENT_COUNTER_SUFFIX);
    if (p->kind == OTLP_DELTA) write_text(to, "_delta");
}

static void write_label(struct writer *to, const char *name, struct slice value)
{
    write_text(to, name);
    write_text(to, "=\"");
    metric_write_escaped(to, value);
    write_u8(to, '"');
}

static void name_label(struct slice key, char name[LABEL_NAME_SIZE])
{
    char plain[CLIENT_TEXT_MAX + 1] = "";
    for (size_t i = 0; i < key.size; i++) plain[i] = name_character(key.data[i]);
    bool is_reserved = plain[0] <= '9' || plain[0] == '_' || strcmp(plain, "client_id") == 0 ||
                       strcmp(plain, "client_instance_id") == 0;
    (void)snprintf(name, LABEL_NAME_SIZE, "%s%s", is_reserved ? EXPORTED : "", plain);
}

/* Sorts the labels, so that equal series have equal text. For Prometheus, an empty label is an
 * absent one. Returns their number, or -1 if the point cannot be a series. */
static int32_t read_labels(const struct otlp_point *p, struct label labels[OTLP_ATTRIBUTES_MAX])
{
    int32_t count = 0;
    for (uint32_t i = 0; i < p->attribute_count; i++) {
        const struct otlp_attribute *a = &p->attributes[i];
        if (a->key.size > CLIENT_TEXT_MAX || a->value.size > CLIENT_TEXT_MAX) return -1;
        if (a->value.size == 0) continue;

        struct label label = {.value = a->value};
        name_label(a->key, label.name);
        int32_t at = count++;
        for (; at > 0 && strcmp(labels[at - 1].name, label.name) > 0; at--)
            labels[at] = labels[at - 1];
        if (at > 0 && strcmp(labels[at - 1].name, label.name) == 0) return -1;
        labels[at] = label;
    }
    return p->has_more_attributes ? -1 : count;
}

static struct draft write_point(struct builder *b, const struct otlp_point *p,
                                const struct label *labels, int32_t label_count)
{
    struct writer *to = &b->text;
    const struct slice *texts = b->push->pusher.texts;
    struct draft d = {.at = to->size, .value = p->value};
    write_slice(to, p->name);
    d.line_at = to->size;
    write_series(to, p);
    d.series_end = to->size;
    write_u8(to, '{');
    write_label(to, "client_id", texts[PUSHER_CLIENT_ID]);
    write_u8(to, ',');
    write_label(to, "client_instance_id", texts[PUSHER_INSTANCE_ID]);
    d.labels_at = to->size + (label_count > 0);
    for (int32_t i = 0; i < label_count; i++) {
        write_u8(to, ',');
        write_label(to, labels[i].name, labels[i].value);
    }
    d.labels_end = to->size;
    char number[NUMBER_SIZE];
    (void)snprintf(number, sizeof number, "} %.15g\n", p->value);
    write_text(to, number);
    d.end = to->size;
    return d;
}

/* It also bounds the text of /metrics, where escapes can make a client ID five times as long. */
static uint64_t size_of(const struct builder *b, uint32_t count)
{
    return sizeof(struct client_values) + count * sizeof(struct client_value) + b->text.size +
           4 * b->push->pusher.texts[PUSHER_CLIENT_ID].size;
}

/* Java clients send NaN for an average without samples. */
static void add_point(void *context, const struct otlp_point *p)
{
    struct builder *b = context;
    if (!isfinite(p->value) || !prefixes_match(b->push->prefixes, p->name)) return;

    struct label labels[OTLP_ATTRIBUTES_MAX];
    b->is_full |= b->count == b->push->limits.count_max;
    bool is_named = p->name.size > 0 && p->name.size <= CLIENT_TEXT_MAX;
    int32_t label_count = is_named && !b->is_full ? read_labels(p, labels) : -1;
    if (label_count < 0) {
        b->omitted_count++;
        return;
    }
    struct draft d = write_point(b, p, labels, label_count);
    if (size_of(b, b->count + 1) > b->push->limits.size_max_bytes) {
        b->text.size = d.at;
        b->is_full = true;
        b->omitted_count++;
        return;
    }
    write_bytes(&b->drafts, &d, sizeof d);
    b->count++;
}

/* ---- All lines ---- */

static int compare_series(const struct client_value *a, const struct client_value *b)
{
    int order = slice_compare(a->series, b->series);
    return order != 0 ? order : slice_compare(a->labels, b->labels);
}

/* Equal series stay in the order of the push, which is that of their text. */
static int compare_values(const void *left, const void *right)
{
    const struct client_value *a = left, *b = right;
    int order = compare_series(a, b);
    return order != 0 ? order : (a->line.data > b->line.data) - (a->line.data < b->line.data);
}

/* Prometheus refuses a scrape that has a series twice. */
static void remove_repeats(struct client_values *v)
{
    qsort(v->items, v->count, sizeof *v->items, compare_values);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < v->count; i++) {
        if (kept == 0 || compare_series(&v->items[i], &v->items[kept - 1]) != 0)
            v->items[kept++] = v->items[i];
    }
    v->omitted_count += v->count - kept;
    v->count = kept;
}

/* The text begins with those of the pusher. */
static struct client_values *finish(const struct builder *b)
{
    CHECK(writer_ok(&b->text));
    CHECK(writer_ok(&b->drafts));

    struct client_values *v = zeroed(size_of(b, b->count));
    uint8_t *text = (uint8_t *)&v->items[b->count];
    if (b->text.size > 0) memcpy(text, b->text.base, b->text.size);
    count_init(&v->refs, 1);
    v->pusher = b->push->pusher;
    for (size_t i = 0, at = 0; i < PUSHER_TEXT_COUNT; at += v->pusher.texts[i++].size)
        v->pusher.texts[i].data = text + at;
    v->size_bytes = size_of(b, b->count);
    v->omitted_count = b->omitted_count;
    v->count = b->count;
    const struct draft *d = (const void *)b->drafts.base;
    for (uint32_t i = 0; i < b->count; i++, d++) {
        v->items[i] = (struct client_value){
            .name = slice_of(text + d->at, d->line_at - d->at),
            .line = slice_of(text + d->line_at, d->end - d->line_at),
            .series = slice_of(text + d->line_at, d->series_end - d->line_at),
            .labels = slice_of(text + d->labels_at, d->labels_end - d->labels_at),
            .value = d->value};
    }
    remove_repeats(v);
    return v;
}

int client_values_decode(const struct push *push, struct client_values **out)
{
    struct builder b = {
        .push = push, .text = writer_with(SIZE_MAX / 2), .drafts = writer_with(SIZE_MAX / 2)};
    for (uint32_t i = 0; i < PUSHER_TEXT_COUNT; i++) {
        CHECK(push->pusher.texts[i].size <= CLIENT_TEXT_MAX);
        write_slice(&b.text, push->pusher.texts[i]);
    }
    struct writer plain = writer_with(push->decompressed_max_bytes);
    bool is_compressed = push->codec != BATCH_CODEC_NONE && push->payload.size > 0;
    int rc = -ERR_CORRUPT;
    if (!is_compressed || kafka_decompress(push->codec, push->payload, &plain))
        rc = otlp_read(is_compressed ? writer_slice(&plain) : push->payload, add_point, &b);
    *out = rc == 0 ? finish(&b) : NULL;
    writer_close(&plain);
    writer_close(&b.drafts);
    writer_close(&b.text);
    return rc;
}

struct client_values *client_values_ref(struct client_values *v)
{
    count_up(&v->refs);
    return v;
}

void client_values_unref(struct client_values *v)
{
    if (v != NULL && count_down(&v->refs)) free(v);
}
