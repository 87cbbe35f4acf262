/* history.h -- identifies the sequence of committed records that a log belongs to (DESIGN 6.18).
 * Pure. The metadata, a replica's directory and a report of a log all use these types.
 *
 * A partition begins with one history. It forks whenever committed records may be given up and
 * their offsets used again. An ordinary failover is no fork. The model is PostgreSQL's timeline.
 *
 *     creation ------+------------> a log that has missed the election
 *                    | fork_offset
 *                    +------------> the current history
 *
 * A log is *of* a history if it is a prefix of the log of one of that history's leaders. Its tail
 * may be uncommitted. Leader epochs find such a tail; this module tells where they can be trusted.
 *
 *   (1) Below its fork_offset, a history has every committed record of the one before it.
 *   (2) A log of a fork with an ID has recorded that ID. Only other histories are derived.
 *   (3) Forgetting an ancestor never raises a common end, nor a comparable end.
 *   (4) No epoch is comparable across a RECOPY. The older log may have compacted records below the
 *       fork offset that the new copy has, and its epochs do not show that.
 */
#ifndef PROTO_META_HISTORY_H
#define PROTO_META_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "common/base/err.h"

#define HISTORIES_MAX 6
#define HISTORY_SAME INT64_MAX /* The common end of a history with itself. */

/* The values are stored. Columns: the name; whether its first leader was elected from outside the
 * ISR and the ELR; whether the records above the fork may get the same leader epochs again. */
/* clang-format off */
#define HISTORY_CAUSES(X)                                                                          \
    X(CREATION,       0, "creation",       false, false)                                           \
    X(UNKNOWN,        1, "unknown",        true,  false) /* An earlier release has decided it. */  \
    X(ELECTION,       2, "election",       true,  false)                                           \
    X(RECOVERY,       3, "recovery",       false, false) /* Of the quorum. It has no leader. */    \
    X(AFTER_RECOVERY, 4, "after-recovery", true,  false) /* The election that replaces it. */      \
    X(COPY,           5, "copy",           true,  false) /* An operator has taken it back. */      \
    X(RESTORE,        6, "restore",        true,  false) /* From a bucket. */                      \
    X(REWIND,         7, "rewind",         false, true)  /* A mirror copies the source's epochs. */\
    X(PROMOTION,      8, "promotion",      false, false)                                           \
    X(TAKEOVER,       9, "takeover",       false, true)  /* Of a bucket. */                        \
    X(MERGED,        10, "merged",         true,  true)  /* With a forgotten one. */  \
    X(REFILL,        11, "refill",         true,  true)  /* Of a hole that nobody states. */    \
    X(RECOPY,        12, "recopy",         false, true)  /* A mirror copies its log again. */      \
    X(ADOPTION,      13, "adoption",       true,  true)  /* Of another cluster's manifest. */

enum history_cause {
#define X(id, value, name, is_election, reuses_epochs) HISTORY_##id = value,
    HISTORY_CAUSES(X)
#undef X
    HISTORY_CAUSE_COUNT
};
/* clang-format on */

struct log_history {
    uint64_t id;         /* Random. 0: from below META_LEVEL_HISTORY; first_epoch identifies it. */
    int64_t fork_offset; /* See (1). 0 for the first history. */
    int32_t first_epoch; /* The partition's leader epoch when it began. */
    int32_t cause;       /* enum history_cause */
};

/* A history and its ancestors, oldest first. The first one is never forgotten. Zeroed: the first
 * history of a partition, without an ID. */
struct histories {
    uint32_t count;
    struct log_history list[HISTORIES_MAX];
};

/* How a log relates to another log, or to its partition. */
struct history_match {
    /* Both have the same committed records below this offset. The log's records from there on may
     * be the last copy of committed ones. HISTORY_SAME: they are of the same history. */
    int64_t common_end;
    /* The leader epochs of a record can be compared only if the record is below both of these. The
     * other side may use the same epoch for other records. INT64_MAX, INT32_MAX: no limit. */
    int64_t comparable_end;
    int32_t comparable_epoch_end;
};

/* The one comparison. It is symmetric. Without a common ancestor, all three numbers are 0. */
struct history_match history_compare(const struct histories *a, const struct histories *b);

/* Returns the common end for a log of which only the last history is known. */
int64_t history_common_end(const struct histories *partition, const struct log_history *log);

/* Returns the lowest cut of the mirror's rewinds that the log has not followed; INT64_MAX: none.
 * Its offsets from there on are given up, whatever their epochs are. */
int64_t history_missed_cut(const struct histories *partition, const struct histories *log);

/* Returns the lowest fork offset of the elections that the log has not followed; INT64_MAX: none.
 * Only those count that have an ID and began before `epoch_end`. */
int64_t history_missed_election(const struct histories *partition, const struct histories *log,
                                int32_t epoch_end);

/* Returns whether the log has not followed an election after a recovery of the quorum. The common
 * end then proves nothing: restored controllers may have let either log lead without a fork. */
bool history_missed_recovery(const struct histories *partition, const struct histories *log);

/* Returns the histories of a log. `recorded` is what its directory states, and may be empty.
 * last_epoch is that of its last record, or -1; leader_epoch is the partition's. */
struct histories history_of_log(const struct histories *partition, int32_t leader_epoch,
                                const struct histories *recorded, int32_t last_epoch);

static inline const struct log_history *history_last(const struct histories *h)
{
    return &h->list[h->count > 0 ? h->count - 1 : 0];
}

/* Appends a history. A full list first merges one entry into the next. That entry is the oldest
 * election whose records the next election has all given up, or else the second entry. */
void history_fork(struct histories *h, struct log_history next);

/* Returns the first epoch of the last leader from outside the ISR and the ELR, or else that of the
 * first history. */
int32_t history_unclean_epoch(const struct histories *h);

/* Returns whether two or more such leaders may have begun after this leader epoch. The list does
 * not have those that a copy has replaced. */
bool history_may_have_two_losses(const struct histories *h, int32_t leader_epoch);

/* Returns the lowest offset of the forks that began after this leader epoch; INT64_MAX: none. */
int64_t history_kept_end(const struct histories *h, int32_t leader_epoch);

const char *history_cause_name(int32_t cause); /* "unknown" for that of a later release. */

/* ---- Between a mirror and its source. Each cluster has its own histories. ---- */

/* The ID in a link to a source that names no history. Only a log that has missed a cut has one. */
#define HISTORY_UNNAMED UINT64_MAX

/* Below `end`, the log is a prefix of the other cluster's history `id`. Zeroed: none. */
struct history_link {
    uint64_t id;
    int64_t end;
};

/* A partition in one of the two clusters. */
struct history_side {
    struct histories list;
    struct history_link copied;
};

/* Both logs have the same records below the result. It is symmetric. -1: neither side has a link,
 * or one has no ID. */
int64_t history_agreed_end(const struct history_side *a, const struct history_side *b);

/* ---- As text: one line for each history, such as "00c0ffee00c0ffee 7 1200 election\n". ---- */

#define HISTORY_FILE ".jackdaw-history" /* In a replica's directory, after the first fork. */
#define HISTORY_TEXT_MAX (HISTORIES_MAX * 72)

/* Returns the size, without the final NUL. */
size_t history_format(const struct histories *h, char out[HISTORY_TEXT_MAX]);
/* Returns 0, or -ERR_MALFORMED and an empty list. */
MUST_USE int history_parse(struct slice text, struct histories *out);

#endif
