/* download.h -- the service that fills the log of a leader from its copy in the bucket
 * (partition_needs_download()). Runs on the thread of the shard.
 *
 *   needs_download is committed --> batches are appended at their offsets, and replicated
 *       --the high watermark reaches the copy's end--> the flag is cleared, and clients are served
 *
 * A new leader continues at its log end. The batches of a restored copy keep their leader epochs,
 * because every leader appends the same ones, and consumers' positions stay valid. A replica that
 * has lost its log uses its own epoch: other replicas may have the original batches.
 *
 * A missing or corrupt object stops the download. With remote.log.copy.disable=true, a restored
 * copy skips it, and any other download ends.
 */
#ifndef BROKER_TIER_DOWNLOAD_H
#define BROKER_TIER_DOWNLOAD_H

#include "broker/partition/state/types.h"
#include "broker/tier/recovery/verify.h"

/* A leader compares for a takeover only after its download. Returns the lost object that stops this
 * until an operator acts; or NULL. Valid until the turn ends. */
const struct tier_missing *tier_download_loss(const struct partition *p);

void tier_downloads_on_moved(struct partition *p);
uint64_t tier_downloads_turn(struct partition_host *host); /* Returns the time of the next call. */
void tier_downloads_close(struct partition_host *host);    /* Before tier_uploads_close(). */

#endif
