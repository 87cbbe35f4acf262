/* placement.h -- chooses the brokers for the replicas of new partitions, and for replicas that must
 * leave a broker. The controller and the command line call it. Pure: the caller supplies the memory
 * and the load.
 *
 * Every choice takes the broker that is best by the first of these that differs:
 *   1. its state;
 *   2. fewer replicas of the partition in its rack;
 *   3. for a preferred leader, fewer leaderships in the topic, then in all topics; for a follower,
 *      fewer replicas in the topic;
 *   4. fewer bytes;
 *   5. fewer replicas in all topics.
 */
#ifndef PROTO_BALANCE_PLACEMENT_H
#define PROTO_BALANCE_PLACEMENT_H

#include "proto/meta/meta.h"

/* In order of preference: a broker gets new partitions only if there are too few brokers of the
 * states before its own. */
enum placement_state {
    PLACEMENT_ACTIVE,
    PLACEMENT_DRAINED,
    PLACEMENT_UNAVAILABLE, /* Fenced or stopping: joins the ISR when it is back. */
};

/* The load includes what has been placed so far. */
struct placement_broker {
    int32_t id;
    enum placement_state state;
    const char *rack;     /* "": a rack of its own. */
    int64_t size_bytes;   /* Of its replicas; 0: unknown. */
    uint32_t leads;       /* Leaderships. */
    uint32_t holds;       /* Replicas. */
    uint32_t topic_leads; /* Of the topic that is being created or extended. */
    uint32_t topic_holds;
    uint32_t rack_used; /* Replicas of the current partition in its rack. */
};

/* The brokers by id. One struct is used for a whole request or plan, so that its partitions are
 * balanced against each other. */
struct placement {
    uint32_t count;
    uint32_t usable_count;            /* Without one of them a partition has no leader. */
    struct placement_broker *brokers; /* The caller's, with room for all that it adds. */
};

/* Returns the replicas of the next new partition; the first one is the preferred leader. At least
 * one broker must be usable. */
struct id_set placement_next(struct placement *p, uint32_t replica_count, uint32_t number);

/* Puts an active broker in the position of `leaving`, which is one of the replicas. False: each
 * active broker has a replica already. */
bool placement_replace(struct placement *p, struct id_set *replicas, int32_t leaving,
                       int64_t size_bytes);

/* Adds a broker, in any order. */
void placement_add(struct placement *p, const struct placement_broker *broker);

/* Adds the replicas of a partition that exists, or was assigned explicitly, to the load. */
void placement_count(struct placement *p, const struct id_set *replicas);

/* Starts the placement of a new topic (NULL), or of more partitions of an existing one. */
void placement_topic(struct placement *p, const struct meta_topic *topic);

#endif
