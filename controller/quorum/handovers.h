/* handovers.h -- timeouts of the handovers that were requested (decide/handovers.h).
 *
 * Only the active controller uses it. A leader that does not hand over in time is replaced if it is
 * shutting down; otherwise it continues.
 */
#ifndef CONTROLLER_QUORUM_HANDOVERS_H
#define CONTROLLER_QUORUM_HANDOVERS_H

#include "controller/decide/decision.h"
#include "controller/state/internal.h"

/* Called when this controller becomes and stops being the active one. Handovers that are in
 * progress get a new timeout. */
void handovers_begin(struct controller *c);
void handovers_end(struct controller *c);

/* Starts the timeouts of the handovers that the decision at `index` requests. */
void handovers_track(struct controller *c, const struct decision *d, uint64_t index);

/* Starts the timeouts of stopping leaders that wait for a successor. The later slices of a
 * controlled shutdown have no records for those. */
void handovers_track_waiting(struct controller *c);

/* Is a handover that the decision at `index` requested still in progress? */
bool handovers_are_pending(struct controller *c, uint64_t index);

/* The next partition whose handover has timed out and is still in progress. NULL: there is none. */
const struct meta_topic *handovers_next_expired(struct controller *c, int32_t *number);
void handovers_drop_first(struct controller *c);

uint64_t handovers_deadline_ms(const struct controller *c);

#endif
