/* disk_faults.h -- injects full disks, I/O errors and corruption. Called by nemesis.c. These faults
 * have their own generator.
 *
 * Full disk: little or no free space is left. Freed space can be used again.
 *
 * I/O errors: every call fails for one log directory, or for a controller's disk. The data returns
 * unchanged, and the process is restarted.
 *
 * Controller corruption: a controller is killed, one bit of a committed entry is flipped, and it is
 * started. It halts, and returns with an empty disk.
 *
 * Replica corruption: one bit is flipped in a batch below a replica's high watermark. Another ISR
 * member has a complete, valid copy for the repair. The fault ends when the bytes are replaced or
 * deleted, or when no other replica is in sync. The replica of a deleted topic keeps them.
 */
#ifndef TESTS_SIM_FAULTS_DISK_FAULTS_H
#define TESTS_SIM_FAULTS_DISK_FAULTS_H

#include "tests/sim/faults/nemesis_state.h"

void disk_faults_open(struct nemesis *n);

/* Returns false if the node has another fault, or the guarantees exclude this one now. */
bool disk_faults_maybe_inject(struct nemesis *n, const struct fault_order *order);
void disk_fault_begin(struct fault *f);
void disk_fault_end(struct fault *f);
/* True if the fault excludes other faults on its node. */
bool disk_fault_holds(enum fault_kind kind);

/* Drops the corruptions that no longer exist. */
void disk_faults_prune(struct nemesis *n);
/* After each turn: reverts a corruption once no other replica is in sync. If it has made the
 * replica offline, the broker is restarted once, as after a repair. */
void disk_faults_revert(struct nemesis *n);

#endif
