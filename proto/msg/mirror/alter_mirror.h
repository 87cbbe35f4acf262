/* alter_mirror.h -- Jackdaw's API 10011: changes a mirror or its topics. The controller decides.
 *
 * It needs Alter on the cluster. A request can be repeated. A `mirror_id`, a `topic_id` or a
 * `changed_index` that is not zero must be the current one. Each topic gets a result, in order.
 * Only version 1 can carry prefixed ACLs. */
#ifndef PROTO_MSG_MIRROR_ALTER_MIRROR_H
#define PROTO_MSG_MIRROR_ALTER_MIRROR_H

#include "proto/msg/security/create_acls.h"

#define MIRROR_ITEMS_MAX 4000 /* Of the partitions or ACLs that one request changes. */
/* The history_id of a leader that finishes its predecessor's cut without the source. */
#define MIRROR_HISTORY_UNASKED (-1)

enum mirror_action {
    /* Of administrators. */
    MIRROR_CREATE = 0, /* With source_cluster_id and settings. */
    MIRROR_ALTER = 1,  /* Sets the given settings; a null value removes one. */
    MIRROR_DELETE = 2, /* Only if all its topics are promoted. */
    MIRROR_RESUME = 3, /* STOPPED topics copy again. */
    /* Existing topics become REWINDING: with source_topic_id and source_epoch. */
    MIRROR_REWIND = 4,
    MIRROR_PROMOTE = 5, /* The given topics. */
    MIRROR_FINISH = 6,  /* Promotes the mirror itself, and the rest of its topics. */

    /* Of the mirror's coordinator. It creates a topic, adds partitions, sets `configs` (a null
     * value removes one), and keeps the leader epochs above source_epoch. */
    MIRROR_FOLLOW = 7,
    MIRROR_FOLLOW_ACLS = 8, /* It removes only ACLs that this mirror has added. */

    /* Of the coordinator, or of leaders, which add their partition and leader epoch. */
    MIRROR_STOP = 9,
    /* With the offset, and later with MIRROR_REWIND_DONE. The logs may agree up to end_offset. */
    MIRROR_REWIND_TO = 10,

    /* Of administrators, at a reversal. Existing added_acls become the mirror's, and removed_acls
     * are removed, whoever has added them. Those of another running mirror stay as they are. */
    MIRROR_ADOPT_ACLS = 11,

    MIRROR_REPORT = 12,      /* Of leaders, with `report` and the log_version that they know. */
    MIRROR_ACCEPT_GAPS = 13, /* Of administrators: the topics' skipped offsets no longer count. */

    /* Of administrators, without a mirror. They set and remove TOPIC_FENCED_BY of the given topics.
     * source_cluster_id is the cluster that is to take the writes. Level 8. */
    MIRROR_FENCE = 14,
    MIRROR_UNFENCE = 15,
};

enum mirror_report {
    MIRROR_REPORT_GAP = 1, /* The offsets from end_offset to before `offset` are not copied. */
    MIRROR_REPORT_DOUBT = 2,
    MIRROR_REPORT_PROOF = 3, /* Of a proved log: its new copy has reached known_end. */
    /* The log, which ends at end_offset, is copied again from `offset` on. */
    MIRROR_REPORT_LOST_TOMBSTONE = 4,
    MIRROR_REPORT_LOST_MARKER = 5,
    /* Only with MIRROR_REWIND_DONE: no record is left below the cut. Earlier releases ignore it. */
    MIRROR_REPORT_EMPTIED = 6,
    MIRROR_REPORT_SOURCE = 7, /* The log is a prefix of the source's history_id. Level 8. */
    /* With both steps of MIRROR_REWIND_TO: the leader's log ends at the cut, and keeps all its
     * records. Earlier releases ignore it. */
    MIRROR_REPORT_UNCUT = 8,
};

/* clang-format off */
#define MIRROR_SETTING(T, F, A, P, S, N) \
    F(T, STR,    key,   0, ANY, 0)       \
    F(T, NBYTES, value, 0, ANY, NIL) /* Text. A trust store can be longer than a string. */

