#include "proto/metrics/metrics.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/check.h"

#define US_PER_SECOND 1000000u
#define NUMBER_SIZE 32

static const char *const TYPES[] = {
    [METRIC_COUNTER] = "counter",
    [METRIC_GAUGE] = "gauge",
    [METRIC_HISTOGRAM] = "histogram",
    [METRIC_UNTYPED] = "untyped",
};

#define WRITE_TEXTS(to, ...) write_texts(to, (const char *const[]){__VA_ARGS__, NULL})

static void write_texts(struct writer *to, const char *const *texts)
{
    for (; *texts != NULL; texts++) write_slice(to, slice_of_text(*texts));
}

static void write_number(struct writer *to, uint64_t value)
{
    char text[NUMBER_SIZE];
    char *end = text + sizeof text, *at = end;
    do {
        *--at = (char)('0' + value % 10);
        value /= 10;
    } while (value > 0);
    write_bytes(to, at, (size_t)(end - at));
}

static void write_seconds(struct writer *to, uint64_t value_us)
{
    write_number(to, value_us / US_PER_SECOND);
    uint64_t rest = value_us % US_PER_SECOND;
    if (rest > 0) write_u8(to, '.');
    for (uint64_t unit = US_PER_SECOND / 10; rest > 0; rest %= unit, unit /= 10)
        write_u8(to, (uint8_t)('0' + rest / unit));
}

/* Returns the size of the character at `at`, or 0 if it is not valid UTF-8 (RFC 3629, 4). */
static size_t character_size(const uint8_t *at, size_t left)
{
    if (*at < 0x80) return 1;
    size_t size = *at < 0xe0 ? 2 : *at < 0xf0 ? 3 : 4;
    if (*at < 0xc2 || *at > 0xf4 || size > left) return 0;

    uint8_t low = *at == 0xe0 ? 0xa0 : *at == 0xf0 ? 0x90 : 0x80;
    uint8_t high = *at == 0xed ? 0x9f : *at == 0xf4 ? 0x8f : 0xbf;
    if (at[1] < low || at[1] > high) return 0;
    for (size_t i = 2; i < size; i++) {
        if ((at[i] & 0xc0) != 0x80) return 0;
    }
    return size;
}

/* Whether the text begins like the escape of an invalid byte. */
static bool resembles_escape(const uint8_t *at, size_t left)
{
    static const char digits[] = "0123456789ABCDEF";
    return left >= 5 && memcmp(at, "\uFFFD", 3) == 0 && memchr(digits, at[3], 16) != NULL &&
           memchr(digits, at[4], 16) != NULL;
}

/* The format has escapes for three characters only. Prometheus refuses a whole scrape for one
 * invalid byte, so that becomes U+FFFD with its number, which keeps different values apart. */
void metric_write_escaped(struct writer *to, struct slice value)
{
    size_t plain_from = 0;
    for (size_t i = 0; i < value.size;) {
        uint8_t c = value.data[i];
        size_t size = c == 0 ? 0 : character_size(&value.data[i], value.size - i);
        if (resembles_escape(&value.data[i], value.size - i)) size = 0;
        if (size > 0 && c != '\\' && c != '"' && c != '\n') {
            i += size;
            continue;
        }
        char escape[8] = {'\\', c == '\n' ? 'n' : (char)c};
        if (size == 0) (void)snprintf(escape, sizeof escape, "\uFFFD%02X", c);
        write_bytes(to, &value.data[plain_from], i - plain_from);
        WRITE_TEXTS(to, escape);
        plain_from = ++i;
    }
    if (plain_from < value.size) write_bytes(to, &value.data[plain_from], value.size - plain_from);
}

/* Takes the next name from a list. Returns an empty slice at its end. */
static struct slice next_name(const char **list)
{
    struct slice name = slice_of(*list, strcspn(*list, ", "));
    *list += name.size;
    if (**list != '\0') (*list)++;
    return name;
}

static size_t full_name(const char *prefix, struct slice name, char out[METRIC_NAME_SIZE])
{
    bool is_complete = strncmp((const char *)name.data, "jackdaw_", strlen("jackdaw_")) == 0;
    int size =
        snprintf(out, METRIC_NAME_SIZE, "%s%.*s", is_complete ? "" : prefix, SLICE_TEXT(name));
    CHECK(size > 0 && size < METRIC_NAME_SIZE);
    return (size_t)size;
}

struct metric_out metric_begin(struct writer *to, const struct metric_table *table, uint32_t id)
{
    CHECK(id < table->count);

    const struct metric *m = &table->rows[id];
    struct metric_out o = {.to = to, .prefix = table->prefix, .metric = m};
    o.name_size = full_name(table->prefix, slice_of_text(m->name), o.name);
    o.is_seconds = strstr(m->name, "_seconds") != NULL;
    WRITE_TEXTS(to, "# HELP ", o.name, " ", m->help, "\n");
    WRITE_TEXTS(to, "# TYPE ", o.name, " ", TYPES[m->type], "\n");
    o.series_at = to->size;
    return o;
}

