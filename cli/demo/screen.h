/* screen.h -- prints the events of a run, and on a terminal the status below them. With --json,
 * they go to standard error. */
#ifndef CLI_DEMO_SCREEN_H
#define CLI_DEMO_SCREEN_H

#include "cli/demo/types.h"

/* Adds an event, and returns it. It is valid until the next call. */
struct event *screen_event(struct demo *d, uint64_t at_ns, const char *kind, int32_t broker,
                           const char *text);

/* Prints the new events, and redraws the status from time to time. */
void screen_update(struct demo *d);

/* Removes the status, before any other output. */
void screen_clear(struct demo *d);

/* Prints the topic, its leader, and what to try. */
void screen_introduce(struct demo *d, bool is_created);

/* Return texts in the run's pool: "48 ms" or "12.3 s"; "broker 1" or "brokers 1, 2 and 3". */
const char *screen_span(struct demo *d, uint64_t ns);
const char *screen_brokers(struct demo *d, const int32_t *ids, int32_t count);

/* Joins the item with this index to a list of `count` in prose. */
const char *screen_join(struct demo *d, const char *list, const char *item, size_t index,
                        size_t count);

#endif
