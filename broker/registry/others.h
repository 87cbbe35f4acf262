/* others.h -- finds out whether another registry writes to _schemas (DESIGN 18.5). On the shard of
 * the partition.
 *
 *    the topic has                     search
 *    only our records                  none
 *    others, and the last is theirs    strict: changes wait until all coordinators have responded
 *    others, and the last is ours      at most every 3 s, and for at most 0.5 s
 */
#ifndef BROKER_REGISTRY_OTHERS_H
#define BROKER_REGISTRY_OTHERS_H

#include "broker/registry/types.h"

enum registry_others {
    OTHERS_UNKNOWN, /* The brokers are being asked for their groups. */
    OTHERS_NONE,
    OTHERS_ACTIVE, /* rs->search.group has the name of its group. */
};

/* Returns the result for the applied records, and starts a search if there is none. */
enum registry_others registry_others_find(struct registry_service *rs);

/* Ends a search that is late or not needed. */
void registry_others_turn(struct registry_service *rs, bool has_calls);

void registry_others_cancel(struct registry_service *rs);

#endif
