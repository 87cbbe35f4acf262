/* failure_report.h -- explains a failed run in one or two screens: the violated guarantee, leader
 * changes, replica contents, earlier faults and the last log lines. Called by run.c. The same seed
 * gives the same report.
 *
 * The report finds its partition, record and nodes in the violation's text: "t0-1" (from
 * history_part_name()), "record 17", "broker 2" or "broker-2", "controller-1". A new oracle that
 * uses these forms needs only an entry in GUARANTEES.
 */
#ifndef TESTS_SIM_FAILURE_REPORT_H
#define TESTS_SIM_FAILURE_REPORT_H

#include <stdio.h>

#include "tests/sim/faults/nemesis.h"
#include "tests/sim/oracles/oracles.h"

/* clang-format off */
#define GUARANTEES(X)                                                                              \
    X(lost, "an acknowledged record stays at its offset (acks=1: unless its leader had a fault)")  \
    X(unclean, "an automatic unclean election needs its setting, waits, and takes the best log")   \
    X(offline, "a partition that allows unclean elections gets a leader")                          \
    X(destroyed, "the last copy of a committed record is destroyed only on request")               \
    X(untrue, "a consumer reads no aborted record, no deleted key, and no unreported gap")         \
    X(unreported, "the loss of a committed record is reported with its partition and offset")      \
    X(doubled, "a record is stored once if idempotent, otherwise at most once per attempt")        \
    X(order, "an idempotent producer's acknowledged records are stored in order")                  \
    X(acknowledged, "acks=all is acknowledged only after the record is committed at that offset")  \
    X(committed, "below their high watermarks all replicas hold the same batches, at all times")   \
    X(content, "a log holds what producers sent into that partition, and nothing else")            \
    X(complete, "the leader and the committed ISR have every committed record")                    \
    X(watermark, "log start <= high watermark <= log end; it never decreases within a process")    \
    X(handover, "the successor has all records, and the old leader appends no more")               \
    X(lag, "a new leader removes a follower from the ISR only after a timeout in its epoch")       \
    X(gap, "a gap after a rejected batch or a leader change is not a sequence error")              \
    X(lease, "a leader with an expired lease acknowledges no acks=1 record")                       \
    X(epoch, "only the broker that the metadata names leads in an epoch")                          \
    X(isr, "leaders come from the ISR or ELR; no fenced broker is in sync; epochs increase")       \
    X(term, "one controller leads in a term")                                                      \
    X(metadata, "a committed entry is valid, is the same on all controllers, and never changes")   \
    X(image, "every image equals the metadata log applied up to its index")                        \
    X(read, "consumers receive only committed, complete and unchanged records")                    \
    X(contiguous, "a consumer reads from the requested offset without gaps")                       \
    X(final, "after convergence, every replica has all committed records without gaps")            \
    X(liveness, "the cluster converges in time after the faults end")                              \
    X(halt, "a process exits only on request, or when its host or disk fails")                     \
    X(stuck, "an automatic move does not wait for a target whose disk is full")                    \
    X(crash, "no event makes the program fail a CHECK")                                            \
    X(schedule, "each step of a schedule without try can be carried out")                          \
    X(trace, "the same seed produces the same run")                                                \
    X(ring, "a replay of a node's event ring reproduces its decisions")                            \
    X(owner, "each partition has one owner per group generation")                                  \
    X(fence, "a member of an older generation commits nothing")                                    \
    X(back, "a committed offset never decreases")                                                  \
    X(invented, "a fetched offset was committed by a member")                                      \
    X(member, "group members receive only errors that match their state")                          \
    X(atomic, "a transaction has one outcome in all partitions, its offsets and its response")     \
    X(hanging, "no batch is appended after the marker of its transaction")                         \
    X(zombie, "a producer commits nothing after a newer instance has been initialized")            \
    X(isolation, "read_committed returns no record of an open or aborted transaction")             \
    X(missed, "read_committed returns every record of a committed transaction")                    \
    X(stable, "the last stable offset is the first offset of the oldest open transaction")         \
    X(offsets, "a stable offset is that of the last committed transaction")                        \
    X(compacted, "compaction removes only aborted records and those that are replaced")            \
    X(timeout, "without faults, no transaction stays open beyond its timeout")                     \
    X(fatal, "a producer is refused only after a newer instance, a timeout or an expiry")          \
    X(redelivered, "a record is not delivered after its acknowledgement was confirmed")            \
    X(held, "two members of a share group never hold a record at the same time")                   \
    X(count, "delivery counts rise, and stay within the limit")                                    \
    X(backoff, "a released record waits for the group's delay")                                    \
    X(refused, "a member can acknowledge the records that it holds")                               \
    X(deposed, "a leader confirms no acknowledgement after its successor has read the state")      \
    X(unprocessed, "a record is done only if accepted, rejected, or at the delivery limit")        \
    X(reset, "only an admin request discards a share group's progress")                            \
    X(dead, "a record is accepted, or has exactly one dead letter")                                \
    X(prefix, "a mirrored log is a prefix of the source's committed log")                          \
    X(readonly, "only the mirror changes a mirrored topic")                                        \
    X(epochs, "the leader epochs of a mirrored partition are above those of its batches")          \
    X(stopped, "a topic stops if the source has lost copied records, and only then")               \
    X(ahead, "a copied group offset is never past the high watermark")                             \
    X(setback, "a mirror never lowers an offset that a client has committed here")                 \
    X(moved, "a consumer that is ahead of the mirror waits, and after a failover is told")         \
    X(promoted, "a promoted topic has all committed records, and no open transaction")             \
    X(proved, "a copy has no key that the source has deleted, unless it is reported as unproved")  \
    X(gaps, "the metadata count the offsets that a mirror skips")                                  \
    X(mistaken, "a producer is never taken for one of the source")                                 \
    X(tail, "a rewind removes exactly the diverged records, and saves them")                       \
    X(command, "a command that succeeds has had its effect")                                       \
    X(answers, "responses match their requests and arrive in request order")
/* clang-format on */

struct failure_report {
    const struct oracles *oracles;
    const struct nemesis *nemesis;
};

/* The guarantee that the violation's oracle checks. */
const char *failure_report_guarantee(const char *violation);

void failure_report_print(const struct failure_report *failure_report, const char *violation,
                          FILE *to);

#endif
