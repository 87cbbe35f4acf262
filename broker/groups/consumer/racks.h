/* racks.h -- the racks of a group's members, and in which of them each partition is *near*: a
 * consumer there reads it without traffic between racks. Pure except for memory allocation.
 *
 * A set of racks has a bit for each of the first ASSIGN_RACKS_MAX that have both a member and a
 * broker. Other members count as having no rack. */
#ifndef BROKER_GROUPS_CONSUMER_RACKS_H
#define BROKER_GROUPS_CONSUMER_RACKS_H

#include "broker/groups/consumer/consumer.h"

struct racks {
    uint64_t all; /* 0: racks do not matter to this group. */
    const struct meta_image *image;
    bool reads_from_followers;
    uint32_t name_count;
    struct named_rack *names; /* Sorted. They point into the members. */
    uint32_t broker_count;
    struct broker_rack *brokers; /* Those in these racks, by ID. */
};

void racks_init(struct racks *r, const struct consumer_group *c, const struct consumer_event *e);
void racks_close(struct racks *r);

uint64_t racks_of_member(const struct racks *r, const struct consumer_member *m);

/* Returns the racks of its replicas, or only that of its leader if consumers read from leaders.
 * `topic` may be NULL. */
uint64_t racks_near(const struct racks *r, const struct meta_topic *topic, int32_t number);

#endif
