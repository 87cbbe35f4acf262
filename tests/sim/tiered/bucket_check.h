/* bucket_check.h -- the oracles for the bucket. They check a partition's committed manifest, and
 * its newest one, which a restore reads.
 *
 *   [rewritten] No key gets two contents.
 *   [foreign]   Nothing is written or deleted in the directory of another cluster.
 *   [fenced]    Only the current leader commits a manifest.
 *   [alarm]     A manifest is set aside only after an unclean election, or in a mirror.
 *   [missing]   All objects of both manifests exist, until the deletion of the topic is final.
 *   [bucket]    The objects equal the committed log, without gaps. They have no record of an open
 *               transaction, and their indexes list exactly the aborted ones.
 *   [copy]      The copy of a compacted partition has the last value of each key, and no value of
 *               a deleted key.
 */
#ifndef TESTS_SIM_TIERED_BUCKET_CHECK_H
#define TESTS_SIM_TIERED_BUCKET_CHECK_H

#include "tests/sim/tiered/tier_history.h"

#define BUCKET_OTHER_CLUSTER "AAAAAAAAAAAAAAAAAAAAAA"

/* Sets the hooks of the cluster's S3 server. */
void bucket_check_open(struct tier_history *t);

/* After each committed decision. */
void bucket_check_decision(struct tier_history *t);

/* `who` has a compacted partition up to `end`. `last` has the last offset of each key, or -1.
 * A restored topic applies its own retention, which has deleted the records below `expired_end`. */
void bucket_check_values(struct tier_history *t, uint32_t part, const int64_t last[HISTORY_KEYS],
                         int64_t expired_end, int64_t end, const char *who);

bool bucket_check_is_foreign(const char *key);

/* Returns the key of an object or an upload from before `since_us` that nothing needs, or NULL. */
const char *bucket_check_find_orphan(struct tier_history *t, uint64_t since_us);

#endif
