/* requests.h -- the handlers of the requests for share groups. ../coordinator.c calls them on the
 * shard that owns the group. */
#ifndef BROKER_GROUPS_SHARE_REQUESTS_H
#define BROKER_GROUPS_SHARE_REQUESTS_H

#include "broker/groups/types.h"

/* requests.c */
void request_share_heartbeat(struct groups *gs, struct group_request *req);
void request_share_describe(struct groups *gs, struct group_request *req);

/* change_offsets.c */
void request_alter_share_offsets(struct groups *gs, struct group_request *req);
void request_delete_share_offsets(struct groups *gs, struct group_request *req);

/* One group of a CopyOffsets request whose partitions exist. Returns a Kafka error, or reports the
 * result later in req->errors[index]. */
struct copied_group;
int16_t share_copy_offsets(struct groups *gs, struct group_request *req, uint32_t index,
                           const struct copied_group *g);

/* describe_offsets.c. Closing does not answer the pending requests. */
void request_describe_share_offsets(struct groups *gs, struct group_request *req);
void share_queries_close(struct groups *gs);

#endif
