/* load_calls.h -- asks the leader of a partition to load a share-partition whose dead letters wait.
 * A new leader knows nothing of it otherwise, until a member fetches. An entry has a call only
 * while it has ARCHIVING records. */
#ifndef BROKER_SHARE_STATE_LOAD_CALLS_H
#define BROKER_SHARE_STATE_LOAD_CALLS_H

#include "broker/share/state/entries.h"

/* Starts or ends the entry's call, after its state has changed. */
void load_call_update(struct state_entry *e);

void load_call_end(struct state_entry *e); /* It need not have one. */

#endif
