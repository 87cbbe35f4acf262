/* topologies.h -- checks the topics of a streams group's topology. They are in four lists per
 * subtopology, which the marks of a schema cannot describe. Internal to this directory. */
#ifndef SECURITY_ACL_TOPOLOGIES_H
#define SECURITY_ACL_TOPOLOGIES_H

#include "proto/msg/streams/streams_describe.h"
#include "security/acl/rule_check.h"

/* Returns the first denial of a topic in a StreamsGroupHeartbeat. */
struct acl_denial topologies_check_heartbeat(const struct acl_request *q,
                                             const struct acl_rule *rule);

/* Replaces each group that has a denied topic with an error. */
void topologies_fail_groups(const struct acl_request *q, const struct acl_rule *rule,
                            struct streams_describe_response *response);

#endif
