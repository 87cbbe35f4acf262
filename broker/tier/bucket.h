/* bucket.h -- the cluster's directory in the bucket, and its sentinel object, which is named
 * "marker". Runs on the thread of a shard.
 *
 * If the metadata have no bucket ID, shard 1 picks one, writes the sentinel, and proposes the ID.
 * It deletes that sentinel if another broker's ID wins. A shard writes only after it has read the
 * sentinel. It reads it again at intervals while it writes, because a file system can be unmounted.
 *
 * A cluster that starts from a copy of another's files has the same directory. The *generation* in
 * the metadata tells the two apart. Shard 1 of any broker proposes the next one in each term of the
 * controllers, and at intervals. A *check* reads the sentinel and the bucket's highest generation,
 * and writes the image's if that is higher and of the current term.
 *
 *   (1) A shard begins to write when a check finds the image's generation, and that is of the
 *       current term. Controllers that start from a copy have a new term.
 *   (2) While the bucket has a higher generation, a shard writes and deletes nothing, and proposes
 *       none. The exception: this broker has had that generation, before a recovery of the quorum
 *       lost it. Of two equal numbers, the random part decides.
 *   (3) A broker proposes only if it has a witness (log_dirs/witness.h), if the image's generation
 *       is of the current term, or if the image has none. No length of time replaces these. It
 *       writes its witness before it proposes, and when the generation is of the current term.
 *   (4) A *takeover* lifts rules 2 and 3: REMOTE_TAKEOVER is tier_bucket_generation(). If it keeps
 *       the bucket's records, it first reads the newest backup, and takes effect when each topic
 *       keeps as much as under those settings (api/raise_limits.h).
 */
#ifndef BROKER_TIER_BUCKET_H
#define BROKER_TIER_BUCKET_H

#include "broker/tier/request.h"
#include "journal/remote/layout.h"
#include "proto/msg/node/describe_tiers.h"

/* Returns whether this shard may write to tier_bucket_dir(). If not, a later turn may change
 * that. */
bool tier_bucket_is_ready(struct partition_host *host);

/* The same for reads, which need only the sentinel. */
bool tier_bucket_is_readable(struct partition_host *host);

/* Returns what the metadata and this shard's last check show. It also works without a store. */
enum bucket_role tier_bucket_role(const struct partition_host *host);

/* Returns whether the last check has found a higher generation than the image's, or the role is
 * BUCKET_COPY. Then another cluster may have changed the directory. */
bool tier_bucket_is_behind(const struct partition_host *host);

/* Returns the number that a takeover must name: the image's or the bucket's, if that is higher. */
uint64_t tier_bucket_generation(const struct partition_host *host);

/* Returns the age of the bucket's highest generation; 0: unknown. */
int64_t tier_bucket_generation_age_ms(const struct partition_host *host);

/* Asks for a check that begins now or later. The second function is true until it has succeeded. */
void tier_bucket_refresh(struct partition_host *host);
bool tier_bucket_is_refreshing(const struct partition_host *host);

/* Returns whether the image has all that was committed at `since_ms`, a time of env_now_ms(). */
bool tier_image_is_later(const struct partition_host *host, uint64_t since_ms);

/* The metadata must have a bucket ID. */
struct remote_dir tier_bucket_dir(const struct partition_host *host);
struct remote_dir tier_partition_dir(const struct partition *p);
struct remote_dir tier_key_dir(const struct partition_host *host, struct partition_key key);

/* In a job: reads the sentinel of the cluster's directory `dir`. */
MUST_USE int tier_bucket_read_marker(struct store_call *call, const struct remote_dir *dir);

/* That has found none. The shard begins no more writes until a check succeeds. */
void tier_bucket_recheck(struct partition_host *host);

/* Returns the settings of rule 4, or NULL if no takeover waits for any. */
struct later_settings *tier_bucket_later_settings(struct partition_host *host);

/* ---- For the service ---- */

void tier_bucket_close(struct tier_bucket *b);

/* Returns the time of the next call. `is_current`: the image has this broker's registration. */
uint64_t tier_bucket_turn(struct partition_host *host, bool is_current);

#endif
