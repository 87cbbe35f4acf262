/* mutations.h -- the quota of controller mutations while one request is decided (KIP-599). Pure.
 *
 * A mutation is a partition that is created or deleted. A topic is accepted whole as long as the
 * bucket is not in debt, so that any size of topic is possible with any quota. */
#ifndef SECURITY_QUOTA_MUTATIONS_H
#define SECURITY_QUOTA_MUTATIONS_H

#include "security/quota/buckets.h"

/* Zeroed: no limit. */
struct mutation_quota {
    struct quota_buckets *buckets;
    struct quota_limit limit;
    uint64_t now_ms;
    bool refuses;         /* The client knows THROTTLING_QUOTA_EXCEEDED. */
    uint32_t throttle_ms; /* For the response. */
};

/* Charges the partitions of one topic. Returns false if the topic must be refused. `quota` may be
 * NULL. */
bool mutation_quota_take(struct mutation_quota *quota, uint32_t partition_count);

/* Whether the quota applies to this API. */
bool mutation_quota_applies(int16_t api_key);

/* Whether this version of the API has THROTTLING_QUOTA_EXCEEDED. */
bool mutation_quota_refuses(int16_t api_key, int16_t version);

#endif
