/* values.h -- the values of one push, as lines of /metrics.
 *
 * They never change, so any thread may read them while it holds a reference. Pure except for
 * memory.
 *
 *   (1) Each line is valid in Prometheus's text format, whatever the client has sent.
 *   (2) No two lines have the same name and labels. They are sorted by both. */
#ifndef BROKER_TELEMETRY_VALUES_H
#define BROKER_TELEMETRY_VALUES_H

#include "broker/telemetry/subscriptions.h"
#include "common/base/count.h"
#include "proto/kafka/kafka_batch.h"

#define CLIENT_SERIES_PREFIX "jackdaw_client_"
#define CLIENT_COUNTER_SUFFIX "_total"
#define CLIENT_TEXT_MAX 255     /* Of a metric's name, a label, and each text of a pusher. */
#define CLIENT_SERIES_BYTES 512 /* The memory for a series, on average. */

/* In the order of the labels of the metric client_info. */
enum pusher_text {
    PUSHER_INSTANCE_ID,
    PUSHER_CLIENT_ID,
    PUSHER_SOFTWARE_NAME,
    PUSHER_SOFTWARE_VERSION,
    PUSHER_ADDRESS,
    PUSHER_PRINCIPAL,
    PUSHER_TEXT_COUNT,
};

/* Who has pushed, and when. */
struct pusher {
    struct uuid id;
    struct slice texts[PUSHER_TEXT_COUNT];
    uint64_t pushed_ms;
    int32_t interval_ms;
    bool is_terminating;
};

struct client_value {
    struct slice name;   /* The client's. */
    struct slice line;   /* With its line feed. The next two are parts of it. */
    struct slice series; /* The name in /metrics. */
    struct slice labels; /* Those that come from the metric, without braces. */
    double value;
};

struct client_values {
    struct count refs;
    struct pusher pusher;
    uint64_t size_bytes;    /* Its memory. */
    uint32_t omitted_count; /* Requested points that have no line. */
    uint32_t count;
    struct client_value items[];
};

/* Of the values of one client, or of all. */
struct series_limits {
    uint32_t count_max;
    uint64_t size_max_bytes;
};

struct push {
    struct pusher pusher;
    struct prefixes prefixes; /* Other metrics are dropped. */
    struct series_limits limits;
    enum batch_codec codec;
    struct slice payload;
    uint32_t decompressed_max_bytes;
};

/* Returns 0 and values with one reference, -ERR_CORRUPT (the payload does not decompress within the
 * limit), or an error of otlp_read(). */
MUST_USE int client_values_decode(const struct push *push, struct client_values **out);

struct client_values *client_values_ref(struct client_values *v);
void client_values_unref(struct client_values *v); /* NULL is allowed. */

#endif
