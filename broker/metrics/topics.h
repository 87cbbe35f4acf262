/* topics.h -- the counters of the topics that have series of their own. Pure except for memory.
 *
 * 1. There are at most count_max. All other traffic is added to `other`.
 * 2. No counter decreases. A series ends when its topic is deleted, or when it was idle for
 *    TOPIC_SERIES_IDLE_MS and another topic needs its place.
 */
#ifndef BROKER_METRICS_TOPICS_H
#define BROKER_METRICS_TOPICS_H

#include "broker/base/traffic.h"
#include "common/base/hash_table.h"

#define TOPIC_SERIES_IDLE_MS (10u * 60 * 1000)
#define TOPIC_SERIES_OTHER "(other)" /* No topic can have this name. */

struct topic_series {
    uint64_t counts[TRAFFIC_KINDS];
    uint64_t used_ms;
    uint64_t image_index;             /* The topic existed in these metadata. */
    struct topic_series *prev, *next; /* utlist; the least recently used is first. */
    UT_hash_handle hh;
    char name[];
};

/* Zeroed except for count_max is empty. */
struct topic_series_table {
    uint32_t count_max;
    struct topic_series *by_name;
    struct topic_series *by_use;
    bool has_other;
    uint64_t other[TRAFFIC_KINDS];
    /* Set when a topic is added: the shard that reports it may not know of its deletion yet. */
    bool needs_check;
};

void topic_series_add(struct topic_series_table *t, const char *name,
                      const uint64_t counts[TRAFFIC_KINDS], uint64_t image_index, uint64_t now_ms);

/* The metadata at image_index have no such topic. Ignored if later metadata have it. */
void topic_series_remove(struct topic_series_table *t, const char *name, uint64_t image_index);

void topic_series_close(struct topic_series_table *t);

#endif
