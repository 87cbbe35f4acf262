/* types.h -- the state of one run of `jackdaw bench`.
 *
 * Each producer and each consumer has a thread and a client of its own. While they run, other
 * threads access only their `struct count` fields; the rest is read after they have ended. */
#ifndef CLI_BENCH_TYPES_H
#define CLI_BENCH_TYPES_H

#include <pthread.h>

#include "cli/bench/latencies.h"
#include "cli/bench/numbers.h"
#include "cli/client/client.h"
#include "cli/client/where.h"
#include "common/base/count.h"

#define NS_PER_S 1000000000ull
#define NS_PER_MS 1000000ull
#define BENCH_ERROR_SIZE 256

struct bench_options {
    struct where where;
    const char *topic; /* NULL: a temporary one. */
    const char *acks;
    const char *compression;
    int64_t partitions;
    int64_t replication_factor;
    int64_t producers;
    int64_t consumers; /* In each group. */
    int64_t groups;
    int64_t size_bytes;
    int64_t rate;    /* Of all producers; 0: no limit. */
    int64_t records; /* 0: until `duration_ms` has passed. */
    int64_t duration_ms;
    int64_t warm_up_ms;
    int64_t keys;
    int64_t linger_ms;
    int64_t batch_bytes;
    int64_t transaction_records; /* 0: no transactions. */
    int64_t timeout_ms;
    bool has_partitions;
    bool dry_run;
    bool idempotent;
    bool json;
    bool progress;
    struct strings configs;
    struct strings pids;
    struct strings extra;
};

/* The first bytes of each value. Only the process that wrote them reads them. */
struct stamp {
    uint64_t run_id;
    uint64_t number; /* Producer i of n has the numbers i, i + n, i + 2n, ... */
    uint64_t due_ns; /* When the record should have been sent. */
};

struct run;

struct last_ack {
    uint64_t at_ns; /* 0: none. */
    int32_t broker_id;
};

struct worker {
    struct run *run;
    uint32_t index;
    rd_kafka_t *rk;
    pthread_t thread;
    bool has_thread;
    struct count sent;    /* Producers only. */
    struct count records; /* Acknowledged, or received for the first time. */
    struct count bytes;
    struct count failed; /* Producers only. */
    struct count is_done;
    uint64_t duplicates;    /* Consumers only. */
    uint64_t last_ns;       /* Of the last acknowledgement or record. */
    uint64_t gap_ns;        /* Producers: the longest wait of a partition for an acknowledgement. */
    uint64_t change_gap_ns; /* Producers: the longest such wait that a new leader has ended. */
    struct last_ack *acks;  /* Producers: the last acknowledgement of each partition. */
    struct numbers numbers;
    struct bench_latencies latencies;
    struct bench_latencies commits;
    char error[BENCH_ERROR_SIZE]; /* The first one. */
};

struct run {
    const struct bench_options *options;
    const char *bootstrap;
    char *topic;
    bool deletes_topic;
    int acks; /* 0, 1 or -1, also if -X sets it. With 0, a record counts when it is sent. */
    uint64_t id;
    uint32_t partition_count;
    rd_kafka_topic_partition_list_t *starts; /* Where the consumers begin. */
    struct worker *producers;
    struct worker *consumers; /* Group after group. */
    uint32_t producer_count;
    uint32_t consumer_count;
    uint64_t start_ns;
    uint64_t measure_ns; /* The end of the warm-up. */
    struct count stop_producers;
    struct count stop_consumers;
};

/* Create the worker's client. False: an error has been printed. */
bool producer_open(struct worker *w);
bool consumer_open(struct worker *w);

/* The functions of the threads; the argument is the worker. */
void *producer_run(void *worker);
void *consumer_run(void *worker);

#endif
