/* audit_log.h -- writes audit events to audit.log.file, or else to the text log.
 *
 * Each actor owns one and calls it on its thread. No function blocks.
 *
 *   (1) At most one job is out. It opens the file, appends and closes it, so the file can be
 *       rotated at any time. The jobs of all actors use one lane.
 *   (2) An event is dropped if the queue is full or its write fails. A later line has the count.
 *   (3) The text log gets a refusal once per window, and only AUDIT_REFUSALS_MAX different ones.
 *       Beyond those, it gets the first one of each of AUDIT_PRINCIPALS_MAX principals.
 *       It gets AUDIT_CHANGES_MAX changes per window. A later line has the count of the others. */
#ifndef SECURITY_ACL_AUDIT_LOG_H
#define SECURITY_ACL_AUDIT_LOG_H

#include "common/env.h"
#include "security/acl/audit_event.h"

#define AUDIT_JOB_KIND 0x41550000u
#define AUDIT_QUEUE_MAX_BYTES (8u * 1024 * 1024)
#define AUDIT_WINDOW_MS 10000
#define AUDIT_REFUSALS_MAX 20
#define AUDIT_PRINCIPALS_MAX 100
#define AUDIT_CHANGES_MAX 20000 /* Twice those of the largest CreateAcls. */
#define AUDIT_RETRY_MS 1000

struct audit_job {
    struct job job; /* First. */
    const char *path;
    struct writer lines;
    uint64_t event_count;
    uint64_t dropped_count; /* What its last line reports. */
};

struct audit_log {
    struct env *env;
    struct audit_node node;
    const char *path;                  /* NULL: the text log. */
    uint64_t counts[AUDIT_KIND_COUNT]; /* Of all events since the start. */
    uint64_t unreported_count;         /* Dropped or omitted events that no line reports yet. */

    struct writer queue;
    uint64_t queued_count;
    struct audit_job job;
    bool is_writing;
    bool has_failed; /* The last write. */
    uint64_t retry_ms;

    uint64_t window_end_ms;
    uint32_t change_count;
    uint64_t omitted_change_count;
    uint32_t refusal_count;
    uint32_t refusals[AUDIT_REFUSALS_MAX]; /* Their checksums. */
    uint32_t principal_count;
    uint32_t principals[AUDIT_PRINCIPALS_MAX]; /* The same, of those that were refused. */
};

/* Counts the event. If it returns true, the caller completes the event and calls audit_log_write().
 * `rule` and `detail` need not be set yet, so a flood costs little. */
bool audit_log_admits(struct audit_log *log, const struct audit_event *e);
void audit_log_write(struct audit_log *log, const struct audit_event *e);

/* Both, for an event that is complete. */
void audit_log_add(struct audit_log *log, const struct audit_event *e);

/* Records the event ENV_UNTRUSTED, and releases its buffer. */
void audit_log_untrusted(struct audit_log *log, const struct env_event *e, const char *listener);

/* Starts a write if one is due. Returns the time of the next call. */
uint64_t audit_log_turn(struct audit_log *log);

/* The job of AUDIT_JOB_KIND has returned. */
void audit_log_on_job(struct audit_log *log);

static inline bool audit_log_is_idle(const struct audit_log *log)
{
    return !log->is_writing && log->queued_count == 0;
}

/* The caller owns `path`. */
void audit_log_init(struct audit_log *log, struct env *env, struct audit_node node,
                    const char *path);

/* No job may be running. */
void audit_log_close(struct audit_log *log);

#endif
