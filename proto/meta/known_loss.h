/* known_loss.h -- the losses of committed records that the metadata hold for a partition
 * (DESIGN 6.16). Pure.
 *
 * The decision that causes a loss adds it (partition_add_loss() in controller/decide/partitions.h).
 * Commands, the page and the metrics only read it.
 *
 *   (1) A loss is pending until an operator accepts it, or its topic is deleted. It does not end
 *       when the log start passes it: retention tells nobody that records were never delivered.
 *   (2) A pending loss is never dropped. In a full list, the two oldest are merged.
 *   (3) An acceptance names the partition epoch of a loss, and covers no later one.
 *
 * Losses need no feature level. A release without them ignores these fields, and records none. */
#ifndef PROTO_META_KNOWN_LOSS_H
#define PROTO_META_KNOWN_LOSS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The values are stored. */
/* clang-format off */
#define LOSS_CAUSES(X)                                                                           \
    X(UNSYNCED,  1, "unsynced",                                                                  \
      "all complete replicas had a power failure or a disk failure, or were restored")           \
    X(REPLACED,  2, "replaced_disk", "the replicas returned with empty or outdated disks")       \
    X(MISSING,   3, "missing_files", "files of the elected replica were missing or corrupt")     \
    X(ELECTION,  4, "unclean_election",                                                          \
      "unclean leader election because unclean.leader.election.enable=true")                     \
    X(REQUESTED, 5, "requested_election", "unclean leader election on request")                  \
    X(COPY,      6, "copy", "a copy from the quarantine has replaced the log")                   \
    X(RECOVERY,  7, "quorum_recovery", "a recovery of the quorum has lost the latest metadata")  \
    X(TIERING,   8, "lost_tiering",                                                              \
      "a recovery of the quorum has lost that the topic was tiered; the bucket may have them")   \
    X(HOLE,      9, "hole", "records were corrupt or missing, and no replica has them")          \
    X(MIRRORED, 10, "mirrored", "no replica was complete; the mirror copies the records again") \
    X(UNVERIFIED, 11, "unverified_disk",                                                         \
      "a broker that cannot prove that its disk is current was elected without the others")
/* clang-format on */

enum loss_cause {
#define X(NAME, value, name, text) LOSS_##NAME = value,
    LOSS_CAUSES(X)
#undef X
};

#define LOSS_END_UNKNOWN (-1)
#define KNOWN_LOSSES_MAX 3

struct known_loss {
    int64_t from_offset;     /* No committed record below it is affected. */
    int64_t end_offset;      /* Nor is one from this offset on; or LOSS_END_UNKNOWN. */
    int64_t wall_ms;         /* Of the decision. */
    int32_t partition_epoch; /* The same. It identifies the loss. */
    int8_t cause;            /* enum loss_cause, or a value of a later release. */
    bool is_certain;         /* Otherwise nothing shows whether a record is missing. */
    bool is_accepted;
};

/* Oldest first. Accepted losses stay until their place is needed. Zeroed is empty. */
struct known_losses {
    uint32_t count;
    struct known_loss items[KNOWN_LOSSES_MAX];
};

void known_losses_add(struct known_losses *losses, struct known_loss loss);
/* Accepts the losses up to that partition epoch. */
void known_losses_accept(struct known_losses *losses, int32_t partition_epoch);

enum loss_state { LOSS_STATE_NONE, LOSS_STATE_POSSIBLE, LOSS_STATE_CERTAIN };

/* Returns the state of the worst pending loss. `losses` may be NULL. */
enum loss_state known_losses_state(const struct known_losses *losses);

bool known_loss_is_valid(const struct known_loss *loss);

/* Return "hole" and its description; also for a value of a later release. */
const char *loss_cause_name(int32_t cause);
const char *loss_cause_text(int32_t cause);

#endif
