/* streams_topology.h -- API 93, StreamsGroupTopologyDescriptionUpdate: version 0, flexible.
 *
 * A description lists the processors of a topology, for people. Assignments do not depend on it. */
#ifndef PROTO_MSG_STREAMS_STREAMS_TOPOLOGY_H
#define PROTO_MSG_STREAMS_STREAMS_TOPOLOGY_H

#include "proto/kafka/kafka_schema.h"

enum streams_node_type {
    STREAMS_NODE_SOURCE = 1,
    STREAMS_NODE_PROCESSOR = 2,
    STREAMS_NODE_SINK = 3,
};

/* clang-format off */
#define STREAMS_DESCRIPTION_NODE(T, F, A, P, S, N) \
    F(T, STR,  name,          0, ANY, 0)           \
    F(T, I8,   node_type,     0, ANY, 0)           \
    P(T, STR,  source_topics, 0, ANY)              \
    F(T, NSTR, sink_topic,    0, ANY, NIL)         \
    P(T, STR,  stores,        0, ANY)              \
    P(T, STR,  successors,    0, ANY)

#define STREAMS_DESCRIPTION_SUBTOPOLOGY(T, F, A, P, S, N) \
    F(T, STR, subtopology_id,             0, ANY, 0)      \
    A(T, streams_description_node, nodes, 0, ANY)

#define STREAMS_DESCRIPTION_GLOBAL_STORE(T, F, A, P, S, N) \
    S(T, streams_description_node, source,    0, ANY)      \
    S(T, streams_description_node, processor, 0, ANY)

#define STREAMS_DESCRIPTION(T, F, A, P, S, N)                     \
    A(T, streams_description_subtopology,  subtopologies, 0, ANY) \
    A(T, streams_description_global_store, global_stores, 0, ANY)

#define STREAMS_TOPOLOGY_REQUEST(T, F, A, P, S, N)        \
    F(T, STR, group_id,       0, ANY, 0, RESOURCE(GROUP)) \
    F(T, STR, member_id,      0, ANY, 0)                  \
    F(T, I32, topology_epoch, 0, ANY, 0)                  \
    S(T, streams_description, topology_description, 0, ANY)

#define STREAMS_TOPOLOGY_RESPONSE(T, F, A, P, S, N) \
    F(T, I32,  throttle_time_ms, 0, ANY, 0)         \
    F(T, I16,  error_code,       0, ANY, 0)         \
    F(T, NSTR, error_message,    0, ANY, NIL)
/* clang-format on */

DECLARE(STREAMS_DESCRIPTION_NODE, streams_description_node);
DECLARE(STREAMS_DESCRIPTION_SUBTOPOLOGY, streams_description_subtopology);
DECLARE(STREAMS_DESCRIPTION_GLOBAL_STORE, streams_description_global_store);
DECLARE(STREAMS_DESCRIPTION, streams_description);
DECLARE(STREAMS_TOPOLOGY_REQUEST, streams_topology_request);
DECLARE(STREAMS_TOPOLOGY_RESPONSE, streams_topology_response);

#endif
