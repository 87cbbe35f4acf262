/* snapshot.h -- writes snapshots of the committed image, and transfers them to voters and brokers.
 *
 * A job serializes a copy of the image. The bytes stay in memory until the next snapshot.
 *
 * A snapshot replaces the log entries that it covers. A voter that needs one fetches it: it sends
 * RPC_SNAPSHOT_CHUNK without data (`total` is 0, `at` is the requested position) on the connection
 * that it dialled. The reply with one chunk arrives on the same connection. The streams of brokers
 * use the same bytes.
 *
 * turn.c and stream.c call it on the controller's thread. */
#ifndef CONTROLLER_QUORUM_SNAPSHOT_H
#define CONTROLLER_QUORUM_SNAPSHOT_H

#include "controller/state/internal.h"

/* Writes a snapshot if the log has grown enough, and drops entries that a durable one covers.
 * Called once per turn. */
void snapshot_take(struct controller *c);
void snapshot_on_written(struct controller *c, const struct file_job *job);

/* Returns a snapshot with a new reference. The log in memory continues from its index. It is the
 * last one that was written, unless there is none or `is_current` demands the committed image. */
struct buf *snapshot_share(struct controller *c, bool is_current, uint64_t *index, uint64_t *term);

/* Starts the fetch that c->wanted_from requests, or repeats it. Called once per turn. */
void snapshot_pull(struct controller *c);
void snapshot_on_request(struct controller *c, struct controller_conn *conn,
                         const struct rpc_msg *msg);
void snapshot_on_chunk(struct controller *c, const struct controller_conn *conn,
                       const struct rpc_msg *msg);
void snapshot_on_pulled(struct controller *c, const struct file_job *job);

void snapshot_close(struct controller *c);

#endif
