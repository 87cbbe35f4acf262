/* rereads.h -- fetches records again that were copied: for a second pass, and to ask whether the
 * source still has the first batch of a transaction. These fetches have no session, count for the
 * mirror's rate, and run beside the copy. A mirror has one in flight per shard. */
#ifndef BROKER_MIRROR_FETCH_REREADS_H
#define BROKER_MIRROR_FETCH_REREADS_H

#include "broker/mirror/fetch/types.h"

/* Calls `advance` for a partition whose pass has set f->proof, or whose time has come. Returns the
 * time of the next turn. */
uint64_t rereads_turn(struct fetch_mirror *m, void (*advance)(struct mirror_fetch *f));

void rereads_begin_pass(struct mirror_fetch *f); /* Unless one runs. */
void rereads_end_pass(struct mirror_fetch *f);
void rereads_on_gap(struct mirror_fetch *f, int64_t source_stable); /* One that is not late. */
void rereads_wake_at(struct mirror_fetch *f, uint64_t due_ms);

/* If the source has the batch, the commit may be appended. If not, the partition rewinds. */
void rereads_ask(struct mirror_fetch *f, int64_t open_offset, int64_t commit_end);
void rereads_drop_question(struct mirror_fetch *f);

void rereads_remove(struct mirror_fetch *f);
void rereads_cancel(struct fetch_mirror *m); /* Its request. */

#endif
