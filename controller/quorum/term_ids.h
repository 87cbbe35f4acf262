/* term_ids.h -- Raft assumes that entries with the same index and term are equal. Controllers that
 * are restored from a backup break that, because they use terms again. The IDs of the terms show it
 * (proto/meta/meta_terms.h). Runs on the controller's thread. */
#ifndef CONTROLLER_QUORUM_TERM_IDS_H
#define CONTROLLER_QUORUM_TERM_IDS_H

#include <stdbool.h>
#include <stdint.h>

struct controller;
struct raft_msg;

/* Halts the node and returns false if `m` is an append, with c->arriving, that Raft would take for
 * a part of this log although it is not. Likewise if `m` contradicts a committed entry. */
bool term_ids_admit(struct controller *c, const struct raft_msg *m, uint64_t prev_term_id);

/* Returns the ID that the term has in this log; 0: it is unknown. */
uint64_t term_ids_find(struct controller *c, uint64_t term);

#endif
