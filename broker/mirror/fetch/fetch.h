/* fetch.h -- the leaders of mirrored partitions fetch from the source. Runs on each shard.
 *
 * It reads and appends through partition/write/mirrored.h only. A shard that leads no mirrored
 * partition has no state here. */
#ifndef BROKER_MIRROR_FETCH_FETCH_H
#define BROKER_MIRROR_FETCH_FETCH_H

#include "broker/mirror/fetch/shard.h"

/* Sends the requests that are due. It follows the last mirror_fetchers_on_moved() of a turn.
 * Returns the time of the next turn. */
uint64_t mirror_fetchers_turn(struct partition_host *host);

void mirror_fetchers_on_moved(const struct mirror_fetch_shard *shard, struct partition *p);

/* Mirrors or mirrored topics may have changed. The next turn reads them. */
void mirror_fetchers_on_image(struct partition_host *host);

void mirror_fetchers_close(struct partition_host *host);

#endif
