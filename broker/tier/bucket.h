/* bucket.h -- the cluster's directory in the bucket, and its marker. Runs on the thread of a shard.
 *
 * If the metadata have no bucket ID, shard 1 picks one, writes the marker, and proposes the ID. It
 * deletes that marker if another broker's ID wins. A shard writes only after it has read the
 * marker. It reads it again at intervals while it writes, because a file system can be unmounted.
 */
#ifndef BROKER_TIER_BUCKET_H
#define BROKER_TIER_BUCKET_H

#include "broker/tier/request.h"
#include "journal/remote/layout.h"

/* Returns whether this shard may write to tier_bucket_dir(). If not, a later turn may change
 * that. */
bool tier_bucket_is_ready(struct partition_host *host);

/* The metadata must have a bucket ID. */
struct remote_dir tier_bucket_dir(const struct partition_host *host);
struct remote_dir tier_partition_dir(const struct partition *p);

/* ---- For the service ---- */

/* Returns the time of the next call. */
uint64_t tier_bucket_turn(struct partition_host *host);

#endif
