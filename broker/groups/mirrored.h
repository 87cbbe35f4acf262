/* mirrored.h -- the offsets of mirrored topics (DESIGN 17). Runs on the group's shard.
 *
 * A mirror's coordinator sends the source's offsets with CopyOffsets. They are stored only if the
 * group has no members here, and the topic is still mirrored.
 *
 *   (1) An offset is replaced if a mirror has written it, or if it is from before a reversal.
 *   (2) Any other offset was committed by a client. It is only raised, and remains the client's.
 *       The result says if it is above the source's.
 *   (3) An offset in a tail that a rewind has removed is lowered to the start of that tail. So is
 *       one above the end of a log that is promoted while it is copied again. While the rewind
 *       runs, that applies to all offsets. Afterwards, stamps.h shows which are from before.
 */
#ifndef BROKER_GROUPS_MIRRORED_H
#define BROKER_GROUPS_MIRRORED_H

#include "broker/groups/types.h"

void request_copy_offsets(struct groups *gs, struct group_request *req);

/* Returns the offset to which (3) lowers this one, or -1. A reader must not wait for the write,
 * which may fail. */
int64_t mirrored_offset_cut(const struct offset_partition *o, const struct meta_topic *topic);

/* Applies (3) to the groups of a coordinator. Sets next_lowering_ms until all is committed. A retry
 * logs nothing. */
void mirrored_offsets_lower(struct group_coordinator *c, bool is_retry);

/* Applies (3) to all groups if the image has a new rewind. */
void mirrored_offsets_on_image(struct groups *gs);

#endif
