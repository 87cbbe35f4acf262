/* stages.h -- sends the works of a request to the shards that own its partitions, stage by stage
 * (types.h), and returns the works that this shard has processed. */
#ifndef BROKER_API_SHARE_STAGES_H
#define BROKER_API_SHARE_STAGES_H

#include "broker/api/share/types.h"

struct share_request *share_request_new(struct slice group, const struct share_member *member);
void share_request_free(struct share_request *q);

/* Starts the request; ops[first] gets records first. The shards in *owners take part also without
 * an op, and those with one are added. q->on_done follows, maybe before this returns. */
void stages_start(struct shard *s, struct share_request *q, uint32_t first, uint64_t *owners);

/* The request must not wait for records. If `is_void`, it must not get any either. */
void stages_recall(struct shard *s, struct share_request *q, bool is_void);

/* For the shard: runs its share-partitions. Returns whether a work has ended. */
bool stages_run(struct shard *s, uint64_t *next_ms);

/* Returns false if the post is of another kind. */
bool stages_on_post(struct shard *s, struct post *post);

#endif
