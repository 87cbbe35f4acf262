/* events.h -- asks the active controller for events (DescribeEvents), through a broker. */
#ifndef CLI_WHY_EVENTS_H
#define CLI_WHY_EVENTS_H

#include "cli/why/report.h"

#define EVENTS_ALL 1000
#define ANY_NUMBER (-1)

struct events_filter {
    const char *topic; /* NULL: any. */
    const char *kind;  /* NULL: any. */
    int32_t partition;
    int32_t node_id;
    int64_t limit;
};

/* Returns events with the keys of the response, and age_ms; the caller owns them. NULL: the report
 * has the reason, and later calls do not ask again. */
json_t *events_request(struct why_report *r, struct events_filter filter);

/* Requests the events in which the node itself changed its state; as events_request(). */
json_t *events_of_node(struct why_report *r, const char *kind, int32_t node_id);

/* Returns NULL if the event, which may be NULL, lists no change. */
static inline const json_t *events_first_change(const json_t *event)
{
    return json_array_get(json_object_get(event, "changes"), 0);
}

/* Returns the newest event with that node_state, or NULL. */
const json_t *events_with_state(const json_t *events, const char *state);

#endif
