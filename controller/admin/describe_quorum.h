/* describe_quorum.h -- answers DescribeQuorum from the state of Raft, on the controller's thread.
 */
#ifndef CONTROLLER_ADMIN_DESCRIBE_QUORUM_H
#define CONTROLLER_ADMIN_DESCRIBE_QUORUM_H

#include "controller/decide/decision.h"
#include "controller/state/internal.h"
#include "proto/msg/cluster/describe_quorum.h"

#define METADATA_TOPIC "__cluster_metadata"

/* The response is in the decision's arena. Returns 0 or -ERR_LIMIT. */
MUST_USE int admin_describe_quorum(struct controller *c,
                                   const struct describe_quorum_request *request,
                                   struct decision *d, struct describe_quorum_response *response);

#endif
