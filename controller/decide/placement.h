/* placement.h -- chooses the brokers that hold the replicas of new partitions. Pure. */
#ifndef CONTROLLER_DECIDE_PLACEMENT_H
#define CONTROLLER_DECIDE_PLACEMENT_H

#include "controller/decide/decision.h"

/* In order of preference: a broker gets replicas only if there are too few brokers of the states
 * before its own. */
enum placement_state {
    PLACEMENT_ACTIVE,
    PLACEMENT_DRAINED,
    PLACEMENT_UNAVAILABLE, /* Fenced or stopping: joins the ISR when it is back. */
};

struct placement_broker {
    int32_t id;
    enum placement_state state;
    const char *rack;     /* "": a rack of its own. */
    uint32_t leads;       /* Preferred leaderships, including those of this request. */
    uint32_t holds;       /* Replicas, including those of this request. */
    uint32_t topic_leads; /* Of the topic that is being placed. */
    uint32_t topic_holds;
};

/* The registered brokers by id, with their load. One struct is used for a whole request, so that
 * its topics are balanced against each other. */
struct placement {
    uint32_t count;
    uint32_t usable_count; /* Without one of them a partition has no leader. */
    struct placement_broker *brokers; /* In the decision's arena. */
    uint32_t *rack_used;              /* Scratch, one per broker. */
};

/* False: the arena is full. */
bool placement_begin(struct placement *p, const struct meta_image *image, struct decision *d);

/* Starts the placement of a new topic (NULL), or of more partitions of an existing one. */
void placement_topic(struct placement *p, const struct meta_topic *topic);

/* Returns the replicas of the next partition. The first one is the preferred leader: the broker
 * with the fewest preferred leaderships. Followers are spread over as many racks as possible, on
 * the brokers with the fewest replicas. At least one broker must be usable. */
struct id_set placement_next(struct placement *p, uint32_t replica_count, uint32_t number);

/* Adds replicas that were assigned explicitly to the load. */
void placement_count(struct placement *p, const struct id_set *replicas);

#endif
