/* types.h -- the state of one run of `jackdaw demo`. Only the main thread uses it. Times are those
 * of clock_ns(), and 0 means "none". */
#ifndef CLI_DEMO_TYPES_H
#define CLI_DEMO_TYPES_H

#include "cli/base/pool.h"
#include "cli/client/where.h"
#include "cli/demo/numbered.h"
#include "cli/demo/watch.h"

#define MS UINT64_C(1000000)
#define DEMO_MARK "jackdaw demo" /* Each record has this text. */
#define DEMO_REPLICAS 3
#define SAMPLES_MAX 2000

enum acks { ACKS_0, ACKS_1, ACKS_ALL, ACKS_COUNT };

struct demo_options {
    struct where where;
    bool uses[ACKS_COUNT];
    const char *topic;
    int64_t duration_ms; /* 0: no limit. */
    int64_t rate;
    int64_t timeout_ms;
    bool kills, json, dry_run;
};

/* One producer. A pause lasts while it has records to deliver and none is delivered. */
struct level {
    struct demo *demo;
    enum acks acks;
    const char *name; /* "0", "1" or "all" */
    struct numbered_producer producer;
    uint64_t next_number;  /* After the highest one that was delivered. */
    uint64_t waiting_ns;   /* The start of the current pause. */
    uint64_t last_sent_ns; /* When the last delivered record was sent. */
    uint64_t longest_pause_ns;
    uint64_t recent_pause_ns, recent_end_ns; /* The longest pause that may still be reported. */
    bool owes_pause;                         /* The leader has changed since the last report. */
    rd_kafka_resp_err_t refusal;             /* It was reported, and still lasts. */
};

#define EACH_LEVEL(d, l) \
    for (__typeof__(&(d)->levels[0]) l = (d)->levels; l < (d)->levels + (d)->level_count; l++)

struct event {
    uint64_t at_ns;
    const char *kind; /* NULL: it was withdrawn. */
    int32_t broker;   /* -1: none. */
    const char *text; /* NULL: not known yet. Later events wait for it. */
};

struct replica_state {
    enum presence presence;
    struct view view;
    uint64_t seen_ns;  /* When `view` or `presence` last changed. */
    uint64_t alive_ns; /* The last moment at which it is known to have run. */
    uint64_t gone_ns;  /* Since when it has not answered. */
    size_t event;      /* While it is PRESENCE_CLOSED: the index of the event that waits. */
    bool knows_topic;  /* It has shown the topic's ID, so another ID is a newer topic. */
};

struct sample {
    uint64_t at_ns;
    uint64_t delivered[ACKS_COUNT]; /* By index of the level. */
};

/* The steps of --kill; see faults.h. */
enum stage { STAGE_CALM, STAGE_PAUSED, STAGE_KILLED, STAGE_RESUMED, STAGE_STARTED, STAGE_DONE };

struct demo {
    const struct demo_options *options;
    char *bootstrap;
    struct cluster local; /* Empty unless it is the selected cluster. */
    struct pool pool;
    struct uuid topic_id;
    bool is_replaced;     /* Another topic has the name now. */
    int64_t start_offset; /* No record of this run is before it. */
    uint64_t start_ns, end_ns;

    struct level levels[ACKS_COUNT];
    size_t level_count;
    struct sample samples[SAMPLES_MAX];
    size_t sample_count;
    uint64_t sample_interval_ns;

    struct watch watch;
    struct replica_state replicas[WATCH_BROKERS_MAX]; /* By index in the watch. */
    struct view view;                                 /* As reported. Its leader is the last one. */
    int32_t first_leader;
    uint64_t leader_ns;     /* Of the last change. */
    uint64_t lost_ns;       /* While the leader has no successor: its gone_ns. */
    uint64_t leaderless_ns; /* Since when no leader is known. */
    bool has_reported_leaderless;
    uint32_t failover_count; /* Of leaders that were replaced after they had gone. */

    struct {
        struct event *items;
        size_t count;
    } events;
    size_t printed_count;
    uint64_t drawn_ns; /* Of the status, if it is on the terminal. */

    enum stage stage;
    uint64_t stage_ns;
    int32_t victim;
    uint32_t pause_count;
    uint64_t stopped_ns;      /* By then, the paused followers had stopped. */
    uint64_t answered_ns;     /* By then, the leader had answered their last fetches. */
    uint64_t staged_pause_ns; /* How long the followers were paused. */

    bool is_read; /* Everything was read back. */
};

#endif
