/* dead_letters.h -- writes one dead letter for each ARCHIVING record of a share-partition. It runs
 * on the shard of the partition's leader, and does not know members or locks.
 *
 *   list -> read records -> build a batch -> store its offsets and sequence -> produce -> archive
 *
 * Invariants:
 *   (1) A batch is sent only after its offsets and its sequence are committed with the state.
 *   (2) A record is archived only after its dead letter is committed.
 *   (3) The write that archives a batch also advances the sequence.
 * So a new leader sends the same batch again, and the dead-letter partition stores it once.
 */
#ifndef BROKER_SHARE_DEAD_LETTERS_DEAD_LETTERS_H
#define BROKER_SHARE_DEAD_LETTERS_DEAD_LETTERS_H

#include "broker/calls/calls.h"
#include "broker/partition/state/types.h"
#include "broker/share/key.h"
#include "proto/msg/share/share_leader_data.h"

struct dead_record {
    int64_t offset;
    int16_t delivery_count;
    bool is_rejected; /* Otherwise it has reached the delivery limit. */
};

/* What the share-partition provides. None of them calls a function of this file. */
struct dead_letter_ops {
    /* Lists the first ARCHIVING records, in offset order. Returns their number. */
    uint32_t (*list)(void *owner, struct dead_record *out, uint32_t count_max);
    /* Makes records ARCHIVED. It ignores those that are not ARCHIVING. */
    void (*archive)(void *owner, const int64_t *offsets, uint32_t count);
    /* dead_letters_state() has changed. Returns the number of the write that will store it,
     * together with all earlier changes of records. */
    uint64_t (*store)(void *owner);
};

struct dead_letters;

/* One per shard. The owner sets `calls`, which also runs the timers. */
struct dead_letter_host {
    struct calls *calls;
    uint64_t bytes; /* Of the batches in memory. */
    uint64_t log_due_ms;
};

/* `stored` is the state that was loaded; it is copied. The key and the partition must stay valid.
 */
struct dead_letters *dead_letters_open(struct dead_letter_host *host, const struct share_key *key,
                                       struct partition *source,
                                       const struct share_letter_state *stored,
                                       const struct dead_letter_ops *ops, void *owner);
void dead_letters_close(struct dead_letters *d); /* In any state. */

/* There are new ARCHIVING records. The work begins later in the turn. */
void dead_letters_wake(struct dead_letters *d);

/* All writes up to this number are committed. */
void dead_letters_on_stored(struct dead_letters *d, uint64_t write);

/* What the next write stores. */
const struct share_letter_state *dead_letters_state(const struct dead_letters *d);

/* Returns why dead letters cannot be written, or NULL. */
const char *dead_letters_fault(const struct dead_letters *d);

#endif
