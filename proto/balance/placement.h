/* placement.h -- chooses the brokers for the replicas of new partitions. Pure: the caller supplies
 * the memory and the load, and no other partition is visited.
 *
 * The replicas go to the brokers that are best by their state, then by rank.h, as in the planner.
 * So the planner has no reason to move them. The preferred leader is the one of them that is best
 * by the first of these that differs:
 *   1. its state;
 *   2. the position of its rack in leader.racks;
 *   3. fewer leaderships in the topic, then in all topics.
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

struct placement_rack {
    uint32_t size;  /* Its active brokers. */
    uint32_t holds; /* Their replicas. */
    uint32_t used;  /* Replicas of the current partition. */
};

/* The load includes what has been placed so far. */
struct placement_broker {
    int32_t id;
    enum placement_state state;
    const char *rack;  /* "": a rack of its own. */
    bool is_disk_full; /* All of its log directories are above their limit. */
    uint32_t leads;    /* Leaderships. */
    uint32_t holds;    /* Replicas. */

    /* The caller does not set the rest. */
    uint32_t topic_leads; /* Of the topic that is being created or extended. */
    uint32_t topic_holds;
    uint32_t topic_ignored; /* Those of `topic_holds` that only decide between equal brokers. */
    uint8_t choice;         /* The position of its rack in the topic's leader.racks. */
    bool is_taken;          /* By the current partition. */
    uint32_t rack_index;    /* Of the entry that has the counts of its rack. */
    struct placement_rack rack_counts;
};

/* The brokers by id. One struct is used for a whole request, so that its partitions are balanced
 * against each other. */
struct placement {
    uint32_t count;
    uint32_t usable_count;            /* Without one of them a partition has no leader. */
    struct placement_broker *brokers; /* The caller's, with room for all that it adds. */
};

/* Returns the replicas of the next new partition; the first one is the preferred leader. At least
 * one broker must be usable. */
struct id_set placement_next(struct placement *p, uint32_t replica_count, uint32_t number);

/* Adds a broker, in any order. */
void placement_add(struct placement *p, const struct placement_broker *broker);

/* Adds the replicas of a partition that exists, or was assigned explicitly, to the load. */
void placement_count(struct placement *p, const struct id_set *replicas);

/* Starts the placement of a new topic (NULL), or of more partitions of an existing one. */
void placement_topic(struct placement *p, const struct meta_topic *topic,
                     struct slice leader_racks);

#endif
