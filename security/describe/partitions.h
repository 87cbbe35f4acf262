/* partitions.h -- the states of brokers and partitions, with the conventions of describe.h. */
#ifndef SECURITY_DESCRIBE_PARTITIONS_H
#define SECURITY_DESCRIBE_PARTITIONS_H

#include "proto/msg/cluster/describe_topic_partitions.h"
#include "security/describe/describe.h"

MUST_USE bool describe_partitions(const struct described_node *node,
                                  const struct describe_topic_partitions_request *q,
                                  struct describe_topic_partitions_response *response);

/* Sets the fields of version 2 of DescribeCluster. */
void describe_broker_state(const struct meta_image *image, const struct meta_broker *broker,
                           struct describe_cluster_response_broker *out);

/* Returns whether the broker is registered and not fenced. */
bool describe_is_serving(const struct meta_image *image, int32_t broker_id);

/* Returns the replicas of a partition that are not served. */
struct id_set describe_offline(const struct meta_image *image, const struct meta_partition *p);

/* Copies the set into the arena. */
MUST_USE bool describe_ids(struct arena *arena, const struct id_set *set, struct i32_array *out);

#endif
