/* readiness.h -- decides whether a broker is ready: whether another one may be restarted. Pure.
 *
 * A broker becomes ready when it serves and is in all its ISRs. It stays ready if it leaves an ISR
 * for a short time. Under a burst of load, all brokers may do that at once, and a load balancer
 * would then have none left.
 */
#ifndef BROKER_CONTROLLER_LINK_READINESS_H
#define BROKER_CONTROLLER_LINK_READINESS_H

#include <stdbool.h>
#include <stdint.h>

#define READINESS_GRACE_MS 60000

struct readiness {
    uint32_t missing_count; /* As meta_broker.isr_missing_count. */
    uint64_t until_ms;      /* The broker is ready before this time. */
};

/* Call it whenever the broker's state or `missing_count` may have changed. */
static inline void readiness_update(struct readiness *r, bool is_serving, uint64_t now_ms)
{
    if (!is_serving) {
        r->until_ms = 0;
    } else if (r->missing_count == 0) {
        r->until_ms = UINT64_MAX;
    } else if (r->until_ms == UINT64_MAX) {
        r->until_ms = now_ms + READINESS_GRACE_MS;
    }
}

static inline bool readiness_is_ready(const struct readiness *r, uint64_t now_ms)
{
    return now_ms < r->until_ms;
}

#endif
