/* assignor.h -- Kafka's server-side assignors. Pure except for memory allocation. target.c calls
 * them on the group's shard and owns the spec and the result.
 *
 *   uniform   balances the partition counts to within one, with as few moves as possible
 *   range     a contiguous range of each topic, the same for all topics of the same size
 *
 * If members have racks, both then prefer partitions that are near (locality.h). The ranges need no
 * longer be contiguous.
 *
 * Every partition of a subscribed topic gets exactly one owner, which subscribes to that topic. The
 * same spec gives the same result.
 */
#ifndef BROKER_GROUPS_CONSUMER_ASSIGNOR_H
#define BROKER_GROUPS_CONSUMER_ASSIGNOR_H

#include "broker/groups/consumer/assignor_spec.h"

enum assignor_kind { ASSIGNOR_UNIFORM, ASSIGNOR_RANGE, ASSIGNOR_COUNT };

const char *assignor_name(enum assignor_kind kind);

/* False: no such assignor here. */
bool assignor_find(struct slice name, enum assignor_kind *out);

void assign(enum assignor_kind kind, struct assign_spec *spec);

#endif
