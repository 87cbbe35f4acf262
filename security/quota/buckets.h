/* buckets.h -- the token buckets of all clients of a node, in fixed memory.
 *
 * All shards of a broker use one table, without a lock. It does no I/O and reads no clock.
 *
 * 1. Charges to a bucket that is in use are atomic additions; none is lost.
 * 2. A charge can be lost if two threads begin to use a full or new bucket at the same moment.
 * 3. A full bucket needs no entry. If there is no free entry, the fullest of a set is forgotten.
 */
#ifndef SECURITY_QUOTA_BUCKETS_H
#define SECURITY_QUOTA_BUCKETS_H

#include "security/quota/rate.h"

#define QUOTA_BUCKETS_MAX 65536

struct quota_buckets;

/* One quota of one client. Clients that share the quota have the same `bucket`. */
struct quota_limit {
    uint64_t bucket; /* 0: there is no limit. A new value of the quota gives a new bucket. */
    struct quota_rate rate;
};

struct quota_client {
    struct slice principal; /* "User:alice" */
    struct slice id;        /* May be absent. */
};

/* `options` may be NULL. The result does not refer to the image. */
struct quota_limit quota_limit_of(const struct quota_buckets *buckets,
                                  const struct meta_security *security,
                                  const struct security_options *options,
                                  const struct quota_client *client, enum meta_quota_key key);

/* Takes `amount` units from the bucket. Returns the delay after that. */
uint32_t quota_charge(struct quota_buckets *buckets, const struct quota_limit *limit,
                      uint32_t amount, uint64_t now_ms);

uint32_t quota_delay_ms(struct quota_buckets *buckets, const struct quota_limit *limit,
                        uint64_t now_ms);

/* Returns a second bucket with the same rate, shared by the same clients. */
struct quota_limit quota_limit_second(const struct quota_limit *limit);

/* The seed is random and secret, so that no client can choose an ID that has another's bucket. */
struct quota_buckets *quota_buckets_new(struct uuid seed);
struct quota_buckets *quota_buckets_ref(struct quota_buckets *buckets);
void quota_buckets_unref(struct quota_buckets *buckets); /* NULL is allowed. */

#endif
