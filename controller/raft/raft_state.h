/* raft_state.h -- functions that elections and replication share: effects, the vote, the set of
 * members in force.
 *
 * Private to this directory. Rank: raft_state < raft_replicate < raft_election < raft_step.
 */
#ifndef CONTROLLER_RAFT_RAFT_STATE_H
#define CONTROLLER_RAFT_RAFT_STATE_H

#include "controller/raft/raft.h"

struct raft_effect *raft_emit(struct raft_effects *effects, enum raft_effect_kind kind);

/* Emits a RAFT_SEND with `from`, `to` and `kind`. The term is this node's unless the caller changes
 * it. */
struct raft_msg *raft_emit_send(const struct raft *r, struct raft_effects *effects,
                                enum raft_msg_kind kind, uint32_t to, uint64_t after);

struct raft_peer *raft_find_peer(struct raft *r, uint32_t id);

/* Is (last_term, last_index) at least as up-to-date as our log? (thesis §3.6.1) */
bool raft_is_up_to_date(const struct raft *r, uint64_t last_index, uint64_t last_term);

void raft_set_vote(struct raft *r, uint64_t term, uint32_t voted_for, struct raft_effects *effects);
void raft_reset_deadline(struct raft *r);
void raft_become_follower(struct raft *r, uint32_t leader_id);

/* Are `count` voters a majority of the set in force? */
bool raft_is_majority(const struct raft *r, uint32_t count);

void raft_add_membership(struct raft *r, const struct raft_membership *membership);

/* Assigns a number to a write. When it is durable, this node's log is durable up to
 * `last_index`. */
uint64_t raft_add_write(struct raft *r, uint64_t last_index);

/* Drops entries from `from_index` on. Never at or below the commit index. */
void raft_truncate(struct raft *r, uint64_t from_index, struct raft_effects *effects);

/* Returns the write that has to be durable before this node may acknowledge its log up to
 * `index`. */
uint64_t raft_after_log(const struct raft *r, uint64_t index);

/* Replaces the log by a snapshot at (index, term), or only its head if the log contains that
 * entry. */
void raft_install(struct raft *r, uint64_t index, uint64_t term,
                  const struct raft_membership *membership, struct raft_effects *effects);

void raft_check(const struct raft *r);

#endif
