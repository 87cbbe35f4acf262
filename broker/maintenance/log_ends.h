/* log_ends.h -- reports the log end offsets of partitions without a leader to the controllers.
 *
 * If no replica is known to have all committed records, the controllers elect the one with the most
 * up-to-date log (DESIGN 6.10). The shard calls this module on its own thread.
 */
#ifndef BROKER_MAINTENANCE_LOG_ENDS_H
#define BROKER_MAINTENANCE_LOG_ENDS_H

#include "broker/state/state.h"

/* The state or the metadata of this partition have changed. */
void log_ends_on_changed(struct shard *s, struct partition *p);

/* The partition is about to be freed. */
void log_ends_forget(struct shard *s, struct partition *p);

/* Reports each replica as soon as its log is open, and all of them again every second: a shard does
 * not know whether the active controller has received a report. Returns the time of the next
 * report. image_changed: by more than the records of topics and partitions. */
uint64_t log_ends_turn(struct shard *s, bool image_changed);

#endif
