/* fetcher.h -- sends the fetches of one shard and mirror to one broker of the source. */
#ifndef BROKER_MIRROR_FETCH_FETCHER_H
#define BROKER_MIRROR_FETCH_FETCHER_H

#include "broker/mirror/fetch/types.h"

/* Sends the next request if it is due. Returns the time of the next turn. */
uint64_t source_fetcher_turn(struct source_fetcher *x);

#endif
