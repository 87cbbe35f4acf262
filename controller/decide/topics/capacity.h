/* capacity.h -- refuses new partitions for which a broker has no memory, and knows which
 * brokers are cordoned (KIP-1066). Pure.
 *
 * Brokers report their limits in heartbeats. They are not in the metadata, so a new active
 * controller knows none of a broker that is down. */
#ifndef CONTROLLER_DECIDE_TOPICS_CAPACITY_H
#define CONTROLLER_DECIDE_TOPICS_CAPACITY_H

#include "controller/decide/refusal.h"

/* Of one broker, during one request. A limit of 0 is unknown. */
struct capacity {
    int32_t id;
    uint32_t replicas_max;   /* On this broker. */
    uint32_t partitions_max; /* In the cluster: each of its shards has all metadata. */
    bool is_cordoned;        /* By its file, or by the paths in its dynamic setting. */
    bool is_disk_full;       /* All of its log directories are above the balancer's limit. */
    uint32_t granted_count;  /* Replicas of the earlier topics of the request. */
    uint32_t wanted_count;   /* Those of the current topic. */
};

struct capacities {
    uint32_t count;
    struct capacity *brokers; /* Ordered by ID. */
    uint32_t granted_count;   /* Partitions of the earlier topics of the request. */
};

/* Takes the capacity for the partitions of one topic: the records of `d` from `first` on. Internal
 * topics always get it, because groups and transactions need them. */
struct refusal capacity_take(const struct meta_image *image, struct slice topic, uint32_t first,
                             struct decision *d);

/* Returns whether none of the broker's log directories takes new replicas. */
bool capacity_is_cordoned(const struct meta_image *image, const struct decision *d, int32_t id);

bool capacity_is_disk_full(const struct decision *d, int32_t id);

/* Groups and transactions need their topics, so no limit prevents them. */
bool capacity_is_exempt(struct slice topic);

#endif
