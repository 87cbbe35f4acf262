/* member_session.h -- a member's share session with one broker, and the records that it holds. It
 * has one request in flight. The member (share_member.c) owns one session per broker, and says when
 * to send. */
#ifndef TESTS_SIM_SHARE_MEMBER_SESSION_H
#define TESTS_SIM_SHARE_MEMBER_SESSION_H

#include "tests/sim/clients/client.h"
#include "tests/sim/share/share_history.h"

#define SHARE_PARTS_MAX 64 /* Of an assignment. */

struct part_set {
    uint32_t count;
    uint32_t parts[SHARE_PARTS_MAX]; /* As in the history. */
};

/* What the sessions of a member have in common. */
struct share_worker {
    struct client *c;
    struct share_history *history;
    uint32_t group;
    char member_id[32];
    struct part_set assigned;
    bool fetches_all;    /* Under the faults, also the partitions of other members. */
    bool limits_records; /* share.acquire.mode=record_limit */
    uint32_t records_max;
    uint32_t batch_size;
    uint32_t min_bytes;
    uint32_t max_bytes;
    uint32_t wait_ms;
    uint32_t work_ms; /* At most, for the records of a response. */
};

struct held_record {
    uint32_t delivery; /* Index in the history. */
    uint32_t part;
    int64_t offset;
    enum ack_type type; /* Of its next acknowledgement. */
    uint64_t due_ms;
    bool is_sent;
};

/* Zeroed is closed. */
struct member_session {
    int32_t epoch; /* Of the next request; 0: it opens the session. */
    uint64_t conn;
    struct part_set parts; /* That the broker knows. */
    bool is_in_flight;
    bool is_acquiring; /* The request in flight, as is the next field. */
    bool is_closing;
    uint64_t sent_us;
    uint64_t next_ms;
    uint32_t held_count;
    uint32_t held_capacity;
    struct held_record *held; /* By part, then by offset. */
};

/* Sends the next request, if one is due. With `closes`, that is the last one of the session.
 * Returns the next deadline. */
uint64_t member_session_turn(struct member_session *s, struct share_worker *w, uint32_t broker,
                             bool closes);

/* `message` is a response to ShareFetch or ShareAcknowledge. NULL: the request failed. */
void member_session_on_response(struct member_session *s, struct share_worker *w, uint32_t broker,
                                int16_t api, const void *message);

static inline bool member_session_is_open(const struct member_session *s)
{
    return s->epoch > 0 || s->is_in_flight;
}

void member_session_close(struct member_session *s);

#endif
