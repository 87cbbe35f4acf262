/* operator_faults.h -- injects the mistakes with disks and credentials that must lose no committed
 * record. Called by nemesis.c. These faults have their own generator.
 *
 * A mistake that takes data from a node begins only if its disk could be wiped. No other broker
 * loses data until the metadata show the outcome. It is corrected at any time, and often just after
 * all other brokers have been killed, so that the outdated broker returns first.
 *
 *   [halt]   A node that refuses to run names the cause. It does refuse another node's directory.
 *   [stuck]  An automatic move does not wait for a target whose disk is full.
 */
#ifndef TESTS_SIM_FAULTS_OPERATOR_FAULTS_H
#define TESTS_SIM_FAULTS_OPERATOR_FAULTS_H

#include "tests/sim/faults/nemesis_state.h"
#include "tests/sim/world/sim_files.h"

/* For a switch: `case OPERATOR_FAULT_KINDS:`. fill_target begins and ends in disk_faults.c. */
/* clang-format off */
#define OPERATOR_FAULT_KINDS                                                                       \
    FAULT_unmount: case FAULT_wrong_dir: case FAULT_old_disk: case FAULT_rm_stopped:               \
    case FAULT_rm_running: case FAULT_foreign_dir: case FAULT_swap_dirs: case FAULT_wrong_key
/* clang-format on */

/* Adds these faults to a run that has faults. Call it after the other features. */
void operator_faults_draw(struct cluster_options *o);

void operator_faults_open(struct nemesis *n);
/* These two return false if the node has another fault, or the guarantees exclude this one now. */
bool operator_faults_maybe_inject(struct nemesis *n, const struct fault_order *order,
                                  bool has_second_copies);
bool operator_faults_maybe_back_up(struct nemesis *n, struct cluster_node *node, uint32_t details);
void operator_fault_begin(struct fault *f, uint64_t length_us);
void operator_fault_end(struct fault *f);

/* The backup of a broker is what FAULT_old_disk restores. */
void operator_back_up(struct cluster_node *node, enum sim_copy what);
bool operator_has_backup(const struct cluster_node *node);
/* Removes the node's backup, and what it has written to a wrong directory or under a mount. */
void operator_forget_files(struct cluster_node *node);

/* After each turn: fills the target of a move, if that fault waits for one. */
void operator_faults_after_turn(struct nemesis *n, struct sim_node *node, uint32_t actor);
/* True while a move waits unusually long for a full disk. A further fault would hide [stuck]. */
bool operator_faults_watch_move(const struct nemesis *n);

#endif
