/* topology.h -- the topology of a Streams application, and what it needs of the cluster's topics.
 *
 * A *subtopology* reads source topics, which the user creates, and repartition topics, which other
 * subtopologies write. It has a task for each partition of the largest of them, and a changelog
 * topic for each state store. Repartition and changelog topics are the *internal* topics.
 *
 * topology_new() checks what does not depend on the cluster. topology_resolve() computes the
 * partition counts and compares them with the topics that exist. Pure except for memory allocation.
 */
#ifndef BROKER_GROUPS_STREAMS_TOPOLOGY_H
#define BROKER_GROUPS_STREAMS_TOPOLOGY_H

#include "broker/groups/consumer/topic_table.h"
#include "broker/groups/streams/message_copy.h"
#include "proto/msg/streams/streams_heartbeat.h"

/* The records of a rebalance are one batch of __consumer_offsets, which has 1 MiB by default. */
#define TOPOLOGY_BYTES_MAX (512u * 1024)
#define TOPOLOGY_TASKS_MAX 30000u
#define TOPOLOGY_TEXT_SIZE 1024
#define TOPOLOGY_NONE UINT32_MAX

struct topology_topic {
    struct slice name;
    const struct streams_topic_info *internal; /* NULL: it is not an internal topic. */
    bool is_source;
    bool is_repartition;
    uint32_t fixed_count; /* The partitions that the application demands; or 0. */
    uint32_t first_input; /* The list of its readers; or TOPOLOGY_NONE. */
    /* Partition counts, from topology_resolve(). 0: none. */
    uint32_t existing_count;
    uint32_t needed_count;
};

/* A topic that a subtopology reads. */
struct topology_input {
    uint32_t topic;
    uint32_t subtopology;
    uint32_t next; /* The next input with that topic; or TOPOLOGY_NONE. */
};

struct subtopology {
    const struct streams_heartbeat_subtopology *spec;
    uint32_t first_input; /* Its source topics, then its repartition topics. */
    uint32_t input_count;
    uint32_t task_count; /* 0 unless the topology is ready. */
};

struct topology {
    int32_t epoch;
    struct message_copy spec; /* A streams_heartbeat_topology with sorted subtopologies. */
    uint32_t subtopology_count;
    uint32_t topic_count;
    uint32_t input_count;
    struct subtopology *subtopologies; /* By ID; numbers are in numerical order. */
    struct topology_topic *topics;     /* By name. */
    struct topology_input *inputs;

    /* From topology_resolve(). */
    uint64_t topics_version;         /* Of the topic table; 0: it was not called yet. */
    uint64_t topics_hash;            /* Of the names, IDs and partition counts of its topics. */
    uint32_t task_count;             /* 0 unless it is ready. */
    bool is_ready;                   /* All topics exist and have the right partition counts. */
    enum streams_status status;      /* Otherwise the reason, */
    char detail[TOPOLOGY_TEXT_SIZE]; /* and a text for the user. */
};

/* Returns NULL if the topology is invalid, with the reason in `why`. */
struct topology *topology_new(const struct streams_heartbeat_topology *spec,
                              char why[TOPOLOGY_TEXT_SIZE]);
void topology_free(struct topology *t);

/* Returns whether the topics have changed since the last call, or this is the first. */
bool topology_resolve(struct topology *t, const struct topic_table *topics);

/* These return an index, or TOPOLOGY_NONE. */
uint32_t topology_find_subtopology(const struct topology *t, struct slice id);
uint32_t topology_find_topic(const struct topology *t, struct slice name);

/* Returns whether the topic must be created now. */
static inline bool topology_lacks(const struct topology *t, const struct topology_topic *topic)
{
    return !t->is_ready && t->status == STREAMS_MISSING_INTERNAL_TOPICS &&
           topic->internal != NULL && topic->existing_count == 0;
}

size_t topology_size_bytes(const struct topology *t);

#endif
