/* stall.h -- finds out why a producer or a consumer makes no progress, and says so with
 * wait_notice.h. librdkafka retries without telling the brokers' errors, so this module asks the
 * cluster for the state that causes them. Only the main thread uses it. */
#ifndef CLI_CLIENT_STALL_H
#define CLI_CLIENT_STALL_H

#include "cli/client/queries/coordinators.h"

#define STALL_SEARCH_MS 1000 /* A shorter wait causes no request. */

/* What the client needs in order to continue. */
struct stall_needs {
    const struct strings *topics; /* NULL: none. */
    /* Whether the client uses the partition. NULL: it uses all. */
    bool (*uses)(const void *context, const char *topic, int32_t partition);
    const void *context;
    bool needs_min_isr;             /* It writes with acks=all. */
    bool needs_commits;             /* It reads with read_committed. */
    struct coordinator coordinator; /* A key without data: none. */
    bool needs_lease;               /* It writes. */
    bool needs_producer_id;         /* It may have none yet. */
};

/* Zeroed memory is closed. */
struct stall {
    struct admin admin;
    char *cause;                   /* Of the last search; NULL: it has found none. */
    uint64_t searched_ms, next_ms; /* The end of the last search; the start of the next one. */
    char *open;     /* The open transaction that the last search has seen, or NULL. */
    bool is_denied; /* The user may not read min.insync.replicas. */
    bool is_quorum_denied;
};

/* Does not connect yet. */
void stall_init(struct stall *s, const char *bootstrap);

/* The client has waited since `since_ms`. Searches for the cause about once a second, and says
 * "waiting for WHAT: CAUSE". Returns whether a cause is known; otherwise it has said nothing. */
bool stall_report(struct stall *s, const struct stall_needs *needs, uint64_t since_ms,
                  const char *what);

/* Searches now. Returns the cause, which is valid until the next call. NULL: none was found. */
const char *stall_search(struct stall *s, const struct stall_needs *needs);

void stall_close(struct stall *s);

#endif
