/* flow.h -- a maximum flow of minimum cost through a network without cycles, by successive shortest
 * paths. Pure except for memory allocation. The same calls give the same flow. */
#ifndef BROKER_GROUPS_CONSUMER_FLOW_H
#define BROKER_GROUPS_CONSUMER_FLOW_H

#include <stdint.h>

#define FLOW_SOURCE 0u
#define FLOW_SINK 1u

struct flow {
    uint32_t node_count;
    struct flow_node *nodes;
    uint32_t edge_count;
    uint32_t edge_capacity;
    struct flow_edge *edges;
};

/* Returns the number of units that reach the sink. */
uint32_t flow_solve(struct flow *f);

/* After flow_solve(): removes one unit that leaves the node, and returns where it goes. */
uint32_t flow_follow(struct flow *f, uint32_t node);

void flow_init(struct flow *f, uint32_t node_count);
/* `cost` is that of each unit, and is not negative. */
void flow_add(struct flow *f, uint32_t from, uint32_t to, uint32_t capacity, int64_t cost);
void flow_close(struct flow *f);

#endif
