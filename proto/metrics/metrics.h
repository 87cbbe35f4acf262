/* metrics.h -- tables of metrics, and their output in Prometheus's text format. Pure.
 *
 * A table is an X-list. It defines what /metrics serves and what docs/metrics-reference.md says:
 *
 *   X(ID, TYPE, "name", "label,label", "old_name old_name", "Help.")
 *
 * A name gets the prefix of its table, unless it begins with "jackdaw_". Each old name is served as
 * an untyped copy of the metric. The values of a metric whose name has "_seconds" are passed in
 * microseconds.
 */
#ifndef PROTO_METRICS_METRICS_H
#define PROTO_METRICS_METRICS_H

#include "common/base/bytes.h"
#include "proto/metrics/histogram.h"

enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM, METRIC_UNTYPED };

struct metric {
    enum metric_type type;
    const char *name;
    const char *labels;
    const char *old_names;
    const char *help;
};

#define METRIC_ROW(id, type, name, labels, old_names, help) \
    {METRIC_##type, name, labels, old_names, help},

struct metric_table {
    const char *prefix;
    const struct metric *rows;
    uint32_t count;
};

#define METRIC_NAME_SIZE 96

/* The output of one metric, from metric_begin() to metric_end(). */
struct metric_out {
    struct writer *to;
    const char *prefix;
    const struct metric *metric;
    char name[METRIC_NAME_SIZE];
    size_t name_size;
    bool is_seconds;
    size_t series_at; /* In `to`. */
};

/* The values of a metric's labels, in their order. They may contain any bytes. */
#define METRIC_LABELS(...) ((const struct slice[]){__VA_ARGS__})

/* Writes a metric without labels. */
void metric_write(struct writer *to, const struct metric_table *table, uint32_t id, uint64_t value);

struct metric_out metric_begin(struct writer *to, const struct metric_table *table, uint32_t id);
void metric_put(struct metric_out *o, const struct slice *labels, uint64_t value);
void metric_put_histogram(struct metric_out *o, const struct slice *labels,
                          const struct histogram *h);
void metric_end(struct metric_out *o);

/* The same as metric_put(), for a single label. */
void metric_put_named(struct metric_out *o, const char *label, uint64_t value);
void metric_put_numbered(struct metric_out *o, int64_t label, uint64_t value);

/* Writes the value of a label, without its quotes. */
void metric_write_escaped(struct writer *to, struct slice value);

/* Writes one Markdown table row per metric. */
void metric_table_describe(struct writer *to, const struct metric_table *table);

#endif
