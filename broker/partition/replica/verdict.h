/* verdict.h -- decides what becomes of a replica's log (DESIGN 6). Pure.
 *
 * write/follow.c and mirror/fetch/histories.c collect the facts, and storage/executor.h removes the
 * records.
 *
 *   (1) A removal keeps the records that its proof does not cover. Zeroed memory is no proof.
 *   (2) Only verdict_doubt() decides whether a log may be the last copy of committed records.
 *   (3) The offset of a truncation is within the log, except for that of a mirror's rewind.
 */
#ifndef BROKER_PARTITION_REPLICA_VERDICT_H
#define BROKER_PARTITION_REPLICA_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/meta/meta.h"

/* X(name, text). Event rings store the numbers, so a new reason is added at the end. */
/* clang-format off */
#define VERDICT_REASONS(X) \
    X(NONE,                "the log fits") \
    X(NEW_REPLICA,         "a new replica copies only what is not in the bucket") \
    X(LACKS_PRODUCERS,     "the log lacks the producers of the records in the bucket") \
    X(MAY_MISS_MARKER,     "the leader may lack the marker of an open transaction") \
    X(OTHER_HISTORY,       "the leader may have other records in the same leader epoch") \
    X(MISSED_REMOVALS,     "compaction may have removed later tombstones or transaction markers") \
    X(DELETED_TAIL,        "the deleted records have a later leader epoch than the next ones") \
    X(SPLIT_BATCH,         "the next batch begins below the log start offset") \
    X(NO_COMMON_RECORD,    "the leader has no part of this log") \
    X(OTHER_EPOCHS,        "the leader's history may use these leader epochs for other records") \
    X(COMPACTED_REWIND,    "the rewound records may have replaced earlier ones in a compaction") \
    X(COMPACTED_TAIL,      "the diverging records may have replaced earlier ones in a compaction") \
    X(DIVERGED,            "the leader does not have these records") \
    X(BEHIND_LEADER,       "the leader has deleted the next records") \
    X(AHEAD_OF_LEADER,     "the leader's log ends below this empty log") \
    X(OUT_OF_RANGE,        "the leader does not have the requested offset") \
    X(IN_BUCKET,           "earlier records are in the bucket") \
    X(OTHER_TIER_END,      "the leader and this replica know different ends of the bucket") \
    X(CORRUPT_START,       "a corrupt batch begins below the log start offset") \
    X(CORRUPT_BATCH,       "a corrupt batch cannot be overwritten") \
    X(MISSED_FORK,         "the leader's history may have new records below this empty log") \
    /* Other modules find the following ones. */ \
    X(BEHIND_CHECKPOINT,   "a power failure has lost the records after the log start offset") \
    X(DIFFERS_FROM_BUCKET, "the log differs from the bucket") \
    X(DOWNLOAD,            "the log is downloaded from the bucket") \
    X(REWIND,              "the mirror's source does not have these records") \
    X(OUTDATED,            "this replica has missed a rewind for the mirror") \
    X(BEHIND_SOURCE,       "the mirror's source has deleted the next records") \
    X(SOURCE_BATCH,        "the next batch of the mirror's source cannot follow this empty log") \
    X(COPY_CHOSEN,         "an operator has chosen another copy") \
    X(BEHIND_TRIM,         "the new leader's log ends below the trim") \
    X(OTHER_SOURCE,        "the mirror's source may have other records at these offsets") \
    X(SOURCE_START,        "the mirror's source has deleted these records") \
    X(ADOPTION,            "a takeover has chosen the records in the bucket")
/* clang-format on */

enum verdict_reason {
#define X(name, text) REASON_##name,
    VERDICT_REASONS(X)
#undef X
        REASON_COUNT
};

enum verdict_action {
    VERDICT_CONTINUE,
    VERDICT_WAIT,        /* With an offset of 0 or more, the replica asks for a start there. */
    VERDICT_TRUNCATE,    /* Removes the records from the offset on. */
    VERDICT_START_AGAIN, /* Removes all records. The log then starts at the offset. */
    /* Starts again in a new directory, so that an operator can choose the old one. The ISR and the
     * ELR must not count on the log. */
    VERDICT_SET_ASIDE,
};

enum proof_kind {
    PROOF_NONE,
    PROOF_REQUESTED, /* By a command or a retention setting. For mirrors: source_start.h */
    PROOF_DURABLE_ELSEWHERE,
    PROOF_NEVER_COMMITTED,
};

/* Why the removed records below an offset need not be kept. */
struct proof {
    enum proof_kind kind;
    int64_t below;
};

#define NO_PROOF ((struct proof){PROOF_NONE, 0})

struct verdict {
    enum verdict_action action;
    enum verdict_reason reason;
    int64_t offset;
    struct proof proof;
    int64_t diverges_at;    /* After a divergence or a rewind: the first offset that must go. */
    const char *doubt;      /* verdict_doubt() of a log that loses records. */
    struct slice producers; /* The snapshot with which the log starts again, if there is one. */
};

enum log_event {
    LOG_EVENT_RECORDS,      /* The leader has accepted the position of a fetch. */
    LOG_EVENT_DIVERGED,     /* It has responded with a diverging epoch, */
    LOG_EVENT_OUT_OF_RANGE, /* with OFFSET_OUT_OF_RANGE, */
    LOG_EVENT_MOVED,        /* with OFFSET_MOVED_TO_TIERED_STORAGE, */
    LOG_EVENT_START,        /* or to ReplicaStart. */
    LOG_EVENT_CORRUPT,      /* Its valid copy cannot overwrite a corrupt batch. */
    LOG_EVENT_ASSIGNED,     /* The replica is about to take the role that the metadata assign. */
    LOG_EVENT_SOURCE,       /* A mirror's leader has compared its log with the source's. */
};

