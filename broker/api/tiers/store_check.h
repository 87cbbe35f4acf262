/* store_check.h -- tries this broker's rights in the bucket, for `jackdaw doctor`. Runs on the
 * request's home shard, and in one job. */
#ifndef BROKER_API_TIERS_STORE_CHECK_H
#define BROKER_API_TIERS_STORE_CHECK_H

#include "broker/state/state.h"

/* Answers a DescribeTiers request later. The broker must have a store, and the cluster a bucket
 * ID. */
void store_check_start(struct shard *s, struct request *r);

#endif
