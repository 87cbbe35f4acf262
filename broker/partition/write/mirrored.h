/* mirrored.h -- appends the batches of a mirror's source to the leader's log (DESIGN 17). Runs on
 * the thread of the shard. It knows no connections.
 *
 *   (1) A batch is appended unchanged, with the source's leader epoch, which is below ours.
 *   (2) A change of the topic's state, and the end of each wait below, reaches services_on_moved().
 */
#ifndef BROKER_PARTITION_WRITE_MIRRORED_H
#define BROKER_PARTITION_WRITE_MIRRORED_H

#include "broker/partition/replica/verdict.h"
#include "broker/partition/state/types.h"
#include "broker/partition/storage/source_start.h"

/* Returns whether this replica leads and takes batches now. It waits during a handover, on a full
 * disk, until each follower in the ISR has fetched in its epoch, and while its followers or its
 * writes are too far behind. At a gap, it waits until its log is committed, and then until the
 * followers have deleted their records. */
bool mirrored_can_append(const struct partition *p);

struct mirrored_position {
    int64_t offset;     /* The log end offset. */
    int32_t last_epoch; /* Of the last batch; -1: none. */
};

struct mirrored_position mirrored_position(const struct partition *p);

/* The source's response for one partition, from the current position. */
struct mirrored_records {
    struct slice records; /* In `frame`. The last batch may be incomplete. */
    struct buf *frame;
    int64_t high_watermark;
    int64_t last_stable;
    int64_t log_start;
    /* The source may have removed tombstones since the log was last current. Also markers, of the
     * transactions that begin below stale_end. */
    bool is_late;
    int64_t stale_end;
};

enum mirrored_result {
    MIRRORED_OK,   /* Also if it took only some batches; the position tells. */
    MIRRORED_WAIT, /* Fetch the rest again later. With a `message`, the wait may be long. */
    MIRRORED_STOP, /* `stop` and `message` say why. */
};

struct mirrored_outcome {
    enum mirrored_result result;
    enum mirror_stop stop;
    char message[META_MIRROR_MESSAGE_MAX + 1];
    bool has_gap; /* If it is late, it is passed only when the metadata have is_unproved. */
    /* MIRROR_STOP_LOST_MARKER: where the transaction begins, and its next commit marker. With
     * commit_end 0, it has surely ended at the source. */
    int64_t open_offset;
    int64_t commit_end;
};

/* Validates and appends the batches, and follows the log start offset. */
void mirrored_append(struct partition *p, const struct mirrored_records *records,
                     struct mirrored_outcome *out);

/* The source's log starts above the end of this one. The position moves there. The next
 * mirrored_append(), also one without records, resets the log. With mirrored_keeps_start(), the
 * next batch follows the gap instead, or the topic stops: see mirrored_end_before_gap(). If the
 * source has no batch, an empty one ends the gap. */
void mirrored_skip_to(struct partition *p, int64_t source_start);

/* A gap may hide a tombstone or a marker. Returns where a log that a reversal keeps must end before
 * one: at its start if it is compacted, or at an open transaction. INT64_MAX: anywhere. */
int64_t mirrored_end_before_gap(const struct partition *p);

/* Any gap in the log may have had the marker of a transaction that is open. */
void mirrored_doubt_markers(struct partition *p);

/* The source still has the first batch of the outcome's transaction, so it has not removed its
 * marker. The commit marker may be appended. */
void mirrored_allow_commit(struct partition *p, int64_t commit_end);

/* Raises the log start offset to the source's, as far as the records are committed here. */
void mirrored_follow_start(struct partition *p);

/* Like executor_apply(), but below the log start offset the role is taken again. */
void mirrored_reset(struct partition *p, struct verdict v);

/* ---- REWINDING ---- */

/* One step of KIP-279, which changes nothing. `at` is the position that the source has rejected
 * with this diverging epoch. Returns the lower position to validate next. If that has no epoch,
 * nothing is left to validate. */
struct mirrored_position mirrored_position_before(const struct partition *p,
                                                  struct mirrored_position at,
                                                  int32_t diverging_epoch, int64_t diverging_end);

/* Returns whether the objects end below the local start, because a leader has cut them. */
bool mirrored_lacks_bucket(const struct partition *p);

/* Returns the log start offset that a replica reports. During a rewind, that is only the one which
 * a crash would not lower. */
int64_t mirrored_lasting_start(const struct partition *p);

/* Records below the leader's log start offset are not compared with the source's. Returns whether
 * no replica that may become the leader has any. The proposal of a rewind offset waits for that,
 * and so does a skip of a gap. No follower with such records joins the ISR during a rewind
 * (read/fetch.c). Each such replica must have fetched, so it has no tail of an earlier leader
 * either. A compacted log that ends above the cut could be removed whole. */
bool mirrored_has_common_start(const struct partition *p);

/* Precedes the proposal of a rewind offset, which waits while partition_has_tail_in_bucket(). */
void mirrored_cut_bucket(struct partition *p, int64_t offset);

/* A leader truncates to the committed rewind offset by itself, and saves the tail. Returns whether
 * all in-sync replicas have followed, so that MIRROR_REWIND_DONE may be proposed. */
bool mirrored_is_rewound(const struct partition *p);

/* Follows mirrored_is_rewound(). Neither the bucket nor a compacted log may keep the records of a
 * transaction that is open again. Returns MIRROR_REWIND_DONE, a lower offset to propose, or
 * MIRROR_REWIND_UNKNOWN: wait. */
int64_t mirrored_end_rewind(struct partition *p);

#endif
