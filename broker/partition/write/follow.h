/* follow.h -- the log of a follower: its position, and how it applies the leader's responses. The
 * fetcher calls this module on the thread of the shard that owns the partition.
 *
 * Compaction waits for all replicas before it removes a tombstone or a marker (replica/cleaned.h).
 * It has not waited for the old directory of a replica that a reassignment adds again, nor for a
 * restored copy, which ends below `removed_below`. Such a log is continued only while the leader
 * sends every offset. At the first one that compaction has removed, the log is copied again.
 *
 * A mirror's rewind can remove a follower's whole compacted log, while the leader keeps the records
 * below the cut. That follower is first reported as lost, until it has left the ISR and the ELR. */
#ifndef BROKER_PARTITION_WRITE_FOLLOW_H
#define BROKER_PARTITION_WRITE_FOLLOW_H

#include "broker/partition/state/types.h"
#include "proto/msg/cluster/replica_start.h"

/* Returns the position for the next fetch. Valid while the partition is READY and a follower. */
struct partition_position partition_position(const struct partition *p);

/* Records the log end offset that a fetch reports to the leader of this epoch. */
void partition_note_fetch(struct partition *p, const struct partition_position *at);

/* Returns whether the log ends below the offset that the leader knows. This happens when a corrupt
 * batch was truncated or the log was started again, until the records are fetched again. The leader
 * could still believe that this replica has them and add it to the ISR. The replica is therefore
 * reported as lost until it has the records again or another broker leads (DESIGN 6: a replica that
 * joins the ISR has all committed records). */
bool partition_is_below_reported_end(const struct partition *p);
/* After a fork, removes the part of the log that no fetch could compare with the leader's. Returns
 * true if the role must wait for that. */
bool follow_maybe_cut(struct partition *p);
/* The replica is about to take the role that `state` assigns. */
void follow_on_assign(struct partition *p, const struct meta_partition *state);
/* The journal has been recovered. */
void follow_on_opened(struct partition *p);
/* A failed log is opened again. Recovery may truncate it. */
void follow_on_reopen(struct partition *p);
/* A write has completed, so the log may have reached the reported offset again. */
void follow_on_written(struct partition *p);

/* Applies the leader's response. Returns false on an error; the caller retries after a pause. */
bool partition_on_fetch_result(struct partition *p, const struct partition_fetch_result *result);

/* Returns whether the log is empty, and lacks the producers of the records in the bucket. It must
 * not fetch then, because its offset alone may get it into the ISR. */
bool follow_lacks_producers(const struct partition *p);
/* Sets follow.wants_start for such a follower, and returns true. */
bool follow_request_producers(struct partition *p);

/* After follow.wants_start is set, one of these must follow (replication/starts.h). The
 * first one resets the log as the leader says. It returns false if that is not possible now. */
bool follow_on_start(struct partition *p, const struct replica_start_response *start);
void follow_cancel_start(struct partition *p);

/* After a reset: appends the batch that made the reset necessary as the first one of the log. */
void partition_append_first(struct partition *p);

#endif
