/* follow_state.h -- the state that follow.c keeps in a partition. */
#ifndef BROKER_PARTITION_STATE_FOLLOW_STATE_H
#define BROKER_PARTITION_STATE_FOLLOW_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"

struct partition_follow {
    int64_t reported_end; /* The highest log end offset sent to the leader of reported_epoch. */
    int64_t leader_start; /* The log start offset in the last response of a leader; 0: none. */
    int32_t reported_epoch;
    bool may_be_behind;   /* After a repair, the log may end below reported_end. */
    bool is_leaving;      /* It is reported as lost, so that it may remove its log (follow.h). */
    bool is_proven;       /* In this run, the log has been empty or in the ISR (follow.h). */
    bool is_added;        /* A reassignment adds this replica. */
    bool lacks_producers; /* A reset has left it without the producers of earlier records. */
    bool has_asked;       /* A leader has responded to ReplicaStart. */
    bool wants_start;     /* It does not fetch until it has the response to ReplicaStart ... */
    int64_t wanted_start; /* ... for this offset. */
    /* The batch that contains the log start offset. It is appended first after a reset. */
    struct buf *first_frame; /* One reference; NULL: none. */
    uint32_t first_at;
    uint32_t first_size;
    struct last_batch_check *last_batch; /* write/last_batch.h; NULL: none is due. */
    /* write/copied_tail.h, in this leader epoch. */
    int64_t compared_end;             /* INT64_MAX: the leader has accepted the log. */
    struct batch_reader *tail_reader; /* NULL: the leader demands no comparison. */
};

/* The log is emptied. */
static inline void follow_on_reset(struct partition_follow *follow, bool has_producers)
{
    follow->lacks_producers = !has_producers;
}

static inline void follow_drop_first_batch(struct partition_follow *follow)
{
    buf_unref(follow->first_frame);
    follow->first_frame = NULL;
}

#endif