/* history_id: the source's current one; 0: it has none. source_start: its log start offset.
 * end_offset, with MIRROR_REWIND_DONE: the high watermark. Earlier releases send known_end. */
#define ALTER_MIRROR_PARTITION(T, F, A, P, S, N) \
    F(T, I32, partition,    0, ANY, 0)           \
    F(T, I32, leader_epoch, 0, ANY, -1)          \
    F(T, I64, offset,       0, ANY, -1)          \
    F(T, I64, end_offset,   0, ANY, 0, TAG(0))   \
    F(T, I8,  report,       0, ANY, 0, TAG(1))   \
    F(T, I64, log_version,  0, ANY, 0, TAG(2)) \
    F(T, I64, history_id,   0, ANY, 0, TAG(3)) \
    F(T, I64, source_start, 0, ANY, 0, TAG(4))

/* must_not_cut, with MIRROR_REWIND: as in struct meta_mirror_topic. is_retention_covered, with
 * MIRROR_FOLLOW: the source's retention keeps at least as much as the topic's here. ends_cut, with
 * MIRROR_PROMOTE: it does not wait for a cut that has begun. */
#define ALTER_MIRROR_TOPIC(T, F, A, P, S, N) \
    F(T, STR,  name,            0, ANY, 0)   \
    F(T, UUID, topic_id,        0, ANY, 0)   \
    F(T, I64,  changed_index,   0, ANY, 0)   \
    F(T, UUID, source_topic_id, 0, ANY, 0)   \
    F(T, I32,  source_epoch,    0, ANY, 0)   \
    F(T, I32,  partition_count, 0, ANY, 0)   \
    F(T, I8,   stop,            0, ANY, 0)   \
    F(T, STR,  message,         0, ANY, 0)   \
    A(T, mirror_setting_entry,   configs,    0, ANY) \
    A(T, alter_mirror_partition, partitions, 0, ANY) \
    F(T, BOOL, must_not_cut,         0, ANY, 0, TAG(0)) \
    F(T, BOOL, is_retention_covered, 0, ANY, 0, TAG(1)) \
    F(T, BOOL, ends_cut,             0, ANY, 0, TAG(2))

#define ALTER_MIRROR_REQUEST(T, F, A, P, S, N)              \
    F(T, I32,  timeout_ms,        0, ANY, 0)                \
    F(T, BOOL, validate_only,     0, ANY, 0)                \
    F(T, I8,   action,            0, ANY, 0)                \
    F(T, STR,  name,              0, ANY, 0)                \
    F(T, UUID, mirror_id,         0, ANY, 0)                \
    F(T, STR,  source_cluster_id, 0, ANY, 0)                \
    A(T, mirror_setting_entry,         settings,     0, ANY) \
    A(T, alter_mirror_topic,           topics,       0, ANY) \
    A(T, create_acls_request_creation, added_acls,   0, ANY) \
    A(T, create_acls_request_creation, removed_acls, 0, ANY)

#define ALTER_MIRROR_RESULT(T, F, A, P, S, N) \
    F(T, I16,  error_code,    0, ANY, 0)      \
    F(T, NSTR, error_message, 0, ANY, NIL)

#define ALTER_MIRROR_RESPONSE(T, F, A, P, S, N) \
    F(T, I32,  throttle_time_ms, 0, ANY, 0)     \
    F(T, I16,  error_code,       0, ANY, 0)     \
    F(T, NSTR, error_message,    0, ANY, NIL)   \
    A(T, alter_mirror_result, results, 0, ANY)
/* clang-format on */

DECLARE(MIRROR_SETTING, mirror_setting_entry);
DECLARE(ALTER_MIRROR_PARTITION, alter_mirror_partition);
DECLARE(ALTER_MIRROR_TOPIC, alter_mirror_topic);
DECLARE(ALTER_MIRROR_REQUEST, alter_mirror_request);
DECLARE(ALTER_MIRROR_RESULT, alter_mirror_result);
DECLARE(ALTER_MIRROR_RESPONSE, alter_mirror_response);

#endif
