/* report.h -- the result of `jackdaw why`: sentences that answer, facts for --json, and the events
 * behind them. The files of this directory fill one report and print it. */
#ifndef CLI_WHY_REPORT_H
#define CLI_WHY_REPORT_H

#include "cli/client/message_json.h"
#include "cli/health/crashes.h"
#include "proto/msg/cluster/describe_quorum.h"

#define WHEN_SIZE 96
#define AGE_SIZE 24
#define LIST_SHOWN_MAX 8 /* Partitions that one sentence names. */
#define OPTIONAL_SHARE 4 /* Of the timeout. A request may be sent twice. */
#define NO_CONTROLLER "no active controller answers"

struct cluster;

struct why_options {
    const char *bootstrap;
    const char *controllers; /* Those of the profile; NULL: none. */
    const char *http;        /* The nodes that know of crashes and controllers; NULL: none. */
    bool is_http_given;
    const struct cluster *local; /* Zeroed unless the cluster is a local one. */
    uint32_t timeout_ms;
    int64_t limit; /* Of the events that are shown. */
    bool json;
};

enum events_state { EVENTS_AVAILABLE, EVENTS_DENIED, EVENTS_UNSUPPORTED, EVENTS_NO_CONTROLLER };

struct why_report {
    const struct why_options *o;
    struct admin admin;
    struct pool pool;
    struct metadata metadata; /* See why_read_metadata(). */
    int64_t *min_isrs;        /* For each of its topics; 0: unknown. See replicas.h. */
    struct strings lines;     /* The answer. */
    json_t *facts;   /* The object that --json prints. */
    json_t *not_checked;               /* A list in the facts, or NULL. */
    struct cluster_event_array events; /* Those that are listed, newest first. */
    struct crash_array crashes;
    bool has_read_events; /* The first response also has the crashes. */
    bool is_unreachable;  /* why_read_metadata() has failed. */
    bool has_no_broker;   /* `admin` leads to a controller; see controllers.h. */
    enum events_state events_state;
    const char *events_error; /* Why events are unknown; NULL: they are not. */
    bool is_last_known; /* why_check_brokers() has found no active controller. */
    int64_t now_ms;     /* By the active controller's clock. */
    int64_t oldest_ms;  /* No earlier event is known. */
};

void why_init(struct why_report *r, const struct why_options *o);
void why_close(struct why_report *r);

/* Reads the brokers, and the topic, or all topics if it is NULL. False: the error is printed. */
bool why_read_metadata(struct why_report *r, const char *topic);

/* Initializes an admin for requests that a report can do without, with a short timeout. */
void why_admin_init(const struct why_report *r, struct admin *admin);

/* The same for the checks of cli/health/: it starts their attempt. */
void why_admin_attempt(const struct why_report *r, struct admin *admin);

/* Returns the quorum, until the admin's next request. NULL: no active controller answers. */
const struct describe_quorum_response_partition *why_request_quorum(struct admin *admin);

/* Returns whether brokers can be asked about their replicas, the object store and mirrors. */
static inline bool why_has_details(const struct why_report *r)
{
    return !r->is_last_known && !r->has_no_broker;
}

/* Call it after the first request for events, and before the first sentence. Without an active
 * controller, it tries to reach the brokers with these ids, and says which do not respond. */
void why_check_brokers(struct why_report *r, struct i32_array ids);

/* Says which brokers do not use the controllers' metadata (cli/health/mismatch.h), and what to do.
 * It asks those that no controller vouches for, or the bootstrap servers if none are known. */
bool why_check_metadata(struct why_report *r);

/* Add a line to the answer; one with the summary of an event, which may be NULL. */
void why_say(struct why_report *r, const char *format, ...) __attribute__((format(printf, 2, 3)));
void why_cause(struct why_report *r, const struct cluster_event *event);

/* "12 s", "5 min" */
const char *why_duration(long long ms, char out[AGE_SIZE]);

/* "2026-12-24 10:00:00.000 +01:00 (12 s ago)" */
const char *why_when(const struct why_report *r, int64_t wall_ms, char out[WHEN_SIZE]);

/* " since " and the time of the event. Without an event: how long at least; or "". */
const char *why_since(const struct why_report *r, const struct cluster_event *event,
                      char out[WHEN_SIZE]);

/* Adds "3 partitions TEXT: a-0, a-1, b-0." for the partitions of `m` that pass the test, if any do,
 * and lists them all under `key` of the facts. Returns their number. */
typedef bool partition_test(const struct partition_info *p, const void *argument);
size_t why_name_partitions(struct why_report *r, const struct metadata *m, const char *key,
                           const char *of_one, const char *of_many, partition_test *test,
                           const void *argument);

static inline bool has_no_leader(const struct partition_info *p, const void *unused)
{
    (void)unused;
    return p->leader < 0;
}

/* The caller owns the result, which is null for NULL. */
json_t *event_json(const struct why_report *r, const struct cluster_event *e);

/* Prints a report without events: the answer, or with --json the facts. */
void why_print(const struct why_report *r);

/* Without --json, these print the answer and the events. With it, the second one prints all. */
void why_print_answer(const struct why_report *r);
void why_print_events(const struct why_report *r, bool with_changes);

static inline const char *plural(size_t count)
{
    return count == 1 ? "" : "s";
}

/* For a string in the report's pool, which has a terminating zero. */
static inline const char *why_text(struct slice text)
{
    return text.data != NULL ? (const char *)text.data : "";
}

#endif
