/* pressure.h -- ends the waits of clients for memory. Runs on the shard of the connections.
 *
 * request.c pauses a connection while requests or responses use too much memory. That memory may
 * belong to clients that never release it. So after each second of such waits, waiting fetches are
 * answered, and clients are closed that hold more than their share and do not read. */
#ifndef BROKER_NET_PRESSURE_H
#define BROKER_NET_PRESSURE_H

#include "broker/state/state.h"

#define PRESSURE_UNREAD_MS 5000 /* A client that does not read is closed after this time. */

/* Call it at the end of each turn. Returns when it must be called again. */
uint64_t pressure_turn(struct shard *s);

#endif
