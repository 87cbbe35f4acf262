/* fence.h -- decides MIRROR_FENCE and MIRROR_UNFENCE. Pure.
 *
 * A fenced topic takes no writes, because another cluster is about to. Only these decisions and
 * the topic's rewind change TOPIC_FENCED_BY. Each change begins a leader epoch, so the end offsets
 * that a leader of that epoch reports cover all records from before the fence (KIP-207).
 *
 * A repeated fence begins an epoch, too, and MIRROR_UNFENCE must name the current one of partition
 * 0. So no request lifts a fence that was renewed after its sender has read it (cancellation.h). */
#ifndef CONTROLLER_DECIDE_MIRRORS_FENCE_H
#define CONTROLLER_DECIDE_MIRRORS_FENCE_H

#include "controller/decide/mirrors/change.h"

/* Both need the request's topic to exist, but no mirror. */
struct refusal mirror_fence(const struct mirror_change *c, uint32_t index);
struct refusal mirror_unfence(const struct mirror_change *c, uint32_t index);

/* Removes the key if the topic has it. The caller begins the leader epochs. */
void mirror_remove_fence(const struct meta_image *image, const struct meta_topic *topic,
                         struct decision *d);

#endif
