/* requests.h -- the handlers of group requests, one per API. coordinator.c calls them on the shard
 * that owns the group. Each answers immediately or when its write is committed. */
#ifndef BROKER_GROUPS_REQUESTS_H
#define BROKER_GROUPS_REQUESTS_H

#include "broker/groups/types.h"

/* requests_members.c */
void request_join_group(struct groups *gs, struct group_request *req);
void request_join_as(struct groups *gs, struct group_request *req, struct slice member_id);
void request_sync_group(struct groups *gs, struct group_request *req);
void request_heartbeat(struct groups *gs, struct group_request *req);
void request_leave_group(struct groups *gs, struct group_request *req);

/* requests_consumers.c */
void request_consumer_heartbeat(struct groups *gs, struct group_request *req);
void request_consumer_describe(struct groups *gs, struct group_request *req);

/* requests_commits.c */
void request_offset_commit(struct groups *gs, struct group_request *req);
void request_txn_offset_commit(struct groups *gs, struct group_request *req);

/* Ends the commits that wait for a transaction coordinator; answers them unless is_closing. */
void requests_drop_unverified(struct group_coordinator *c, bool is_closing);

/* requests_streams.c */
void request_streams_heartbeat(struct groups *gs, struct group_request *req);
void request_streams_describe(struct groups *gs, struct group_request *req);
void request_streams_topology(struct groups *gs, struct group_request *req);

/* requests_offsets.c */
void request_offset_fetch(struct groups *gs, struct group_request *req);
void request_offset_delete(struct groups *gs, struct group_request *req);

/* requests_groups.c */
void request_list_groups(struct groups *gs, struct group_request *req);
void request_describe_groups(struct groups *gs, struct group_request *req);
void request_delete_groups(struct groups *gs, struct group_request *req);

#endif
