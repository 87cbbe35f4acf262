/* memory_classes.h -- the uses of a broker's memory, and their shares of its budget (DESIGN 9). */
#ifndef BROKER_BASE_MEMORY_CLASSES_H
#define BROKER_BASE_MEMORY_CLASSES_H

#include <stdint.h>

/* X(name, label, percent of the budget, doc). The rest is for the program and the page cache. */
/* clang-format off */
#define MEMORY_CLASSES(X)                                                                          \
    X(REQUESTS,       "requests",       10, "frames of requests that are not answered yet")        \
    X(INCOMPLETE,     "incomplete",      5, "requests of clients that are still arriving")         \
    X(RESPONSES,      "responses",       6, "unsent responses, waiting fetches, the encoder")      \
    X(BUFFERS,        "buffers",         3, "large buffers that are kept for reuse")               \
    X(CONNECTIONS,    "connections",     3, "the state of connections, without sockets and TLS")   \
    X(FETCH_SESSIONS, "fetch_sessions",  2, "incremental fetch sessions")                          \
    X(REPLICATION,    "replication",     4, "records that a follower has fetched and not written") \
    X(DECOMPRESSION,  "decompression",  10, "decompressed batches; only the limit is reported")    \
    X(COMPACTION,     "compaction",      5, "the key maps of compaction")                          \
    X(DIRTY_PAGES,    "dirty_pages",     7, "page cache that is not written to disk yet")          \
    X(PARTITIONS,     "partitions",     18, "the state of replicas")                               \
    X(INDEXES,        "indexes",         3, "segments, loaded indexes, positions of batches")      \
    X(PRODUCERS,      "producers",       2, "the state of idempotent producers")                   \
    X(GROUPS,         "groups",          4, "groups, members and offsets, without texts")          \
    X(TRANSACTIONS,   "transactions",    1, "transactional IDs, without texts")                    \
    X(METADATA,       "metadata",        7, "each shard's copy of the metadata, without texts")    \
    X(REMOTE_CACHE,   "remote_cache",    0, "records and indexes that were read from the bucket")  \
    X(UPLOADS,        "uploads",         0, "the buffers of uploads to the bucket")                \
    X(CLIENT_METRICS, "client_metrics",  0, "the values that clients have pushed")                 \
    X(SCHEMAS,        "schemas",         0, "the state of the schema registry, at its leader")     \
    X(EVENT_RINGS,    "event_rings",     0, "the event rings; unused parts are not resident")

enum memory_class {
#define X(name, label, percent, doc) MEMORY_##name,
    MEMORY_CLASSES(X)
#undef X
    MEMORY_CLASS_COUNT
};
/* clang-format on */

#define MEMORY_UNLIMITED ((uint64_t)INT64_MAX)

#endif
