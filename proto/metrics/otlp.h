/* otlp.h -- reads OpenTelemetry's MetricsData, in which clients push their metrics (KIP-714).
 *
 * The input is not trusted. Pure except for memory. */
#ifndef PROTO_METRICS_OTLP_H
#define PROTO_METRICS_OTLP_H

#include "common/base/bytes.h"
#include "common/base/err.h"

#define OTLP_ATTRIBUTES_MAX 16

enum otlp_kind {
    OTLP_GAUGE,   /* Also a sum that may decrease. */
    OTLP_COUNTER, /* It counts since the client has started. */
    OTLP_DELTA,   /* It counts since the last push. */
};

struct otlp_attribute {
    struct slice key;
    struct slice value; /* As text. Empty if it is a list or binary. */
};

/* A histogram has two points: its count and its sum. */
struct otlp_point {
    struct slice name;
    const char *part; /* "count", "sum", or "" if it is not from a histogram. */
    enum otlp_kind kind;
    double value;
    bool has_more_attributes; /* Than OTLP_ATTRIBUTES_MAX. */
    uint32_t attribute_count;
    struct otlp_attribute attributes[OTLP_ATTRIBUTES_MAX];
};

/* The point is valid during the call. */
typedef void otlp_visitor(void *context, const struct otlp_point *point);

/* Visits the points that have a value, after the whole message is parsed. Returns 0,
 * -ERR_MALFORMED, or -ERR_LIMIT: it needs more memory than any real message of its size. */
MUST_USE int otlp_read(struct slice message, otlp_visitor *visit, void *context);

#endif
