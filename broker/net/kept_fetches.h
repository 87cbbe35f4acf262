/* kept_fetches.h -- lets the groups of a consumer's fetch go on waiting at their owners after its
 * response, for the next fetch of the connection. Only router.c and request.c use it.
 *
 * A consumer repeats its fetch, and usually only one owner has records. Recalling the other groups
 * and sending them again would wake each owner twice. So the request's group stays on the home
 * shard, and a *kept fetch*, which has a copy of the group, waits at the owner.
 *
 *              kept_fetches_start()               kept_fetches_end()
 *     (none) ----------------------> attached  ----------------------->  detached
 *                                       |      <-----------------------     |
 *                                       |        kept_fetches_start()       |
 *                                       +--> kept_fetches_on_back() <-------+
 *                                            passes the results on, or drops them
 *
 *   (1) If the copy begins to wait at the end of all its logs, the owner publishes their offsets
 *       and sets op_group.is_unchanged. It clears that for good as soon as it wakes the copy, or a
 *       partition changes in a way for which an idle session would get a notice.
 *   (2) The home shard detaches or attaches a kept fetch only while is_unchanged is set. So the
 *       published offsets are current when a response takes them.
 *   (3) It attaches one only to a group that asks the same, with the same metadata, and whose
 *       deadline is not earlier. If the copy returns too early and empty, the group is sent again.
 *   (4) The home shard cancels the detached ones that the next fetch does not attach, and those of
 *       a closed connection. Otherwise each returns at its deadline at the latest.
 *   (5) While the copy is away, the home shard reads only is_unchanged, the published offsets, and
 *       fields that the owner never writes.
 *   (6) A detached copy reads no records, because nobody would send them. If it is attached at that
 *       very moment, the fetch returns early without them.
 */
#ifndef BROKER_NET_KEPT_FETCHES_H
#define BROKER_NET_KEPT_FETCHES_H

#include "broker/state/state.h"

/* A partition that stays in a kept fetch has no result, so it does not become idle. A session with
 * more active partitions than this therefore recalls its groups. */
#define KEPT_SESSION_PARTS_MAX 64u

struct kept_op {
    /* The owner writes these three once, before it sets is_unchanged. */
    int64_t high_watermark;
    int64_t last_stable;
    int64_t start;
    uint32_t index; /* For the home shard: of the same op in `group`. */
};

/* One allocation. The owner accesses only `ops`, is_detached, the copy and the rack. */
struct kept_fetch {
    struct op_group *copy;
    struct op_group *group; /* The request's; NULL: detached. */
    struct count is_detached;
    uint64_t image_index;
    uint64_t deadline_ms;
    uint64_t size_bytes; /* In shard->response_bytes. */
    bool is_listed;      /* In conn->kept_fetches: it is detached, and not cancelled. */
    bool is_back;
    bool is_cancelling; /* The copy's `cancel` is in flight. */
    LIST_ENTRY(kept_fetch) conn_link;
    LIST_ENTRY(kept_fetch) shard_link;
    struct kept_op ops[]; /* In the order of the copy. */
};

/* Starts the group of a fetch whose owner is another shard. It attaches a kept fetch, sends a new
 * one, or sends the group itself. group->kept is NULL in the last case. */
void kept_fetches_start(struct shard *s, struct op_group *group);

/* Ends the wait of a group with a kept fetch. It is in host.finished afterwards, or its results
 * come with kept_fetches_on_back(). */
void kept_fetches_end(struct shard *s, struct op_group *group);

/* Returns the request's group if that has its results now; else NULL. */
struct op_group *kept_fetches_on_back(struct shard *s, struct kept_fetch *kept);

void kept_fetches_on_cancel_back(struct shard *s, struct kept_fetch *kept);

/* Cancels the detached ones of the connection. */
void kept_fetches_cancel(struct shard *s, struct conn *c);

/* Frees those that cannot return, because the world is gone. */
void kept_fetches_close(struct shard *s);

/* For the owner: the copy has begun to wait. */
void kept_fetches_on_parked(struct op_group *copy);

/* For the owner of any fetch: returns whether it is a copy for which no request waits. */
bool kept_fetches_is_detached(const struct op_group *group);

#endif
