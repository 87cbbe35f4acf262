/* probe.h -- connects to one address as a client does, and asks the node there about itself.
 *
 * It is a task (tasks.h). Before each step it emits what is true if the step never ends.
 *
 *   address, is_loopback, is_wildcard
 *   problem        null, or why a client cannot use the address: unresolvable, refused, timeout,
 *                  silent, closed, http, controller, protocol, tls, login, or failed (this
 *                  process could not try)
 *   detail         the cause as a text, for protocol, tls, login and failed
 *   settings       for protocol: what the client must set
 *   cluster_id, brokers
 *   clock          {offset_ms, error_ms}: the node's clock minus ours, and its uncertainty
 *   node           DescribeNode; node_error: why it is missing or has no host;
 *                  lacks_describe_node: the node does not know that API
 *   log_dirs       the results of DescribeLogDirs, without replicas
 *   configs        {key: value} of the broker; configs_error
 *   quorum         DescribeQuorum's partition, with `nodes` and the leader's `clock`; quorum_error;
 *                  has_no_controller: the broker reaches no active controller
 *   features       DescribeFeatures; features_error */
#ifndef CLI_DOCTOR_PROBE_H
#define CLI_DOCTOR_PROBE_H

#include <stdbool.h>
#include <stdint.h>

struct probe_target {
    const char *address;
    bool is_controller; /* Only DescribeNode is sent, and failures are not examined. */
    uint32_t timeout_ms;
    bool is_inter_broker; /* Only a connection is opened. */
};

int probe_run(const void *target);

#endif