struct local_facts {
    int64_t start; /* Of the local log. */
    int64_t end;
    int64_t log_start; /* As clients see it. */
    int64_t fetch_offset;
    int64_t high_watermark;
    const struct histories *recorded; /* storage/recorded_history.h; NULL: none. */
    int64_t comparable_end;  /* ASSIGNED: the leader epochs of later records prove nothing. */
    int64_t compacted_below; /* DIVERGED, ASSIGNED: records below may have replaced others. */
    int64_t removed_below;   /* cleaned.h */
    int64_t corrupt_offset;  /* CORRUPT: where the batch begins. */
    int32_t last_epoch;      /* Of the last record, which may be only in the bucket; -1: none. */
    int32_t local_epoch;     /* Of the last local record, even if it is deleted; -1: none. */
    int32_t reported_epoch;  /* These three: state/follow_state.h */
    bool is_proven;
    bool is_added;
    bool is_in_repair; /* It fetches a corrupt batch again. */
    bool is_disk_full;
    bool gets_gaps; /* Its leader appends batches with gaps between them. */
    bool is_mirror; /* It is or was mirrored. */
};

/* All zero unless the partition is tiered. */
struct tier_facts {
    bool is_on;
    int64_t start;
    int64_t end;
    int32_t end_epoch;
    int64_t first_open;       /* The first offset of an open transaction in the log; -1: none. */
    bool starts_at_end;       /* KIP-1023 is on, and no leader has responded to ReplicaStart. */
    bool lacks_producers;     /* follow_lacks_producers() */
    bool is_newer_than_start; /* retention_is_newer_than_start() */
};

struct answer_facts {
    int64_t log_start; /* -1: not sent. */
    /* RECORDS */
    int64_t high_watermark;
    int64_t epoch_start;
    int64_t removed_below;
    bool has_batch;
    int32_t first_epoch; /* Of the first batch. */
    bool is_misfit;      /* An intact batch cannot follow the log, or is not its last one. */
    bool overlaps;       /* It is valid, and begins below the log end, at `offset`. */
    bool has_gap;        /* An offset up to the last batch is missing. Not set if is_proven. */
    /* DIVERGED: `offset` is the end of the last common epoch, in the shorter of the two logs. */
    bool has_common_epoch;
    /* START: `offset` is where the log is to start. */
    int64_t tier_end;
    bool has_same_producers;
    int64_t offset;
};

/* How a batch compares with the one that a mirror's source has at its offset. */
enum batch_match {
    BATCH_MATCH_NONE, /* One of the two logs no longer has it. */
    BATCH_MATCH_SAME,
    BATCH_MATCH_DIFFERS,
};

/* Only for LOG_EVENT_SOURCE. */
struct source_facts {
    int64_t position;            /* The highest offset that the source's leader epochs accept. */
    int64_t agreed_end;          /* history_agreed_end() */
    int64_t log_start;           /* The source's. */
    enum batch_match last_batch; /* The one before `position`. */
    bool is_rewinding;
    bool must_not_cut;
};

/* verdict_record.c stores each fact that verdict_of() reads. */
struct log_facts {
    enum log_event event;
    int32_t self;
    const struct meta_partition *state; /* NULL: the partition is being deleted. */
    struct local_facts log;
    struct tier_facts tier;
    struct answer_facts answer;
    struct source_facts source;
};

struct verdict verdict_of(const struct log_facts *facts);

/* Returns the common end on which a removal may rely. It is 0 for a log that has missed a recovery
 * of the quorum: restored controllers may have let it lead without a fork. */
int64_t verdict_common_end(const struct meta_partition *state, const struct histories *recorded,
                           int32_t last_epoch);

bool verdict_has_missed_recovery(const struct meta_partition *state,
                                 const struct histories *recorded, int32_t last_epoch);

/* Returns why a log may be the last copy of committed records, or NULL if any leader has them all.
 * It may if it ends above its common end with the partition's history, or is tiered and has missed
 * a fork. `recorded` may be NULL. The text follows "because". */
const char *verdict_doubt(const struct meta_partition *state, const struct histories *recorded,
                          int32_t last_epoch, int64_t end);

/* Returns whether the log has missed only takeovers, and ends at or below their forks. The bucket
 * then has its records, unless the other cluster has deleted them. */
bool verdict_is_below_takeover(const struct meta_partition *state, const struct histories *recorded,
                               int32_t last_epoch, int64_t end);

const char *verdict_reason_text(enum verdict_reason reason);

static inline struct proof proof_below(enum proof_kind kind, int64_t offset)
{
    return (struct proof){kind, offset};
}

static inline struct proof proof_of_all(enum proof_kind kind)
{
    return proof_below(kind, INT64_MAX);
}

/* Returns the offset from which removed records must be kept, in a log that begins at `start`. */
static inline int64_t proof_keep_from(struct proof proof, int64_t start)
{
    return proof.kind == PROOF_NONE ? start : proof.below;
}

static inline struct verdict verdict_truncate(enum verdict_reason reason, int64_t offset,
                                              struct proof proof)
{
    return (struct verdict){
        .action = VERDICT_TRUNCATE, .reason = reason, .offset = offset, .proof = proof};
}

static inline struct verdict verdict_start_again(enum verdict_reason reason, int64_t offset,
                                                 struct proof proof)
{
    return (struct verdict){
        .action = VERDICT_START_AGAIN, .reason = reason, .offset = offset, .proof = proof};
}

static inline struct verdict verdict_set_aside(enum verdict_reason reason, const char *doubt)
{
    return (struct verdict){.action = VERDICT_SET_ASIDE, .reason = reason, .doubt = doubt};
}

#endif
