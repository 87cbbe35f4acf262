/* requests.h -- requests for partition 0 of the rig's topic. Each waits for its response. */
#ifndef TESTS_SIM_SCENARIOS_REMOTE_REQUESTS_H
#define TESTS_SIM_SCENARIOS_REMOTE_REQUESTS_H

#include "proto/msg/data/list_offsets.h"
#include "proto/msg/data/offset_for_leader_epoch.h"
#include "tests/sim/scenarios/broker_rig.h"

struct list_offsets_response_partition list_offset(struct rig *r, int64_t timestamp_ms,
                                                   int32_t timeout_ms);
struct offset_for_leader_epoch_response_partition end_of_epoch(struct rig *r, int32_t epoch);
void produce_at(struct rig *r, int64_t timestamp_ms);

#endif
