/* restore_client.h -- restores a topic from the bucket while the faults go on, and reads it again
 * and again with read_committed. run.c owns it.
 *
 * The source is a snapshot of the newest manifests of the last topic, with their objects, in the
 * directory of another cluster. It is removed when the restored topic no longer refers to it.
 *
 *   [restored]  The topic has the committed records of the source, at their offsets.
 */
#ifndef TESTS_SIM_TIERED_RESTORE_CLIENT_H
#define TESTS_SIM_TIERED_RESTORE_CLIENT_H

#include "tests/sim/clients/client.h"
#include "tests/sim/tiered/tier_history.h"

struct client *restore_client_open(struct tier_history *tiers);

/* Returns NULL once each partition has been read without the source. */
const char *restore_client_what_is_left(const struct client *c);

#endif
