/* holes.h -- maintains the statement of a replica's log (journal/format/statement.h), and fetches
 * the offsets of its holes again (DESIGN 6.11). Runs on the shard that owns the partition.
 * maintenance/disks.c reports the holes.
 *
 *   opened --the metadata know the holes--> it takes its role
 *     --the leader has their offsets--> reported as lost, so it is offline
 *     --it has read valid copies of all later batches from the leader--> truncated at the hole
 *
 *   (1) A follower states the holes of its leader before it copies them.
 *   (2) A hole ends only when the log is durably without it. A known loss does not end it.
 *   (3) Nobody reads past a hole before it is filled or reported as a loss (steps/stable.h).
 *   (4) If all replicas lack offsets that are in the bucket, the leader removes those segments.
 *
 * Below level 8 the metadata hold no holes. The replica is then reported as lost, and its election
 * gives them up. */
#ifndef BROKER_PARTITION_STORAGE_HOLES_H
#define BROKER_PARTITION_STORAGE_HOLES_H

#include "broker/partition/replica/verdict.h"
#include "broker/partition/state/types.h"
#include "journal/format/statement.h"

#define PARTITION_JOB_STATEMENT 0x500b0000u

void holes_on_opened(struct partition *p);
/* The log, its checkpoint or the metadata have changed. */
void holes_update(struct partition *p);
void holes_on_moved(struct partition *p); /* The log is in another directory. */

struct log_statement holes_statement(const struct partition *p);
struct holes holes_pending(const struct partition *p); /* Those that are no known loss. */

/* Returns the offset below which local retention must remove the segments for (4), or 0. A hole
 * below bucket_end is no loss (retention_replaceable_end()). */
int64_t holes_expired_below(const struct partition *p, int64_t bucket_end);

/* Both update the statement first. */
bool holes_allow_role(struct partition *p);
bool holes_allow_append(struct partition *p);

/* Returns whether the controllers need the holes, whatever the state of the disk is. */
bool holes_need_report(const struct partition *p, const struct meta_partition *state,
                       int64_t bucket_end);
bool holes_make_lost(const struct partition *p);
/* Returns whether an election must be told that the log had more records. */
bool holes_had_more(const struct partition *p);

/* Returns the offset that the replica fetches to get rid of a hole, or -1. */
int64_t holes_fetch_offset(const struct partition *p);

struct hole_check {
    bool is_valid;  /* False: the fetch is repeated after a delay. */
    int64_t offset; /* The log is now to be truncated here; -1: not yet. */
    const char *doubt;
};

/* Takes the response to that fetch. */
struct hole_check holes_check_copies(struct partition *p,
                                     const struct partition_fetch_result *result);

struct partition *holes_owner_of(const struct job *job);
bool holes_on_job(struct partition *p, struct job *job); /* False: it is another module's. */
bool holes_are_idle(const struct partition *p);
void holes_close(struct partition *p);

#endif
