/* snapshot.h -- the stored state of one share-partition: its changes, and its records in
 * __share_group_state. Pure. A snapshot owns its batches and its leader data; zeroed, it is empty.
 *
 * Invariants:
 *   (1) The batches are sorted, do not overlap, and none begins below the start offset.
 *   (2) Within a state epoch, the result of writes does not depend on their order or on
 * repetitions. A delayed copy of an earlier write therefore changes nothing. A write after a
 * truncation of the log replaces the state once; all writes from before it are fenced by their
 * leader epoch.
 */
#ifndef BROKER_SHARE_STATE_SNAPSHOT_H
#define BROKER_SHARE_STATE_SNAPSHOT_H

#include "broker/share/key.h"
#include "common/base/arena.h"
#include "proto/msg/share/share_state_records.h"

/* With these limits, a record fits into SHARE_STATE_MESSAGE_BYTES. */
#define SNAPSHOT_BATCHES_MAX 40000
#define SNAPSHOT_LEADER_DATA_MAX (64u * 1024)
#define SHARE_STATE_MESSAGE_BYTES "1048588"

/* A Kafka error code. NULL as its message means the standard text. */
struct state_error {
    int16_t code;
    const char *message;
};

/* Merges a leader's write into the state. After an error nothing has changed. `scratch` is only
 * borrowed. */
struct state_error snapshot_write(struct share_snapshot *s, const struct share_write_partition *w,
                                  struct arena scratch);

/* Begins a state epoch. */
void snapshot_initialize(struct share_snapshot *s, const struct share_initialize_partition *q,
                         int64_t wall_ms);

size_t snapshot_bytes(const struct share_snapshot *s); /* On the heap. */
void share_snapshot_close(struct share_snapshot *s);

/* ---- Records ---- */

/* The key points into `bytes`. Returns 0, -ERR_MALFORMED or -ERR_UNSUPPORTED. */
MUST_USE int snapshot_decode_key(struct slice bytes, enum share_log_type *type,
                                 struct share_key *out);

/* Applies a value that is no tombstone. An update needs an earlier snapshot. After an error nothing
 * has changed. */
MUST_USE int snapshot_replay(struct share_snapshot *s, enum share_log_type type, struct slice value,
                             struct arena scratch);

void snapshot_encode_key(const struct share_key *key, struct writer *out);
void snapshot_encode(const struct share_snapshot *s, struct writer *out);

#endif
