/* oracles.h -- the invariants that run.c checks after every turn, under any fault. The oracles
 * inspect only results: roles, log end offsets, high watermarks and bytes on disk.
 *
 *   [term]      Each term has at most one Raft leader.
 *   [metadata]  A committed entry is the same on every controller and never changes.
 *   [kept]      A voter retains every committed entry that it has made durable.
 *   [events]    The last leader and ISR of a partition in a controller's events are those of its
 *               image.
 *   [image]     Every controller's and shard's image equals the log applied up to its index.
 *   [isr]       ISR and ELR are disjoint subsets of the replicas. The leader is in the ISR, and
 *               no fenced broker is. A new leader was in sync or eligible. Every leader change
 *               raises the leader epoch.
 *   [epoch]     Only the broker that the metadata names leads in an epoch.
 *   [watermark] log start <= high watermark <= log end; it never decreases within a process.
 *   [complete]  The leader and all members of the committed ISR have every committed record.
 *   [join]      The incarnation that joins an ISR has every committed record.
 *   [lag]       A leader proposes no follower's removal before the follower can have timed out.
 *   [handover]  The successor has all records, and the old leader appends no more.
 *   [ring]      A replay of a node's event ring reproduces its decisions (rings.h).
 *   [lease]     A heartbeat sent after a broker is fenced renews no lease (leases.h).
 *   [closed]    A clean reboot keeps a broker complete; a power failure does not (clean_stops.h).
 *   [idle]      No fetch leaves out a partition that has changed (idle_partitions.h).
 *   [committed] All logs are always identical below their high watermarks (history.h).
 *   [stable]    Every leader's last stable offset matches the committed log (txn_history.h).
 */
#ifndef TESTS_SIM_ORACLES_ORACLES_H
#define TESTS_SIM_ORACLES_ORACLES_H

#include "tests/sim/oracles/oracles_state.h"

void oracles_open(struct oracles *o, struct cluster *cluster, struct history *history);
void oracles_close(struct oracles *o);

/* The world's after_turn hook. */
void oracles_after_turn(struct oracles *o, struct sim_node *node, uint32_t actor);

/* A process has ended. After a power failure, its unsynced data may be lost. */
void oracles_on_down(struct oracles *o, struct sim_node *node, bool is_power_failure);
void oracles_on_wiped(struct oracles *o, struct sim_node *node);

#endif
