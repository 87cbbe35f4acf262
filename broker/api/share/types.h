/* types.h -- a ShareFetch or ShareAcknowledge in progress, and the share sessions of a shard. Only
 * the connection's shard accesses them, except for the works that it has sent. */
#ifndef BROKER_API_SHARE_TYPES_H
#define BROKER_API_SHARE_TYPES_H

#include "broker/share/leader/work.h"
#include "broker/state/state.h"

#define SHARE_EPOCH_INITIAL 0
#define SHARE_EPOCH_FINAL (-1)
#define SHARE_NOT_REPORTED INT16_MIN /* In place of an error: no response had the partition. */

struct share_part {
    struct partition_key key;
    int16_t reported_error;
    bool is_new; /* Its leader has not seen the session yet. */
};

struct share_session {
    UT_hash_handle hh;
    struct conn *conn; /* The last one that has used it. */
    LIST_ENTRY(share_session) conn_link;
    struct share_member member;
    struct slice group;
    int32_t epoch;
    uint32_t fetch_count;
    uint64_t owners;          /* Bit n - 1: it may have records of shard n. */
    struct share_part *parts; /* By key. */
    uint32_t part_count;
    uint32_t key_size;
    uint8_t key[];
};

/* A request passes them in this order, and skips those that it does not need. */
enum share_stage {
    SHARE_STAGE_NEW,
    SHARE_STAGE_ACKNOWLEDGE, /* All owners at once. */
    SHARE_STAGE_POLL,        /* If there are several: one after the other, without waiting. */
    SHARE_STAGE_WAIT,        /* All at once. The first that returns recalls the others. */
};

struct share_request {
    struct request *request; /* NULL: it only releases the records of a closed session. */
    struct share_order order;
    int16_t error;
    const char *why;
    bool fetches;
    bool is_recalled;
    uint64_t deadline_ms;
    struct share_op *ops; /* By key. */
    uint32_t op_count;
    void *acks; /* The memory of all acknowledgements. */
    enum share_stage stage;
    struct share_work *works;
    struct share_op **work_ops;
    uint32_t work_count;
    uint32_t polled_count;
    uint32_t pending; /* Works and recalls that have not returned. */
    void (*on_done)(struct shard *s, struct share_request *q);
    LIST_ENTRY(share_request) link;
    uint8_t group[];
};

struct share_sessions {
    struct share_session *table; /* uthash, by key. */
    uint64_t opened_count;
    uint64_t bytes;
    LIST_HEAD(, share_request) releases; /* Those without a request. */
};

static inline int partition_key_compare(const void *a, const void *b)
{
    const struct partition_key *x = a, *y = b;
    int order = memcmp(x->topic_id.bytes, y->topic_id.bytes, sizeof x->topic_id.bytes);
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

#endif
