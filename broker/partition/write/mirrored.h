/* mirrored.h -- appends the batches of a mirror's source to the leader's log (DESIGN 17). Runs on
 * the thread of the shard. It knows no connections.
 *
 *   (1) A batch is appended unchanged, with the source's leader epoch, which is below ours.
 *   (2) A change of the topic's state, and the end of each wait below, reaches services_on_moved().
 */
#ifndef BROKER_PARTITION_WRITE_MIRRORED_H
#define BROKER_PARTITION_WRITE_MIRRORED_H

#include "broker/partition/state/types.h"

/* Returns whether this replica leads and takes batches now. It waits during a handover, on a full
 * disk, and while its followers or its writes are too far behind. */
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
};

/* Validates and appends the batches, and follows the log start offset. */
void mirrored_append(struct partition *p, const struct mirrored_records *records,
                     struct mirrored_outcome *out);

/* The source's log starts above the end of this one. The position moves there. The next
 * mirrored_append(), also one without records, resets the log. */
void mirrored_skip_to(struct partition *p, int64_t source_start);

/* Raises the log start offset to the source's, as far as the records are committed here. */
void mirrored_follow_start(struct partition *p);

/* Like partition_reset_keeping(), but `offset` may be below a leader's log start offset. */
void mirrored_reset(struct partition *p, int64_t offset, int64_t keep_from);

/* ---- REWINDING ---- */

/* One step of KIP-279, which changes nothing. `at` is the position that the source has rejected
 * with this diverging epoch. Returns the lower position to validate next. If that has no epoch,
 * nothing is left to validate. */
struct mirrored_position mirrored_position_before(const struct partition *p,
                                                  struct mirrored_position at,
                                                  int32_t diverging_epoch, int64_t diverging_end);

/* Returns false, with the reason, if the bucket has records from `offset` on. */
bool mirrored_can_rewind(const struct partition *p, int64_t offset, struct mirrored_outcome *out);

/* A leader truncates to the committed rewind offset by itself, and saves the tail. Returns whether
 * all in-sync replicas have followed, so that MIRROR_REWIND_DONE may be proposed. */
bool mirrored_is_rewound(const struct partition *p);

#endif
