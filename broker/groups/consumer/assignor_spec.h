/* assignor_spec.h -- the input and the result of an assignor (assignor.h). */
#ifndef BROKER_GROUPS_CONSUMER_ASSIGNOR_SPEC_H
#define BROKER_GROUPS_CONSUMER_ASSIGNOR_SPEC_H

#include <stdint.h>

#include "broker/groups/consumer/part_set.h"
#include "common/base/bytes.h"

#define ASSIGN_RACKS_MAX 64 /* A set of racks has one bit for each. */

struct assign_topic {
    struct uuid id;
    uint32_t partition_count;
    const uint64_t *near; /* By partition: the racks in which it can be read. Only with `racks`. */
};

struct assign_member {
    struct slice id;
    struct slice instance_id; /* Absent: a dynamic member. */
    uint64_t rack;            /* One bit, or none. */
    uint32_t topic_count;
    const uint32_t *topics;        /* Indexes into the spec's topics, ascending. */
    const struct part_set *before; /* Its target so far. */
    struct part_set after;         /* The result. */
};

struct assign_spec {
    uint32_t topic_count;
    const struct assign_topic *topics; /* In order of their ids. */
    uint32_t member_count;
    struct assign_member *members; /* In order of their ids. */
    uint64_t racks;                /* Of all members. */
    bool may_trade;                /* Partitions may move only so that more of them are near. */
};

#endif
