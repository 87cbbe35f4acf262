/* ticks.h -- the partitions that the shard ticks.
 *
 * Any event adds a partition to host->ticks. The shard removes it after a tick if nothing in it
 * depends on time (partition_needs_tick()). So an idle partition costs no CPU.
 */
#ifndef BROKER_PARTITION_STEPS_TICKS_H
#define BROKER_PARTITION_STEPS_TICKS_H

#include "broker/partition/state/types.h"

static inline void ticks_add(struct partition *p)
{
    if (p->steps.is_ticking) return;
    p->steps.is_ticking = true;
    TAILQ_INSERT_TAIL(&p->host->ticks, p, steps.tick_link);
    p->host->tick_count++;
}

static inline void ticks_remove(struct partition *p)
{
    if (!p->steps.is_ticking) return;
    p->steps.is_ticking = false;
    TAILQ_REMOVE(&p->host->ticks, p, steps.tick_link);
    p->host->tick_count--;
}

#endif