/* Writes a line up to its value. bucket_us is the bound of a histogram's bucket, or 0. */
static void begin_series(struct metric_out *o, const char *suffix, const struct slice *labels,
                         uint64_t bucket_us)
{
    const char *names = o->metric->labels;
    CHECK((labels == NULL) == (*names == '\0'));

    write_bytes(o->to, o->name, o->name_size);
    WRITE_TEXTS(o->to, suffix);
    uint8_t separator = '{';
    for (; *names != '\0'; separator = ',') {
        write_u8(o->to, separator);
        write_slice(o->to, next_name(&names));
        WRITE_TEXTS(o->to, "=\"");
        metric_write_escaped(o->to, *labels++);
        write_u8(o->to, '"');
    }
    if (bucket_us != 0) {
        write_u8(o->to, separator);
        WRITE_TEXTS(o->to, "le=\"", bucket_us == UINT64_MAX ? "+Inf" : "");
        if (bucket_us != UINT64_MAX) write_seconds(o->to, bucket_us);
        write_u8(o->to, '"');
    }
    WRITE_TEXTS(o->to, labels != NULL || bucket_us != 0 ? "} " : " ");
}

static void end_series(struct metric_out *o, uint64_t value, bool is_seconds)
{
    if (is_seconds)
        write_seconds(o->to, value);
    else
        write_number(o->to, value);
    write_u8(o->to, '\n');
}

void metric_put(struct metric_out *o, const struct slice *labels, uint64_t value)
{
    CHECK(o->metric->type != METRIC_HISTOGRAM);

    begin_series(o, "", labels, 0);
    end_series(o, value, o->is_seconds);
}

void metric_put_named(struct metric_out *o, const char *label, uint64_t value)
{
    metric_put(o, METRIC_LABELS(slice_of_text(label)), value);
}

void metric_put_numbered(struct metric_out *o, int64_t label, uint64_t value)
{
    char text[NUMBER_SIZE];
    (void)snprintf(text, sizeof text, "%" PRId64, label);
    metric_put_named(o, text, value);
}

void metric_put_histogram(struct metric_out *o, const struct slice *labels,
                          const struct histogram *h)
{
    CHECK(o->metric->type == METRIC_HISTOGRAM);

    uint64_t count = 0;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        count += h->buckets[i];
        begin_series(o, "_bucket", labels, HISTOGRAM_BOUNDS_US[i]);
        end_series(o, count, false);
    }
    begin_series(o, "_sum", labels, 0);
    end_series(o, h->sum_us, true);
    begin_series(o, "_count", labels, 0);
    end_series(o, count, false);
}

/* Repeats the lines up to `end` under another name. */
static void copy_series(struct metric_out *o, const char *name, size_t end)
{
    for (size_t at = o->series_at; at < end && writer_ok(o->to);) {
        at += o->name_size;
        const uint8_t *line_end = memchr(o->to->base + at, '\n', end - at);
        CHECK(line_end != NULL);
        size_t size = (size_t)(line_end - o->to->base) + 1 - at;
        WRITE_TEXTS(o->to, name);
        uint8_t *copy = writer_grow(o->to, size); /* It may move the text. */
        if (copy != NULL) memcpy(copy, o->to->base + at, size);
        at += size;
    }
}

void metric_end(struct metric_out *o)
{
    size_t end = o->to->size;
    for (const char *names = o->metric->old_names; *names != '\0';) {
        char name[METRIC_NAME_SIZE];
        (void)full_name(o->prefix, next_name(&names), name);
        WRITE_TEXTS(o->to, "# HELP ", name, " Old name of ", o->name, ".\n");
        WRITE_TEXTS(o->to, "# TYPE ", name, " untyped\n");
        copy_series(o, name, end);
    }
}

void metric_write(struct writer *to, const struct metric_table *table, uint32_t id, uint64_t value)
{
    struct metric_out o = metric_begin(to, table, id);
    metric_put(&o, NULL, value);
    metric_end(&o);
}

static void describe_names(struct writer *to, const char *prefix, const char *names)
{
    while (*names != '\0') {
        char name[METRIC_NAME_SIZE];
        (void)full_name(prefix, next_name(&names), name);
        WRITE_TEXTS(to, "`", name, *names == '\0' ? "` " : "`, ");
    }
    WRITE_TEXTS(to, "| ");
}

void metric_table_describe(struct writer *to, const struct metric_table *table)
{
    for (const struct metric *m = table->rows; m < table->rows + table->count; m++) {
        WRITE_TEXTS(to, "| ");
        describe_names(to, table->prefix, m->name);
        WRITE_TEXTS(to, TYPES[m->type], " | ");
        describe_names(to, "", m->labels);
        WRITE_TEXTS(to, m->help);
        if (*m->old_names == '\0') {
            WRITE_TEXTS(to, " |\n");
            continue;
        }
        WRITE_TEXTS(to, " Also served as ");
        describe_names(to, table->prefix, m->old_names);
        if (writer_ok(to)) to->base[to->size - 1] = '\n';
    }
}
