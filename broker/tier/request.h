/* request.h -- runs requests to the store in jobs of ENV_LANE_STORE_WRITES, and repeats those that
 * fail. It logs when the store becomes unavailable, and when it is back. Runs on the thread of a
 * shard that has a store, except for `run`.
 *
 *   (1) After tier_request_start(), `done` is called once, in a later turn or later in this one,
 *       unless the shard closes first. The owner may free the request in `done`, or when it closes.
 *   (2) While the shard stops, all requests are cancelled, and the shard waits for them.
 */
#ifndef BROKER_TIER_REQUEST_H
#define BROKER_TIER_REQUEST_H

#include "broker/tier/types.h"

#define TIER_REQUEST_JOB_KIND 0x54510000u

/* Calls `run` in a job. After -ERR_AGAIN or -ERR_DENIED, it is called again after a pause, a few
 * times. `done` gets the last result. */
void tier_request_start(struct partition_host *host, struct tier_request *r, void *owner,
                        int (*run)(struct tier_request *r),
                        void (*done)(struct tier_request *r, int rc));

/* Ends an active request soon, usually with -ERR_AGAIN. */
void tier_request_cancel(struct partition_host *host, struct tier_request *r);

/* Returns whether the result may be different later. */
static inline bool tier_request_is_temporary(int rc)
{
    return rc == -ERR_AGAIN || rc == -ERR_DENIED;
}

/* ---- For the service ---- */

void tier_requests_on_job(struct partition_host *host, struct job *job);
void tier_requests_turn(struct partition_host *host);

#endif
